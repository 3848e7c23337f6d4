/* SPDX-License-Identifier: Apache-2.0 */

/* A unit that needs another one starts once that one's file is in place. */

#include <stdio.h>
#include <string.h>

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char sidekick[] = "[Unit]\nBindsTo=app.service\n";
static const char other_machine[] = "state/11111111111111111111111111111111/app.service";
static const char state[] = "{\"active\":\"active\",\"generation\":1,\"load\":\"loaded\","
                            "\"state\":\"launched\"}";

/* Schedules the app to this machine, once another one has let go of it. */
static void set_moving_row(Sim *sim) {
        char row[256], hash[UNIT_HASH_BYTES];

        rig_set(&sim->rig, other_machine, state);
        rig_set_file(&sim->rig, "", hash);
        (void)snprintf(row, sizeof(row),
                       "{\"after\":[\"11111111111111111111111111111111\"],\"desired\":\"launched\","
                       "\"file\":\"%s\",\"generation\":1}",
                       hash);
        rig_set(&sim->rig, "schedule/00000000000000000000000000000000/app.service", row);
        rig_run_ms(&sim->rig, STEP_MS);
}

START_TEST(test_waits_for_a_move) {
        Sim sim;

        set_up(&sim);
        set_moving_row(&sim);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        ck_assert_uint_eq(n_starts(&sim, "sidekick.service"), 0);
        expect_state(&sim, "sidekick.service", "waits for app.service, which it needs");

        rig_remove(&sim.rig, other_machine);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(is_active(&sim, "app.service"));
        ck_assert(is_active(&sim, "sidekick.service"));
        ck_assert(!strstr(sim_state(&sim, 0, "sidekick.service"), "waits"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_after_a_unit_that_is_yet_to_start) {
        for (int is_removed = 0; is_removed < 2; is_removed++) {
                Sim sim;

                set_up(&sim);
                set_moving_row(&sim);
                set_row(&sim, "b.service", "[Unit]\nAfter=app.service c.service\n",
                        JOB_STATE_LAUNCHED, 1);
                set_row(&sim, "c.service", "[Unit]\nAfter=b.service\n", JOB_STATE_LAUNCHED, 1);
                ck_assert_uint_eq(n_starts(&sim, "b.service") + n_starts(&sim, "c.service"), 0);
                expect_state(&sim, "b.service", "waits for app.service, which starts before it");
                expect_state(&sim, "c.service", "waits for b.service, which starts before it");

                if (is_removed)
                        sim_remove_row(&sim, 0, "app.service");
                else
                        rig_remove(&sim.rig, other_machine);
                rig_run_ms(&sim.rig, STEP_MS);
                ck_assert(is_active(&sim, "b.service") && is_active(&sim, "c.service"));
                ck_assert(!strstr(sim_state(&sim, 0, "b.service"), "waits"));
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_after_causes_no_outage) {
        char text[] = "[Unit]\nAfter=app.service\n[Service]\nUser=u1\n";
        Sim sim;

        set_up(&sim);
        set_moving_row(&sim);
        set_row(&sim, "b.service", text, JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim.rig, 115000);
        ck_assert(!is_active(&sim, "b.service"));
        rig_run_ms(&sim.rig, 10000);
        ck_assert(is_active(&sim, "b.service") && !is_active(&sim, "app.service"));

        *strchr(text, '1') = '2';
        set_row(&sim, "b.service", text, JOB_STATE_LAUNCHED, 2);
        ck_assert_uint_eq(n_starts(&sim, "b.service"), 2);
        ck_assert(is_active(&sim, "b.service") && !is_active(&sim, "app.service"));
        sim_done(&sim);
}
END_TEST

/* A user may change his mind while it waits. */
START_TEST(test_not_wanted_any_more) {
        Sim sim;

        set_up(&sim);
        set_moving_row(&sim);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        expect_state(&sim, "sidekick.service", "waits for app.service");
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LOADED, 2);
        expect_state(&sim, "sidekick.service", "\"generation\":2");
        ck_assert(!strstr(sim_state(&sim, 0, "sidekick.service"), "waits"));
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 3);
        sim_remove_row(&sim, 0, "sidekick.service");
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_str_eq(sim_state(&sim, 0, "sidekick.service"), "");
        sim_done(&sim);
}
END_TEST

START_TEST(test_two_need_each_other) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", "[Unit]\nRequires=b.service\n", JOB_STATE_LOADED, 1);
        set_row(&sim, "b.service", "[Unit]\nRequires=a.service\n", JOB_STATE_LAUNCHED, 1);
        ck_assert(is_active(&sim, "b.service"));
        set_row(&sim, "a.service", "[Unit]\nRequires=b.service\n", JOB_STATE_LAUNCHED, 2);
        ck_assert(is_active(&sim, "a.service"));
        sim_done(&sim);
}
END_TEST

