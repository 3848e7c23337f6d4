/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/state-health.h"
#include "lib/model/health.h"

#include "tests/unit/fault.h"

#define ALWAYS(health) \
        { health, health, health, health, health, health }
#define UNLESS_WATCHED(health) \
        { health, health, health, HEALTH_FAILED, HEALTH_FAILED, HEALTH_FAILED }

/* A state, and its health under each expectation, in the order of the enum. */
static const struct {
        StateRecord state;
        Health health[_EXPECT_MAX];
        const char *why; /* under every expectation; NULL = not checked */
} rows[] = {
        { { .active = "active", .sub = "running" }, ALWAYS(HEALTH_UP) },
        { { .active = "active", .sub = "exited" }, ALWAYS(HEALTH_UP) },
        { { .active = "reloading" }, ALWAYS(HEALTH_UP) },
        { { .active = "refreshing" }, ALWAYS(HEALTH_UP) },
        { { .active = "active", .waits = "for m2" }, ALWAYS(HEALTH_UP) },
        { { .active = "active", .is_provisional = true }, ALWAYS(HEALTH_PROVISIONAL) },
        { { .active = "active", .fell = "fell" }, UNLESS_WATCHED(HEALTH_RECOVERED), "fell" },
        { { .active = "active", .fell = "fell", .is_provisional = true },
          UNLESS_WATCHED(HEALTH_RECOVERED),
          "fell" },
        { { .active = "active", .why = "refused", .fell = "fell" },
          ALWAYS(HEALTH_FAILED),
          "refused" },
        { { .active = "activating", .sub = "start" }, ALWAYS(HEALTH_STARTING) },
        { { .active = "activating", .fell = "fell" }, UNLESS_WATCHED(HEALTH_STARTING) },
        { { .active = "activating", .sub = "auto-restart" }, UNLESS_WATCHED(HEALTH_RESTARTING) },
        { { .active = "activating", .sub = "auto-restart-queued" },
          UNLESS_WATCHED(HEALTH_RESTARTING) },
        { { .active = "deactivating" }, ALWAYS(HEALTH_STOPPING) },
        { { .active = "failed" }, ALWAYS(HEALTH_FAILED) },
        { { .active = "failed", .waits = "for m2" }, ALWAYS(HEALTH_FAILED) },
        { { .active = "inactive" },
          { HEALTH_IDLE, HEALTH_FINISHED, HEALTH_ENDED, HEALTH_ENDED, HEALTH_FAILED,
            HEALTH_FAILED } },
        { { .active = "inactive", .facts = { .result = UNIT_RESULT_SUCCESS, .run_ms = 1 } },
          { HEALTH_IDLE, HEALTH_FINISHED, HEALTH_ENDED, HEALTH_ENDED, HEALTH_FAILED,
            HEALTH_ENDED } },
        { { .active = "inactive", .is_provisional = true },
          { HEALTH_IDLE, HEALTH_FINISHED, HEALTH_ENDED, HEALTH_ENDED, HEALTH_FAILED,
            HEALTH_FAILED } },
        { { .active = "inactive", .waits = "for m2" }, ALWAYS(HEALTH_WAITING), "for m2" },
        { { .active = "inactive", .waits = "for m2", .why = "refused" },
          ALWAYS(HEALTH_FAILED),
          "refused" },
        /* What is not known is never healthy. */
        { { .active = "maintenance" }, ALWAYS(HEALTH_STARTING) },
        { { .active = NULL }, ALWAYS(HEALTH_STARTING) },
};

/* Only the cause tells a wait from a failure. Without one, as from an older daemon, it is a failure. */
START_TEST(test_a_wait_is_known_by_its_cause) {
        UnitState state = { .active = "inactive",
                            .why = "waits for db.service (WaitFor=), which is starting" };

        ck_assert_int_eq(unit_state_health(&state, EXPECT_START).health, HEALTH_FAILED);
        state.why = "any other words";
        state.wait_cause = WAIT_CAUSE_UNITS;
        ck_assert_int_eq(unit_state_health(&state, EXPECT_START).health, HEALTH_WAITING);
        state.active = "active";
        state.wait_cause = WAIT_CAUSE_EXPIRED;
        ck_assert_int_eq(unit_state_health(&state, EXPECT_START).health, HEALTH_UP);
}
END_TEST

START_TEST(test_health_rows) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                for (Expectation expectation = 0; expectation < _EXPECT_MAX; expectation++) {
                        HealthVerdict verdict = health_judge(&rows[i].state, expectation);

                        ck_assert_msg(verdict.health == rows[i].health[expectation],
                                      "row %zu, expectation %d: %d", i, expectation,
                                      verdict.health);
                        ck_assert(verdict.health != HEALTH_FAILED || verdict.why);
                        if (rows[i].why)
                                ck_assert_pstr_eq(verdict.why, rows[i].why);
                }
}
END_TEST

START_TEST(test_up_and_failing) {
        static const char classes[] = "----uuu--ff";

        ck_assert_uint_eq(strlen(classes), HEALTH_FAILED + 1);
        for (Health health = 0; health <= HEALTH_FAILED; health++) {
                ck_assert_int_eq(health_is_up(health), classes[health] == 'u');
                ck_assert_int_eq(health_is_failing(health), classes[health] == 'f');
        }
}
END_TEST

START_TEST(test_has_lasted) {
        static const struct {
                const char *active, *fell;
                uint32_t run_ms;
                uint64_t up_ms, left_ms;
        } copies[] = {
                { "active", NULL, 0, 500, 2500 },
                { "active", NULL, 0, 3000, 0 },
                { "active", NULL, 20000, 3000, 0 }, /* that run has ended without a crash */
                { "active", "fell", 100, 0, 3000 },
                { "active", "fell", 20000, 3000, 19000 },
                { "active", "fell", 20000, 22000, 0 },
                { "active", "fell", 60000, 3000, 0 },
                { "activating", NULL, 0, 9000, HEALTH_NOT_UP },
                { "failed", "fell", 100, 9000, HEALTH_NOT_UP },
        };
        UnitState state = { .active = "active", .fell = "fell", .facts.run_ms = 20000 };

        for (size_t i = 0; i < ELEMENTSOF(copies); i++) {
                const StateRecord record = { .active = copies[i].active,
                                             .fell = copies[i].fell,
                                             .facts.run_ms = copies[i].run_ms };

                ck_assert_msg(health_left_ms(&record, 3000, copies[i].up_ms) == copies[i].left_ms,
                              "row %zu", i);
        }
        ck_assert(!unit_state_has_lasted(&state, 3000, 5000));
        state.facts.since_s = 1000;
        ck_assert(!unit_state_has_lasted(&state, 3000, 900));
        ck_assert(!unit_state_has_lasted(&state, 3000, 1026));
        ck_assert(unit_state_has_lasted(&state, 3000, 1027));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_wait_is_known_by_its_cause, test_health_rows,
                                       test_up_and_failing, test_has_lasted };

        return tests_run("health", tests, ELEMENTSOF(tests));
}
