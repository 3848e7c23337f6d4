/* SPDX-License-Identifier: Apache-2.0 */

/* POST wait (docs/reference/api.md): the outcomes for records in various orders. */

#include <stdio.h>

#include "tests/unit/api/waiting.h"
#include "tests/unit/fault.h"

/* From start to end: unplaced with a reason, placed, an old state that does not count, started,
 * done. */
START_TEST(test_launch) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 7);
        client = wait_open(f, LAUNCH);
        expect_line(&client, "HTTP/1.1 200 OK");
        expect_line(&client, "Content-Type: application/x-ndjson");
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"why\":\"m1: no\"}");
        fixture_settle(f, &client);
        expect_line(&client, "{\"name\":\"a.service\",\"outcome\":\"unplaced\",\"state\":"
                             "\"inactive\",\"why\":\"m1: no\"}\n");
        put_state(f, "a.service", "launched", "active", 6, NULL);
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"machine\":\"m1\"}");
        fixture_settle(f, &client);
        put_state(f, "a.service", "launched", "activating", 7, NULL);
        fixture_settle(f, &client);
        ck_assert_ptr_null(strstr(client.text, "reached"));
        put_state(f, "a.service", "launched", "active", 7, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "{\"machineID\":\"m1\",\"name\":\"a.service\",\"outcome\":\"reached\","
                             "\"primaryIP\":\"10.0.0.1\","
                             "\"state\":\"launched\"}\n");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* The reason why no machine took the unit earlier does not answer a new request. */
START_TEST(test_old_reason) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 7);
        put(f, "/fleet/placement/a.service", "{\"generation\":6,\"why\":\"m1: old\"}");
        client = wait_open(f, LAUNCH);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"why\":\"m1: new\"}");
        fixture_settle(f, &client);
        expect_line(&client, "\"why\":\"m1: new\"}");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A unit that has moved may still run on its old machine: it is inactive only once it has ended
 * there, too. */
START_TEST(test_moved) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 7);
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"machine\":\"m1\"}");
        put_state(f, "a.service", "launched", "active", 7, NULL);
        client = wait_open(f, "{\"state\":\"inactive\",\"timeoutMs\":0,\"units\":[{\"name\":"
                              "\"a.service\"}]}");
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"machine\":\"m2\"}");
        fixture_settle(f, &client);
        put_unit(f, "a.service", "inactive", 8);
        put(f, "/fleet/placement/a.service", NULL);
        fixture_settle(f, &client);
        ck_assert_msg(!client.is_closed, "%s", client.text);
        put(f, "/fleet/state/m1/a.service", NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"reached\"");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* The unit's machine waits for another one: that is reported, and the wait continues. */
START_TEST(test_held_up) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 7);
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"machine\":\"m1\"}");
        put(f, "/fleet/state/m1/a.service",
            "{\"active\":\"inactive\",\"generation\":0,\"load\":\"not-found\",\"state\":"
            "\"inactive\","
            "\"sub\":\"dead\",\"waits\":\"waits for machine m2 to end it\"}");
        client = wait_open(f, LAUNCH);
        expect_line(&client,
                    "{\"machineID\":\"m1\",\"name\":\"a.service\",\"outcome\":\"waiting\","
                    "\"primaryIP\":\"10.0.0.1\",\"state\":\"inactive\","
                    "\"waitCause\":\"other\",\"why\":\"waits for machine m2 to end it\"}\n");
        expect(f, "GET", "/fleet/v1/state/a.service", NULL, 200,
               "{\"machineID\":\"m1\",\"name\":\"a.service\",\"systemdActiveState\":\"inactive\","
               "\"systemdLoadState\":\"not-found\",\"systemdSubState\":\"dead\","
               "\"why\":\"waits for machine m2 to end it\",\"waitCause\":\"other\"}");
        ck_assert(!client.is_closed);
        put_state(f, "a.service", "launched", "active", 7, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"reached\"");
        ck_assert(client.is_closed);
        client_close(&client);

        /* A wait that times out gives this reason, too. */
        put_unit(f, "a.service", "launched", 8);
        put(f, "/fleet/state/m1/a.service",
            "{\"generation\":7,\"state\":\"inactive\",\"waits\":\"waits for machine m2 to end "
            "it\"}");
        client = wait_open(f, "{\"state\":\"launched\",\"timeoutMs\":100,"
                              "\"units\":[{\"name\":\"a.service\"}]}");
        fixture_advance(f, &client, 200000);
        expect_line(
                &client,
                "\"outcome\":\"timeout\",\"primaryIP\":\"10.0.0.1\","
                "\"state\":\"inactive\",\"waitCause\":\"other\",\"why\":\"waits for machine m2 to end it\"}");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A unit that is kept for a lost machine because it fits on no other is reported with that
 * reason. */