/* systemd says what is wrong, and the unit starts as soon as that is put right. */
START_TEST(test_comes_too_late) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        expect_state(&sim, "sidekick.service", "unit app.service not found");
        set_row(&sim, "app.service", "", JOB_STATE_LOADED, 1);
        ck_assert(is_active(&sim, "sidekick.service"));
        sim_done(&sim);
}
END_TEST

/* The daemon that has failed to start the unit is gone by then. */
START_TEST(test_comes_after_a_restart) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        expect_state(&sim, "sidekick.service", "unit app.service not found");
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 10 * STEP_MS);
        ck_assert_uint_eq(n_starts(&sim, "sidekick.service"), 0);
        set_row(&sim, "app.service", "", JOB_STATE_LAUNCHED, 2);
        ck_assert(is_active(&sim, "sidekick.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_cannot_be_loaded) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "app.service", "[X-Fake]\nBad=yes\n", JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        ck_assert(!strstr(sim_state(&sim, 0, "sidekick.service"), "waits"));
        sim_done(&sim);
}
END_TEST

/* A daemon that finds the unit loaded, and not started, reads what it needs. */
START_TEST(test_needs_after_a_restart) {
        Sim sim;

        set_up(&sim);
        set_moving_row(&sim);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 10 * STEP_MS);
        ck_assert_uint_eq(n_starts(&sim, "sidekick.service"), 0);
        expect_state(&sim, "sidekick.service", "waits for app.service, which it needs");
        rig_remove(&sim.rig, other_machine);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(is_active(&sim, "sidekick.service"));
        sim_done(&sim);
}
END_TEST

/* systemd stops what needs a unit together with it. */
static void replace_app(Sim *sim, const char *text, uint64_t generation) {
        sim_set_row(sim, 0, "app.service", text, JOB_STATE_LAUNCHED, generation);
        rig_run_ms(&sim->rig, 20);
        ck_assert(!is_active(sim, "sidekick.service"));
        ck_assert(!is_active(sim, "part.service"));
        rig_run_ms(&sim->rig, 2 * STEP_MS);
}

START_TEST(test_returns_after_a_replacement) {
        static const char slow[] = "[X-Fake]\nStopDelayMs=100\n";
        Sim sim;

        set_up(&sim);
        set_row(&sim, "app.service", slow, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "part.service", "[Unit]\nPartOf=sidekick.service\n", JOB_STATE_LAUNCHED, 1);
        replace_app(&sim, "[X-Fake]\nStopDelayMs=101\n", 2);
        ck_assert_uint_eq(n_starts(&sim, "app.service"), 2);
        ck_assert(is_active(&sim, "sidekick.service"));
        ck_assert(is_active(&sim, "part.service"));

        /* The new version fails; once the old one is back, so are they. */
        replace_app(&sim, "[X-Fake]\nFail=yes\n", 3);
        ck_assert(!is_active(&sim, "sidekick.service"));
        set_row(&sim, "app.service", slow, JOB_STATE_LAUNCHED, 4);
        ck_assert(is_active(&sim, "sidekick.service"));
        ck_assert(is_active(&sim, "part.service"));

        /* A daemon that did not start them knows them, too. */
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 10 * STEP_MS);
        replace_app(&sim, "[X-Fake]\nStopDelayMs=102\n", 5);
        ck_assert(is_active(&sim, "part.service"));
        sim_done(&sim);
}
END_TEST

