/* SPDX-License-Identifier: Apache-2.0 */

/* The standby: who is named, what it costs the others, and how it takes over. `simulate --standby` plays the
 * usual stories with one. */

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

enum { N_MACHINES = 4, N_UNITS = 8, SETTLE_MS = 40 * 1000, SHORT_KINDS = 10 };

static const char text[] = "[Service]\nExecStart=/bin/true\n";

static const char *name_of(unsigned i) {
        static char name[32];

        (void)snprintf(name, sizeof(name), "u%u.service", i);
        return name;
}

/* The number of the only machine that is a standby; -1 if none is. */
static int find_standby(const Sim *sim) {
        int found = -1;

        for (int i = 0; i < N_MACHINES; i++)
                if (sim->machines[i].engine && engine_stats(sim->machines[i].engine).is_standby) {
                        ck_assert_int_eq(found, -1);
                        found = i;
                }
        return found;
}

static Store *store_of(const Sim *sim, size_t i) {
        return sim->rig.stores[sim->machines[i].client];
}

/* Machine 0 leads, and machine 1 never does. */
static void begin(Sim *sim, unsigned n_units) {
        sim_init(sim, 1, 0, false);
        sim->n_standby_units = N_UNITS;
        for (size_t i = 0; i < N_MACHINES; i++) {
                sim->machines[sim_add_machine(sim)].is_engine_disabled = i == 1;
                sim_start(sim, i);
                rig_run_ms(&sim->rig, 1000);
        }
        for (unsigned i = 0; i < n_units; i++)
                sim_submit(sim, name_of(i), text, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim->rig, SETTLE_MS);
}

START_TEST(test_only_a_large_cluster_has_one) {
        Sim sim;

        begin(&sim, N_UNITS - 1);
        ck_assert_int_eq(find_standby(&sim), -1);
        sim_submit(&sim, name_of(N_UNITS - 1), text, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, SETTLE_MS);
        ck_assert_int_eq(find_standby(&sim), 2);
        ck_assert_uint_eq(store_stats(store_of(&sim, 3)).n_watches,
                          store_stats(store_of(&sim, 1)).n_watches);

        for (unsigned i = 0; i <= N_UNITS / 2; i++) {
                ck_assert_int_eq(find_standby(&sim), 2);
                sim_destroy(&sim, name_of(i));
                rig_run_ms(&sim.rig, SETTLE_MS);
        }
        ck_assert_int_eq(find_standby(&sim), -1);
        ck_assert_uint_eq(store_stats(store_of(&sim, 2)).n_watches,
                          store_stats(store_of(&sim, 1)).n_watches);
        sim_done(&sim);
}
END_TEST

START_TEST(test_it_is_replaced) {
        for (unsigned way = 0; way < 3; way++) {
                Sim sim;

                begin(&sim, N_UNITS);
                sim.machines[2].is_engine_disabled = way == 0;
                sim.machines[2].poll_us = way == 1 ? US_PER_S : 0;
                (way == 2 ? sim_power_off : sim_reload)(&sim, 2);
                rig_run_ms(&sim.rig, SETTLE_MS);
                ck_assert_int_eq(find_standby(&sim), 3);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_it_leads_next_without_reading_the_units) {
        uint64_t n_reads;
        Sim sim;

        begin(&sim, N_UNITS);
        sim_destroy(&sim, name_of(0));
        sim_submit(&sim, "new.service",
                   "[Service]\nExecStart=/bin/true\n[X-Fleet]\nMachineMetadata=no=where\n",
                   JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, SETTLE_MS);
        n_reads = store_stats(store_of(&sim, 2)).n_started[STORE_KIND_RANGE];
        sim_stop(&sim, 0);
        rig_run_ms(&sim.rig, 100);

        ck_assert(engine_is_leading(sim.machines[2].engine));
        ck_assert_uint_eq(engine_stats(sim.machines[2].engine).n_unplaced, 1);
        ck_assert_uint_eq(engine_stats(sim.machines[2].engine).n_commits, 1); /* its marks */
        ck_assert_uint_eq(store_stats(store_of(&sim, 2)).n_started[STORE_KIND_RANGE] - n_reads,
                          SHORT_KINDS);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, SETTLE_MS);
        ck_assert_int_eq(find_standby(&sim), 0);
        for (unsigned i = 1; i < N_UNITS; i++)
                ck_assert_uint_eq(sim_copies(&sim, name_of(i)), 1);
        sim_done(&sim);
}
END_TEST

/* Whichever of its watches lacks the last commit, it neither places that unit again nor removes it. */
START_TEST(test_it_waits_for_the_last_commit) {
        static const char *const keys[] = { "/fleet/unit", "/fleet/placement", "/fleet/schedule" };

        for (size_t i = 0; i < ELEMENTSOF(keys); i++) {
                Sim sim;

                begin(&sim, N_UNITS);
                store_memory_set_faults(store_of(&sim, 2), &(StoreFaults){ .lagging = keys[i] });
                sim_submit(&sim, "last.service", text, JOB_STATE_LAUNCHED);
                rig_run_ms(&sim.rig, 100);
                ck_assert(rig_has(&sim.rig, "placement/last.service"));
                sim_stop(&sim, 0);
                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 5000);
                ck_assert_uint_gt(engine_stats(sim.machines[2].engine).n_plans, 0);
                ck_assert_uint_eq(engine_stats(sim.machines[2].engine).n_commits, 1);
                ck_assert_uint_eq(engine_stats(sim.machines[2].engine).n_rereads, 1);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_another_leads_if_both_are_lost) {
        Sim sim;

        begin(&sim, N_UNITS);
        sim_crash(&sim, 2);
        sim_stop(&sim, 0);
        rig_run_ms(&sim.rig, 900);
        ck_assert(!engine_is_leading(sim.machines[3].engine));
        rig_run_ms(&sim.rig, 200);
        ck_assert(engine_is_leading(sim.machines[3].engine));
        sim_done(&sim);
}
END_TEST

/* Each allocation fails in turn, while the standby follows a last change and takes over. */
START_TEST(test_it_takes_over_without_memory) {
        bool has_failed = true;

        for (size_t n = 0; has_failed; n++) {
                Sim sim;

                begin(&sim, N_UNITS);
                sim_submit(&sim, name_of(N_UNITS), text, JOB_STATE_LAUNCHED);
                fault_arm(n);
                rig_run_ms(&sim.rig, 100);
                engine_set_disabled(sim.machines[0].engine, true);
                rig_run_ms(&sim.rig, 100);
                has_failed = fault_disarm();

                sim_power_off(&sim, 0);
                rig_run_ms(&sim.rig, SETTLE_MS);
                for (unsigned i = 0; i <= N_UNITS; i++)
                        ck_assert_msg(sim_copies(&sim, name_of(i)) == 1, "unit %u, fault %zu", i,
                                      n);
                sim_done(&sim);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_only_a_large_cluster_has_one,
                                       test_it_is_replaced,
                                       test_it_leads_next_without_reading_the_units,
                                       test_it_waits_for_the_last_commit,
                                       test_another_leads_if_both_are_lost,
                                       test_it_takes_over_without_memory };

        return tests_run("standby", tests, ELEMENTSOF(tests));
}
