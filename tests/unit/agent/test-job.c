/* SPDX-License-Identifier: Apache-2.0 */

/* A job that ended well is not run again for the same request, whatever happens to its machine.
 * Three machines with engines; the job takes ten seconds. */

#include <stdio.h>
#include <string.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

enum { MACHINES = 3, RUN_MS = 10000 };

static const char job[] = "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=10000\n";
static const char bound[] =
        "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=10000\nLateResult=yes\n[X-Fleet]\nMachineID="
        "11111111111111111111111111111111\n";
static const char name[] = "job.service";

static unsigned starts(const Sim *sim, size_t i) {
        return fake_machine_unit_starts(sim->machines[i].fake, name);
}

/* How often did the machines that have the unit now start it? */
static unsigned all_starts(const Sim *sim) {
        unsigned n = 0;

        for (size_t i = 0; i < MACHINES; i++)
                n += starts(sim, i);
        return n;
}

/* Does this machine say that the user's latest request is done, and that nothing runs? */
static bool is_launched(Sim *sim, size_t i) {
        _cleanup_(state_record_done) StateRecord state = { 0 };
        _cleanup_(unit_record_done) UnitRecord unit = { 0 };
        const char *text = sim_state(sim, i, name),
                   *wanted = rig_get(&sim->rig, "unit/job.service");

        return state_record_decode(text, strlen(text), &state, NULL) == 0 &&
               unit_record_decode(wanted, strlen(wanted), &unit, NULL) == 0 &&
               state.generation == unit.generation && state.state == JOB_STATE_LAUNCHED &&
               streq(state.active, "inactive") && !state_record_reason(&state);
}

/* The machine, other than `except`, whose state says that the request is done. */
static size_t wait_done(Sim *sim, size_t except, uint64_t limit_ms) {
        for (uint64_t ms = 0; ms < limit_ms; ms += 100) {
                for (size_t i = 0; i < MACHINES; i++)
                        if (i != except && is_launched(sim, i))
                                return i;
                rig_run_ms(&sim->rig, 100);
        }
        ck_abort_msg("the job is done nowhere: %s%s%s", sim_state(sim, 0, name),
                     sim_state(sim, 1, name), sim_state(sim, 2, name));
        return 0;
}

/* The machine, other than `except`, where the job runs. */
static size_t wait_runs(Sim *sim, size_t except, uint64_t limit_ms) {
        for (uint64_t ms = 0; ms < limit_ms; ms += 100) {
                for (size_t i = 0; i < MACHINES; i++)
                        if (i != except &&
                            fake_machine_unit_is_running(sim->machines[i].fake, name))
                                return i;
                rig_run_ms(&sim->rig, 100);
        }
        ck_abort_msg("the job runs nowhere");
        return 0;
}

/* Submits the job. Returns where it runs, some time after it has begun. */
static size_t begin(Sim *sim, const char *text) {
        size_t i;

        sim_init(sim, 1, MACHINES, false);
        rig_run_ms(&sim->rig, 2000);
        sim_submit(sim, name, text, JOB_STATE_LAUNCHED);
        i = wait_runs(sim, MACHINES, 2000);
        rig_run_ms(&sim->rig, 1000);
        ck_assert_uint_eq(all_starts(sim), 1);
        return i;
}

static size_t begin_and_end(Sim *sim, const char *text) {
        size_t i = begin(sim, text);

        ck_assert_uint_eq(wait_done(sim, MACHINES, 2 * RUN_MS), i);
        return i;
}

/* Cuts the machine's power. Checks that the next one takes the request for done. */
static size_t expect_done_without(Sim *sim, size_t i) {
        size_t next;

        sim_power_off(sim, i);
        next = wait_done(sim, i, 60000);
        rig_run_ms(&sim->rig, 2 * RUN_MS);
        ck_assert_uint_eq(all_starts(sim), 0);
        return next;
}

