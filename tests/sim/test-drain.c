/* SPDX-License-Identifier: Apache-2.0 */

/* Drains and rebalancing in whole clusters. Units begin on machine 0, before the others join. */

#include <stdio.h>

#include "engine/drain/operations.h"
#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

#define DRAIN "/00000000000000000000000000000000/drain"
#define SLOW  "[X-Fake]\nStartDelayMs=3000\nStopDelayMs=2000\n"

enum { CALM_MS = OPERATIONS_CALM_US / US_PER_MS };

static const char *const units[] = { "a.service", "b.service", "c.service", "d.service" };

static void set_up(Sim *sim, const char *text, size_t n_units) {
        sim_init(sim, 1, 1, false);
        for (size_t u = 0; u < n_units; u++)
                sim_submit(sim, units[u], text, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim->rig, 10000);
        sim_start(sim, sim_add_machine(sim));
        rig_run_ms(&sim->rig, 2000);
}

static bool says(Sim *sim, const char *key, const char *text) {
        const char *value = rig_get(&sim->rig, key);

        return value && strstr(value, text);
}

static unsigned count_on(const Sim *sim, size_t machine) {
        unsigned n = 0;

        for (size_t u = 0; u < ELEMENTSOF(units); u++)
                n += fake_machine_unit_is_running(sim->machines[machine].fake, units[u]);
        return n;
}

/* What was seen while a drain went on. */
typedef struct Seen {
        unsigned n_down_most; /* units without an active copy */
        unsigned n_twice_most;
} Seen;

static Seen watch_drain(Sim *sim, size_t n_units, uint64_t limit_ms) {
        Seen seen = { 0 };

        for (uint64_t ms = 0; !says(sim, "progress" DRAIN, "done"); ms += 20) {
                unsigned n_down = 0, n_twice = 0;

                ck_assert_uint_lt(ms, limit_ms);
                rig_run_ms(&sim->rig, 20);
                for (size_t u = 0; u < n_units; u++) {
                        n_down += sim_copies(sim, units[u]) == 0;
                        n_twice += sim_running(sim, units[u]) > 1;
                }
                seen.n_down_most = n_down > seen.n_down_most ? n_down : seen.n_down_most;
                seen.n_twice_most = n_twice > seen.n_twice_most ? n_twice : seen.n_twice_most;
        }
        return seen;
}

static void expect_no_write(Sim *sim) {
        int64_t revision = rig_revision(&sim->rig);

        /* Long enough for the leader to read everything again. */
        rig_run_ms(&sim->rig, 700000);
        ck_assert_int_eq(rig_revision(&sim->rig), revision);
}

START_TEST(test_a_drain_keeps_its_pace_under_a_new_leader) {
        Seen seen;
        Sim sim;

        set_up(&sim, SLOW, 4);
        rig_set(&sim.rig, "order" DRAIN, "{\"parallel\":3}");
        rig_run_ms(&sim.rig, 1000);
        engine_set_disabled(sim.machines[0].engine, true);
        seen = watch_drain(&sim, 4, 14000);
        ck_assert_uint_eq(seen.n_down_most, 0);
        ck_assert_uint_eq(seen.n_twice_most, 3);
        ck_assert_uint_eq(count_on(&sim, 0), 0);
        expect_no_write(&sim);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_drain_moves_exclusive_units_one_by_one) {
        Seen seen;
        Sim sim;

        set_up(&sim, "[Service]\nTimeoutStopSec=3\n[X-Fleet]\nExclusive=true\n" SLOW, 3);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        seen = watch_drain(&sim, 3, 26000);
        ck_assert_uint_eq(seen.n_down_most, 1);
        ck_assert_uint_eq(seen.n_twice_most, 0);
        ck_assert_uint_eq(count_on(&sim, 1), 3);
        sim_done(&sim);
}
END_TEST

