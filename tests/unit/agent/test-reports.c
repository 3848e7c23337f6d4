/* SPDX-License-Identifier: Apache-2.0 */

/* The states that an agent reports: what they say, when, and in how many transactions. */

#include <stdio.h>

#include "lib/host/backend.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const JobState LAUNCHED = JOB_STATE_LAUNCHED, LOADED = JOB_STATE_LOADED;

static const char plain[] = "[Service]\nExecStart=/bin/true\n";

/* A unit ends while its last report is on its way: that is reported, too. */
START_TEST(test_changes_while_reported) {
        for (uint64_t ms = 0; ms < 400; ms += 20) {
                Sim sim;

                set_up(&sim);
                store_memory_set_faults(sim.rig.stores[sim.machines[0].client],
                                        &(StoreFaults){ .latency_us = 50 * US_PER_MS });
                sim_set_row(&sim, 0, "a.service", plain, LAUNCHED, 1);
                while (!is_active(&sim, "a.service"))
                        rig_run_ms(&sim.rig, 1);
                rig_run_ms(&sim.rig, ms);
                fake_machine_unit_exit(sim.machines[0].fake, "a.service", false);
                rig_run_ms(&sim.rig, 5 * STEP_MS);
                expect_state(&sim, "a.service", "\"active\":\"failed\"");
                sim_done(&sim);
        }
}
END_TEST

static void set_may_restart(Sim *sim, bool may_restart) {
        Host *host = sim->machines[0].host;
        HostEntry *entry = host_entry_find(host, "a.service");

        entry->unit.may_restart = may_restart;
        host_entry_changed(host, entry);
}

/* "failed" is not reported while systemd may still restart the unit, not even by a daemon that ends. */
START_TEST(test_an_end_is_reported_once_it_is_certain) {
        for (int closes = 0; closes <= 1; closes++) {
                Sim sim;

                set_up(&sim);
                set_row(&sim, "a.service", plain, LAUNCHED, 1);
                rig_run_ms(&sim.rig, 10000);
                fake_machine_unit_exit(sim.machines[0].fake, "a.service", false);
                set_may_restart(&sim, true);
                rig_run_ms(&sim.rig, 3000);
                if (closes)
                        sim_stop(&sim, 0);
                expect_state(&sim, "a.service", "\"active\":\"active\"");
                if (closes)
                        sim_start(&sim, 0);
                else
                        set_may_restart(&sim, false);
                rig_run_ms(&sim.rig, closes ? 3000 : STEP_MS);
                expect_state(&sim, "a.service", "\"active\":\"failed\"");
                sim_done(&sim);
        }
}
END_TEST

/* If someone deletes or changes a state, it is soon reported again. The agent's own reports do not
 * make it list the states. */
START_TEST(test_states_by_hand) {
        static const char key[] = "state/00000000000000000000000000000000/a.service";
        uint64_t n_ranges;
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        rig_run_ms(&sim.rig, 10000);
        n_ranges = store_stats(sim.rig.stores[sim.machines[0].client]).n_started[STORE_KIND_RANGE];
        set_row(&sim, "a.service", plain, LAUNCHED, 2);
        rig_run_ms(&sim.rig, 10000);
        ck_assert_uint_eq(
                store_stats(sim.rig.stores[sim.machines[0].client]).n_started[STORE_KIND_RANGE],
                n_ranges);

        rig_remove(&sim.rig, key);
        rig_run_ms(&sim.rig, 3000);
        expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":2");
        rig_set(&sim.rig, key, "{\"active\":\"failed\",\"generation\":1,\"state\":\"loaded\"}");
        rig_run_ms(&sim.rig, 3000);
        expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":2");
        rig_set(&sim.rig, key, "{");
        rig_set(&sim.rig, "state/00000000000000000000000000000000/x.service", "{");
        rig_run_ms(&sim.rig, 3000);
        expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":2");
        ck_assert_str_eq(sim_state(&sim, 0, "x.service"), "");
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 1);
        sim_done(&sim);
}
END_TEST

/* Reports are batched: 300 units that start together take only a few transactions, and all are
 * reported. */
START_TEST(test_reports_are_gathered) {
        uint64_t n_reports;
        Sim sim;

        set_up(&sim);
        for (int i = 0; i < 300; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%03d.service", i);
                sim_set_row(&sim, 0, name, plain, LAUNCHED, 1);
        }
        rig_run_ms(&sim.rig, 2000);
        n_reports = agent_stats(sim.machines[0].agent).n_reports;
        ck_assert_uint_ge(n_reports, 3);
        ck_assert_uint_le(n_reports, 6);
        for (int i = 0; i < 300; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%03d.service", i);
                expect_state(&sim, name, "\"active\":\"active\",\"generation\":1");
        }
        (void)printf("300 units started at once: %llu transactions of states\n",
                     (unsigned long long)n_reports);
        sim_done(&sim);
}
END_TEST

