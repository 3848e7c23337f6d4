/* SPDX-License-Identifier: Apache-2.0 */

/* POST wait: which records lead to which outcome, for each state that a client can wait for. */

#include <stdio.h>

#include "api/api-private.h"
#include "tests/unit/api/waiting.h"
#include "tests/unit/fault.h"

#define UNIT      "/fleet/unit/a.service"
#define PLACEMENT "/fleet/placement/a.service"
#define STATE     "/fleet/state/m1/a.service"

/* Waits for a.service, and for `n_more` units that do not exist. */
static Client wait_for(Fixture *f, const char *state, unsigned n_more) {
        _cleanup_(buf_done) Buf body = buf_make(64 * 1024);

        ck_assert_int_eq(
                buf_printf(&body, "{\"state\":\"%s\",\"timeoutMs\":60000,\"units\":[", state), 0);
        for (unsigned i = 0; i < n_more; i++)
                ck_assert_int_eq(buf_printf(&body, "{\"name\":\"u%u.service\"},", i), 0);
        ck_assert_int_eq(buf_append_string(&body, "{\"name\":\"a.service\"}]}"), 0);
        return wait_open(f, body.data);
}

/* Checks all outcomes of a.service so far, each followed by a blank. */
static void expect_outcomes(Fixture *f, Client *client, const char *expected) {
        static const char mark[] = "\"a.service\",\"outcome\":\"";
        char found[128] = "";

        fixture_settle(f, client);
        for (const char *at = client->text; (at = strstr(at, mark));) {
                at += strlen(mark);
                (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%.*s ",
                               (int)strcspn(at, "\""), at);
        }
        ck_assert_msg(streq(found, expected), "\"%s\", not \"%s\": %.600s", found, expected,
                      client->text);
}

/* a.service is on m1, for request 5. */
static Fixture *placed(const char *desired) {
        Fixture *f = start();

        put_unit(f, "a.service", desired, 5);
        put(f, PLACEMENT, "{\"generation\":5,\"machine\":\"m1\"}");
        return f;
}

static const struct {
        const char *awaited, *desired;
        const char *later; /* what request 7 asks for during the wait, or NULL */
        const char *state, *active;
        unsigned generation;
        const char *why, *outcomes;
} rows[] = {
        { "loaded", "loaded", NULL, "loaded", "inactive", 5, NULL, "reached " },
        { "loaded", "loaded", NULL, "loaded", "inactive", 4, NULL, "" },
        { "loaded", "loaded", NULL, "loaded", "failed", 5, NULL, "reached " },
        { "loaded", "loaded", NULL, "launched", "active", 5, NULL, "" },
        { "loaded", "loaded", NULL, "inactive", "inactive", 5, "no", "failed " },
        { "loaded", "launched", NULL, "launched", "active", 5, NULL, "reached " },
        { "loaded", "launched", NULL, "inactive", "inactive", 5, NULL, "" },
        { "loaded", "loaded", "launched", "loaded", "inactive", 4, NULL, "failed " },
        { "loaded", "loaded", "loaded", "loaded", "inactive", 6, NULL, "" },
        { "launched", "launched", NULL, "launched", "reloading", 5, NULL, "reached " },
        { "launched", "launched", NULL, "launched", "deactivating", 5, NULL, "" },
        { "inactive", "inactive", NULL, "launched", "active", 5, "no", "failed " },
        { "inactive", "inactive", NULL, "launched", "active", 4, "no", "" },
        { "inactive", "launched", NULL, "launched", "failed", 5, "no", "" },
        { "inactive", "inactive", "launched", "launched", "active", 4, NULL, "failed " },
        { "inactive", "inactive", "inactive", "launched", "active", 4, NULL, "" },
        { "gone", "inactive", "launched", "launched", "active", 5, "no", "" },
};

START_TEST(test_outcome_of_each_state) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture *f = placed(rows[i].desired);
                Client client = wait_for(f, rows[i].awaited, 0);

                if (rows[i].later)
                        put_unit(f, "a.service", rows[i].later, 7);
                fixture_settle(f, &client);
                put_state(f, "a.service", rows[i].state, rows[i].active, rows[i].generation,
                          rows[i].why);
                expect_outcomes(f, &client, rows[i].outcomes);
                client_close(&client);
                fixture_free(f);
        }
}
END_TEST

/* The store compacts away the removal of a unit's records, so only a new list shows that they have
 * gone. The same in a wait for many units. */
