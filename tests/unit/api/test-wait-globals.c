/* SPDX-License-Identifier: Apache-2.0 */

/* POST wait for global units: which machines are waited for, and their copies. */

#include <stdio.h>

#include "tests/unit/api/waiting.h"
#include "tests/unit/fault.h"

/* One copy of a global unit: only that machine's state, after the restart requested there, counts;
 * the others do not matter. */
START_TEST(test_one_copy_of_a_global_unit) {
        static const char global[] = "[X-Fleet]\nGlobal=true\n";
        static const char wait_for_m1[] =
                "{\"state\":\"launched\",\"timeoutMs\":0,"
                "\"units\":[{\"machineID\":\"m1\",\"name\":\"g.service\"}]}";
        char hash[UNIT_HASH_BYTES], key[128], value[256];
        Fixture *f = start();
        Client client;

        unit_text_hash(global, sizeof(global) - 1, hash);
        (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
        put(f, key, global);
        (void)snprintf(value, sizeof(value),
                       "{\"desired\":\"launched\",\"file\":\"%s\",\"generation\":3,"
                       "\"restarts\":{\"m1\":5,\"m2\":9}}",
                       hash);
        put(f, "/fleet/unit/g.service", value);
        put_state(f, "g.service", "launched", "active", 3, NULL);
        client = wait_open(f, wait_for_m1);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        put(f, "/fleet/state/m2/g.service",
            "{\"active\":\"active\",\"generation\":9,\"state\":\"launched\"}");
        fixture_settle(f, &client);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        put_state(f, "g.service", "launched", "active", 5, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "{\"machineID\":\"m1\",\"name\":\"g.service\",\"outcome\":\"reached\","
                             "\"primaryIP\":\"10.0.0.1\",\"state\":\"launched\"}\n");
        client_close(&client);

        put_state(f, "g.service", "launched", "failed", 5, "the restart job failed");
        client = wait_open(f, wait_for_m1);
        expect_line(&client, "\"outcome\":\"failed\"");
        expect_line(&client, "\"why\":\"the restart job failed\"}\n");
        client_close(&client);

        put(f, "/fleet/state/m1/g.service", NULL);
        client = wait_open(f, wait_for_m1);
        expect_line(&client,
                    "\"outcome\":\"unplaced\",\"primaryIP\":\"10.0.0.1\","
                    "\"state\":\"inactive\",\"why\":\"the machine reports no state of it\"}");
        client_close(&client);
        fixture_free(f);
}
END_TEST

static void put_row(Fixture *f, const char *machine, unsigned generation) {
        char key[128], value[256];

        (void)snprintf(key, sizeof(key), "/fleet/schedule/%s/g.service", machine);
        (void)snprintf(value, sizeof(value),
                       "{\"desired\":\"launched\",\"file\":\"" FILE_HASH "\",\"generation\":%u}",
                       generation);
        put(f, key, value);
}

#define MACHINES                                                     \
        "{\"machines\":true,\"state\":\"launched\",\"timeoutMs\":0," \
        "\"units\":[{\"name\":\"g.service\"}]}"

/* A client learns which machines shall have a global unit once the engine has scheduled all of
 * them, without those that are lost; or why there are none. */
START_TEST(test_machines_of_a_global_unit) {
        Fixture *f = start();
        Client client;

        put_global(f);
        put(f, "/fleet/machine/m2", "{\"address\":\"10.0.0.2\"}");
        put_row(f, "m1", 2);
        put_row(f, "lost", 3);
        client = wait_open(f, MACHINES);
        put_row(f, "m2", 3);
        fixture_settle(f, &client);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        put_row(f, "m1", 3);
        fixture_settle(f, &client);
        expect_line(&client, "{\"machineID\":\"m1\",\"name\":\"g.service\",\"outcome\":"
                             "\"scheduled\",\"primaryIP\":\"10.0.0.1\"}\n");
        expect_line(&client, "{\"machineID\":\"m2\",\"name\":\"g.service\",\"outcome\":"
                             "\"scheduled\",\"primaryIP\":\"10.0.0.2\"}\n");
        expect_line(&client, "{\"name\":\"g.service\",\"outcome\":\"reached\"}\n");
        ck_assert_ptr_null(strstr(client.text, "lost"));
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);

        f = start();
        put_global(f);
        client = wait_open(f, MACHINES);
        put(f, "/fleet/placement/g.service", "{\"generation\":2,\"why\":\"m1: old\"}");
        fixture_settle(f, &client);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        put(f, "/fleet/placement/g.service", "{\"generation\":3,\"why\":\"m1: no\"}");
        fixture_settle(f, &client);
        expect_line(&client,
                    "{\"name\":\"g.service\",\"outcome\":\"reached\",\"why\":\"m1: no\"}\n");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A machine that shall have a copy and has not reported it yet is waited for, unless it is lost. */
START_TEST(test_copy_that_is_not_reported_yet) {
        Fixture *f = start();
        Client client;

        put_global(f);
        put_row(f, "m1", 3);
        client = wait_open(f, "{\"state\":\"launched\",\"timeoutMs\":0,"
                              "\"units\":[{\"machineID\":\"m1\",\"name\":\"g.service\"}]}");
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        put(f, "/fleet/machine/m1", NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"unplaced\"");
        expect_line(&client, "\"why\":\"the machine reports no state of it\"}");
        put(f, "/fleet/machine/m1", "{\"address\":\"10.0.0.1\"}");
        put_state(f, "g.service", "launched", "active", 3, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"reached\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A machine whose old row is removed is neither waited for nor named. */
START_TEST(test_row_that_is_removed) {
        Fixture *f = start();
        Client client;

        put_global(f);
        put(f, "/fleet/machine/m2", "{}");
        put_row(f, "m1", 2);
        put_row(f, "m2", 3);
        client = wait_open(f, MACHINES);
        put(f, "/fleet/schedule/m1/g.service", NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"m2\"");
        ck_assert(client.is_closed && !strstr(client.text, "\"m1\""));
        client_close(&client);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_one_copy_of_a_global_unit,
                test_machines_of_a_global_unit,
                test_copy_that_is_not_reported_yet,
                test_row_that_is_removed,
        };

        return tests_run("api wait globals", tests, ELEMENTSOF(tests));
}