/* The daemon that has the unit replaced is gone before those that need it have returned. */
START_TEST(test_returns_after_a_crash) {
        static const unsigned delays_ms[] = { 20, 150, 300 };

        for (size_t i = 0; i < ELEMENTSOF(delays_ms); i++) {
                Sim sim;

                set_up_lasting(&sim);
                set_row(&sim, "app.service", "[X-Fake]\nStopDelayMs=100\n", JOB_STATE_LAUNCHED, 1);
                set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
                sim_set_row(&sim, 0, "app.service", "[X-Fake]\nStartDelayMs=200\n",
                            JOB_STATE_LAUNCHED, 2);
                rig_run_ms(&sim.rig, delays_ms[i]);
                ck_assert(!is_active(&sim, "sidekick.service"));
                sim_crash(&sim, 0);
                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 10 * STEP_MS);
                ck_assert(is_active(&sim, "app.service"));
                ck_assert_msg(is_active(&sim, "sidekick.service"), "%u ms", delays_ms[i]);
                sim_done(&sim);
        }
}
END_TEST

/* What ends by itself, or by its user, stays down. */
START_TEST(test_does_not_return_after_a_stop) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "app.service", "", JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "app.service", "", JOB_STATE_LOADED, 2);
        ck_assert(!is_active(&sim, "sidekick.service"));
        set_row(&sim, "app.service", "", JOB_STATE_LAUNCHED, 3);
        ck_assert(is_active(&sim, "app.service"));
        ck_assert(!is_active(&sim, "sidekick.service"));
        sim_done(&sim);
}
END_TEST

/* No event tells that the other machine has let go: its state is just missing from the new list. */
START_TEST(test_move_ends_during_a_compaction) {
        Sim sim;

        set_up(&sim);
        set_moving_row(&sim);
        sim_cut(&sim, 0, true);
        rig_run_ms(&sim.rig, 1);
        rig_remove(&sim.rig, other_machine);
        rig_set(&sim.rig, "metadata/other", "{}");
        memory_store_compact(sim.rig.memory, rig_revision(&sim.rig));
        ck_assert(!is_active(&sim, "app.service"));
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 3 * STEP_MS);
        ck_assert(is_active(&sim, "app.service"));
        sim_done(&sim);
}
END_TEST

/* That one machine has ended the unit says nothing about another, which has yet to report it. */
START_TEST(test_move_from_two_machines) {
        static const char slow_machine[] = "state/22222222222222222222222222222222/app.service";
        char row[256], hash[UNIT_HASH_BYTES];
        Sim sim;

        set_up(&sim);
        rig_set(&sim.rig, other_machine, state);
        rig_set_file(&sim.rig, "", hash);
        (void)snprintf(row, sizeof(row),
                       "{\"after\":[\"11111111111111111111111111111111\","
                       "\"22222222222222222222222222222222\"],\"desired\":\"launched\","
                       "\"file\":\"%s\",\"generation\":1}",
                       hash);
        rig_set(&sim.rig, "schedule/00000000000000000000000000000000/app.service", row);
        rig_run_ms(&sim.rig, 200);
        rig_remove(&sim.rig, other_machine);
        rig_run_ms(&sim.rig, 200);
        rig_set(&sim.rig, slow_machine, state);
        rig_run_ms(&sim.rig, 5000);
        ck_assert_uint_eq(n_starts(&sim, "app.service"), 0);

        rig_remove(&sim.rig, slow_machine);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(is_active(&sim, "app.service"));
        sim_done(&sim);
}
END_TEST

static const char exclusive[] = "[X-Fleet]\nExclusive=true\n";
static const char lock[] = "\"exclusive\":1,";

/* An Exclusive app, and units that need it. The job has finished. */
static void set_up_dependents(Sim *sim, JobState desired) {
        set_up(sim);
        sim_stop(sim, 0);
        sim_keep_schedule(sim, 0);
        sim_start(sim, 0);
        rig_run_ms(&sim->rig, STEP_MS);
        set_row_with(sim, "app.service", exclusive, desired, 1, lock);
        fake_machine_unit_revive(sim->machines[0].fake, "app.service");
        set_row(sim, "sidekick.service", sidekick, JOB_STATE_LAUNCHED, 1);
        set_row(sim, "idle.service", sidekick, JOB_STATE_LAUNCHED, 1);
        set_row(sim, "part.service", "[Unit]\nPartOf=sidekick.service\n", JOB_STATE_LAUNCHED, 1);
        set_row(sim, "job.service", "[Unit]\nRequires=app.service\n[Service]\nType=oneshot\n",
                JOB_STATE_LAUNCHED, 1);
}

