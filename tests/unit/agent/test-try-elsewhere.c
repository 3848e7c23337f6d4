/* SPDX-License-Identifier: Apache-2.0 */

/* Units that are tried on other machines when systemd gives them up. */

#include <stdio.h>

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

#define TRIED "[Service]\nRestart=always\n[X-Fleet]\nTryElsewhere=true\n"
#define DIES  "[X-Fake]\nDies=yes\nReturns=yes\n"

static const char name[] = "a.service";
static Sim sim;
static unsigned n_runs;

static void on_run(const char *, bool has_ended, void *) {
        n_runs += !has_ended;
}

static void begin(size_t n_machines, const char *text) {
        n_runs = 0;
        sim_init(&sim, 1, n_machines, false);
        for (size_t i = 0; i < n_machines; i++)
                fake_machine_set_run_observer(sim.machines[i].fake, on_run, NULL);
        rig_run_ms(&sim.rig, 1000);
        sim_submit(&sim, name, text, JOB_STATE_LAUNCHED);
}

static void end_with_runs(unsigned n) {
        rig_run_ms(&sim.rig, 60000);
        ck_assert_uint_eq(n_runs, n);
        sim_done(&sim);
}

START_TEST(test_three_tries_per_request) {
        begin(6, TRIED DIES);
        sim_wait_state(&sim, 3, name,
                       "systemd gave it up on host0, then host1, then host2, then "
                       "host3; it stays here until it is started again (the start job failed",
                       20000);
        rig_run_ms(&sim.rig, 60000);
        ck_assert_uint_eq(n_runs, 4);
        sim_submit(&sim, name, TRIED DIES, JOB_STATE_LAUNCHED);
        end_with_runs(8);
}
END_TEST

/* Each restart forgets refusals, and some end a leader. */
START_TEST(test_tries_outlive_daemons) {
        for (uint64_t pause_ms = 700; pause_ms < 3000; pause_ms += 101) {
                begin(4, TRIED DIES);
                for (size_t i = 0; i < 40; i++) {
                        rig_run_ms(&sim.rig, pause_ms);
                        sim_crash(&sim, i % 4);
                        sim_start(&sim, i % 4);
                }
                end_with_runs(4);
        }
}
END_TEST

START_TEST(test_try_with_a_lost_answer_counts_once) {
        begin(6, TRIED DIES);
        for (size_t i = 0; i < 6; i++)
                store_memory_set_faults(sim.rig.stores[sim.machines[i].client],
                                        &(StoreFaults){ .lose_reply_ppm = 100000 });
        rig_run_ms(&sim.rig, 60000);
        end_with_runs(4);
}
END_TEST

START_TEST(test_given_up_later) {
        begin(2, TRIED);
        rig_set(&sim.rig, "tries/a.service", "?");
        rig_run_ms(&sim.rig, 5000);
        fake_machine_unit_exit(sim.machines[0].fake, name, false);
        rig_run_ms(&sim.rig, 200);
        fake_machine_unit_revive(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, 5000);
        ck_assert_uint_eq(n_runs, 1);

        fake_machine_unit_exit(sim.machines[0].fake, name, false);
        sim_wait_state(&sim, 1, name, "running", 5000);
        ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_units, 0);
        end_with_runs(2);
}
END_TEST

START_TEST(test_given_up_everywhere) {
        begin(2, TRIED DIES);
        rig_run_ms(&sim.rig, 20000);
        ck_assert(strstr(rig_get(&sim.rig, "placement/a.service"),
                         "gave it up on host0, then host1"));
        end_with_runs(2);
}
END_TEST

START_TEST(test_units_that_are_not_tried_elsewhere) {
        static const char *const texts[] = {
                DIES TRIED "TryElsewhere=no\n",
                DIES TRIED "[Service]\nRestart=no\n",
                DIES "[X-Fleet]\nTryElsewhere=true\n",
                DIES TRIED "MachineID=00000000\n",
                DIES TRIED "Data=local\n",
                DIES TRIED "Global=true\n",
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                begin(1, texts[i]);
                rig_run_ms(&sim.rig, 20000);
                expect_state(&sim, name, "\"why\":\"the start job failed");
                end_with_runs(1);
        }
}
END_TEST

START_TEST(test_a_full_list_of_refusals_is_the_reason) {
        char other[32];

        begin(1, TRIED DIES);
        for (unsigned i = 0; i < REFUSALS_MAX; i++) {
                rig_run_ms(&sim.rig, 10000);
                (void)snprintf(other, sizeof(other), "u%u.service", i);
                sim_submit(&sim, other, TRIED DIES, JOB_STATE_LAUNCHED);
        }
        sim_wait_state(&sim, 0, other, "has refused 64 units already", 20000);

        ck_assert(fake_machine_take_name(sim.machines[0].fake, "own.service"));
        sim_submit(&sim, "own.service", TRIED, JOB_STATE_LAUNCHED);
        sim_wait_state(&sim, 0, "own.service", "has refused 64 units already", 20000);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_full_list_of_refusals_is_the_reason,
                                       test_three_tries_per_request,
                                       test_tries_outlive_daemons,
                                       test_try_with_a_lost_answer_counts_once,
                                       test_given_up_later,
                                       test_given_up_everywhere,
                                       test_units_that_are_not_tried_elsewhere };

        return tests_run("agent tries", tests, ELEMENTSOF(tests));
}
