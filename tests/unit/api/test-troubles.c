/* SPDX-License-Identifier: Apache-2.0 */

/* Every kind of request when its client leaves, the store fails, or a record is damaged; and the
 * bounds of what is accepted. */

#include <stdio.h>

#include "api/api-private.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define UNIT    "/fleet/v1/units/a.service"
#define OPTIONS "\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\",\"value\":\"/a\"}]"
#define CHANGE  "{\"op\":\"add\",\"path\":\"/m1/metadata/a\",\"value\":{\"value\":\"1\"}}"

static const struct {
        const char *method, *path, *body;
        bool writes;
} requests[] = {
        { "PUT", UNIT, "{\"desiredState\":\"loaded\"}", true },
        { "POST", "/fleet/v1/units", "{\"units\":[{\"name\":\"b.service\"," OPTIONS "}]}", true },
        { "DELETE", UNIT, "", true },
        { "PATCH", "/fleet/v1/machines", "[" CHANGE "]", true },
        { "PUT", "/fleet/v1/evictions/m9", "", true },
        { "PUT", "/fleet/v1/files/da39a3ee5e6b4b0d3255bfef95601890afd80709", "", true },
        { "PUT", "/fleet/v1/rebalance/run", "", true },
        { "DELETE", "/fleet/v1/reboots/m1", "", true },
        { "DELETE", "/fleet/v1/removals/m9", "", true },
        { "PUT", "/fleet/v1/sets/shop", "{}", true },
        { "PUT", "/fleet/v1/versions/a.service",
          "{\"failed\":true,\"hash\":\"d1cf4bb8b344fe6153876c533ae54546b94527dd\"}", true },
        { "PUT", "/fleet/v1/releases/shop",
          "{\"contents\":[{" OPTIONS "}],\"outcome\":\"canary\","
          "\"releases\":[{\"number\":1,\"outcome\":\"canary\"}],\"serial\":1}",
          true },
        { "GET", "/fleet/v1/services", "", false },
        { "GET", UNIT, "", false },
        { "GET", "/fleet/v1/versions/a.service", "", false },
        { "GET", "/fleet/v1/doctor", "", false },
        { "POST", "/fleet/v1/wait",
          "{\"state\":\"gone\",\"timeoutMs\":9000,\"units\":[{\"name\":\"a.service\"}]}", false },
};

static Fixture *with_a_unit(void) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m1", "{\"level\":3}");
        put(f, "/fleet/schedule/m9/a.service", "{\"desired\":\"launched\",\"generation\":1}");
        expect(f, "PUT", UNIT, "{" OPTIONS "}", 201, "");
        return f;
}

/* The client leaves while each of the first requests to the store is on its way. Nothing of its call
 * stays behind. */
START_TEST(test_client_leaves) {
        for (size_t i = 0; i < ELEMENTSOF(requests); i++)
                for (uint64_t us = 500; us < 8000; us += 2000) {
                        Fixture *f = with_a_unit();
                        Client client = client_open(f);
                        char text[512];

                        (void)snprintf(text, sizeof(text),
                                       "%s %s HTTP/1.1\r\nContent-Type: application/json\r\n"
                                       "Content-Length: %zu\r\n\r\n%s",
                                       requests[i].method, requests[i].path,
                                       strlen(requests[i].body), requests[i].body);
                        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 1000 });
                        client_send(f, &client, text, strlen(text));
                        fixture_advance(f, &client, us);
                        client_close(&client);
                        fixture_settle(f, NULL);
                        ck_assert_msg(list_is_empty(&f->api->calls), "%s", text);
                        ck_assert_uint_eq(store_stats(f->store).n_watches, 0);
                        fixture_advance(f, NULL, 10 * US_PER_S);
                        fixture_free(f);
                }
}
END_TEST

/* The store was closed, and this daemon has not heard of it yet. Every change fails its comparison,
 * and is given up in the end. */
START_TEST(test_closed_store_takes_nothing) {
        Fixture *f = with_a_unit();
        int64_t revision;

        put(f, "/fleet/closed", "{\"why\":\"moved\"}");
        revision = memory_store_revision(f->memory);
        for (size_t i = 0; i < ELEMENTSOF(requests); i++)
                expect(f, requests[i].method, requests[i].path, requests[i].body,
                       requests[i].writes ? 503 : 200, NULL);
        ck_assert_int_eq(memory_store_revision(f->memory), revision);
        fixture_free(f);
}
END_TEST

/* A damaged record is not taken for a missing one, and can be removed. */
START_TEST(test_damaged_records) {
        Fixture *f = with_a_unit();

        put(f, "/fleet/versions/a.service", "damaged");
        put(f, "/fleet/placement/a.service", "damaged");
        put(f, "/fleet/metadata/m1", "damaged");
        expect(f, "GET", UNIT, NULL, 200, NULL);
        expect(f, "GET", "/fleet/v1/versions/a.service", NULL, 200, NULL);
        expect(f, "PUT", UNIT, "{\"set\":\"s\"}", 204, "");
        expect(f, "PATCH", "/fleet/v1/machines", "[" CHANGE "]", 204, "");
        put(f, "/fleet/unit/a.service", "damaged");
        expect(f, "GET", "/fleet/v1/versions/a.service", NULL, 500, NULL);
        expect(f, "DELETE", UNIT "?replaces=none", NULL, 204, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_content_types) {
        static const struct {
                const char *path, *header;
                int status;
        } rows[] = {
                { "/fleet/v1/wait", "Content-Type: Application/JSON \t; charset=utf-8\r\n", 400 },
                { "/fleet/v1/wait", "Content-Type: application/yaml\r\n", 415 },
                { "/fleet/v1/units", "Content-Type: application/json\r\n", 400 },
                { "/fleet/v1/units", "Content-Type: application/js\r\n", 415 },
        };
        Fixture *f = fixture_new(100);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Reply reply = request(f, "POST", rows[i].path, rows[i].header, "no JSON");

                ck_assert_int_eq(reply.status, rows[i].status);
                reply_free(&reply);
        }
        fixture_free(f);
}
END_TEST

START_TEST(test_longest_names) {
        Fixture *f = with_a_unit();
        char body[512];

        for (int more = 0; more <= 1; more++) {
                (void)snprintf(body, sizeof(body), "{\"by\":\"%0*d\"," OPTIONS "}", 128 + more, 0);
                expect(f, "PUT", "/fleet/v1/units/b.service", body, more ? 400 : 201, NULL);
                (void)snprintf(body, sizeof(body),
                               "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":"
                               "[{\"name\":\"x.service\",\"machineID\":\"%0*d\"}]}",
                               256 + more, 0);
                expect(f, "POST", "/fleet/v1/wait", body, more ? 400 : 200, NULL);
        }
        expect(f, "POST", "/fleet/v1/wait",
               "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":"
               "[{\"name\":\"x.service\",\"machineID\":\"a/b\"}]}",
               400, NULL);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_client_leaves,   test_closed_store_takes_nothing,
                test_damaged_records, test_content_types,
                test_longest_names,
        };

        return tests_run("api troubles", tests, ELEMENTSOF(tests));
}