START_TEST(test_machines_of_one_command_get_no_units_from_each_other) {
        Sim sim;

        set_up(&sim, SLOW, 2);
        sim_start(&sim, sim_add_machine(&sim));
        rig_run_ms(&sim.rig, 2000);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        rig_run_ms(&sim.rig, 100);
        rig_set(&sim.rig, "order/11111111111111111111111111111111/drain", "{}");
        ck_assert_uint_eq(watch_drain(&sim, 2, 14000).n_down_most, 0);
        for (size_t u = 0; u < 2; u++)
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[1].fake, units[u]), 0);
        ck_assert_uint_eq(count_on(&sim, 2), 2);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_unit_whose_successor_fails_is_taken_back) {
        Sim sim;

        set_up(&sim, SLOW, 1);
        fake_machine_fail_starts(sim.machines[1].fake, true);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        ck_assert_uint_eq(watch_drain(&sim, 1, 10000).n_down_most, 0);
        ck_assert(says(&sim, "progress" DRAIN, "stuck"));
        ck_assert(says(&sim, "placement/a.service", "\"machine\":\"0000"));
        ck_assert_str_eq(sim_state(&sim, 1, "a.service"), "");
        expect_no_write(&sim);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "a.service"), 1);

        fake_machine_fail_starts(sim.machines[1].fake, false);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        sim_wait_state(&sim, 0, "a.service", NULL, 10000);
        sim_done(&sim);
}
END_TEST

/* Of the other machines, the first `n_bad` cannot start it. */
START_TEST(test_a_drain_tries_three_machines) {
        for (size_t n_bad = 1; n_bad <= 3; n_bad++) {
                Sim sim;

                set_up(&sim, SLOW, 1);
                for (size_t i = 2; i <= 4; i++)
                        sim_start(&sim, sim_add_machine(&sim));
                rig_run_ms(&sim.rig, 2000);
                for (size_t i = 1; i <= n_bad; i++)
                        fake_machine_fail_starts(sim.machines[i].fake, true);
                rig_set(&sim.rig, "order" DRAIN, "{}");
                ck_assert_uint_eq(watch_drain(&sim, 1, 40000).n_down_most, 0);
                ck_assert_int_eq(says(&sim, "progress" DRAIN, "stuck"), n_bad == 3);
                ck_assert_uint_eq(count_on(&sim, n_bad == 3 ? 0 : n_bad + 1), 1);
                ck_assert_uint_eq(sim_running(&sim, "a.service"), 1);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_an_exclusive_unit_whose_successor_fails_is_taken_back) {
        Sim sim;

        set_up(&sim, "[Service]\nTimeoutStopSec=3\n[X-Fleet]\nExclusive=true\n" SLOW, 2);
        fake_machine_fail_starts(sim.machines[1].fake, true);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        ck_assert_uint_eq(watch_drain(&sim, 2, 30000).n_down_most, 1);
        ck_assert(says(&sim, "progress" DRAIN, "stuck"));
        ck_assert_uint_eq(count_on(&sim, 0), 2);
        expect_no_write(&sim);
        sim_done(&sim);
}
END_TEST

/* The new leader has never seen the old copy up. */
START_TEST(test_a_new_leader_takes_an_exclusive_unit_back) {
        Sim sim;

        set_up(&sim, "[Service]\nTimeoutStopSec=3\n[X-Fleet]\nExclusive=true\n" SLOW, 1);
        fake_machine_fail_starts(sim.machines[1].fake, true);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        sim_wait_state(&sim, 0, "a.service", "deactivating", 10000);
        engine_set_disabled(sim.machines[0].engine, true);
        rig_run_ms(&sim.rig, 30000);
        ck_assert_uint_eq(count_on(&sim, 0), 1);
        ck_assert(says(&sim, "progress" DRAIN, "stuck"));
        sim_done(&sim);
}
END_TEST

#define MINUTES   "[X-Fleet]\nHealthyFor=5min\n"
#define EXCLUSIVE "[Service]\nTimeoutStopSec=3\n[X-Fleet]\nExclusive=true\n"

static void move_into_period(Sim *sim, const char *text) {
        set_up(sim, text, 1);
        rig_set(&sim->rig, "order" DRAIN, "{}");
        sim_wait_state(sim, 1, "a.service", "provisional", 10000);
}

/* The period is longer than MOVE_TIMEOUT_US, and a new leader takes over in it. */
START_TEST(test_a_move_lasts_for_the_healthy_period) {
        for (unsigned is_exclusive = 0; is_exclusive < 2; is_exclusive++) {
                Sim sim;

                move_into_period(&sim, is_exclusive ? EXCLUSIVE MINUTES : MINUTES);
                rig_run_ms(&sim.rig, 100000);
                engine_set_disabled(sim.machines[0].engine, true);
                rig_run_ms(&sim.rig, 199000);
                ck_assert(!says(&sim, "progress" DRAIN, "done"));
                ck_assert_uint_eq(count_on(&sim, 0), !is_exclusive);
                ck_assert_uint_eq(watch_drain(&sim, 1, 3000).n_down_most, 0);
                ck_assert(says(&sim, "progress" DRAIN, "\"moved\":1"));
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_successor_that_ends_in_its_period_is_taken_back) {
        for (unsigned i = 0; i < 6; i++) {
                const bool is_exclusive = i >= 3;
                Sim sim;

                move_into_period(&sim, is_exclusive ? EXCLUSIVE MINUTES : MINUTES);
                rig_run_ms(&sim.rig, 200000);
                if (i % 3 == 2)
                        fake_machine_unit_fall(sim.machines[1].fake, "a.service");
                else
                        fake_machine_unit_exit(sim.machines[1].fake, "a.service", i % 3);
                (void)watch_drain(&sim, 1, 10000);
                ck_assert(says(&sim, "progress" DRAIN, "stuck"));
                ck_assert_uint_eq(count_on(&sim, 0), 1);
                ck_assert_uint_eq(count_on(&sim, 1), 0);
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "a.service"), 1);
                sim_done(&sim);
        }
}
END_TEST

