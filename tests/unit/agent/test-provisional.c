/* SPDX-License-Identifier: Apache-2.0 */

/* The answer to a watched request is provisional until the unit has been up for its period. */

#include <string.h>

#include "lib/host/backend.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char name[] = "a.service", watched[] = "\"healthyMs\":3000,";

START_TEST(test_period) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, watched);
        expect_state(&sim, name, "\"generation\":1");
        expect_state(&sim, name, "provisional");
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, "");
        rig_run_ms(&sim.rig, 900);
        expect_state(&sim, name, "provisional");
        rig_run_ms(&sim.rig, 200);
        expect_no_state(&sim, name, "provisional");
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, watched);
        expect_no_state(&sim, name, "provisional");
        set_row_with(&sim, name, "[Unit]\nDescription=new\n", JOB_STATE_LAUNCHED, 2, watched);
        expect_state(&sim, name, "provisional");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_only_while_up) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, watched);
        fake_machine_unit_fall(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_no_state(&sim, name, "provisional");
        fake_machine_unit_revive(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, 2500);
        expect_state(&sim, name, "provisional");
        expect_state(&sim, name, "fell");
        rig_run_ms(&sim.rig, STEP_MS);
        expect_no_state(&sim, name, "provisional");
        sim_done(&sim);
}
END_TEST

START_TEST(test_idle_unit_owes_nothing) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "", JOB_STATE_LOADED, 1, watched);
        fake_machine_unit_revive(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_state(&sim, name, "running");
        expect_no_state(&sim, name, "provisional");
        sim_done(&sim);
}
END_TEST

START_TEST(test_silent_systemd) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, watched);
        sim.machines[0].host->pinged_us = loop_now_us(sim.machines[0].loop);
        rig_run_ms(&sim.rig, 10000);
        expect_state(&sim, name, "provisional");
        sim.machines[0].host->pinged_us = 0;
        rig_run_ms(&sim.rig, STEP_MS);
        expect_no_state(&sim, name, "provisional");
        sim_done(&sim);
}
END_TEST

START_TEST(test_not_held_back_by_the_pace) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, "\"healthyMs\":300,");
        for (unsigned i = 0; i < 8; i++) {
                fake_machine_unit_exit(sim.machines[0].fake, name, true);
                rig_run_ms(&sim.rig, 150);
                fake_machine_unit_revive(sim.machines[0].fake, name);
                rig_run_ms(&sim.rig, 150);
        }
        put_row(&sim, name, "", JOB_STATE_LAUNCHED, 2, "\"healthyMs\":300,");
        sim_wait_state(&sim, 0, name, "provisional", STEP_MS);
        rig_run_ms(&sim.rig, 450);
        expect_no_state(&sim, name, "provisional");
        sim_done(&sim);
}
END_TEST

START_TEST(test_begins_again_with_the_daemon) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, watched);
        rig_run_ms(&sim.rig, STEP_MS);
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 2500);
        expect_state(&sim, name, "provisional");
        rig_run_ms(&sim.rig, 2500);
        expect_no_state(&sim, name, "provisional");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_fell_since_the_request) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 1, "");
        fake_machine_unit_fall(sim.machines[0].fake, name);
        fake_machine_unit_revive(sim.machines[0].fake, name);
        fake_machine_unit_spoil(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_state(&sim, name, "fell");
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, name, "fell");
        set_row_with(&sim, name, "", JOB_STATE_LAUNCHED, 2, watched);
        expect_no_state(&sim, name, "fell");
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_period,
                test_only_while_up,
                test_idle_unit_owes_nothing,
                test_silent_systemd,
                test_not_held_back_by_the_pace,
                test_begins_again_with_the_daemon,
                test_fell_since_the_request,
        };

        return tests_run("agent provisional", tests, ELEMENTSOF(tests));
}
