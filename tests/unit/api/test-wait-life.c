/* SPDX-License-Identifier: Apache-2.0 */

/* POST wait: how a wait ends, what it survives, and how many there can be. */

#include <stdio.h>

#include "api/api-private.h"
#include "tests/unit/api/waiting.h"
#include "tests/unit/fault.h"

/* A wait for too many units to watch individually has the same outcomes, each as soon as it is
 * known. */
START_TEST(test_wide) {
        enum { N_UNITS = 40 };
        Fixture *f = start();
        Buf body = buf_make(1024 * 1024);
        char name[64], key[128];
        Client client;

        ck_assert_int_eq(
                buf_append_string(&body, "{\"state\":\"launched\",\"timeoutMs\":0,\"units\":["), 0);
        for (int i = 0; i < N_UNITS; i++) {
                (void)snprintf(name, sizeof(name), "u%d.service", i);
                put_unit(f, name, "launched", 3);
                ck_assert_int_eq(buf_printf(&body, "%s{\"name\":\"%s\"}", i ? "," : "", name), 0);
        }
        ck_assert_int_eq(buf_append_string(&body, "]}"), 0);
        client = wait_open(f, body.data);
        for (int i = 0; i < N_UNITS; i++) {
                ck_assert(!client.is_closed);
                (void)snprintf(name, sizeof(name), "u%d.service", i);
                (void)snprintf(key, sizeof(key), "/fleet/placement/%s", name);
                /* The state may arrive before the placement. */
                put_state(f, name, "launched", "active", 3, NULL);
                put(f, key, "{\"generation\":3,\"machine\":\"m1\"}");
                fixture_settle(f, &client);
                (void)snprintf(key, sizeof(key), "\"name\":\"%s\",\"outcome\":\"reached\"", name);
                expect_line(&client, key);
        }
        ck_assert(client.is_closed);
        client_close(&client);
        buf_done(&body);
        fixture_free(f);
}
END_TEST

/* A wait ends when its client disconnects or the API closes; bad requests are refused. */
START_TEST(test_wait_ends) {
        Fixture *f = start();
        Client client, other;

        put_unit(f, "a.service", "launched", 5);
        client = wait_open(f, LAUNCH);
        other = wait_open(f, LAUNCH);
        ck_assert_uint_gt(store_stats(f->store).n_watches, 0);
        client_close(&client);
        fixture_settle(f, &other);
        client_close(&other);
        fixture_settle(f, NULL);
        ck_assert_uint_eq(store_stats(f->store).n_watches, 0);

        expect(f, "POST", "/fleet/v1/wait", "{\"state\":\"x\",\"timeoutMs\":0,\"units\":[]}", 400,
               NULL);
        expect(f, "POST", "/fleet/v1/wait",
               "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":[{\"name\":\"a\"}]}", 400, NULL);
        expect(f, "POST", "/fleet/v1/wait",
               "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":[{\"name\":\"a.service\"},{\"name\":"
               "\"a.service\"}]}",
               400, NULL);
        expect(f, "POST", "/fleet/v1/wait", "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":[]}",
               200, NULL);
        client = wait_open(f, LAUNCH);
        fixture_free(f);
        client_close(&client);
}
END_TEST

/* A wait survives a lost connection to the store, and reports what happened in the meantime. */
START_TEST(test_cut) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 5);
        put(f, "/fleet/placement/a.service", "{\"generation\":5,\"machine\":\"m1\"}");
        client = wait_open(f, LAUNCH);
        store_memory_set_faults(f->store, &(StoreFaults){ .is_cut = true });
        put_state(f, "a.service", "launched", "active", 5, NULL);
        fixture_advance(f, &client, 60 * US_PER_S);
        ck_assert(!client.is_closed);
        store_memory_set_faults(f->store, &(StoreFaults){ 0 });
        fixture_advance(f, &client, 10 * US_PER_S);
        expect_line(&client, "\"outcome\":\"reached\"");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A unit becomes global while its new file cannot be read. The file is read again later, and the
 * wait ends. */
START_TEST(test_file_that_cannot_be_read_at_first) {
        Fixture *f = start();
        Client client;

        put_unit(f, "g.service", "launched", 3);
        client = wait_open(f, "{\"state\":\"launched\",\"timeoutMs\":0,"
                              "\"units\":[{\"name\":\"g.service\"}]}");
        store_memory_set_faults(f->store, &(StoreFaults){ .unreachable_ppm = 1000000 });
        put_global(f);
        fixture_settle(f, &client);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        store_memory_set_faults(f->store, &(StoreFaults){ 0 });
        fixture_advance(f, &client, US_PER_S);
        expect_line(&client, "{\"name\":\"g.service\",\"outcome\":\"reached\"}\n");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A unit is destroyed while the store is unreachable, and the store compacts the removal away. The
 * new list lacks the unit, and nothing else says that it has gone. */
START_TEST(test_destroyed_and_compacted) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 5);
        put(f, "/fleet/placement/a.service", "{\"generation\":5,\"machine\":\"m1\"}");
        client = wait_open(f, LAUNCH);
        store_memory_set_faults(f->store, &(StoreFaults){ .is_cut = true });
        put(f, "/fleet/unit/a.service", NULL);
        put(f, "/fleet/placement/a.service", NULL);
        memory_store_compact(f->memory, memory_store_revision(f->memory));
        fixture_advance(f, &client, 10 * US_PER_S);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        store_memory_set_faults(f->store, &(StoreFaults){ 0 });
        fixture_advance(f, &client, 10 * US_PER_S);
        expect_line(&client, "{\"name\":\"a.service\",\"outcome\":\"unknown-unit\"}\n");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* Beyond the limit new waits are refused, and the existing ones continue; when one ends, there is
 * room for another. */
START_TEST(test_too_many_waits) {
        Client clients[API_WAITS_MAX], other;
        Buf body = buf_make(1024 * 1024);
        Fixture *f = start();

        put_unit(f, "a.service", "launched", 7);
        for (size_t i = 0; i < ELEMENTSOF(clients) - 1; i++)
                clients[i] = wait_open(f, LAUNCH);

        ck_assert_int_eq(
                buf_append_string(&body, "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":["), 0);
        for (int i = 0; i <= API_WAIT_UNITS_MAX; i++)
                ck_assert_int_eq(buf_printf(&body, "%s{\"name\":\"u%d.service\"}", i ? "," : "", i),
                                 0);
        ck_assert_int_eq(buf_append_string(&body, "]}"), 0);
        other = wait_open(f, body.data);
        expect_line(&other, "HTTP/1.1 413 ");
        expect_line(&other, "more than 4096 units in one request");
        client_close(&other);

        clients[ELEMENTSOF(clients) - 1] = wait_open(f, LAUNCH);
        expect_line(&clients[ELEMENTSOF(clients) - 1], "HTTP/1.1 200 ");
        other = wait_open(f, LAUNCH);
        expect_line(&other, "HTTP/1.1 503 ");
        expect_line(&other, "64 clients are waiting already");
        client_close(&other);

        client_close(&clients[0]);
        fixture_settle(f, &clients[1]);
        other = wait_open(f, LAUNCH);
        expect_line(&other, "HTTP/1.1 200 ");
        client_close(&other);
        for (size_t i = 1; i < ELEMENTSOF(clients); i++)
                client_close(&clients[i]);
        buf_done(&body);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_wide,
                test_wait_ends,
                test_cut,
                test_file_that_cannot_be_read_at_first,
                test_destroyed_and_compacted,
                test_too_many_waits,
        };

        return tests_run("api wait life", tests, ELEMENTSOF(tests));
}