/* Before the lease of its machine has ended. */
START_TEST(test_a_silent_successor_is_taken_back) {
        Sim sim;

        move_into_period(&sim, SLOW);
        sim_cut(&sim, 1, true);
        rig_run_ms(&sim.rig, 7500);
        ck_assert(says(&sim, "placement/a.service", "\"machine\":\"0000"));
        (void)watch_drain(&sim, 1, 30000);
        ck_assert(says(&sim, "progress" DRAIN, "has not answered since"));
        ck_assert_uint_eq(count_on(&sim, 0), 1);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "a.service"), 1);
        sim_done(&sim);
}
END_TEST

/* The successor's machine is only records, so that the test can choose its states. */
static void set_successor(Sim *sim, const char *active) {
        char state[128];

        (void)snprintf(state, sizeof(state),
                       "{\"active\":\"%s\",\"generation\":1000000,\"state\":\"launched\"}", active);
        rig_set(&sim->rig, "state/ffff/a.service", state);
}

static void move_to_successor(Sim *sim, const char *active) {
        sim_init(sim, 1, 1, false);
        sim_submit(sim, "a.service", SLOW, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim->rig, 10000);
        rig_set(&sim->rig, "machine/ffff", "{}");
        rig_set(&sim->rig, "order" DRAIN, "{}");
        rig_run_ms(&sim->rig, 1000);
        ck_assert(says(sim, "placement/a.service", "ffff"));
        set_successor(sim, active);
}

