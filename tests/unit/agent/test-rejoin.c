/* SPDX-License-Identifier: Apache-2.0 */

/* A machine joins again after a restart of its daemon, a reboot or a cut, or finds its ID in use. */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const JobState LAUNCHED = JOB_STATE_LAUNCHED, LOADED = JOB_STATE_LOADED;

static const char plain[] = "[Service]\nExecStart=/bin/true\n";

/* The daemon exits or crashes, and restarts with the same lease: it starts, stops and reports
 * nothing again, and units that ended stay ended. */
START_TEST(test_agent_restart_with_the_same_lease) {
        for (int crash = 0; crash < 2; crash++) {
                int64_t revision;
                unsigned n_changes;
                Sim sim;

                set_up(&sim);
                set_row(&sim, "a.service", plain, LAUNCHED, 1);
                set_row(&sim, "b.service", plain, LOADED, 1);
                set_row(&sim, "c.service", "[X-Fake]\nOneshot=yes\n", LAUNCHED, 1);
                set_row(&sim, "d.service", "[X-Fake]\nFail=yes\n", LAUNCHED, 1);
                set_row(&sim, "e.service", plain, LAUNCHED, 1);
                fake_machine_unit_exit(sim.machines[0].fake, "e.service", false);
                rig_run_ms(&sim.rig, STEP_MS);
                n_changes = sim.machines[0].n_changes;
                revision = rig_revision(&sim.rig);
                if (crash)
                        sim_crash(&sim, 0);
                else
                        sim_stop(&sim, 0);
                rig_run_ms(&sim.rig, 3000);
                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 30000);
                ck_assert_uint_eq(sim.machines[0].n_changes, n_changes);
                ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_actions, 0);
                ck_assert_int_eq(rig_revision(&sim.rig), revision);
                expect_state(&sim, "d.service", "why");
                sim_done(&sim);
        }
}
END_TEST

/* The daemon was away until its lease expired: running units keep running, and everything is
 * reported again. */
START_TEST(test_restart_with_a_lost_lease) {
        unsigned n_changes;
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        set_row(&sim, "b.service", plain, LOADED, 1);
        n_changes = sim.machines[0].n_changes;
        sim_crash(&sim, 0);
        rig_run_ms(&sim.rig, 60000);
        ck_assert_str_eq(sim_state(&sim, 0, "a.service"), "");
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 3000);
        expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":1");
        expect_state(&sim, "b.service", "\"active\":\"inactive\",\"generation\":1");
        ck_assert_uint_eq(sim.machines[0].n_changes, n_changes);
        sim_done(&sim);
}
END_TEST

/* The machine reboots before its lease expires: its states describe units that are gone, and all
 * are loaded and started again. */
START_TEST(test_agent_quick_reboot) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        set_row(&sim, "b.service", plain, LOADED, 1);
        sim_power_off(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5000);
        ck_assert(is_active(&sim, "a.service"));
        expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":1");
        expect_state(&sim, "b.service", "\"active\":\"inactive\",\"generation\":1");
        ck_assert_ptr_nonnull(host_find(sim.machines[0].host, "b.service"));
        sim_done(&sim);
}
END_TEST

/* Rows deleted while the store was unreachable or the daemon was down take effect afterwards, and
 * not before. */
START_TEST(test_row_removed_meanwhile) {
        for (int way = 0; way < 2; way++) {
                Sim sim;

                set_up(&sim);
                set_row(&sim, "a.service", plain, LAUNCHED, 1);
                set_row(&sim, "b.service", plain, LAUNCHED, 1);
                if (way == 0)
                        sim_cut(&sim, 0, true);
                else
                        sim_crash(&sim, 0);
                sim_remove_row(&sim, 0, "a.service");
                sim_set_row(&sim, 0, "c.service", plain, LAUNCHED, 1);
                if (way == 0)
                        memory_store_compact(sim.rig.memory, rig_revision(&sim.rig));
                rig_run_ms(&sim.rig, 3000);
                ck_assert(is_active(&sim, "a.service") && !is_active(&sim, "c.service"));
                if (way == 0)
                        sim_cut(&sim, 0, false);
                else
                        sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 5000);
                ck_assert(!is_active(&sim, "a.service"));
                ck_assert_ptr_null(host_find(sim.machines[0].host, "a.service"));
                ck_assert(is_active(&sim, "b.service") && is_active(&sim, "c.service"));
                ck_assert_str_eq(sim_state(&sim, 0, "a.service"), "");
                ck_assert_uint_eq(n_starts(&sim, "b.service"), 1);
                sim_done(&sim);
        }
}
END_TEST

