/* SPDX-License-Identifier: Apache-2.0 */

/* Failover of a unit that is being updated, in whole clusters. */

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

static bool awaits_verdict(void *userdata) {
        const char *placement = rig_get(&((Sim *)userdata)->rig, "placement/a.service");

        return placement && strstr(placement, "lost during an update");
}

static void watch_request(Sim *sim) {
        char record[512];

        (void)snprintf(record, sizeof(record), "{\"healthyMs\":2000,%s",
                       rig_get(&sim->rig, "unit/a.service") + 1);
        rig_set(&sim->rig, "unit/a.service", record);
}

/* Nobody gives a verdict. The lost machine may be the leader, and the view may be read again. */
START_TEST(test_failover_goes_on_without_a_verdict) {
        for (unsigned loses_leader = 0; loses_leader < 2; loses_leader++) {
                Sim sim;

                sim_init(&sim, 1, 1, false);
                sim_submit(&sim, "a.service", "[Service]\nExecStart=/bin/a\n", JOB_STATE_LAUNCHED);
                sim_wait_copies(&sim, "a.service", 1, 10000);
                for (unsigned i = 0; i < 3; i++)
                        sim_start(&sim, sim_add_machine(&sim));
                engine_set_disabled(sim.machines[0].engine, !loses_leader);
                rig_run_ms(&sim.rig, 10000);
                watch_request(&sim);
                sim_power_off(&sim, 0);
                for (unsigned ms = 0; !awaits_verdict(&sim); ms += 100) {
                        ck_assert_uint_lt(ms, 2 * SIM_TTL_S * 1000);
                        rig_run_ms(&sim.rig, 100);
                }

                rig_run_ms(&sim.rig, 4000);
                rig_set(&sim.rig, "placement/stray.service", "{}");
                rig_run_ms(&sim.rig, 5000);
                ck_assert_uint_eq(sim_running(&sim, "a.service"), 0);
                sim_wait_copies(&sim, "a.service", 1, 2000);
                sim_done(&sim);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_failover_goes_on_without_a_verdict };

        return tests_run("failover", tests, ELEMENTSOF(tests));
}