START_TEST(test_lost_machine) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 7);
        put(f, "/fleet/placement/a.service",
            "{\"generation\":7,\"machine\":\"m1\",\"why\":\"its machine m1 is not there\"}");
        client = wait_open(f, LAUNCH);
        expect_line(&client,
                    "\"outcome\":\"unplaced\",\"primaryIP\":\"10.0.0.1\",\"state\":\"inactive\","
                    "\"why\":\"its machine m1 is not there\"}");
        ck_assert(!client.is_closed);
        put_state(f, "a.service", "launched", "active", 7, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"reached\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* The outcome of each state for a wait for "launched" at generation 5. */
START_TEST(test_outcomes) {
        static const struct {
                const char *state, *active;
                unsigned generation;
                const char *why, *outcome, *line_end;
        } rows[] = {
                { "launched", "active", 5, NULL, "reached", "\"state\":\"launched\"}" },
                { "launched", "reloading", 9, NULL, "reached", "\"state\":\"launched\"}" },
                { "launched", "refreshing", 9, NULL, "reached", "\"state\":\"launched\"}" },
                { "launched", "inactive", 5, NULL, "reached",
                  "\"state\":\"launched\"}" }, /* a oneshot that has finished */
                { "launched", "inactive", 5, "job failed", "failed", "\"why\":\"job failed\"}" },
                { "launched", "failed", 5, NULL, "failed",
                  "\"why\":\"it was started and has failed; see: fleetctl journal\"}" },
                { "inactive", "inactive", 5, "no such file", "failed",
                  "\"why\":\"no such file\"}" },
                { "launched", "failed", 4, "old", NULL, NULL },
                { "loaded", "inactive", 5, NULL, NULL, NULL },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture *f = start();
                Client client;

                put_unit(f, "a.service", "launched", 5);
                put(f, "/fleet/placement/a.service", "{\"generation\":5,\"machine\":\"m1\"}");
                put_state(f, "a.service", rows[i].state, rows[i].active, rows[i].generation,
                          rows[i].why);
                client = wait_open(f, LAUNCH);
                if (rows[i].outcome) {
                        char outcome[64];

                        (void)snprintf(outcome, sizeof(outcome), "\"outcome\":\"%s\"",
                                       rows[i].outcome);
                        expect_line(&client, outcome);
                        expect_line(&client, rows[i].line_end);
                }
                ck_assert_int_eq(client.is_closed, rows[i].outcome != NULL);
                client_close(&client);
                fixture_free(f);
        }
}
END_TEST

/* Somebody has requested something else, and then the same as this client, which heard of neither.
 * A state that answers the first of these requests does not mean that the unit has started: it is
 * only about to. */
START_TEST(test_asked_again_meanwhile) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "launched", 5);
        put(f, "/fleet/placement/a.service", "{\"generation\":5,\"machine\":\"m1\"}");
        client = wait_open(f, LAUNCH);
        put_unit(f, "a.service", "launched", 7);
        put_state(f, "a.service", "launched", "inactive", 6, NULL);
        fixture_settle(f, &client);
        ck_assert_ptr_null(strstr(client.text, "reached"));
        put_state(f, "a.service", "launched", "active", 7, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"reached\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A deployment takes a stopped migration back, perhaps before its machine has reported the stop. */
START_TEST(test_stopped_job_is_taken_back) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "loaded", 7);
        put(f, "/fleet/placement/a.service", "{\"generation\":7,\"machine\":\"m1\"}");
        put_state(f, "a.service", "launched", "activating", 5, NULL);
        client = wait_open(
                f, "{\"state\":\"loaded\",\"timeoutMs\":0,\"units\":[{\"name\":\"a.service\"}]}");
        put(f, "/fleet/unit/a.service",
            "{\"desired\":\"launched\",\"file\":\"e32a2bc91e4d08e955db775b4cc032f45ba7685b\","
            "\"generation\":8,\"global\":false,\"hasRun\":true}");
        fixture_settle(f, &client);
        ck_assert_ptr_null(strstr(client.text, "outcome"));
        put_state(f, "a.service", "launched", "inactive", 8, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"outcome\":\"reached\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* Unknown units, global units, and units for which another request wants something else end at
 * once, each with its own outcome. */
START_TEST(test_special_units) {
        Fixture *f = start();
        Client client;

        put(f, "/fleet/file/e32a2bc91e4d08e955db775b4cc032f45ba7685b", "[X-Fleet]\nGlobal=true\n");
        put(f, "/fleet/unit/g.service",
            "{\"desired\":\"launched\",\"file\":\"e32a2bc91e4d08e955db775b4cc032f45ba7685b\","
            "\"generation\":1}");
        put_unit(f, "a.service", "launched", 5);
        client = wait_open(f, "{\"state\":\"launched\",\"timeoutMs\":0,\"units\":[{\"name\":\"u."
                              "service\"},{\"name\":\"g.service\"},"
                              "{\"name\":\"a.service\"}]}");
        expect_line(&client, "{\"name\":\"u.service\",\"outcome\":\"unknown-unit\"}\n");
        expect_line(&client, "{\"name\":\"g.service\",\"outcome\":\"reached\"}\n");
        ck_assert(!client.is_closed);
        put_unit(f, "a.service", "inactive", 6);
        fixture_settle(f, &client);
        expect_line(&client, "\"why\":\"another request set its desired state to inactive\"}\n");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* "inactive" and "gone" wait until the placement and the state on the unit's last machine are gone,
 * whether or not the client names that machine. */
START_TEST(test_departure) {
        static const char *const bodies[] = {
                "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":[{\"name\":\"a.service\"}]}",
                "{\"state\":\"gone\",\"timeoutMs\":0,\"units\":[{\"machineID\":\"m1\",\"name\":\"a."
                "service\"}]}",
        };

        for (size_t i = 0; i < 2 * ELEMENTSOF(bodies); i++) {
                bool is_placed = i < ELEMENTSOF(bodies);
                Fixture *f = start();
                Client client;

                put_unit(f, "a.service", "launched", 5);
                if (is_placed)
                        put(f, "/fleet/placement/a.service",
                            "{\"generation\":5,\"machine\":\"m1\"}");
                put_state(f, "a.service", "launched", "active", 5, NULL);
                client = wait_open(f, bodies[i % ELEMENTSOF(bodies)]);
                put(f, "/fleet/unit/a.service", NULL);
                fixture_settle(f, &client);
                put(f, "/fleet/placement/a.service", NULL);
                fixture_settle(f, &client);
                ck_assert(!client.is_closed);
                put(f, "/fleet/state/m1/a.service", NULL);
                fixture_settle(f, &client);
                expect_line(&client, "{\"name\":\"a.service\",\"outcome\":\"reached\"}\n");
                ck_assert(client.is_closed);
                client_close(&client);
                fixture_free(f);
        }
}
END_TEST

/* A unit that cannot be stopped ends the wait with the reason, whether it still exists or not. */
START_TEST(test_stuck) {
        static const char *const wanted[] = { "gone", "inactive" };

        for (size_t i = 0; i < ELEMENTSOF(wanted); i++) {
                Fixture *f = start();
                char body[128];
                Client client;

                put_unit(f, "a.service", "inactive", 6);
                put(f, "/fleet/placement/a.service", "{\"generation\":5,\"left\":[\"m1\"]}");
                put_state(f, "a.service", "launched", "active", 5, NULL);
                (void)snprintf(
                        body, sizeof(body),
                        "{\"state\":\"%s\",\"timeoutMs\":0,\"units\":[{\"name\":\"a.service\"}]}",
                        wanted[i]);
                client = wait_open(f, body);
                if (i == 0)
                        put(f, "/fleet/unit/a.service", NULL);
                fixture_settle(f, &client);
                ck_assert(!client.is_closed);
                put(f, "/fleet/state/m1/a.service",
                    "{\"active\":\"active\",\"state\":\"launched\",\"stuck\":true,\"why\":"
                    "\"busy\"}");
                fixture_settle(f, &client);
                expect_line(&client, "\"why\":\"busy\"}\n");
                ck_assert(client.is_closed);
                client_close(&client);
                fixture_free(f);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_launch,
                test_old_reason,
                test_moved,
                test_held_up,
                test_lost_machine,
                test_outcomes,
                test_asked_again_meanwhile,
                test_stopped_job_is_taken_back,
                test_special_units,
                test_departure,
                test_stuck,
        };

        return tests_run("api wait", tests, ELEMENTSOF(tests));
}
