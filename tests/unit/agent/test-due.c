/* SPDX-License-Identifier: Apache-2.0 */

/* Which units become due, and when the agent starts them. */

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/order/due-plan.h"
#include "lib/base/text.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

#define NEEDS_DB "[Unit]\nRequires=db.service\n"

static const char db[] = "db.service", web[] = "web.service", job[] = "migrate.service";
static const char conflicting[] = "[Unit]\nConflicts=migrate.service\n";
static const char migration[] = "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=1500\n";
static const char broken[] = "[X-Fake]\nFail=yes\n";

START_TEST(test_obstacles) {
        static const struct {
                DueCopy other;
                DueState needed, retried, pulled, conflict;
        } rows[] = {
                { DUE_COPY_IDLE },
                { DUE_COPY_STOPPED, DUE_STOPPED, DUE_STOPPED, DUE_STOPPED },
                { DUE_COPY_FAILED, DUE_NEED, DUE_NEED },
                { DUE_COPY_GONE, DUE_NEED, DUE_NEED, DUE_NEED },
                { DUE_COPY_BUSY, DUE_REQUEST, DUE_REQUEST, DUE_REQUEST, DUE_REQUEST },
                { DUE_COPY_UP, .retried = DUE_REQUEST },
                { DUE_COPY_PASSED },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const DueCopy other = rows[i].other;

                ck_assert_int_eq(due_obstacle(DUE_TIE_NEEDED, other, false), rows[i].needed);
                ck_assert_int_eq(due_obstacle(DUE_TIE_NEEDED, other, true), rows[i].retried);
                ck_assert_int_eq(due_obstacle(DUE_TIE_PULLED, other, false), rows[i].pulled);
                ck_assert_int_eq(due_obstacle(DUE_TIE_CONFLICT, other, true), rows[i].conflict);
        }
}
END_TEST

START_TEST(test_plans) {
        static const struct {
                DueSituation situation;
                DuePlan plan;
        } rows[] = {
                { { DUE_COPY_IDLE }, { DUE_STARTING, true } },
                { { DUE_COPY_IDLE, .n_failures = 1 }, { DUE_STARTING, true } },
                { { DUE_COPY_IDLE, .n_failures = 2, .is_pausing = true }, { DUE_FAILED } },
                { { DUE_COPY_IDLE, .n_failures = 2 }, { DUE_FAILED, true } },
                { { DUE_COPY_IDLE, DUE_NEED, .n_failures = 2, .is_pausing = true }, { DUE_NEED } },
                { { DUE_COPY_IDLE, DUE_UPDATE }, { DUE_UPDATE } },
                { { DUE_COPY_IDLE, DUE_STOPPED, DUE_RUN }, { DUE_STOPPED } },
                { { DUE_COPY_IDLE, .conflict = DUE_CONFLICT }, { DUE_CONFLICT, true } },
                { { DUE_COPY_BUSY }, { DUE_STARTING } },
                { { DUE_COPY_UP, .n_failures = 1 }, { DUE_STARTING } },
                { { DUE_COPY_UP, .n_failures = 2 }, { DUE_FAILED } },
                { { DUE_COPY_PASSED, .n_failures = 9 }, { DUE_NONE } },
        };
        static const unsigned pauses_s[] = { 0, 0, 10, 20, 40, 80, 120, 120 };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const DuePlan plan = due_plan(&rows[i].situation);

                ck_assert_msg(plan.state == rows[i].plan.state &&
                                      plan.starts == rows[i].plan.starts,
                              "row %zu", i);
        }
        for (unsigned n = 0; n < ELEMENTSOF(pauses_s); n++)
                ck_assert_uint_eq(due_pause_us(n), pauses_s[n] * US_PER_S);
}
END_TEST

static void run_s(Sim *sim, unsigned n_s) {
        rig_run_ms(&sim->rig, n_s * STEP_MS);
}