/* A machine of a large cluster reads its files in turns. It reports when it has all, and when the
 * units have started, unless that takes long. */
START_TEST(test_files_in_turns_cause_few_reports) {
        static const uint64_t latencies_ms[] = { 30, 150 };

        for (size_t k = 0; k < ELEMENTSOF(latencies_ms); k++) {
                const StoreFaults slow = { .latency_us = latencies_ms[k] * US_PER_MS };
                Sim sim;

                sim_init(&sim, 1, 0, true);
                sim.machines[sim_add_machine(&sim)].ttl_s = 60;
                sim_start(&sim, 0);
                store_memory_set_faults(sim.rig.stores[sim.machines[0].client], &slow);
                rig_run_ms(&sim.rig, 10000);
                for (int i = 0; i < 25; i++) {
                        char name[32], text[64];

                        (void)snprintf(name, sizeof(name), "u%02d.service", i);
                        (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/bin/u%d\n", i);
                        sim_set_row(&sim, 0, name, text, LAUNCHED, 1);
                }
                rig_run_ms(&sim.rig, 3000);
                ck_assert_uint_ge(agent_stats(sim.machines[0].agent).n_reports, 1);
                if (k == 0)
                        ck_assert_uint_le(agent_stats(sim.machines[0].agent).n_reports,
                                          4); /* the first is small */
                rig_run_ms(&sim.rig, 10000);
                expect_state(&sim, "u00.service", "\"active\":\"active\"");
                expect_state(&sim, "u24.service", "\"active\":\"active\"");
                sim_done(&sim);
        }
}
END_TEST

/* While many units start, each gets its first report in time, and its progress waits. */
START_TEST(test_many_starts_report_less) {
        static const char slow[] = "[Service]\nExecStart=/bin/true\n[X-Fake]\nStartDelayMs=9000\n";
        Sim sim;

        set_up(&sim);
        for (int i = 0; i < 240; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%03d.service", i);
                sim_set_row(&sim, 0, name, slow, LAUNCHED, 1);
        }
        sim_set_row(&sim, 0, "known.service", slow, LOADED, 1);
        rig_run_ms(&sim.rig, 1000);
        expect_state(&sim, "u000.service", "\"active\":\"activating\"");

        sim_set_row(&sim, 0, "known.service", slow, LAUNCHED, 2);
        rig_run_ms(&sim.rig, 2000);
        expect_state(&sim, "known.service", "\"active\":\"inactive\"");
        rig_run_ms(&sim.rig, 2000);
        expect_state(&sim, "known.service", "\"active\":\"activating\"");
        sim_done(&sim);
}
END_TEST

/* A unit that keeps dying and restarting by itself causes one transaction a second, and its last
 * report is correct. Other units, and answers to requests, are reported at once. */
START_TEST(test_restart_loop_is_damped) {
        uint64_t n_reports;
        Sim sim;

        set_up(&sim);
        set_row(&sim, "loop.service", plain, LAUNCHED, 1);
        set_row(&sim, "calm.service", plain, LAUNCHED, 1);
        rig_run_ms(&sim.rig, 60000);
        n_reports = agent_stats(sim.machines[0].agent).n_reports;
        for (int i = 0; i < 100; i++) {
                fake_machine_unit_exit(sim.machines[0].fake, "loop.service", false);
                rig_run_ms(&sim.rig, 150);
                fake_machine_unit_revive(sim.machines[0].fake, "loop.service");
                rig_run_ms(&sim.rig, 150);
        }
        n_reports = agent_stats(sim.machines[0].agent).n_reports - n_reports;
        (void)printf("200 changes of a unit in 30 s: %llu transactions of states\n",
                     (unsigned long long)n_reports);
        ck_assert_uint_ge(n_reports, 30);
        ck_assert_uint_le(n_reports, 44);

        fake_machine_unit_exit(sim.machines[0].fake, "calm.service", false);
        rig_run_ms(&sim.rig, 150);
        expect_state(&sim, "calm.service", "\"active\":\"failed\"");
        fake_machine_unit_exit(sim.machines[0].fake, "loop.service", false);
        rig_run_ms(&sim.rig, 1000);
        expect_state(&sim, "loop.service", "\"active\":\"failed\"");
        fake_machine_unit_revive(sim.machines[0].fake, "loop.service");
        sim_set_row(&sim, 0, "loop.service", plain, LOADED, 2);
        rig_run_ms(&sim.rig, 150);
        expect_state(&sim, "loop.service", "\"active\":\"inactive\",\"generation\":2");
        sim_remove_row(&sim, 0, "loop.service");
        rig_run_ms(&sim.rig, 150);
        ck_assert_str_eq(sim_state(&sim, 0, "loop.service"), "");
        sim_done(&sim);
}
END_TEST

/* A unit that systemd had to start again looks as before in the next report, which still says it;
 * until the user's next request is carried out. */
START_TEST(test_a_fall_is_reported) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        ck_assert_ptr_null(strstr(sim_state(&sim, 0, "a.service"), "fell"));
        fake_machine_unit_fall(sim.machines[0].fake, "a.service");
        fake_machine_unit_revive(sim.machines[0].fake, "a.service");
        rig_run_ms(&sim.rig, 2000);
        expect_state(&sim, "a.service",
                     "\"active\":\"active\",\"fell\":\"it did not keep running: "
                     "systemd had to start it again\",\"generation\":1");
        set_row(&sim, "a.service", plain, LAUNCHED, 2);
        expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":2");
        sim_done(&sim);
}
END_TEST

