/* SPDX-License-Identifier: Apache-2.0 */

/* The leader's metrics of services. */

#include "tests/unit/api/checkup.h"
#include "tests/unit/fault.h"

#define HEALTHY(n) \
        "\nfleet_service_healthy_copies{service=\"a\\\\x2db@.service\",set=\"shop\"} " #n "\n"

static bool leads(void *userdata) {
        return *(const bool *)userdata;
}

static Fixture *with_service(bool *is_leader) {
        Fixture *f = fixture_new_with(
                &(ApiOptions){ .token_limit = 100, .leads = leads, .userdata = is_leader });

        put(f, "/fleet/file/" HASH, "");
        put(f, "/fleet/unit/a\\x2db@1.service", UNIT);
        put(f, "/fleet/unit/a\\x2db@2.service", UNIT);
        put(f, "/fleet/versions/a\\x2db@1.service", "{\"set\":\"shop\"}");
        put(f, "/fleet/state/m1/a\\x2db@2.service", UP);
        return f;
}

static bool scrape_has(Fixture *f, const char *text) {
        Reply reply = request(f, "GET", "/metrics", NULL, NULL);
        const bool has = strstr(reply.body, text);

        ck_assert_int_eq(reply.status, 200);
        reply_free(&reply);
        return has;
}

START_TEST(test_only_the_leader_names_services) {
        bool is_leader = true;
        Fixture *f = with_service(&is_leader);

        ck_assert(scrape_has(
                f,
                "\nfleet_service_wanted_copies{service=\"a\\\\x2db@.service\",set=\"shop\"} 2\n"));
        put(f, "/fleet/state/m1/a\\x2db@2.service", NULL);
        ck_assert(scrape_has(f, HEALTHY(1)));
        fixture_advance(f, NULL, 3 * US_PER_S);
        ck_assert(scrape_has(f, HEALTHY(0)));
        is_leader = false;
        ck_assert(!scrape_has(f, "fleet_service"));
        fixture_free(f);
}
END_TEST

START_TEST(test_a_slow_store_does_not_hold_up_a_scrape) {
        bool is_leader = true;
        Fixture *f = with_service(&is_leader);

        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = US_PER_S });
        ck_assert(!scrape_has(f, "fleet_service"));
        fixture_advance(f, NULL, 60 * US_PER_S);
        ck_assert(scrape_has(f, HEALTHY(1)));
        fixture_free(f);
}
END_TEST

START_TEST(test_scrapes_that_wait_end_with_their_client_or_the_api) {
        static const char text[] = "GET /metrics HTTP/1.1\r\nHost: fleet\r\n\r\n";
        bool is_leader = true;
        Fixture *f = with_service(&is_leader);
        Client gone = client_open(f), waiting = client_open(f);

        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = US_PER_S });
        client_send(f, &gone, text, strlen(text));
        client_send(f, &waiting, text, strlen(text));
        client_close(&gone);
        fixture_settle(f, &waiting);
        ck_assert_uint_eq(waiting.n_bytes, 0);
        fixture_free(f);
        client_close(&waiting);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_only_the_leader_names_services,
                                       test_a_slow_store_does_not_hold_up_a_scrape,
                                       test_scrapes_that_wait_end_with_their_client_or_the_api };

        return tests_run("service-metrics", tests, ELEMENTSOF(tests));
}
