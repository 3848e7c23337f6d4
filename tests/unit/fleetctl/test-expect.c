/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/users/users.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Which copies must run again after an update has restarted them with a unit that they need. */

enum { NOW_S = 1000000 };

static UnitState copy_in(const char *active, const char *sub, uint32_t n_restarts,
                         uint32_t run_ms) {
        return (UnitState){
                .name = "app.service",
                .machine_id = "m1",
                .active = active,
                .sub = sub,
                .fell = n_restarts > 0 ? "it exited with status 0" : NULL,
                .facts = { .since_s = NOW_S,
                           .result = UNIT_RESULT_SUCCESS,
                           .n_restarts = n_restarts,
                           .run_ms = run_ms },
        };
}

/* The update finds the copy down, and it is up again by the time of the request. */
START_TEST(test_copy_between_two_runs) {
        static const struct {
                const char *active, *sub;
                uint32_t n_restarts, run_ms;
                bool is_in_loop;
        } rows[] = {
                { "activating", "auto-restart", 5, 500, true },
                { "activating", "auto-restart-queued", 5, 500, true },
                { "failed", "failed", 5, 500, true },
                { "inactive", "dead", 5, 500, true },
                { "inactive", "dead", 1, 500, true },
                { "inactive", "dead", 0, 500, false },
                { "inactive", "dead", 1, 60 * 1000, false },
                { "inactive", "dead", 5, 60 * 60 * 1000, false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(users_done) Users users = { 0 };
                const UnitState down = copy_in(rows[i].active, rows[i].sub, rows[i].n_restarts,
                                               rows[i].run_ms);
                const UnitState up = copy_in("active", "running", rows[i].n_restarts + 1, 500);

                ck_assert(!users_expect(&users, &down, NOW_S));
                users_note_down(&users, &down, user_health(&down));
                ck_assert_msg(users_expect(&users, &up, NOW_S) != rows[i].is_in_loop, "row %zu", i);
                ck_assert(users_was_failing(&users, up.name) == rows[i].is_in_loop);
                /* Once it has outlasted its last run, the loop is over. */
                ck_assert(users_expect(&users, &up, NOW_S + 10));
        }
}
END_TEST

/* It has crashed now and then, but a stop has ended its last run. So it must run if it is started. */
START_TEST(test_stopped_copy_is_in_no_loop) {
        _cleanup_(users_done) Users users = { 0 };
        UnitState down = copy_in("inactive", "dead", 5, 500);
        const UnitState up = copy_in("active", "running", 5, 500);

        down.is_stopped = true;
        users_note_down(&users, &down, user_health(&down));
        ck_assert(!users_was_failing(&users, up.name));
        ck_assert(users_expect(&users, &up, NOW_S));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_copy_between_two_runs,
                                       test_stopped_copy_is_in_no_loop };

        return tests_run("expect", tests, ELEMENTSOF(tests));
}