static char log_text[8192];

static void keep_log(int priority, const LogSubject *, const char *text) {
        size_t n = strlen(log_text);

        if (priority <= LOG_ERR)
                (void)snprintf(log_text + n, sizeof(log_text) - n, "%s\n", text);
}

/* A second machine with our ID stays out, runs nothing, and logs once which machine is which. The
 * first is not affected. When the first leaves, the second takes its place. */
START_TEST(test_duplicate_machine_id) {
        const char *record;
        unsigned n_changes;
        Sim sim;

        sim_init(&sim, 1, 2, true);
        sim_stop(&sim, 1);
        rig_run_ms(&sim.rig, 20000);
        memcpy(sim.machines[1].id, sim.machines[0].id, sizeof(sim.machines[1].id));
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        record = rig_get(&sim.rig, "machine/00000000000000000000000000000000");
        n_changes = sim.machines[0].n_changes;

        log_text[0] = '\0';
        log_set_max_priority(LOG_ERR);
        log_set_sink(keep_log);
        (void)unlink(sim.machines[1].lease_path);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, 120000);
        log_set_sink(NULL);
        log_set_max_priority(LOG_CRIT);
        ck_assert_ptr_nonnull(strstr(log_text, "host0"));
        ck_assert_ptr_nonnull(strstr(log_text, "host1"));
        ck_assert_ptr_eq(strchr(log_text, '\n'), log_text + strlen(log_text) - 1);
        ck_assert_int_eq(membership_lease(sim.machines[1].membership), 0);
        ck_assert(!fake_machine_unit_is_active(sim.machines[1].fake, "a.service"));
        ck_assert_uint_eq(sim.machines[1].n_changes, 0);
        ck_assert_int_ne(membership_lease(sim.machines[0].membership), 0);
        ck_assert_uint_eq(sim.machines[0].n_changes, n_changes);
        ck_assert_str_eq(rig_get(&sim.rig, "machine/00000000000000000000000000000000"), record);

        sim_power_off(&sim, 0);
        rig_run_ms(&sim.rig, 20000);
        ck_assert_int_ne(membership_lease(sim.machines[1].membership), 0);
        ck_assert(fake_machine_unit_is_active(sim.machines[1].fake, "a.service"));
        sim_done(&sim);
}
END_TEST

/* A machine that becomes a member while its schedule is stale starts nothing from the rows that it
 * knew before, because they may have moved. It acts once it has the current ones. */
START_TEST(test_joins_with_an_old_schedule) {
        Agent *agent;
        Sim sim;

        set_up(&sim);
        sim_power_off(&sim, 0);
        sim_set_row(&sim, 0, "kept.service", plain, LAUNCHED, 1);
        sim_set_row(&sim, 0, "lost.service", plain, LAUNCHED, 1);
        rig_run_ms(&sim.rig, 60 * 1000);

        /* It knows its schedule but gets no lease. */
        memory_store_set_full(sim.rig.memory, true);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, STEP_MS);
        agent = sim.machines[0].agent;
        ck_assert_uint_eq(agent_stats(agent).n_units, 2);

        sim_cut(&sim, 0, true);
        memory_store_set_full(sim.rig.memory, false);
        sim_remove_row(&sim, 0, "lost.service");
        agent_set_lease(agent, 1234, memory_store_revision(sim.rig.memory));
        rig_run_ms(&sim.rig, 60 * 1000);
        ck_assert(!is_active(&sim, "kept.service"));
        ck_assert_uint_eq(agent_stats(agent).n_actions, 0);

        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 10 * STEP_MS);
        ck_assert(is_active(&sim, "kept.service"));
        ck_assert_uint_eq(n_starts(&sim, "lost.service"), 0);
        ck_assert_uint_eq(agent_stats(agent).n_units, 1);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_agent_restart_with_the_same_lease,
                test_restart_with_a_lost_lease,
                test_agent_quick_reboot,
                test_row_removed_meanwhile,
                test_duplicate_machine_id,
                test_joins_with_an_old_schedule,
        };

        return tests_run("agent rejoin", tests, ELEMENTSOF(tests));
}
