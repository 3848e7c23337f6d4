/* SPDX-License-Identifier: Apache-2.0 */

/* GET domains, and requests for units with Domain= (docs/reference/api.md). */

#include <stdio.h>

#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define ROUTE "/fleet/v1/domains"
#define UNITS "/fleet/v1/units/"
#define OPTION(name, value) \
        "{\"name\":\"" name "\",\"section\":\"X-Fleet\",\"value\":\"" value "\"}"
#define WITH(domain) "\"options\":[" OPTION("Port", "80") "," OPTION("Domain", domain) "]"
#define GLOBAL_WITH(domain)                                                                    \
        "\"options\":[" OPTION("Global", "true") "," OPTION("Port", "80") "," OPTION("Domain", \
                                                                                     domain) "]"

static Fixture *set_up(void) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m1", "{\"level\":4}");
        return f;
}

static bool lists(Fixture *f, const char *text) {
        Reply reply = request(f, "GET", ROUTE, NULL, NULL);
        const bool is_listed = strstr(reply.body, text);

        ck_assert_int_eq(reply.status, 200);
        reply_free(&reply);
        return is_listed;
}

/* The SHA-1 that follows `"member":"` in `json`, which is freed. Static. */
static const char *hash_in(char *json, const char *member) {
        static char hash[41];

        ck_assert_int_eq(sscanf(strstr(json, member) + strlen(member), "\":\"%40s", hash), 1);
        free(json);
        return hash;
}

START_TEST(test_a_domain_lasts_as_long_as_its_content) {
        Fixture *f = set_up();

        expect(f, "PUT", UNITS "a.service", "{" WITH("a.test") "}", 201, NULL);
        ck_assert(lists(
                f, "{\"domain\":\"a.test\",\"target\":\"_http._tcp.a\",\"unit\":\"a.service\"}"));
        expect(f, "PUT", UNITS "a.service", "{\"desiredState\":\"launched\"}", 204, NULL);
        ck_assert(lists(f, "a.test"));

        expect(f, "PUT", UNITS "a.service", "{\"replace\":true," WITH("b.test") "}", 201, NULL);
        ck_assert(lists(f, "b.test") && !lists(f, "a.test"));
        expect(f, "PUT", UNITS "a.service",
               "{\"replace\":true,\"options\":[" OPTION("Port", "80") "]}", 201, NULL);
        ck_assert(!lists(f, "b.test"));

        expect(f, "PUT", UNITS "c.service", "{" WITH("c.test") "}", 201, NULL);
        expect(f, "DELETE", UNITS "c.service", NULL, 204, NULL);
        ck_assert(!lists(f, "c.test"));

        expect(f, "PUT", UNITS "d.service", "{" WITH("d.test") "}", 201, NULL);
        put(f, "/fleet/unit/d.service", "damaged");
        expect(f, "PUT", UNITS "d.service", "{\"options\":[" OPTION("Port", "80") "]}", 201, NULL);
        ck_assert(!lists(f, "d.test"));
        fixture_free(f);
}
END_TEST

START_TEST(test_two_services_share_a_domain_only_in_one_set) {
        Fixture *f = set_up();

        expect(f, "PUT", UNITS "a@1.service", "{\"set\":\"one\"," WITH("a.test") "}", 201, NULL);
        expect(f, "PUT", UNITS "b.service", "{" WITH("A.test/") "}", 409, NULL);
        expect(f, "PUT", UNITS "b.service", "{\"set\":\"two\"," WITH("a.test") "}", 409, NULL);
        ck_assert(!lists(f, "b.service"));

        expect(f, "PUT", UNITS "b.service", "{" WITH("a.test/b") "}", 201, NULL);
        expect(f, "PUT", UNITS "a@2.service", "{" WITH("a.test") "}", 201, NULL);
        expect(f, "DELETE", UNITS "a@2.service", NULL, 204, NULL);
        expect(f, "PUT", UNITS "c.service", "{\"set\":\"one\"," WITH("a.test") "}", 201, NULL);
        fixture_free(f);
}
END_TEST