static void set_up_pair(Sim *sim, const char *web_text) {
        set_up_lasting(sim);
        set_row(sim, db, "", JOB_STATE_LAUNCHED, 1);
        set_row(sim, web, web_text, JOB_STATE_LAUNCHED, 1);
}

static void update_db(Sim *sim, uint64_t generation) {
        char text[64];

        (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/bin/db %" PRIu64 "\n",
                       generation);
        set_row(sim, db, text, JOB_STATE_LAUNCHED, generation);
}

static void restart_fleetd(Sim *sim) {
        sim_crash(sim, 0);
        sim_start(sim, 0);
        run_s(sim, 5);
}

static void expect_back(Sim *sim) {
        run_s(sim, 5);
        ck_assert(is_active(sim, web));
        expect_no_state(sim, web, "due");
}

START_TEST(test_the_mark_is_stored_before_the_answer_and_ends_when_the_unit_has_passed) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB "[X-Fleet]\nHealthyFor=4s\n");
        put_row(&sim, db, "", JOB_STATE_LAUNCHED, 2, "\"restart\":2,");
        while (!strstr(sim_state(&sim, 0, db), "\"generation\":2"))
                rig_run_ms(&sim.rig, 1);
        expect_state(&sim, web, "\"dueFor\":\"db.service\"");
        expect_state(&sim, web, "\"hadPassed\":true");
        run_s(&sim, 3);
        expect_state(&sim, web, "\"due\":\"starting\"");
        expect_back(&sim);
        ck_assert_uint_eq(n_starts(&sim, web), 2);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_failed_need_is_not_pulled_in_and_the_mark_outlasts_fleetd) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB);
        set_row(&sim, db, broken, JOB_STATE_LAUNCHED, 2);
        restart_fleetd(&sim);
        run_s(&sim, 300);
        expect_state(&sim, web, "\"due\":\"need\",\"dueFor\":\"db.service\"");
        expect_state(&sim, web, "\"hadPassed\":true");
        ck_assert_uint_eq(n_starts(&sim, web), 1);
        update_db(&sim, 3);
        expect_back(&sim);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_job_whose_run_was_stopped_is_not_pulled_in) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB "Requires=migrate.service\n");
        set_row(&sim, job, migration, JOB_STATE_LAUNCHED, 1);
        run_s(&sim, 5);
        expect_back(&sim);
        set_row(&sim, db, broken, JOB_STATE_LAUNCHED, 2);
        put_row(&sim, job, migration, JOB_STATE_LAUNCHED, 2, "");
        rig_run_ms(&sim.rig, 500);
        fake_machine_unit_stop(sim.machines[0].fake, job);
        update_db(&sim, 3);
        run_s(&sim, 60);
        expect_state(&sim, web, "\"due\":\"need\"");
        set_row(&sim, job, migration, JOB_STATE_LAUNCHED, 3);
        expect_back(&sim);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_stopped_need_is_not_pulled_in) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB);
        set_row(&sim, db, broken, JOB_STATE_LAUNCHED, 2);
        set_row(&sim, db, broken, JOB_STATE_LOADED, 3);
        set_row(&sim, db, "", JOB_STATE_LOADED, 4);
        restart_fleetd(&sim);
        expect_state(&sim, web, "\"due\":\"stopped\"");
        ck_assert_uint_eq(n_starts(&sim, web), 1);
        update_db(&sim, 5);
        expect_back(&sim);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_unit_that_keeps_failing_is_retried_until_it_gets_a_request) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB);
        update_db(&sim, 2);
        for (unsigned n = 2, pause_s = 10; n < 5; n++, pause_s *= 2) {
                fake_machine_unit_exit(sim.machines[0].fake, web, false);
                run_s(&sim, pause_s - 1);
                expect_state(&sim, web, "\"due\":\"failed\"");
                ck_assert_uint_eq(n_starts(&sim, web), n);
                run_s(&sim, 2);
                ck_assert(is_active(&sim, web));
        }
        fake_machine_unit_exit(sim.machines[0].fake, web, false);
        set_row(&sim, web, NEEDS_DB, JOB_STATE_LOADED, 2);
        run_s(&sim, 300);
        expect_no_state(&sim, web, "due");
        ck_assert(!is_active(&sim, web));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_stop_by_hand_after_its_return_stands) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB);
        update_db(&sim, 2);
        expect_state(&sim, web, "\"due\":\"starting\"");
        fake_machine_unit_stop(sim.machines[0].fake, web);
        host_adopt_stop(sim.machines[0].host, web); /* the fake does not report its jobs */
        run_s(&sim, 300);
        update_db(&sim, 3);
        ck_assert_uint_eq(n_starts(&sim, web), 2);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_unit_that_fails_with_its_need_returns_with_it) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB);
        fake_machine_unit_exit(sim.machines[0].fake, db, false);
        fake_machine_unit_exit(sim.machines[0].fake, web, false);
        run_s(&sim, 60);
        expect_state(&sim, web, "\"due\":\"need\"");
        fake_machine_unit_start(sim.machines[0].fake, db);
        expect_back(&sim);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_stop_by_hand_stands_although_the_need_has_crashed) {
        Sim sim;

        set_up_lasting(&sim);
        set_row_with(&sim, db, "", JOB_STATE_LAUNCHED, 1, "\"healthyMs\":100,");
        set_row(&sim, web, NEEDS_DB, JOB_STATE_LAUNCHED, 1);
        fake_machine_unit_exit(sim.machines[0].fake, db, false);
        fake_machine_unit_stop(sim.machines[0].fake, web);
        host_adopt_stop(sim.machines[0].host, web);
        run_s(&sim, 1);
        fake_machine_unit_start(sim.machines[0].fake, db);
        run_s(&sim, 60);
        ck_assert(!is_active(&sim, web));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_failed_unit_is_tried_with_new_content_of_its_need) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB);
        set_row(&sim, "rejected.service", NEEDS_DB "[X-Fake]\nFail=yes\n", JOB_STATE_LAUNCHED, 1);
        fake_machine_unit_exit(sim.machines[0].fake, web, false);
        run_s(&sim, 60);
        expect_no_state(&sim, web, "due");
        update_db(&sim, 2);
        expect_state(&sim, web, "dueFor");
        expect_no_state(&sim, web, "hadPassed");
        expect_back(&sim);
        ck_assert_uint_eq(n_starts(&sim, "rejected.service"), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_oneshot_is_never_due) {
        Sim sim;

        set_up_pair(&sim, NEEDS_DB "[Service]\nType=oneshot\nRemainAfterExit=yes\n");
        update_db(&sim, 2);
        expect_no_state(&sim, web, "due");
        ck_assert_uint_eq(n_starts(&sim, web), 1);
        sim_done(&sim);
}
END_TEST

