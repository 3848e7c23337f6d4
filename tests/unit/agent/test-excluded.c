/* SPDX-License-Identifier: Apache-2.0 */

/* The state of a job names the units that its start by an update has stopped. */

#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char conflicting[] = "[Unit]\nConflicts=migrate.service\n";
static const char migration[] = "[Service]\nType=oneshot\n";
static const char by_update[] = "\"awaitsRuns\":true,";

static void set_up_migrated(Sim *sim, const char *members) {
        set_up(sim);
        sim_stop(sim, 0);
        sim_keep_requests(sim, 0);
        sim_start(sim, 0);
        rig_run_ms(&sim->rig, STEP_MS);
        set_row(sim, "app.service", conflicting, JOB_STATE_LAUNCHED, 1);
        set_row_with(sim, "migrate.service", migration, JOB_STATE_LAUNCHED, 1, members);
        ck_assert(!is_active(sim, "app.service"));
}

static void remove_migration(Sim *sim) {
        rig_remove(&sim->rig, "schedule/00000000000000000000000000000000/migrate.service");
        rig_run_ms(&sim->rig, STEP_MS);
}

START_TEST(test_a_unit_is_listed_until_it_has_run_and_the_job_has_a_new_request) {
        Sim sim;

        set_up_migrated(&sim, by_update);
        set_row(&sim, "migrate.service", migration, JOB_STATE_LOADED, 2);
        expect_state(&sim, "migrate.service", "\"excluded\":\"app.service\"");
        expect_state(&sim, "app.service", "\"stopCause\":\"conflict\"");

        set_row(&sim, "app.service", conflicting, JOB_STATE_LAUNCHED, 2);
        expect_state(&sim, "migrate.service", "\"excluded\":\"app.service\"");
        expect_no_state(&sim, "app.service", "stopCause");

        set_row(&sim, "migrate.service", migration, JOB_STATE_LOADED, 3);
        expect_no_state(&sim, "migrate.service", "excluded");
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_unit_returns_when_the_job_leaves_even_after_a_crash) {
        Sim sim;

        set_up_migrated(&sim, by_update);
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5 * STEP_MS);
        expect_state(&sim, "migrate.service", "\"excluded\":\"app.service\"");
        ck_assert(!is_active(&sim, "app.service"));

        remove_migration(&sim);
        ck_assert(is_active(&sim, "app.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_stop_by_fleetctl_ends_the_cause) {
        Sim sim;

        set_up_migrated(&sim, by_update);
        set_row(&sim, "app.service", conflicting, JOB_STATE_LOADED, 2);
        expect_no_state(&sim, "app.service", "stopCause");
        remove_migration(&sim);
        ck_assert(!is_active(&sim, "app.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_plain_start_of_the_job_is_like_systemctl) {
        Sim sim;

        set_up_migrated(&sim, "");
        expect_no_state(&sim, "migrate.service", "excluded");
        remove_migration(&sim);
        ck_assert(!is_active(&sim, "app.service"));
        sim_done(&sim);
}
END_TEST

static unsigned n_warnings;

static void count_warnings(int priority, const LogSubject *, const char *text) {
        n_warnings += priority == LOG_WARNING && strstr(text, "too many units");
}

START_TEST(test_units_beyond_the_list_are_logged) {
        enum { DIGITS = 232, N_FITTING = 64 * 1024 / (DIGITS + sizeof(".service")) };
        char name[256];
        Sim sim;

        set_up(&sim);
        for (int i = 0; i <= N_FITTING; i++) {
                (void)snprintf(name, sizeof(name), "%0*d.service", DIGITS, i);
                set_row(&sim, name, conflicting, JOB_STATE_LAUNCHED, 1);
        }
        log_set_sink(count_warnings);
        log_set_max_priority(LOG_WARNING);
        set_row_with(&sim, "migrate.service", migration, JOB_STATE_LAUNCHED, 1, by_update);
        log_set_sink(NULL);
        ck_assert_uint_eq(n_warnings, 1);
        expect_state(&sim, "migrate.service", "\"excluded\":\"0");
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_unit_is_listed_until_it_has_run_and_the_job_has_a_new_request,
                test_the_unit_returns_when_the_job_leaves_even_after_a_crash,
                test_a_stop_by_fleetctl_ends_the_cause,
                test_a_plain_start_of_the_job_is_like_systemctl,
                test_units_beyond_the_list_are_logged,
        };

        return tests_run("agent excluded", tests, ELEMENTSOF(tests));
}