START_TEST(test_a_rollout_that_is_taken_back_has_its_domain_again) {
        Fixture *f = set_up();
        const char *former;
        char body[512];

        expect(f, "PUT", UNITS "a.service", "{" GLOBAL_WITH("old.test") "}", 201, NULL);
        former = hash_in(get(f, "/fleet/unit/a.service"), "\"file");
        (void)snprintf(body, sizeof(body),
                       "{\"former\":\"%s\",\"upto\":\"m1\"," GLOBAL_WITH("new.test") "}", former);
        expect(f, "PUT", UNITS "a.service", body, 201, NULL);
        ck_assert(lists(f, "new.test"));

        (void)snprintf(body, sizeof(body), "{\"former\":\"%s\"}", former);
        expect(f, "PUT", UNITS "a.service", body, 204, NULL);
        ck_assert(lists(f, "old.test") && !lists(f, "new.test"));
        fixture_free(f);
}
END_TEST

static Client wait_for_change(Fixture *f) {
        Reply reply = request(f, "GET", ROUTE, NULL, NULL);
        Client client = client_open(f);
        char text[256];

        (void)snprintf(text, sizeof(text), "GET " ROUTE "?after=%s HTTP/1.1\r\nHost: a\r\n\r\n",
                       hash_in(TAKE(reply.body), "digest"));
        reply_free(&reply);
        client_send(f, &client, text, strlen(text));
        fixture_advance(f, &client, US_PER_S);
        ck_assert_uint_eq(client.n_bytes, 0);
        return client;
}

START_TEST(test_a_wait_ends_with_a_change_that_concerns_the_entry) {
        Fixture *f = set_up();
        Client client = wait_for_change(f);

        ck_assert(!api_is_followed(f->api));
        put(f, "/fleet/current/password", "{\"version\":100000000001}");
        fixture_advance(f, &client, US_PER_S);
        ck_assert_uint_eq(client.n_bytes, 0);
        put(f, "/fleet/current/entry.account", "{\"version\":100000000002}");
        fixture_advance(f, &client, US_PER_S);
        ck_assert(strstr(client.text, "\"secrets\":[\"entry.account 100000000002\"]"));
        client_close(&client);

        client = wait_for_change(f);
        expect(f, "PUT", UNITS "a.service", "{" WITH("a.test") "}", 201, NULL);
        fixture_advance(f, &client, US_PER_S);
        ck_assert(strstr(client.text, "a.test"));
        client_close(&client);

        client = wait_for_change(f);
        fixture_advance(f, &client, 60 * US_PER_S);
        ck_assert(strstr(client.text, "HTTP/1.1 204"));
        client_close(&client);
        fixture_free(f);
}
END_TEST

static void serve(Fixture *f, const char *name, const char *domain) {
        char key[64], value[256];

        (void)snprintf(key, sizeof(key), "/fleet/endpoint/%s/m1/%s.service", name, name);
        (void)snprintf(
                value, sizeof(value),
                "{\"address\":\"10.0.0.1\",\"routes\":[{\"domain\":\"%s\",\"target\":\"_http._tcp.%s\",\"unit\":\"%s.service\"}]}",
                domain, name, name);
        put(f, key, value);
}

START_TEST(test_a_domain_stays_with_the_copy_that_serves_it) {
        Fixture *f = set_up();
        Client client;

        expect(f, "PUT", UNITS "a.service", "{" WITH("new.test") "}", 201, NULL);
        serve(f, "a", "old.test");
        expect(f, "PUT", UNITS "b.service", "{" WITH("old.test") "}", 201, NULL);
        ck_assert(lists(f, "new.test") && lists(f, "\"old.test\",\"outgoing\":true") &&
                  !lists(f, "b.service"));

        client = wait_for_change(f);
        serve(f, "b", "old.test");
        fixture_advance(f, &client, US_PER_S);
        ck_assert(strstr(client.text, "b.service") && !strstr(client.text, "outgoing"));
        client_close(&client);
        fixture_free(f);
}
END_TEST

#define UPDATE_TO(domain) \
        "{\"replace\":true,\"desiredState\":\"launched\",\"healthyMs\":2000," WITH(domain) "}"

