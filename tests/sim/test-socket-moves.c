/* SPDX-License-Identifier: Apache-2.0 */

/* When old copies stop: those that a socket or timer has started, and those that need each other.
 * Units begin on machine 0. */

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

#define DRAIN   "/00000000000000000000000000000000/drain"
#define SERVICE "[Service]\nTimeoutStopSec=3\n[X-Fake]\nProgram=1\n"

/* The service fails only after its socket has passed its healthy period. */
static const FakeProgram good[] = { { 0 }, { FAKE_RUNS, .ready_ms = 4000 } };
static const FakeProgram bad[] = { { 0 }, { FAKE_EXITS_1, .ready_ms = 4000, .after_ms = 500 } };

static void add_machine(Sim *sim, const FakeProgram *programs) {
        const size_t i = sim_add_machine(sim);

        fake_machine_set_programs(sim->machines[i].fake, programs, 2);
        sim_start(sim, i);
        rig_run_ms(&sim->rig, 2000);
}

static void set_up(Sim *sim, const char *trigger, const char *service) {
        sim_init(sim, 1, 1, false);
        fake_machine_set_programs(sim->machines[0].fake, good, 2);
        sim_submit(sim, "a.service", service, JOB_STATE_LOADED);
        sim_submit(sim, trigger, "[Unit]\nDescription=a\n", JOB_STATE_LAUNCHED);
        rig_run_ms(&sim->rig, 10000);
}

static void activate(Sim *sim, size_t machine, const char *trigger) {
        ck_assert(fake_machine_trigger(sim->machines[machine].fake, trigger));
        rig_run_ms(&sim->rig, 6000);
}

/* Returns whether all units have moved. */
static bool drain(Sim *sim) {
        rig_set(&sim->rig, "order" DRAIN, "{}");
        rig_run_ms(&sim->rig, 60000);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim->rig, "progress" DRAIN), "done"));
        return !strstr(rig_get(&sim->rig, "progress" DRAIN), "stuck");
}

static void expect_one_run(const Sim *sim, size_t machine, const char *unit) {
        ck_assert_msg(fake_machine_unit_is_active(sim->machines[machine].fake, unit), "%s", unit);
        ck_assert_uint_eq(fake_machine_unit_starts(sim->machines[machine].fake, unit), 1);
}

static void expect_pair_on(const Sim *sim, size_t machine) {
        expect_one_run(sim, machine, "a.service");
        expect_one_run(sim, machine, "a.socket");
        ck_assert_uint_eq(sim_running(sim, "a.service") + sim_running(sim, "a.socket"), 2);
}

START_TEST(test_a_socket_and_its_service_stay_if_the_successor_fails) {
        Sim sim;

        set_up(&sim, "a.socket", SERVICE);
        activate(&sim, 0, "a.socket");
        add_machine(&sim, bad);
        ck_assert(!drain(&sim));
        expect_pair_on(&sim, 0);

        add_machine(&sim, good);
        ck_assert(drain(&sim));
        expect_pair_on(&sim, 2);
        sim_done(&sim);
}
END_TEST

