/* SPDX-License-Identifier: Apache-2.0 */

/* A row that only brings content ends no run, starts none and repeats none. */

#include <string.h>

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char name[] = "a.service", keeps[] = "\"keeps\":1,";
static const char old_text[] = "[Service]\nUser=old\n", new_text[] = "[Service]\nUser=new\n";
static const char job[] = "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=9000\n";
static const char new_job[] = "[Service]\nType=oneshot\nUser=new\n[X-Fake]\nStartDelayMs=9000\n";
static const char bad_job[] = "[Service]\nType=oneshot\n[X-Fake]\nFail=yes\nStartDelayMs=1500\n";

static void expect_content(Sim *sim, const char *text) {
        char hash[UNIT_HASH_BYTES];

        rig_set_file(&sim->rig, text, hash);
        expect_state(sim, name, hash);
}

static void boot(Sim *sim) {
        sim_power_off(sim, 0);
        sim_start(sim, 0);
        rig_run_ms(&sim->rig, 60000);
}

START_TEST(test_activated_service) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LOADED, 1, "");
        fake_machine_unit_revive(sim.machines[0].fake, name);
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 2, keeps);
        expect_state(&sim, name, "\"generation\":2");
        expect_state(&sim, name, "\"state\":\"loaded\"");
        expect_content(&sim, new_text);
        ck_assert(is_active(&sim, name));
        sim_done(&sim);
}
END_TEST

START_TEST(test_no_longer_launched) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LAUNCHED, 1, "");
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 2, keeps);
        expect_state(&sim, name, "\"generation\":2");
        ck_assert(is_active(&sim, name));
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 3, "");
        ck_assert(!is_active(&sim, name));
        sim_done(&sim);
}
END_TEST

START_TEST(test_ended_service_is_not_started) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LAUNCHED, 1, "");
        fake_machine_unit_exit(sim.machines[0].fake, name, true);
        set_row_with(&sim, name, new_text, JOB_STATE_LAUNCHED, 2, keeps);
        expect_state(&sim, name, "\"generation\":2");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_missed_stop) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LAUNCHED, 1, "");
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 3, "\"keeps\":2,");
        expect_state(&sim, name, "\"generation\":3");
        ck_assert(!is_active(&sim, name));
        sim_done(&sim);
}
END_TEST

START_TEST(test_run_outlasts_a_full_disk) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LOADED, 1, "");
        fake_machine_unit_revive(sim.machines[0].fake, name);
        fake_machine_set_full(sim.machines[0].fake, true);
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 2, keeps);
        expect_state(&sim, name, "why");
        fake_machine_set_full(sim.machines[0].fake, false);
        rig_run_ms(&sim.rig, 5000);
        expect_no_state(&sim, name, "why");
        expect_content(&sim, new_text);
        ck_assert(is_active(&sim, name));
        sim_done(&sim);
}
END_TEST

START_TEST(test_bad_content_is_taken_back) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 1, "");
        rig_run_ms(&sim.rig, 9000);
        set_row_with(&sim, name, "[X-Fake]\nBad=yes\n", JOB_STATE_LAUNCHED, 2, keeps);
        expect_state(&sim, name, "why");
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 3, keeps);
        expect_no_state(&sim, name, "why");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_job_in_progress) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 1, "");
        set_row_with(&sim, name, new_job, JOB_STATE_LAUNCHED, 2, keeps);
        expect_no_state(&sim, name, "\"generation\":2");
        rig_run_ms(&sim.rig, 9000);
        expect_state(&sim, name, "\"generation\":2");
        expect_no_state(&sim, name, "why");
        expect_content(&sim, new_job);
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        boot(&sim);
        expect_state(&sim, name, "\"generation\":2");
        ck_assert_uint_eq(n_starts(&sim, name), 0);
        sim_done(&sim);
}
END_TEST