static void stop_by_hand(Sim *sim, const char *unit) {
        fake_machine_unit_stop(sim->machines[0].fake, unit);
        host_adopt_stop(sim->machines[0].host, unit); /* the fake does not report its jobs */
        rig_run_ms(&sim->rig, 100);
}

static void expect_dependents_back(Sim *sim) {
        sim_wait_copies(sim, "sidekick.service", 1, 30 * STEP_MS);
        sim_wait_copies(sim, "part.service", 1, STEP_MS);
        rig_run_ms(&sim->rig, 5 * STEP_MS);
        ck_assert_uint_eq(n_starts(sim, "sidekick.service"), 2);
        ck_assert_uint_eq(n_starts(sim, "idle.service"), 1);
        ck_assert_uint_eq(n_starts(sim, "job.service"), 1);
        expect_state(sim, "part.service", "\"generation\":1");
}

/* The outage ends just before the lease does, so the store still has the old reports. */
START_TEST(test_returns_with_an_exclusive_unit) {
        enum { CRASHES_AFTER, CRASHES_BEFORE, HANGS, RUNS, N_FATES };

        for (int i = 0; i < 2 * N_FATES; i++) {
                const int fate = i % N_FATES;
                Sim sim;

                set_up_dependents(&sim, i < N_FATES ? JOB_STATE_LAUNCHED : JOB_STATE_LOADED);
                sim_cut(&sim, 0, true);
                stop_by_hand(&sim, "idle.service");
                if (fate == CRASHES_BEFORE)
                        sim_crash(&sim, 0);
                else if (fate == HANGS)
                        sim_pause(&sim, 0, true);
                sim_wait_copies(&sim, "part.service", 0, SIM_TTL_S * STEP_MS);
                rig_run_ms(&sim.rig, 100);
                if (fate == CRASHES_AFTER)
                        sim_crash(&sim, 0);
                if (!sim.machines[0].agent)
                        sim_start(&sim, 0);
                sim_pause(&sim, 0, false);
                sim_cut(&sim, 0, false);
                expect_dependents_back(&sim);
                sim_done(&sim);
        }
}
END_TEST

/* Both were last reported as stopped, but one has been started since. */
START_TEST(test_returns_although_its_start_was_not_reported) {
        Sim sim;

        set_up_dependents(&sim, JOB_STATE_LAUNCHED);
        stop_by_hand(&sim, "idle.service");
        stop_by_hand(&sim, "sidekick.service");
        sim_wait_state(&sim, 0, "idle.service", "\"stopped\":true", 5 * STEP_MS);
        sim_wait_state(&sim, 0, "sidekick.service", "\"stopped\":true", 5 * STEP_MS);
        sim_cut(&sim, 0, true);
        fake_machine_unit_revive(sim.machines[0].fake, "sidekick.service");
        rig_run_ms(&sim.rig, 100);
        sim_crash(&sim, 0);
        sim_wait_copies(&sim, "sidekick.service", 0, SIM_TTL_S * STEP_MS);
        rig_run_ms(&sim.rig, 100);
        sim_start(&sim, 0);
        sim_cut(&sim, 0, false);
        sim_wait_copies(&sim, "sidekick.service", 1, 30 * STEP_MS);
        rig_run_ms(&sim.rig, 5 * STEP_MS);
        ck_assert_uint_eq(n_starts(&sim, "idle.service"), 1);
        sim_done(&sim);
}
END_TEST