START_TEST(test_a_move_stays_open_while_the_successor_restarts) {
        Sim sim;

        move_to_successor(&sim, "active");
        rig_run_ms(&sim.rig, 1000);
        set_successor(&sim, "activating");
        sim_wait_state(&sim, 0, "a.service", NULL, 10000);
        rig_run_ms(&sim.rig, 10000);
        ck_assert(!says(&sim, "progress" DRAIN, "done"));

        set_successor(&sim, "failed");
        rig_run_ms(&sim.rig, 1000);
        ck_assert(says(&sim, "placement/a.service", "\"machine\":\"0000"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_successor_that_is_refreshing_is_up) {
        Sim sim;

        move_to_successor(&sim, "refreshing");
        (void)watch_drain(&sim, 1, 10000);
        ck_assert(says(&sim, "placement/a.service", "\"machine\":\"ffff"));
        sim_done(&sim);
}
END_TEST

/* The slow c needs b, which needs a, which needs b. */
START_TEST(test_a_unit_outlasts_those_that_would_stop_with_it) {
        static const char *const texts[] = {
                "[Unit]\nRequires=b.service\n",
                "[Unit]\nRequires=a.service\n[X-Fleet]\nMachineOf=a.service\n",
                ("[Unit]\nBindsTo=b.service\n[X-Fleet]\nMachineOf=b.service\n" SLOW),
        };

        for (unsigned restarts = 0; restarts < 2; restarts++) {
                Sim sim;

                sim_init(&sim, 1, 1, false);
                for (size_t u = 0; u < ELEMENTSOF(texts); u++)
                        sim_submit(&sim, units[u], texts[u], JOB_STATE_LAUNCHED);
                rig_run_ms(&sim.rig, 10000);
                if (restarts) {
                        sim_crash(&sim, 0);
                        sim_start(&sim, 0);
                }
                sim_start(&sim, sim_add_machine(&sim));
                rig_run_ms(&sim.rig, 2000);
                rig_set(&sim.rig, "order" DRAIN, "{}");
                ck_assert_uint_eq(watch_drain(&sim, 3, 10000).n_down_most, 0);
                ck_assert_uint_eq(count_on(&sim, 0), 0);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_unit_runs_on_if_its_new_machine_refuses_it_or_dies) {
        for (unsigned dies = 0; dies < 2; dies++) {
                Sim sim;

                set_up(&sim, SLOW, 1);
                if (dies)
                        sim_power_off(&sim, 1);
                else
                        ck_assert(fake_machine_take_name(sim.machines[1].fake, "a.service"));
                rig_set(&sim.rig, "order" DRAIN, "{}");
                ck_assert_uint_eq(watch_drain(&sim, 1, 30000).n_down_most, 0);
                rig_run_ms(&sim.rig, 10000);
                ck_assert(says(&sim, "progress" DRAIN, "misfit"));
                ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "a.service"), 1);
                expect_no_write(&sim);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_broken_units_do_not_hold_a_drain_up) {
        static const char *const texts[] = { "[X-Fake]\nFail=yes\n", "[X-Fake]\nHang=yes\n",
                                             "[X-Fake]\nStay=yes\n" };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                Sim sim;

                set_up(&sim, texts[i], 1);
                rig_set(&sim.rig, "order" DRAIN, "{}");
                watch_drain(&sim, 1, 5000 + (i == 1 ? MOVE_TIMEOUT_US / US_PER_MS : 0));
                ck_assert(says(&sim, "progress" DRAIN, i == 2 ? "stuck" : "\"moved\":1"));
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_unit_destroyed_on_its_way_has_left_both_machines) {
        Sim sim;

        set_up(&sim, SLOW, 1);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        rig_run_ms(&sim.rig, 1000);
        sim_destroy(&sim, "a.service");
        rig_run_ms(&sim.rig, 100);
        ck_assert(says(&sim, "placement/a.service", sim.machines[0].id));
        ck_assert(says(&sim, "placement/a.service", sim.machines[1].id));
        rig_run_ms(&sim.rig, 10000);
        ck_assert(!rig_has(&sim.rig, "placement/a.service"));
        ck_assert(says(&sim, "progress" DRAIN, "done"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_automatic_rebalancing_awaits_a_machine_and_calm) {
        Sim sim;

        set_up(&sim, SLOW, 4);
        expect_no_write(&sim);
        rig_set(&sim.rig, "order/cluster/auto", "{}");
        rig_run_ms(&sim.rig, CALM_MS + 10000);
        ck_assert_uint_eq(count_on(&sim, 1), 2);

        sim_destroy(&sim, "a.service");
        sim_destroy(&sim, "b.service");
        rig_run_ms(&sim.rig, 10000);
        expect_no_write(&sim);
        /* The other two have moved within the hour. */
        sim_start(&sim, sim_add_machine(&sim));
        rig_run_ms(&sim.rig, 2800000);
        ck_assert(says(&sim, "progress/cluster/auto", "resting"));
        for (unsigned i = 0; i < 5; i++) {
                sim_submit(&sim, "other.service", SLOW, JOB_STATE_INACTIVE);
                rig_run_ms(&sim.rig, CALM_MS - 1000);
        }
        ck_assert_uint_eq(count_on(&sim, 1), 2);
        rig_run_ms(&sim.rig, 10000);
        ck_assert_uint_eq(count_on(&sim, 1), 1);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *tests[] = {
                test_a_drain_keeps_its_pace_under_a_new_leader,
                test_a_drain_moves_exclusive_units_one_by_one,
                test_machines_of_one_command_get_no_units_from_each_other,
                test_a_unit_whose_successor_fails_is_taken_back,
                test_a_drain_tries_three_machines,
                test_an_exclusive_unit_whose_successor_fails_is_taken_back,
                test_a_new_leader_takes_an_exclusive_unit_back,
                test_a_move_lasts_for_the_healthy_period,
                test_a_successor_that_ends_in_its_period_is_taken_back,
                test_a_silent_successor_is_taken_back,
                test_a_unit_outlasts_those_that_would_stop_with_it,
                test_a_unit_runs_on_if_its_new_machine_refuses_it_or_dies,
                test_broken_units_do_not_hold_a_drain_up,
                test_a_move_stays_open_while_the_successor_restarts,
                test_a_successor_that_is_refreshing_is_up,
                test_a_unit_destroyed_on_its_way_has_left_both_machines,
                test_automatic_rebalancing_awaits_a_machine_and_calm,
        };

        return tests_run("drain", tests, ELEMENTSOF(tests));
}