START_TEST(test_job_in_progress_is_loaded) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 1, "");
        set_row_with(&sim, name, new_job, JOB_STATE_LOADED, 2, keeps);
        expect_state(&sim, name, "\"generation\":2");
        expect_state(&sim, name, "activating");
        rig_run_ms(&sim.rig, 9000);
        ck_assert(strstr(rig_get(&sim.rig, "job/a.service"), "ended"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_job_outlasts_the_daemon) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 1, "");
        sim_crash(&sim, 0);
        set_row_with(&sim, name, new_job, JOB_STATE_LAUNCHED, 2, keeps);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 4000);
        expect_state(&sim, name, "activating");
        expect_no_state(&sim, name, "\"generation\":2");
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, name, "\"generation\":2");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_job_ends_without_a_daemon) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 1, "");
        sim_crash(&sim, 0);
        set_row_with(&sim, name, new_job, JOB_STATE_LAUNCHED, 2, keeps);
        rig_run_ms(&sim.rig, 9000);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, name, "\"generation\":2");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_job_not_begun) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, new_job, JOB_STATE_LAUNCHED, 2, keeps);
        rig_run_ms(&sim.rig, 9000);
        expect_state(&sim, name, "\"generation\":2");
        expect_state(&sim, name, "was missed");
        ck_assert_uint_eq(n_starts(&sim, name), 0);
        set_row_with(&sim, name, new_job, JOB_STATE_LAUNCHED, 3, "");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_interrupted_job_with_new_content) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 1, "");
        set_row_with(&sim, name, new_job, JOB_STATE_LAUNCHED, 2, keeps);
        boot(&sim);
        expect_state(&sim, name, "\"generation\":2");
        expect_state(&sim, name, "was missed");
        ck_assert_uint_eq(n_starts(&sim, name), 0);
        sim_done(&sim);
}
END_TEST

START_TEST(test_failed_job) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, bad_job, JOB_STATE_LAUNCHED, 1, "");
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 2, keeps);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_state(&sim, name, "\"generation\":2");
        expect_state(&sim, name, "the start job failed");
        expect_content(&sim, job);
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        boot(&sim);
        expect_state(&sim, name, "\"generation\":2");
        expect_state(&sim, name, "its last run has failed");
        ck_assert_uint_eq(n_starts(&sim, name), 0);
        set_row_with(&sim, name, job, JOB_STATE_LAUNCHED, 3, "");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_failed_global_job) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name,
                     "[Service]\nType=oneshot\n[X-Fake]\nFail=yes\n[X-Fleet]\nGlobal=true\n",
                     JOB_STATE_LAUNCHED, 1, "");
        sim_crash(&sim, 0);
        rig_run_ms(&sim.rig, 60000);
        set_row_with(&sim, name, "[Service]\nType=oneshot\n[X-Fleet]\nGlobal=true\n",
                     JOB_STATE_LAUNCHED, 2, keeps);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, name, "its last run has failed");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_new_lock_waits_for_the_run) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LOADED, 1, "");
        fake_machine_unit_revive(sim.machines[0].fake, name);
        set_row_with(&sim, name, "[X-Fleet]\nExclusive=true\n", JOB_STATE_LOADED, 2,
                     "\"exclusive\":5,\"keeps\":1,");
        rig_run_ms(&sim.rig, 30000);
        expect_state(&sim, name, "waits for its run to end");
        expect_content(&sim, old_text);
        ck_assert(is_active(&sim, name));
        fake_machine_unit_exit(sim.machines[0].fake, name, true);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_state(&sim, name, "\"generation\":2");
        sim_done(&sim);
}
END_TEST

START_TEST(test_new_lock_restarts_a_service) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LAUNCHED, 1, "");
        set_row_with(&sim, name, "[X-Fleet]\nExclusive=true\n", JOB_STATE_LAUNCHED, 2,
                     "\"exclusive\":5,\"keeps\":1,");
        rig_run_ms(&sim.rig, 30000);
        expect_state(&sim, name, "\"generation\":2");
        ck_assert_uint_eq(n_starts(&sim, name), 2);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_activated_service,
                test_no_longer_launched,
                test_ended_service_is_not_started,
                test_missed_stop,
                test_run_outlasts_a_full_disk,
                test_bad_content_is_taken_back,
                test_job_in_progress,
                test_job_in_progress_is_loaded,
                test_job_outlasts_the_daemon,
                test_job_ends_without_a_daemon,
                test_job_not_begun,
                test_interrupted_job_with_new_content,
                test_failed_job,
                test_failed_global_job,
                test_new_lock_waits_for_the_run,
                test_new_lock_restarts_a_service,
        };

        return tests_run("agent keeps", tests, ELEMENTSOF(tests));
}
