/* SPDX-License-Identifier: Apache-2.0 */

/* GET memory. The test answers for the daemons. */

#include <stdio.h>

#include "api/doctor/doctor.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

static const char ask[] = "GET /fleet/v1/memory HTTP/1.1\r\nHost: x\r\n\r\n";

enum { LEASE = 0xa0 }; /* of machine 0; those of the others follow */

static void on_stored(StoreRequest *, int status, const StoreReply *) {
        ck_assert_int_eq(status, 0);
}

static void put_leased(Fixture *fixture, const char *key, const char *value, int64_t lease) {
        const StoreOp op = { .key = store_bytes(key), .value = store_bytes(value), .lease = lease };
        const StoreTxn txn = { .ops = &op, .n_ops = 1 };
        StoreRequest request = { 0 };

        ck_assert_int_eq(store_txn(fixture->store, &request, &txn, US_PER_S, on_stored), 0);
        fixture_settle(fixture, NULL);
        ck_assert(!store_request_is_pending(&request));
}

static void join(Fixture *fixture, unsigned machine) {
        StoreRequest request = { 0 };
        char key[64];

        ck_assert_int_eq(store_lease_grant_as(fixture->store, &request, LEASE + machine, 60,
                                              US_PER_S, on_stored),
                         0);
        fixture_settle(fixture, NULL);
        ck_assert(!store_request_is_pending(&request));
        (void)snprintf(key, sizeof(key), "/fleet/machine/m%u", machine);
        put_leased(fixture, key, "{}", LEASE + machine);
}

static void report(Fixture *fixture, unsigned machine) {
        char key[64], value[64];

        (void)snprintf(key, sizeof(key), "/fleet/report/m%u/%x", machine, LEASE + machine);
        (void)snprintf(value, sizeof(value), "{\"memory\":[{\"machineID\":\"m%u\",\"used\":7}]}",
                       machine);
        put_leased(fixture, key, value, LEASE + machine);
}

START_TEST(test_memory_of_those_who_answer) {
        Fixture *fixture = fixture_new(100);
        Client client = client_open(fixture);

        for (unsigned i = 0; i < 10; i++) {
                join(fixture, i);
                report(fixture, i);
        }
        client_send(fixture, &client, ask, strlen(ask));
        fixture_advance(fixture, &client, US_PER_S);
        expect(fixture, "GET", "/fleet/v1/memory", NULL, 503, NULL);
        for (unsigned i = 2; i < 10; i++)
                report(fixture, i);
        put_leased(fixture, "/fleet/report/m1/a1", "{\"memory\":[1]}", LEASE + 1);
        fixture_advance(fixture, &client, 2 * US_PER_S);
        ck_assert(strstr(client.text,
                         "{\"memory\":[{\"machineID\":\"m2\",\"reserved\":0,\"used\":7},"));
        ck_assert(strstr(client.text, "\"m9\""));

        /* A client that goes away makes room for the next. */
        client_send(fixture, &client, ask, strlen(ask));
        fixture_advance(fixture, &client, US_PER_S);
        client_close(&client);
        fixture_advance(fixture, NULL, 2 * US_PER_S);
        expect(fixture, "GET", "/fleet/v1/memory", NULL, 200, "{}");
        fixture_free(fixture);
}
END_TEST

/* The reply comes as soon as all have answered, also if they take more than a page. */
START_TEST(test_memory_ends_with_the_last_answer) {
        Fixture *fixture = fixture_new(100);
        Client client = client_open(fixture);

        for (unsigned i = 0; i <= STORE_PAGE_KEYS; i++)
                join(fixture, i);
        client_send(fixture, &client, ask, strlen(ask));
        fixture_advance(fixture, &client, US_PER_S);
        for (unsigned i = 0; i <= STORE_PAGE_KEYS; i++)
                report(fixture, i);
        fixture_advance(fixture, &client, DOCTOR_POLL_US);
        for (unsigned i = 0; i <= STORE_PAGE_KEYS; i++) {
                char id[32];

                (void)snprintf(id, sizeof(id), "\"m%u\"", i);
                ck_assert_msg(client.text && strstr(client.text, id), "%s is missing", id);
        }
        client_close(&client);
        fixture_free(fixture);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_memory_of_those_who_answer,
                                       test_memory_ends_with_the_last_answer };

        return tests_run("api memory", tests, ELEMENTSOF(tests));
}