START_TEST(test_state_is_missing_from_a_new_list) {
        for (unsigned n_more = 0; n_more <= API_WAIT_NARROW_MAX; n_more += API_WAIT_NARROW_MAX) {
                Fixture *f = placed("launched");
                Client client;

                put_state(f, "a.service", "launched", "active", 5, NULL);
                client = wait_for(f, "gone", n_more);
                store_memory_set_faults(f->store, &(StoreFaults){ .is_cut = true });
                put(f, STATE, NULL);
                put(f, PLACEMENT, NULL);
                put(f, UNIT, NULL);
                put(f, "/fleet/machine/m2", "{}");
                memory_store_compact(f->memory, memory_store_revision(f->memory));
                expect_outcomes(f, &client, "");
                store_memory_set_faults(f->store, &(StoreFaults){ 0 });
                fixture_advance(f, &client, 10 * US_PER_S);
                expect_outcomes(f, &client, "reached ");
                client_close(&client);
                fixture_free(f);
        }
}
END_TEST

/* The placement names a machine that the unit has left, and which has no state of it any more. */
START_TEST(test_state_is_missing_where_it_was) {
        Fixture *f = placed("inactive");
        Client client = wait_for(f, "inactive", 0);

        put(f, PLACEMENT, "{\"generation\":5,\"left\":[\"m2\"]}");
        expect_outcomes(f, &client, "reached ");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A unit is gone when neither its record nor any state of it is left. */
START_TEST(test_gone_from_everywhere) {
        Fixture *f = start();
        Client client;

        put_unit(f, "a.service", "inactive", 5);
        client = wait_for(f, "gone", API_WAIT_NARROW_MAX);
        put_state(f, "a.service", "launched", "active", 4, NULL);
        put(f, "/fleet/state/m2/a.service", "damaged");
        expect_outcomes(f, &client, "");
        put(f, UNIT, NULL);
        put(f, STATE, NULL);
        expect_outcomes(f, &client, "");
        put(f, "/fleet/state/m2/a.service", NULL);
        expect_outcomes(f, &client, "reached ");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A reason is told once, and again when it changes. A damaged placement says nothing; a damaged
 * unit has failed. */
START_TEST(test_reason_is_told_once) {
        Fixture *f = placed("launched");
        Client client = wait_for(f, "launched", 0);

        for (int i = 0; i < 2; i++) {
                put(f, PLACEMENT, "{\"generation\":5,\"why\":\"one\"}");
                expect_outcomes(f, &client, "unplaced ");
        }
        put(f, PLACEMENT, "{\"generation\":5,\"why\":\"two\"}");
        expect_outcomes(f, &client, "unplaced unplaced ");
        put(f, PLACEMENT, "damaged");
        expect_outcomes(f, &client, "unplaced unplaced ");
        put(f, UNIT, "damaged");
        expect_outcomes(f, &client, "unplaced unplaced failed ");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A unit moves more often than one watcher has keys. */
START_TEST(test_many_moves) {
        Fixture *f = placed("launched");
        Client client = wait_for(f, "launched", 0);
        char value[64];

        for (int i = 12; i > 0; i--) {
                (void)snprintf(value, sizeof(value), "{\"generation\":5,\"machine\":\"m%d\"}", i);
                put(f, PLACEMENT, value);
                expect_outcomes(f, &client, "");
        }
        put_state(f, "a.service", "launched", "active", 5, NULL);
        expect_outcomes(f, &client, "reached ");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* More outcomes than are told in one turn arrive without further news. */
START_TEST(test_many_outcomes) {
        Fixture *f = start();
        Client client = wait_for(f, "launched", 600);

        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* Units that come up one after the other are each watched for their own time. */
START_TEST(test_each_has_its_time) {
        Fixture *f = placed("launched");
        Client client;

        put_unit(f, "b.service", "launched", 5);
        put(f, "/fleet/placement/b.service", "{\"generation\":5,\"machine\":\"m1\"}");
        put_state(f, "a.service", "launched", "active", 5, NULL);
        client = wait_open(f, "{\"healthyMs\":2000,\"state\":\"launched\",\"timeoutMs\":1500,"
                              "\"units\":[{\"name\":\"a.service\"},{\"name\":\"b.service\"}]}");
        fixture_advance(f, &client, US_PER_S);
        put_state(f, "b.service", "launched", "active", 5, NULL);
        fixture_advance(f, &client, US_PER_S);
        expect_outcomes(f, &client, "reached ");
        ck_assert(!client.is_closed);

        /* The timeout has passed, so a unit that is no longer up gets no second chance. */
        put_state(f, "b.service", "launched", "activating", 5, NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"b.service\",\"outcome\":\"timeout\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_outcome_of_each_state,
                test_state_is_missing_from_a_new_list,
                test_state_is_missing_where_it_was,
                test_gone_from_everywhere,
                test_reason_is_told_once,
                test_many_moves,
                test_many_outcomes,
                test_each_has_its_time,
        };

        return tests_run("api wait outcomes", tests, ELEMENTSOF(tests));
}