START_TEST(test_each_successor_of_a_sockets_service_is_tried) {
        for (unsigned i = 0; i < 4; i++) {
                const bool is_exclusive = i & 1, leaves = i & 2;
                Sim sim;

                set_up(&sim, "a.socket",
                       is_exclusive ? SERVICE "[X-Fleet]\nExclusive=true\n" : SERVICE);
                activate(&sim, 0, "a.socket");
                add_machine(&sim, bad);
                add_machine(&sim, bad);
                add_machine(&sim, good);
                if (leaves) {
                        sim_leave(&sim, 0);
                        rig_run_ms(&sim.rig, 50000);
                }
                ck_assert(leaves ? sim.machines[0].has_left : drain(&sim));
                expect_pair_on(&sim, 3);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_move_starts_no_idle_service_and_none_of_a_timer) {
        for (unsigned is_timer = 0; is_timer < 2; is_timer++) {
                Sim sim;

                set_up(&sim, is_timer ? "a.timer" : "a.socket", SERVICE);
                if (is_timer)
                        activate(&sim, 0, "a.timer");
                add_machine(&sim, good);
                rig_set(&sim.rig, "order" DRAIN, "{}");
                rig_run_ms(&sim.rig, 20000);
                ck_assert_ptr_nonnull(strstr(sim_state(&sim, 1, "a.service"), "inactive"));
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[1].fake, "a.service"), 0);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_move_that_is_taken_back_leaves_a_timers_run_alone) {
        Sim sim;

        set_up(&sim, "a.timer", SERVICE);
        activate(&sim, 0, "a.timer");
        add_machine(&sim, good);
        fake_machine_fail_starts(sim.machines[1].fake, true);
        ck_assert(!drain(&sim));
        expect_one_run(&sim, 0, "a.service");
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_run_of_a_sockets_oneshot_may_finish) {
        static const char *const services[] = {
                "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=30000\n",
                "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=30000\n"
                "[X-Fleet]\nMachineID=00000000000000000000000000000000\n",
        };

        for (size_t i = 0; i < ELEMENTSOF(services); i++) {
                Sim sim;

                set_up(&sim, "a.socket", services[i]);
                add_machine(&sim, good);
                activate(&sim, 0, "a.socket");
                sim_leave(&sim, 0);
                rig_run_ms(&sim.rig, 20000);
                ck_assert(fake_machine_unit_is_running(sim.machines[0].fake, "a.service"));
                rig_run_ms(&sim.rig, 10000);
                ck_assert(sim.machines[0].has_left);
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[1].fake, "a.service"), 0);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_returning_machine_keeps_a_sockets_service_until_it_is_stopped) {
        Sim sim;

        set_up(&sim, "a.socket", SERVICE);
        activate(&sim, 0, "a.socket");
        add_machine(&sim, bad);
        sim_cut(&sim, 0, true);
        sim_wait_copies(&sim, "a.socket", 2, 60000);
        activate(&sim, 1, "a.socket");
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 60000);
        expect_one_run(&sim, 0, "a.service");
        expect_one_run(&sim, 0, "a.socket");

        sim_submit(&sim, "a.service", SERVICE, JOB_STATE_LOADED);
        sim_wait_copies(&sim, "a.service", 0, 5000);
        sim_wait_copies(&sim, "a.socket", 1, 5000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_returning_machine_keeps_what_its_only_working_copy_requires) {
        Sim sim;

        sim_init(&sim, 1, 1, false);
        fake_machine_set_programs(sim.machines[0].fake, good, 2);
        sim_submit(&sim, "db.service", "[Unit]\nDescription=db\n", JOB_STATE_LAUNCHED);
        sim_submit(&sim, "a.service",
                   SERVICE "[Unit]\nRequires=db.service\n[X-Fleet]\nMachineOf=db.service\n",
                   JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, "a.service", 1, 20000);
        add_machine(&sim, bad);
        sim_cut(&sim, 0, true);
        sim_wait_state(&sim, 1, "a.service", "failed", 60000);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 60000);
        expect_one_run(&sim, 0, "a.service");

        fake_machine_set_programs(sim.machines[1].fake, good, 2);
        sim_restart(&sim, "a.service", NULL);
        sim_wait_state(&sim, 0, "db.service", NULL, 30000);
        ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_sockets_service_outlasts_its_content_and_assignment) {
        char hash[UNIT_HASH_BYTES], key[64];
        Sim sim;

        set_up(&sim, "a.socket", SERVICE);
        activate(&sim, 0, "a.socket");
        rig_set_file(&sim.rig, SERVICE, hash);
        (void)snprintf(key, sizeof(key), "file/%s", hash);
        rig_set(&sim.rig, key, "junk");
        rig_remove(&sim.rig, "placement/a.service");
        rig_remove(&sim.rig, "schedule/00000000000000000000000000000000/a.service");
        rig_run_ms(&sim.rig, 60000);
        rig_set_file(&sim.rig, SERVICE, hash);
        rig_run_ms(&sim.rig, 60000);
        expect_pair_on(&sim, 0);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_returning_machine_has_an_idle_successor_tried) {
        for (unsigned works = 0; works < 2; works++) {
                Sim sim;

                set_up(&sim, "a.socket", SERVICE);
                activate(&sim, 0, "a.socket");
                add_machine(&sim, works ? good : bad);
                sim_cut(&sim, 0, true);
                sim_wait_copies(&sim, "a.socket", 2, 60000);
                rig_run_ms(&sim.rig, 10000);
                sim_cut(&sim, 0, false);
                rig_run_ms(&sim.rig, works ? 15000 : 100000);
                expect_one_run(&sim, works, "a.service");
                expect_one_run(&sim, works, "a.socket");
                ck_assert_uint_eq(sim_running(&sim, "a.service"), 1);
                ck_assert_ptr_null(strstr(
                        rig_get(&sim.rig, "machine/00000000000000000000000000000000"), "found"));
                sim_done(&sim);
        }
}
END_TEST

/* Adds db.service, which a.service requires, and which only the machines with `good` can run. */
static void set_up_with_db(Sim *sim) {
        set_up(sim, "a.socket", "[Unit]\nRequires=db.service\n[X-Fleet]\nMachineOf=db.service\n");
        sim_submit(sim, "db.service", SERVICE, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim->rig, 10000);
        activate(sim, 0, "a.socket");
}

