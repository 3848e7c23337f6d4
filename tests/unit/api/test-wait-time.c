/* SPDX-License-Identifier: Apache-2.0 */

/* POST wait: its timeout, and units that must keep running for some time. */

#include "lib/store/space.h"
#include "tests/unit/api/waiting.h"
#include "tests/unit/fault.h"

/* On timeout each open unit is reported with its last known reason. Until then an empty line is
 * sent every 15 s. */
START_TEST(test_timeout) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 5);
        put(f, "/fleet/placement/a.service", "{\"generation\":5,\"why\":\"no room\"}");
        client = wait_open(f, "{\"state\":\"launched\",\"timeoutMs\":40000,\"units\":[{\"name\":"
                              "\"a.service\"}]}");
        fixture_advance(f, &client, 31 * US_PER_S);
        expect_line(&client, "\r\n1\r\n\n\r\n1\r\n\n\r\n");
        ck_assert(!client.is_closed);
        fixture_advance(f, &client, 10 * US_PER_S);
        expect_line(&client, "{\"name\":\"a.service\",\"outcome\":\"timeout\",\"state\":"
                             "\"inactive\",\"why\":\"no room\"}\n");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* The write that was refused may have been another machine's, so only a status shows it. */
START_TEST(test_full_store_explains_the_wait) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 5);
        client = wait_open(f, "{\"state\":\"launched\",\"timeoutMs\":20000,\"units\":[{\"name\":"
                              "\"a.service\"}]}");
        memory_store_set_full(f->memory, true);
        store_space_refresh(f->store, 0);
        fixture_advance(f, &client, 16 * US_PER_S);
        expect_line(&client, "\"waiting\",\"state\":\"inactive\",\"why\":\"cannot be placed or "
                             "reported: the store is full");
        fixture_advance(f, &client, 5 * US_PER_S);
        expect_line(&client, "\"timeout\",\"state\":\"inactive\",\"why\":\"cannot be placed or "
                             "reported: the store is full");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* Where only root gets a status, writes show whether there is room. */
START_TEST(test_full_store_without_a_status) {
        static const char body[] = "{\"desiredState\":\"loaded\"}";
        Fixture *f = start();

        put_unit(f, "a.service", "launched", 5);
        memory_store_hide_status(f->memory);
        memory_store_set_full(f->memory, true);
        for (int i = 0; i < 2; i++) {
                store_space_refresh(f->store, 0);
                fixture_settle(f, NULL);
        }
        ck_assert_uint_eq(store_stats(f->store).n_started[STORE_KIND_STATUS], 1);
        ck_assert(!store_space(f->store).is_full);
        Reply refused = request(f, "PUT", "/fleet/v1/units/a.service",
                                "Content-Type: application/json\r\n", body);

        reply_free(&refused);
        ck_assert(store_space(f->store).is_full);
        memory_store_set_full(f->memory, false);
        expect(f, "PUT", "/fleet/v1/units/a.service", body, 204, NULL);
        ck_assert(!store_space(f->store).is_full);
        fixture_free(f);
}
END_TEST

/* A unit that failed is started again, which takes long: the reason for the earlier failure does not
 * explain that. */
START_TEST(test_old_failure_explains_no_timeout) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 7);
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"machine\":\"m1\"}");
        put_state(f, "a.service", "launched", "activating", 6, "it failed");
        client = wait_open(f, "{\"state\":\"launched\",\"timeoutMs\":1000,\"units\":[{\"name\":"
                              "\"a.service\"}]}");
        fixture_advance(f, &client, 2 * US_PER_S);
        expect_line(&client, "\"outcome\":\"timeout\"");
        ck_assert_ptr_null(strstr(client.text, "it failed"));
        client_close(&client);
        fixture_free(f);
}
END_TEST

#define HEALTHY(timeout)                                                        \
        "{\"healthyMs\":2000,\"state\":\"launched\",\"timeoutMs\":" timeout "," \
        "\"units\":[{\"name\":\"a.service\"}]}"

/* Starts a wait for a unit that is to keep running, and lets it run for a second. */
static Client watch_over(Fixture *f, const char *body) {
        Client client;

        put_unit(f, "a.service", "launched", 5);
        put(f, "/fleet/placement/a.service", "{\"generation\":5,\"machine\":\"m1\"}");
        put(f, "/fleet/state/m1/a.service", NULL);
        client = wait_open(f, body);
        put_state(f, "a.service", "launched", "active", 5, NULL);
        fixture_advance(f, &client, US_PER_S);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        return client;
}

/* With healthyMs, a unit is reported as launched once it has kept running for so long. The timeout
 * is for getting there. */
START_TEST(test_keeps_running) {
        Fixture *f = start();
        Client client;

        client = watch_over(f, HEALTHY("1500"));
        fixture_advance(f, &client, 900 * US_PER_MS);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        fixture_advance(f, &client, 200 * US_PER_MS);
        expect_line(&client, "\"outcome\":\"reached\"");
        ck_assert(client.is_closed);
        client_close(&client);

        /* A program that ends well need not run on. */
        client = watch_over(f, HEALTHY("0"));
        put_state(f, "a.service", "launched", "inactive", 5, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"reached\"");
        client_close(&client);

        /* Somebody restarts it, and that takes longer than the timeout allows. */
        client = watch_over(f, HEALTHY("1500"));
        put_unit(f, "a.service", "launched", 6);
        fixture_advance(f, &client, US_PER_S);
        expect_line(&client, "\"outcome\":\"timeout\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A unit that fails within that time has failed, even if it is up again when that is reported. A
 * wait without healthyMs does not look at earlier falls. */
START_TEST(test_does_not_keep_running) {
        static const char fallen[] = "{\"active\":\"active\",\"fell\":\"it fell\",\"generation\":5,"
                                     "\"load\":\"loaded\",\"state\":\"launched\",\"sub\":\"x\"}";
        Fixture *f = start();
        Client client;

        client = watch_over(f, HEALTHY("0"));
        put_state(f, "a.service", "launched", "failed", 5, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"failed\"");
        client_close(&client);

        client = watch_over(f, HEALTHY("0"));
        put(f, "/fleet/state/m1/a.service", fallen);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"failed\"");
        expect_line(&client, "\"why\":\"it fell\"}");
        client_close(&client);

        client = wait_open(f, LAUNCH);
        expect_line(&client, "\"outcome\":\"reached\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_full_store_explains_the_wait,
                test_full_store_without_a_status,
                test_timeout,
                test_old_failure_explains_no_timeout,
                test_keeps_running,
                test_does_not_keep_running,
        };

        return tests_run("api wait time", tests, ELEMENTSOF(tests));
}