/* The reports have expired, so all requests are open. The guard would refuse an early start. */
START_TEST(test_return_waits_for_the_lock) {
        Sim sim;

        set_up_dependents(&sim, JOB_STATE_LAUNCHED);
        sim_crash(&sim, 0);
        sim_wait_state(&sim, 0, "app.service", NULL, 2 * SIM_TTL_S * STEP_MS);
        rig_set(&sim.rig, "hold/app.service", "damaged");
        sim_start(&sim, 0);
        sim_wait_state(&sim, 0, "part.service", "\"due\":\"request\"", 30 * STEP_MS);
        rig_remove(&sim.rig, "hold/app.service");
        sim_wait_copies(&sim, "sidekick.service", 1, 30 * STEP_MS);
        sim_wait_copies(&sim, "part.service", 1, STEP_MS);
        sim_done(&sim);
}
END_TEST

/* With another generation, a user had unloaded the app. */
START_TEST(test_returns_with_a_restored_assignment) {
        for (uint64_t generation = 1; generation <= 2; generation++) {
                Sim sim;

                set_up_dependents(&sim, JOB_STATE_LAUNCHED);
                stop_by_hand(&sim, "idle.service");
                sim_remove_row(&sim, 0, "app.service");
                sim_wait_state(&sim, 0, "app.service", NULL, 5 * STEP_MS);
                set_row_with(&sim, "app.service", exclusive, JOB_STATE_LAUNCHED, generation, lock);
                if (generation == 1)
                        expect_dependents_back(&sim);
                else
                        ck_assert(!is_active(&sim, "sidekick.service"));
                sim_done(&sim);
        }
}
END_TEST

/* `apply` starts a service only if its report says that it was stopped. */
START_TEST(test_unreported_stop_outlives_the_daemon) {
        Sim sim;

        set_up_dependents(&sim, JOB_STATE_LAUNCHED);
        sim_cut(&sim, 0, true);
        stop_by_hand(&sim, "idle.service");
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        sim_cut(&sim, 0, false);
        sim_wait_state(&sim, 0, "idle.service", "\"stopped\":true", 5 * STEP_MS);
        sim_done(&sim);
}
END_TEST

/* Each allocation fails once during an update whose start would hang behind a unit that waits. */
START_TEST(test_process_behind_a_waiting_unit_survives_oom) {
        bool has_failed = true;
        size_t n = 0;

        for (; has_failed; n++) {
                Sim sim;

                set_up(&sim);
                set_row_with(&sim, "api.service", "[X-Fleet]\nWaitFor=db.service\n",
                             JOB_STATE_LAUNCHED, 1, "\"waitFor\":true,");
                set_row(&sim, "link.service", "[Unit]\nWants=api.service\nAfter=api.service\n",
                        JOB_STATE_LOADED, 1);
                set_row(&sim, "web.service", "", JOB_STATE_LAUNCHED, 1);
                put_row(&sim, "web.service", "[Unit]\nWants=link.service\nAfter=link.service\n",
                        JOB_STATE_LAUNCHED, 2, "");
                fault_arm(n);
                rig_run_ms(&sim.rig, STEP_MS);
                has_failed = fault_disarm();
                rig_run_ms(&sim.rig, 60000);
                ck_assert_msg(is_active(&sim, "web.service") && n_starts(&sim, "web.service") == 1,
                              "it was stopped when allocation %zu failed", n);
                expect_state(&sim, "web.service", "waits for db.service");
                sim_done(&sim);
        }
        ck_assert_uint_gt(n, 10);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_waits_for_a_move,
                test_after_a_unit_that_is_yet_to_start,
                test_after_causes_no_outage,
                test_not_wanted_any_more,
                test_two_need_each_other,
                test_comes_too_late,
                test_comes_after_a_restart,
                test_cannot_be_loaded,
                test_needs_after_a_restart,
                test_returns_after_a_replacement,
                test_returns_after_a_crash,
                test_does_not_return_after_a_stop,
                test_move_ends_during_a_compaction,
                test_move_from_two_machines,
                test_returns_with_an_exclusive_unit,
                test_returns_although_its_start_was_not_reported,
                test_return_waits_for_the_lock,
                test_returns_with_a_restored_assignment,
                test_unreported_stop_outlives_the_daemon,
                test_process_behind_a_waiting_unit_survives_oom,
        };

        return tests_run("agent needs", tests, ELEMENTSOF(tests));
}