START_TEST(test_a_dropped_domain_stays_until_the_update_has_ended) {
        Fixture *f = set_up();
        char verdict[128];

        expect(f, "PUT", UNITS "a.service", "{" WITH("one.test") "}", 201, NULL);
        expect(f, "PUT", UNITS "a.service", UPDATE_TO("two.test"), 201, NULL);
        expect(f, "PUT", UNITS "b.service", "{" WITH("one.test") "}", 201, NULL);
        ck_assert(lists(f, "\"one.test\",\"outgoing\":true") && !lists(f, "b.service"));

        (void)snprintf(verdict, sizeof(verdict), "{\"failed\":false,\"hash\":\"%s\"}",
                       hash_in(get(f, "/fleet/unit/a.service"), "\"file"));
        expect(f, "PUT", "/fleet/v1/versions/a.service", verdict, 204, NULL);
        ck_assert(!lists(f, "outgoing") && lists(f, "two.test") && lists(f, "b.service"));

        /* A stop ends it, too. */
        expect(f, "PUT", UNITS "a.service", UPDATE_TO("three.test"), 201, NULL);
        ck_assert(lists(f, "two.test"));
        expect(f, "PUT", UNITS "a.service", "{\"desiredState\":\"loaded\"}", 204, NULL);
        ck_assert(!lists(f, "two.test") && lists(f, "three.test"));

        /* A revert leaves nothing of the version that has failed. */
        expect(f, "PUT", UNITS "a.service", UPDATE_TO("four.test"), 201, NULL);
        expect(f, "PUT", UNITS "a.service", UPDATE_TO("three.test"), 201, NULL);
        ck_assert(!lists(f, "outgoing") && lists(f, "three.test"));
        fixture_free(f);
}
END_TEST

/* Stores a content with this check, and returns whether the check will ask for the domain. */
static bool store_check(Fixture *f, const char *unit, const char *check) {
        _cleanup_(freep) char *record = NULL;
        char path[64], body[512];

        (void)snprintf(path, sizeof(path), UNITS "%s", unit);
        (void)snprintf(body, sizeof(body),
                       "{\"replace\":true,\"options\":[%s,%s," OPTION("HealthCheck", "%s") "]}",
                       OPTION("Port", "80"), OPTION("Domain", "a.test"), check);
        expect(f, "PUT", path, body, 201, NULL);
        (void)snprintf(path, sizeof(path), "/fleet/unit/%s", unit);
        record = get(f, path);
        return strstr(record, "\"checksDomain\":true");
}

START_TEST(test_a_content_from_before_2_4_keeps_its_check) {
        Fixture *f = set_up();
        char old[128];

        ck_assert(store_check(f, "a@.service", "http /old"));
        (void)snprintf(old, sizeof(old), "{\"versions\":[{\"at\":1,\"file\":\"%s\"}]}",
                       hash_in(get(f, "/fleet/unit/a@.service"), "\"file"));
        put(f, "/fleet/versions/a@.service", old);

        /* It is scaled, updated, rolled back, and updated again. */
        for (int i = 0; i < 2; i++) {
                ck_assert(!store_check(f, "a@1.service", "http /old"));
                ck_assert(store_check(f, "a@1.service", "http /new"));
        }
        fixture_free(f);
}
END_TEST

#define HIDING(line) "{\"options\":[" OPTION("Port", "80\\n" line) "]}"

START_TEST(test_options_after_a_line_break_count) {
        Fixture *f = set_up();

        expect(f, "PUT", UNITS "a.service", HIDING("Domain=a.test"), 201, NULL);
        ck_assert(lists(f, "a.test"));
        expect(f, "PUT", UNITS "b.service",
               HIDING("File=x 0123456789012345678901234567890123456789"), 409, NULL);
        expect(f, "PUT", UNITS "c.service", HIDING("WaitFor=d.service"), 201, NULL);
        expect(f, "PUT", UNITS "d.service", HIDING("WaitFor=c.service"), 400, NULL);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_options_after_a_line_break_count,
                test_a_dropped_domain_stays_until_the_update_has_ended,
                test_a_domain_stays_with_the_copy_that_serves_it,
                test_a_content_from_before_2_4_keeps_its_check,
                test_a_domain_lasts_as_long_as_its_content,
                test_two_services_share_a_domain_only_in_one_set,
                test_a_rollout_that_is_taken_back_has_its_domain_again,
                test_a_wait_ends_with_a_change_that_concerns_the_entry,
        };

        return tests_run("api domains", tests, ELEMENTSOF(tests));
}