START_TEST(test_a_sockets_service_stays_for_the_unit_that_it_requires) {
        Sim sim;

        set_up_with_db(&sim);
        add_machine(&sim, bad);
        sim_cut(&sim, 0, true);
        sim_wait_state(&sim, 1, "db.service", "failed", 60000);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 60000);
        expect_one_run(&sim, 0, "a.service");
        expect_one_run(&sim, 0, "a.socket");
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_stop_during_a_move_is_not_taken_back) {
        Sim sim;

        sim_init(&sim, 1, 1, false);
        sim_submit(&sim, "db.service", "[Unit]\nDescription=db\n", JOB_STATE_LAUNCHED);
        sim_submit(&sim, "a.service",
                   "[Unit]\nRequires=db.service\n[X-Fleet]\nMachineOf=db.service\n",
                   JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, "a.service", 1, 20000);
        add_machine(&sim, good);
        rig_set(&sim.rig, "order" DRAIN, "{}");
        sim_wait_state(&sim, 1, "a.service", "provisional", 5000);
        sim_submit(&sim, "db.service", "[Unit]\nDescription=db\n", JOB_STATE_LOADED);
        rig_run_ms(&sim.rig, 30000);
        ck_assert_uint_eq(sim_running(&sim, "a.service") + sim_running(&sim, "db.service"), 0);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim.rig, "progress" DRAIN), "done"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_successors_period_does_not_end_without_the_store) {
        Sim sim;

        sim_init(&sim, 1, 1, false);
        sim_submit(&sim, "a.service", "[X-Fleet]\nHealthyFor=20s\n", JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, "a.service", 1, 20000);
        add_machine(&sim, good);
        sim_cut(&sim, 0, true);
        sim_wait_copies(&sim, "a.service", 2, 60000);
        sim_cut(&sim, 0, false);
        sim_wait_state(&sim, 0, "a.service", "healthy period", 15000);
        sim_cut(&sim, 0, true);
        fake_machine_unit_exit(sim.machines[1].fake, "a.service", false);
        rig_run_ms(&sim.rig, 30000);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 30000);
        expect_one_run(&sim, 0, "a.service");
        sim_done(&sim);
}
END_TEST

START_TEST(test_an_exclusive_unit_awaits_the_run_that_requires_it) {
        Sim sim;

        set_up(&sim, "a.timer",
               "[Unit]\nRequires=db.service\n[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=30000\n"
               "[X-Fleet]\nMachineOf=db.service\n");
        sim_submit(&sim, "db.service", SERVICE "[X-Fleet]\nExclusive=true\n", JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, "db.service", 1, 30000);
        add_machine(&sim, good);
        activate(&sim, 0, "a.timer");
        rig_set(&sim.rig, "order" DRAIN, "{}");
        rig_run_ms(&sim.rig, 20000);
        ck_assert(fake_machine_unit_is_running(sim.machines[0].fake, "a.service"));

        /* A run on the new machine does not hold the drain up. */
        sim_wait_state(&sim, 1, "a.timer", "provisional", 15000);
        activate(&sim, 1, "a.timer");
        rig_run_ms(&sim.rig, 5000);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim.rig, "progress" DRAIN), "done"));
        expect_one_run(&sim, 1, "db.service");
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_handler_stays_loaded_for_a_run) {
        Sim sim;

        set_up(&sim, "a.timer",
               "[Unit]\nOnSuccess=b.service\n[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=30000\n");
        sim_submit(&sim, "b.service", "[X-Fleet]\nMachineOf=a.service\n", JOB_STATE_LOADED);
        add_machine(&sim, good);
        activate(&sim, 0, "a.timer");
        rig_set(&sim.rig, "order" DRAIN, "{}");
        rig_run_ms(&sim.rig, 20000);
        ck_assert_str_ne(sim_state(&sim, 0, "b.service"), "");
        sim_wait_state(&sim, 0, "b.service", NULL, 10000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_unit_stays_for_one_that_it_follows) {
        Sim sim;

        set_up(&sim, "a.socket", "[X-Fleet]\nMachineOf=db.service\n");
        sim_submit(&sim, "db.service", SERVICE, JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, "db.service", 1, 20000);
        activate(&sim, 0, "a.socket");
        add_machine(&sim, bad);
        ck_assert(!drain(&sim));
        expect_pair_on(&sim, 0);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *tests[] = {
                test_a_socket_and_its_service_stay_if_the_successor_fails,
                test_each_successor_of_a_sockets_service_is_tried,
                test_a_move_starts_no_idle_service_and_none_of_a_timer,
                test_a_move_that_is_taken_back_leaves_a_timers_run_alone,
                test_the_run_of_a_sockets_oneshot_may_finish,
                test_a_returning_machine_keeps_a_sockets_service_until_it_is_stopped,
                test_a_returning_machine_keeps_what_its_only_working_copy_requires,
                test_a_sockets_service_stays_for_the_unit_that_it_requires,
                test_a_stop_during_a_move_is_not_taken_back,
                test_a_handler_stays_loaded_for_a_run,
                test_a_unit_stays_for_one_that_it_follows,
                test_a_successors_period_does_not_end_without_the_store,
                test_an_exclusive_unit_awaits_the_run_that_requires_it,
                test_a_returning_machine_has_an_idle_successor_tried,
                test_a_sockets_service_outlasts_its_content_and_assignment,
        };

        return tests_run("socket-moves", tests, ELEMENTSOF(tests));
}
