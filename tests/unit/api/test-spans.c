/* SPDX-License-Identifier: Apache-2.0 */

/* The numbers of networks with Span=true. */

#include <stdio.h>

#include "lib/unit/span.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define LABEL(value) "{\"name\":\"Label\",\"section\":\"Network\",\"value\":\"" value "\"}"
#define SPAN         ",{\"name\":\"Span\",\"section\":\"X-Fleet\",\"value\":\"true\"}"

static Fixture *set_up(void) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m1", "{\"level\":6}");
        put(f, "/fleet/network", "{\"range\":\"10.32.0.0/12\",\"since\":1,\"stage\":\"on\"}");
        return f;
}

/* `refusal` is a part of the message, or NULL for success. */
static void submit(Fixture *f, const char *name, const char *options, const char *refusal) {
        char path[64], body[256];
        Reply reply;

        (void)snprintf(path, sizeof(path), "/fleet/v1/units/%s.network", name);
        (void)snprintf(body, sizeof(body), "{\"desiredState\":\"inactive\",\"options\":[%s]}",
                       options);
        reply = request(f, "PUT", path, "Content-Type: application/json\r\n", body);
        ck_assert_msg(refusal ? reply.status >= 400 && strstr(reply.body, refusal)
                              : reply.status < 300,
                      "%s", reply.body);
        reply_free(&reply);
}

/* -1 if it has none. */
static int number_of(Fixture *f, const char *name) {
        _cleanup_(freep) char *value = NULL;
        char key[64];

        (void)snprintf(key, sizeof(key), "/fleet/span/%s.network", name);
        value = get(f, key);
        return value ? (int)strtol(strchr(value, ':') + 1, NULL, 10) : -1;
}

static void run_container(Fixture *f, int number, const char *network) {
        char value[128];

        (void)snprintf(
                value, sizeof(value),
                "{\"address\":\"10.32.0.126\",\"networks\":[\"%d %s.network 10.32.0.126 web\"]}",
                number, network);
        put(f, "/fleet/endpoint/web/m1/web.container", value);
}

START_TEST(test_each_network_has_a_number_of_its_own) {
        bool is_given[SPAN_NETWORKS_MAX] = { 0 };
        Fixture *f = set_up();
        char name[16];
        int number;

        for (int i = 0; i < SPAN_NETWORKS_MAX; i++) {
                (void)snprintf(name, sizeof(name), "n%d", i);
                submit(f, name, LABEL("a") SPAN, NULL);
                number = number_of(f, name);
                ck_assert(number >= 0 && !is_given[number]);
                is_given[number] = true;
        }
        submit(f, "more", LABEL("a") SPAN, "at most 128");

        number = number_of(f, "n7");
        submit(f, "n7", LABEL("b") SPAN, NULL);
        ck_assert_int_eq(number_of(f, "n7"), number);
        run_container(f, number, "n7");
        expect(f, "DELETE", "/fleet/v1/units/n7.network", NULL, 204, NULL);
        submit(f, "more", LABEL("a") SPAN, "at most 128");
        put(f, "/fleet/endpoint/web/m1/web.container", NULL);
        submit(f, "more", LABEL("a") SPAN, NULL);
        ck_assert_int_eq(number_of(f, "more"), number);
        fixture_free(f);
}
END_TEST

START_TEST(test_a_network_that_a_restored_store_lacks_gets_its_number_again) {
        Fixture *f = set_up();

        run_container(f, 77, "shop");
        submit(f, "shop", LABEL("a") SPAN, NULL);
        ck_assert_int_eq(number_of(f, "shop"), 77);
        fixture_free(f);
}
END_TEST

START_TEST(test_refusals_of_span) {
        Fixture *f = set_up();

        submit(f, "local", LABEL("a"), NULL);
        submit(f, "local", LABEL("b"), NULL);
        submit(f, "local", LABEL("b") SPAN, "cannot be changed");
        submit(f, "wide", LABEL("a") SPAN, NULL);
        submit(f, "wide", LABEL("a"), "cannot be changed");
        submit(f, "each@", LABEL("a") SPAN, "templates");
        put(f, "/fleet/network", NULL);
        submit(f, "new", LABEL("a") SPAN, "fleetctl network on");
        put(f, "/fleet/machine/m2", "{\"level\":5}");
        submit(f, "new", LABEL("a") SPAN, "too old for Span=");
        ck_assert(number_of(f, "local") < 0 && number_of(f, "new") < 0);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_each_network_has_a_number_of_its_own,
                test_a_network_that_a_restored_store_lacks_gets_its_number_again,
                test_refusals_of_span
        };

        return tests_run("api spans", tests, ELEMENTSOF(tests));
}