static void fall_and_revive(Sim *sim) {
        fake_machine_unit_fall(sim->machines[0].fake, "a.service");
        fake_machine_unit_revive(sim->machines[0].fake, "a.service");
}

/* The loop is always back in the state that was reported, so only its facts differ. */
START_TEST(test_facts_alone_are_reported_late) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        fall_and_revive(&sim);
        rig_run_ms(&sim.rig, 2000);
        for (int i = 0; i < 3; i++) {
                fall_and_revive(&sim);
                rig_run_ms(&sim.rig, 1000);
                expect_state(&sim, "a.service", "\"restarts\":1,");
        }
        rig_run_ms(&sim.rig, 1500);
        expect_state(&sim, "a.service", "\"restarts\":4,");
        sim_done(&sim);
}
END_TEST

/* Two machines have the unit. When it leaves one of them, the other's state of it stays. */
START_TEST(test_states_of_other_machines_stay) {
        const char *state;
        Sim sim;

        sim_init(&sim, 1, 2, true);
        rig_run_ms(&sim.rig, STEP_MS);
        for (size_t i = 0; i < 2; i++)
                sim_set_row(&sim, i, "a.service", plain, LAUNCHED, 1);
        rig_run_ms(&sim.rig, STEP_MS);
        state = sim_state(&sim, 1, "a.service");
        ck_assert_str_ne(state, "");
        sim_remove_row(&sim, 0, "a.service");
        for (int i = 0; i < 60; i++) {
                rig_run_ms(&sim.rig, STEP_MS);
                ck_assert_str_eq(sim_state(&sim, 1, "a.service"), state);
        }
        ck_assert_str_eq(sim_state(&sim, 0, "a.service"), "");
        sim_done(&sim);
}
END_TEST

/* Pending reports are sent before the daemon exits; a store that does not answer delays the exit by
 * at most a second. */
START_TEST(test_close_reports_first) {
        uint64_t since_us;
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        set_row(&sim, "b.service", plain, LAUNCHED, 1);
        store_memory_set_faults(sim.rig.stores[sim.machines[0].client],
                                &(StoreFaults){ .latency_us = 100 * US_PER_MS });
        fake_machine_unit_exit(sim.machines[0].fake, "a.service", false);
        rig_run_ms(&sim.rig, 50);
        fake_machine_unit_exit(sim.machines[0].fake, "b.service", false);
        rig_run_ms(&sim.rig, 1);
        sim_stop(&sim, 0);
        expect_state(&sim, "a.service", "\"active\":\"failed\"");
        expect_state(&sim, "b.service", "\"active\":\"failed\"");

        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 1000);
        sim_cut(&sim, 0, true);
        set_row(&sim, "c.service", plain, LAUNCHED, 1);
        fake_machine_unit_exit(sim.machines[0].fake, "a.service", false);
        since_us = sim.rig.env.now_us;
        sim_stop(&sim, 0);
        ck_assert_uint_le(sim.rig.env.now_us - since_us, 1100 * US_PER_MS);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_changes_while_reported,
                test_an_end_is_reported_once_it_is_certain,
                test_states_by_hand,
                test_reports_are_gathered,
                test_files_in_turns_cause_few_reports,
                test_many_starts_report_less,
                test_restart_loop_is_damped,
                test_a_fall_is_reported,
                test_facts_alone_are_reported_late,
                test_states_of_other_machines_stay,
                test_close_reports_first,
        };

        return tests_run("agent reports", tests, ELEMENTSOF(tests));
}