static void migrate(Sim *sim, const char *members) {
        set_up_lasting(sim);
        set_row(sim, web, conflicting, JOB_STATE_LAUNCHED, 1);
        set_row_with(sim, job, migration, JOB_STATE_LAUNCHED, 1, members);
        ck_assert(!is_active(sim, web));
}

START_TEST(test_a_unit_returns_after_the_job_that_has_stopped_it) {
        Sim sim;

        migrate(&sim, "\"awaitsRuns\":true,");
        expect_state(&sim, web, "\"due\":\"request\",\"dueFor\":\"migrate.service\"");
        expect_state(&sim, web, "\"stopCause\":\"conflict\"");
        expect_state(&sim, job, "\"excluded\":\"web.service\"");
        expect_back(&sim);
        expect_no_state(&sim, job, "excluded");
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_plain_start_of_the_job_is_like_systemctl) {
        Sim sim;

        migrate(&sim, "");
        run_s(&sim, 60);
        ck_assert(!is_active(&sim, web));
        sim_done(&sim);
}
END_TEST

static void put_update(Sim *sim, UpdateState state, const char *service) {
        _cleanup_(freep) char *value = NULL;
        const UpdateRecord record = { .number = 7,
                                      .request = "da39a3ee5e6b4b0d3255bfef95601890afd80709",
                                      .state = state,
                                      .services = { (char **)&service, 1 } };

        ck_assert_int_eq(update_record_encode(&record, &value), 0);
        rig_set(&sim->rig, "update/7", value);
}

