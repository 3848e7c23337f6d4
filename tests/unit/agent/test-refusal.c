/* SPDX-License-Identifier: Apache-2.0 */

/* Machines that have a unit of their own of the same name. */

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char plain[] = "[Service]\nExecStart=/bin/true\n";
static const char name[] = "a.service";

/* The machine tells the cluster, and the leader finds the unit another one, where it stays. */
START_TEST(test_goes_elsewhere) {
        static const char exclusive[] = "[Service]\nExecStart=/bin/true\n"
                                        "[X-Fleet]\nExclusive=true\n";
        const char *const texts[] = { plain, exclusive };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                Sim sim;

                sim_init(&sim, 1, 2, false);
                rig_run_ms(&sim.rig, 1000);
                fake_machine_take_name(sim.machines[0].fake, name);
                sim_submit(&sim, name, texts[i], JOB_STATE_LAUNCHED);
                sim_wait_copies(&sim, name, 1, 2000);
                ck_assert(fake_machine_unit_is_active(sim.machines[1].fake, name));
                sim_wait_state(&sim, 0, name, NULL, 1000);

                fake_machine_take_name(sim.machines[0].fake, NULL);
                sim_submit(&sim, name, texts[i], JOB_STATE_LAUNCHED);
                rig_run_ms(&sim.rig, 60000);
                ck_assert(fake_machine_unit_is_active(sim.machines[1].fake, name));
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[1].fake, name), 1);
                sim_done(&sim);
        }
}
END_TEST

/* If no other machine fits, the next request tries again. */
START_TEST(test_next_request) {
        uint64_t n_actions;
        Sim sim;

        sim_init(&sim, 1, 1, false);
        rig_run_ms(&sim.rig, 1000);
        fake_machine_take_name(sim.machines[0].fake, name);
        sim_submit(&sim, name, plain, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        ck_assert_str_eq(sim_state(&sim, 0, name), "");
        n_actions = agent_stats(sim.machines[0].agent).n_actions;
        rig_run_ms(&sim.rig, 600 * 1000);
        ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_actions, n_actions);

        fake_machine_take_name(sim.machines[0].fake, NULL);
        sim_submit(&sim, name, plain, JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, name, 1, 1000);
        sim_done(&sim);
}
END_TEST

/* A leader of an earlier version leaves the unit where it is. Then the request fails after a while,
 * with the reason. */
START_TEST(test_earlier_leader) {
        Sim sim;

        set_up(&sim);
        fake_machine_take_name(sim.machines[0].fake, name);
        set_row(&sim, name, plain, JOB_STATE_LAUNCHED, 1);
        expect_state(&sim, name, "\"waits\":\"waits for another machine, because");
        sim_wait_state(&sim, 0, name, "\"why\":\"the machine runs its own\"", 5000);
        expect_state(&sim, name, "\"generation\":1");
        ck_assert_ptr_null(strstr(sim_state(&sim, 0, name), "waits"));
        sim_done(&sim);
}
END_TEST

/* The leader may hear of it only after the daemon has been restarted. */
START_TEST(test_refusal_after_a_restart) {
        static const char machine[] = "machine/00000000000000000000000000000000";
        Sim sim;

        set_up(&sim);
        fake_machine_take_name(sim.machines[0].fake, name);
        set_row(&sim, name, plain, JOB_STATE_LAUNCHED, 1);
        sim_wait_state(&sim, 0, name, "\"why\":\"the machine runs its own\"", 5000);
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 10 * STEP_MS);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim.rig, machine), "\"refused\""));
        expect_state(&sim, name, "\"why\":\"the machine runs its own\"");
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_goes_elsewhere, test_next_request, test_earlier_leader,
                                       test_refusal_after_a_restart };

        return tests_run("agent refusal", tests, ELEMENTSOF(tests));
}