START_TEST(test_lost_after_the_end) {
        Sim sim;
        size_t i = begin_and_end(&sim, job), next = expect_done_without(&sim, i);

        sim_start(&sim, i);
        rig_run_ms(&sim.rig, 5000);
        (void)expect_done_without(&sim, next);

        /* Another request is another run. */
        sim_submit(&sim, name, job, JOB_STATE_LAUNCHED);
        (void)wait_runs(&sim, next, 2000);
        rig_run_ms(&sim.rig, 2 * RUN_MS);
        ck_assert_uint_eq(all_starts(&sim), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_lost_in_the_middle) {
        Sim sim;
        size_t i = begin(&sim, job);

        sim_power_off(&sim, i);
        (void)wait_runs(&sim, i, 60000);
        (void)wait_done(&sim, i, 2 * RUN_MS);
        ck_assert_uint_eq(all_starts(&sim), 1);
        sim_done(&sim);
}
END_TEST

/* A machine that reboots quickly keeps its units. */
START_TEST(test_reboot) {
        Sim sim;
        size_t i = begin(&sim, job);

        sim_power_off(&sim, i);
        sim_start(&sim, i);
        ck_assert_uint_eq(wait_runs(&sim, MACHINES, 10000), i);
        rig_run_ms(&sim.rig, 2 * RUN_MS);
        ck_assert_uint_eq(starts(&sim, i), 1);

        sim_power_off(&sim, i);
        sim_start(&sim, i);
        rig_run_ms(&sim.rig, 3 * RUN_MS);
        ck_assert(is_launched(&sim, i));
        ck_assert_uint_eq(all_starts(&sim), 0);
        sim_done(&sim);
}
END_TEST

/* Waits until another machine has the unit and waits for this one. Returns its number. */
static size_t wait_next(Sim *sim, size_t i) {
        char text[64];

        (void)snprintf(text, sizeof(text), "waits for machine %s, which",
                       sim->machines[i].hostname);
        for (unsigned ms = 0; ms < 5000; ms += 100) {
                rig_run_ms(&sim->rig, 100);
                for (size_t j = 0; j < MACHINES; j++)
                        if (strstr(sim_state(sim, j, name), text))
                                return j;
        }
        ck_abort_msg("no machine %s", text);
        return 0;
}

static bool has_left(void *userdata) {
        return ((SimMachine *)userdata)->has_left;
}

/* The job finishes before its machine is gone. */
START_TEST(test_leaving_in_the_middle) {
        Sim sim;
        size_t i = begin(&sim, job), next;

        sim_leave(&sim, i);
        next = wait_next(&sim, i);
        ck_assert(fake_machine_unit_is_running(sim.machines[i].fake, name));
        rig_wait(&sim.rig, 2 * RUN_MS, has_left, &sim.machines[i]);
        sim_stop(&sim, i);
        ck_assert_uint_eq(wait_done(&sim, i, 2000), next);
        rig_run_ms(&sim.rig, 2 * RUN_MS);
        ck_assert_uint_eq(all_starts(&sim), 0);
        sim_done(&sim);
}
END_TEST

/* Its machine leaves before it has reported the job. */
START_TEST(test_leaving_at_the_beginning) {
        Sim sim;
        size_t i;

        sim_init(&sim, 1, MACHINES, false);
        rig_run_ms(&sim.rig, 2000);
        sim_submit(&sim, name, job, JOB_STATE_LAUNCHED);
        i = wait_runs(&sim, MACHINES, 2000);
        sim_leave(&sim, i);
        rig_run_ms(&sim.rig, 5000);
        ck_assert_uint_eq(all_starts(&sim), 1);
        ck_assert_uint_eq(starts(&sim, i), 1);
        sim_done(&sim);
}
END_TEST

/* While the store is closed, the end cannot be recorded, and nobody says that the request is done. */
START_TEST(test_closed_at_the_end) {
        Sim sim;
        size_t i = begin(&sim, job);

        rig_set(&sim.rig, "closed", "{\"why\":\"a test\"}");
        rig_run_ms(&sim.rig, RUN_MS + 5000);
        ck_assert(!fake_machine_unit_is_running(sim.machines[i].fake, name));
        ck_assert(strstr(sim_state(&sim, i, name), "\"active\":\"inactive\""));
        ck_assert(!is_launched(&sim, i));
        rig_remove(&sim.rig, "closed");
        ck_assert_uint_eq(wait_done(&sim, MACHINES, 2000), i);
        sim_done(&sim);
}
END_TEST

/* The record that it begins is lost on the way, and arrives when it has ended. */
START_TEST(test_late_beginning) {
        const StoreFaults slow = { .latency_us = 100 * US_PER_MS };
        StoreFaults late = slow;
        Store *store;
        Sim sim;

        late.lose_request_ppm = late.late_apply_ppm = 1000000;
        late.late_apply_us = 60 * US_PER_S;
        sim_init(&sim, 1, MACHINES, false);
        rig_run_ms(&sim.rig, 2000);
        store = sim.rig.stores[sim.machines[1].client];
        store_memory_set_faults(store, &slow);
        sim_submit(&sim, name, bound, JOB_STATE_LAUNCHED);

        /* It hears of its row, reads the file and the record, and writes the latter. */
        rig_run_ms(&sim.rig, 450);
        store_memory_set_faults(store, &late);
        rig_run_ms(&sim.rig, 100);
        store_memory_set_faults(store, &(StoreFaults){ 0 });
        rig_run_ms(&sim.rig, 1000);
        ck_assert_uint_eq(all_starts(&sim), 0);
        ck_assert_uint_eq(wait_done(&sim, MACHINES, 30000), 1);
        rig_run_ms(&sim.rig, 60000);
        ck_assert(strstr(rig_get(&sim.rig, "job/job.service"), "\"ended\":true"));
        sim_done(&sim);
}
END_TEST

/* Somebody else writes the record, so that the end is recorded at the second try. Until then, the
 * next machine waits. */
START_TEST(test_record_is_touched) {
        Sim sim;
        size_t i = begin(&sim, job), next;

        sim_leave(&sim, i);
        next = wait_next(&sim, i);
        rig_set(&sim.rig, "job/job.service", rig_get(&sim.rig, "job/job.service"));
        ck_assert_uint_eq(wait_done(&sim, i, 2 * RUN_MS), next);
        ck_assert_uint_eq(starts(&sim, next), 0);
        sim_done(&sim);
}
END_TEST

/* The next run of the daemon finds a job that is scheduled to another machine, and does not know for
 * which request it runs; or finds that it has ended. */
static void leave_and_crash(unsigned away_ms) {
        Sim sim;
        size_t i = begin(&sim, job), next;

        sim_leave(&sim, i);
        next = wait_next(&sim, i);
        rig_run_ms(&sim.rig, 5000);
        sim_crash(&sim, i);
        rig_run_ms(&sim.rig, away_ms);
        sim_start(&sim, i);
        ck_assert_uint_eq(wait_done(&sim, i, 2 * RUN_MS), next);
        rig_run_ms(&sim.rig, 2 * RUN_MS);
        ck_assert_uint_eq(all_starts(&sim), 0);
        sim_done(&sim);
}

START_TEST(test_killed_while_leaving) {
        leave_and_crash(100);
        leave_and_crash(6000);
}
END_TEST

/* It takes longer than leave_timeout: it is stopped, and begins again. */
START_TEST(test_leaving_too_early) {
        Sim sim;
        size_t i = begin(&sim, job), next;

        sim_leave(&sim, i);
        next = wait_next(&sim, i);
        agent_leave_now(sim.machines[i].agent);
        rig_wait(&sim.rig, 2000, has_left, &sim.machines[i]);
        sim_stop(&sim, i);
        ck_assert_uint_eq(wait_runs(&sim, i, 3000), next);
        ck_assert_uint_eq(wait_done(&sim, i, 2 * RUN_MS), next);
        ck_assert_uint_eq(all_starts(&sim), 1);
        sim_done(&sim);
}
END_TEST

/* It is inactive when its machine returns, and has not ended well. */
START_TEST(test_interrupted_job) {
        for (int is_restarted = 0; is_restarted <= 1; is_restarted++) {
                Sim sim;
                size_t i = begin(&sim, bound);

                if (is_restarted) {
                        sim_crash(&sim, i);
                        sim_start(&sim, i);
                }
                rig_run_ms(&sim.rig, 1000);
                sim_leave(&sim, i);
                rig_run_ms(&sim.rig, 1000);
                agent_leave_now(sim.machines[i].agent);
                rig_wait(&sim.rig, 2000, has_left, &sim.machines[i]);
                sim_stop(&sim, i);
                sim_start(&sim, i);
                ck_assert_uint_eq(wait_runs(&sim, MACHINES, 5000), i);
                sim_done(&sim);
        }
}
END_TEST

/* A shutdown stops it under a daemon that did not start it, and it exits with 0. */
START_TEST(test_stopped_by_a_shutdown) {
        Sim sim;
        size_t i = begin(&sim, job);

        sim_crash(&sim, i);
        sim_start(&sim, i);
        rig_run_ms(&sim.rig, 1000);
        fake_machine_unit_stop(sim.machines[i].fake, name);
        rig_run_ms(&sim.rig, 1000);
        sim_power_off(&sim, i);
        (void)wait_runs(&sim, i, 60000);
        sim_done(&sim);
}
END_TEST

/* The guard stops it while no daemon runs, and it exits with 0. */
START_TEST(test_stopped_by_the_guard) {
        Sim sim;
        size_t i = begin(&sim, "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=60000\n[X-Fleet]\n"
                               "Exclusive=true\nMachineID=11111111111111111111111111111111\n");

        sim_crash(&sim, i);
        rig_run_ms(&sim.rig, 30000);
        ck_assert_uint_eq(sim_running(&sim, name), 0);
        sim_start(&sim, i);
        ck_assert_uint_eq(wait_runs(&sim, MACHINES, 10000), i);
        sim_done(&sim);
}
END_TEST

/* It fits nowhere else, and may finish all the same. */
START_TEST(test_leaving_without_another_place) {
        Sim sim;
        size_t i = begin(&sim, bound);

        ck_assert_uint_eq(i, 1);
        sim_leave(&sim, i);
        rig_run_ms(&sim.rig, 5000);
        ck_assert(fake_machine_unit_is_running(sim.machines[i].fake, name));
        rig_wait(&sim.rig, RUN_MS, has_left, &sim.machines[i]);
        sim_stop(&sim, i);
        sim_start(&sim, i);
        ck_assert_uint_eq(wait_done(&sim, MACHINES, 10000), i);
        ck_assert_uint_eq(all_starts(&sim), 0);
        sim_done(&sim);
}
END_TEST

START_TEST(test_daemon_away_at_the_end) {
        Sim sim;
        size_t i = begin(&sim, job);

        rig_run_ms(&sim.rig, RUN_MS - 4000);
        sim_crash(&sim, i);
        rig_run_ms(&sim.rig, 4000);
        sim_start(&sim, i);
        ck_assert_uint_eq(wait_done(&sim, MACHINES, 10000), i);
        ck_assert_uint_eq(all_starts(&sim), 1);
        (void)expect_done_without(&sim, i);
        sim_done(&sim);
}
END_TEST

/* A daemon that finds the job under way waits for its end. */
START_TEST(test_daemon_away_in_the_middle) {
        Sim sim;
        size_t i = begin(&sim, job);

        sim_crash(&sim, i);
        rig_run_ms(&sim.rig, 1000);
        sim_start(&sim, i);
        ck_assert_uint_eq(wait_done(&sim, MACHINES, 2 * RUN_MS), i);
        ck_assert_uint_eq(all_starts(&sim), 1);
        (void)expect_done_without(&sim, i);
        sim_done(&sim);
}
END_TEST

/* If the machine was rebooted meanwhile, and its unit files are still there, it has not ended. */
START_TEST(test_rebooted_while_away) {
        char record[128];
        Sim sim;
        size_t i = begin(&sim, job);

        rig_run_ms(&sim.rig, RUN_MS - 4000);
        sim_crash(&sim, i);
        rig_run_ms(&sim.rig, 4000);
        (void)snprintf(record, sizeof(record), "%s", rig_get(&sim.rig, "job/job.service"));
        ck_assert_int_eq(strncmp(record, "{\"bootID\":\"1\",", 14), 0);
        record[11] = '0';
        rig_set(&sim.rig, "job/job.service", record);
        sim_start(&sim, i);
        ck_assert_uint_eq(wait_runs(&sim, MACHINES, 5000), i);
        ck_assert_uint_eq(starts(&sim, i), 2);
        sim_done(&sim);
}
END_TEST

/* It fails while no daemon looks, or while one looks that did not start it: it begins again. */
START_TEST(test_failed_while_away) {
        for (unsigned away_ms = 100; away_ms <= 5100; away_ms += 5000) {
                Sim sim;
                size_t i = begin(&sim, "[Service]\nType=oneshot\n"
                                       "[X-Fake]\nFail=yes\nStartDelayMs=5000\n");

                sim_crash(&sim, i);
                rig_run_ms(&sim.rig, away_ms);
                sim_start(&sim, i);
                sim_wait_state(&sim, i, name, "\"why\":\"the start job failed", 15000);
                ck_assert_uint_eq(starts(&sim, i), 2);
                sim_done(&sim);
        }
}
END_TEST

/* The end is recorded as soon as the store is back. */
START_TEST(test_store_away_at_the_end) {
        Sim sim;
        size_t i = begin(&sim, job);

        rig_run_ms(&sim.rig, RUN_MS - 3000);
        sim_cut(&sim, i, true);
        rig_run_ms(&sim.rig, 4000);
        sim_cut(&sim, i, false);
        ck_assert_uint_eq(wait_done(&sim, MACHINES, 10000), i);
        ck_assert_uint_eq(all_starts(&sim), 1);
        (void)expect_done_without(&sim, i);
        sim_done(&sim);
}
END_TEST

START_TEST(test_restarted_job) {
        Sim sim;
        size_t i = begin_and_end(&sim, job);

        sim_restart(&sim, name, NULL);
        ck_assert_uint_eq(wait_runs(&sim, MACHINES, 2000), i);

        /* Once more, while it runs. */
        sim_restart(&sim, name, NULL);
        rig_run_ms(&sim.rig, 2 * RUN_MS);
        ck_assert(is_launched(&sim, i));
        ck_assert_uint_eq(starts(&sim, i), 3);
        (void)expect_done_without(&sim, i);
        sim_done(&sim);
}
END_TEST

/* A failed run is no run. */
START_TEST(test_job_failed_run) {
        Sim sim;
        size_t i = begin(&sim, "[Service]\nType=oneshot\n[X-Fake]\nFail=yes\nStartDelayMs=2000\n");

        sim_wait_state(&sim, i, name, "\"why\":\"the start job failed", 5000);
        ck_assert(!strstr(rig_get(&sim.rig, "job/job.service"), "\"ended\""));
        sim_power_off(&sim, i);
        (void)wait_runs(&sim, i, 60000);
        sim_done(&sim);
}
END_TEST

/* Fails the job's first run, and has systemd run it again. Returns its machine. */
static size_t begin_later_run(Sim *sim) {
        size_t i;

        sim_init(sim, 1, 0, false);
        for (i = 0; i < MACHINES; i++) {
                sim_keep_requests(sim, sim_add_machine(sim));
                sim_start(sim, i);
        }
        rig_run_ms(&sim->rig, 2000);
        sim_submit(sim, name, job, JOB_STATE_LAUNCHED);
        i = wait_runs(sim, MACHINES, 2000);
        fake_machine_fail_starts(sim->machines[i].fake, true);
        sim_wait_state(sim, i, name, "\"why\":\"the start job failed", 2 * RUN_MS);
        fake_machine_fail_starts(sim->machines[i].fake, false);
        fake_machine_unit_start(sim->machines[i].fake, name);
        ck_assert_uint_eq(wait_runs(sim, MACHINES, 2000), i);
        rig_run_ms(&sim->rig, 1000);
        return i;
}

START_TEST(test_later_run_succeeds) {
        Sim sim;
        size_t i = begin_later_run(&sim);

        ck_assert_uint_eq(wait_done(&sim, MACHINES, 2 * RUN_MS), i);
        (void)expect_done_without(&sim, i);
        sim_done(&sim);
}
END_TEST

START_TEST(test_later_run_is_stopped) {
        Sim sim;
        size_t i = begin_later_run(&sim);

        fake_machine_unit_stop(sim.machines[i].fake, name);
        rig_run_ms(&sim.rig, 2 * RUN_MS);
        ck_assert(!is_launched(&sim, i));
        ck_assert(!strstr(rig_get(&sim.rig, "job/job.service"), "\"ended\""));
        sim_done(&sim);
}
END_TEST

#define TIMES_OUT "[Service]\nType=oneshot\n[X-Fake]\nTimesOut=yes\nStartDelayMs=5000\n"

static const char not_repeated[] = "TimeoutStartSec= allows, and is not repeated";

/* Its own time limit ends it: under the daemon that started it, under another one, or under none. */
START_TEST(test_timed_out_job_is_not_repeated) {
        static const unsigned away_ms[] = { 0, 100, 5100 };

        for (size_t k = 0; k < ELEMENTSOF(away_ms); k++) {
                Sim sim;
                size_t i = begin(&sim, TIMES_OUT);

                if (away_ms[k] > 0) {
                        sim_crash(&sim, i);
                        rig_run_ms(&sim.rig, away_ms[k]);
                        sim_start(&sim, i);
                }
                sim_wait_state(&sim, i, name, "\"why\":", 15000);
                rig_run_ms(&sim.rig, 1000);
                ck_assert_uint_eq(all_starts(&sim), 1);

                sim_power_off(&sim, i);
                sim_start(&sim, i);
                sim_wait_state(&sim, i, name, not_repeated, 30000);
                ck_assert_uint_eq(all_starts(&sim), 0);
                sim_power_off(&sim, i);
                sim_wait_state(&sim, i == 0 ? 1 : 0, name, not_repeated, 60000);
                ck_assert_uint_eq(all_starts(&sim), 0);

                sim_submit(&sim, name, TIMES_OUT, JOB_STATE_LAUNCHED);
                (void)wait_runs(&sim, i, 2000);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_timed_out_global_job_is_not_repeated) {
        Sim sim;

        sim_init(&sim, 1, MACHINES, false);
        sim_submit(&sim, name, TIMES_OUT "[X-Fleet]\nGlobal=true\n", JOB_STATE_LAUNCHED);
        (void)wait_runs(&sim, MACHINES, 5000);
        rig_run_ms(&sim.rig, 1000);
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        sim_wait_state(&sim, 0, name, not_repeated, 15000);
        ck_assert_uint_eq(starts(&sim, 0), 1);
        sim_done(&sim);
}
END_TEST

/* What it has set up is set up again where it goes. */
START_TEST(test_remains) {
        Sim sim;
        size_t i = begin(&sim, "[Service]\nType=oneshot\nRemainAfterExit=yes\n");

        sim_power_off(&sim, i);
        sim_wait_copies(&sim, name, 1, 60000);
        ck_assert(!rig_has(&sim.rig, "job/job.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_job_that_is_global) {
        Sim sim;

        sim_init(&sim, 1, MACHINES, false);
        sim_submit(&sim, name, "[Service]\nType=oneshot\n[X-Fleet]\nGlobal=true\n",
                   JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        for (size_t i = 0; i < MACHINES; i++)
                ck_assert_uint_eq(starts(&sim, i), 1);
        ck_assert(!rig_has(&sim.rig, "job/job.service"));
        sim_done(&sim);
}
END_TEST

/* It does not start, and says why, until somebody has removed the record. */
START_TEST(test_unreadable) {
        Sim sim;

        sim_init(&sim, 1, MACHINES, false);
        rig_set(&sim.rig, "job/job.service", "?");
        sim_submit(&sim, name, job, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        ck_assert_uint_eq(all_starts(&sim), 0);
        ck_assert(strstr(sim_state(&sim, 0, name), "the record of its last run cannot be read"));
        rig_remove(&sim.rig, "job/job.service");
        (void)wait_runs(&sim, MACHINES, 1000);
        sim_done(&sim);
}
END_TEST

/* One allocation fails, or all for a while: it runs once. Returns whether one failed. */
static bool run_with_fault(size_t n, bool is_lasting) {
        bool has_failed;
        Sim sim;

        sim_init(&sim, 1, MACHINES, false);
        rig_run_ms(&sim.rig, 3000);
        sim_submit(&sim, name, "[Service]\nType=oneshot\n", JOB_STATE_LAUNCHED);
        if (is_lasting)
                fault_arm_lasting(n);
        else
                fault_arm(n);
        rig_run_ms(&sim.rig, 1000);
        has_failed = fault_disarm();
        (void)wait_done(&sim, MACHINES, 60000);
        ck_assert_msg(all_starts(&sim) == 1, "allocation %zu: %u starts", n, all_starts(&sim));
        sim_done(&sim);
        return has_failed;
}

START_TEST(test_job_out_of_memory) {
        for (size_t n = 0; run_with_fault(n, false); n++)
                continue;
        for (size_t n = 0; run_with_fault(n, true); n += 3)
                continue;
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_lost_after_the_end,
                test_lost_in_the_middle,
                test_reboot,
                test_leaving_in_the_middle,
                test_leaving_at_the_beginning,
                test_closed_at_the_end,
                test_late_beginning,
                test_record_is_touched,
                test_killed_while_leaving,
                test_leaving_too_early,
                test_interrupted_job,
                test_stopped_by_a_shutdown,
                test_stopped_by_the_guard,
                test_leaving_without_another_place,
                test_daemon_away_at_the_end,
                test_daemon_away_in_the_middle,
                test_rebooted_while_away,
                test_failed_while_away,
                test_store_away_at_the_end,
                test_restarted_job,
                test_job_failed_run,
                test_later_run_succeeds,
                test_later_run_is_stopped,
                test_timed_out_job_is_not_repeated,
                test_timed_out_global_job_is_not_repeated,
                test_remains,
                test_job_that_is_global,
                test_unreadable,
                test_job_out_of_memory,
        };

        return tests_run("agent job", tests, ELEMENTSOF(tests));
}