START_TEST(test_the_former_version_waits_while_the_update_is_to_change_it) {
        enum { ENDS, IS_SILENT, CHANGES_ANOTHER, N_CASES };

        for (int i = 0; i < N_CASES; i++) {
                Sim sim;

                set_up_lasting(&sim);
                put_update(&sim, UPDATE_RUNNING, i == CHANGES_ANOTHER ? db : web);
                set_row(&sim, web, conflicting, JOB_STATE_LAUNCHED, 1);
                set_row_with(&sim, job, migration, JOB_STATE_LAUNCHED, 1, "\"update\":7,");
                run_s(&sim, 5);
                restart_fleetd(&sim);
                ck_assert_msg(is_active(&sim, web) == (i == CHANGES_ANOTHER), "case %d: %s", i,
                              sim_state(&sim, 0, web));
                if (i != CHANGES_ANOTHER)
                        expect_state(&sim, web, "\"due\":\"update\"");
                if (i == ENDS)
                        put_update(&sim, UPDATE_PAUSED, web);
                else if (i == IS_SILENT)
                        run_s(&sim, 600);
                expect_back(&sim);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_the_links_of_2_4_0_become_marks) {
        const uint64_t digest = text_digest(0, db, strlen(db));

        for (int i = 0; i < 2; i++) {
                char path[PATH_MAX], target[96];
                Sim sim;

                set_up_pair(&sim, NEEDS_DB);
                sim_crash(&sim, 0);
                fake_machine_unit_stop(sim.machines[0].fake, web);
                run_s(&sim, 1);
                (void)snprintf(path, sizeof(path), "%s/%s%s", sim.machines[0].requests_path,
                               i == 0 ? ".down=" : ".excluded=", web);
                (void)snprintf(target, sizeof(target),
                               i == 0 ? "b 1 %" PRIu64 " 1" : "%" PRIu64 " 0",
                               i == 0 ? digest : digest >> 32);
                ck_assert_int_eq(symlink(target, path), 0);
                sim_start(&sim, 0);
                sim_wait_state(&sim, 0, web, "\"dueFor\":\"db.service\"", 10 * STEP_MS);
                expect_back(&sim);
                ck_assert_int_lt(readlink(path, target, sizeof(target)), 0);
                sim_done(&sim);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_obstacles,
                test_plans,
                test_the_mark_is_stored_before_the_answer_and_ends_when_the_unit_has_passed,
                test_a_failed_need_is_not_pulled_in_and_the_mark_outlasts_fleetd,
                test_a_job_whose_run_was_stopped_is_not_pulled_in,
                test_a_stopped_need_is_not_pulled_in,
                test_a_unit_that_keeps_failing_is_retried_until_it_gets_a_request,
                test_a_stop_by_hand_after_its_return_stands,
                test_a_unit_that_fails_with_its_need_returns_with_it,
                test_a_failed_unit_is_tried_with_new_content_of_its_need,
                test_a_stop_by_hand_stands_although_the_need_has_crashed,
                test_a_oneshot_is_never_due,
                test_a_unit_returns_after_the_job_that_has_stopped_it,
                test_a_plain_start_of_the_job_is_like_systemctl,
                test_the_former_version_waits_while_the_update_is_to_change_it,
                test_the_links_of_2_4_0_become_marks,
        };

        return tests_run("agent due", tests, ELEMENTSOF(tests));
}
