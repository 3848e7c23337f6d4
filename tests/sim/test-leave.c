/* SPDX-License-Identifier: Apache-2.0 */

/* Machines that leave, in whole clusters: units that fit elsewhere run there before they end here,
 * the others are stopped in the end, and the store keeps nothing of the machine. */

#include <stdio.h>

#include "agent/moves/takeover.h"
#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

static const char plain[] = "[Service]\nExecStart=/bin/true\n";
static const char slow[] = "[X-Fake]\nStartDelayMs=3000\nStopDelayMs=2000\n";
static const char no_period[] = "[X-Fleet]\nHealthyFor=0\n";
static const char everywhere[] = "[X-Fleet]\nGlobal=true\n[X-Fake]\nStopDelayMs=2000\n";

static bool is_on(const Sim *sim, size_t machine, const char *unit) {
        return fake_machine_unit_is_active(sim->machines[machine].fake, unit);
}

static size_t machine_of(const Sim *sim, const char *unit) {
        for (size_t i = 0; i < sim->n_machines; i++)
                if (is_on(sim, i, unit))
                        return i;
        ck_abort_msg("%s is nowhere", unit);
        return 0;
}

static size_t leader_of(const Sim *sim) {
        for (size_t i = 0; i < sim->n_machines; i++)
                if (sim->machines[i].engine && engine_stats(sim->machines[i].engine).is_leader)
                        return i;
        ck_abort_msg("nobody leads");
        return 0;
}

static bool has_left(void *userdata) {
        return ((SimMachine *)userdata)->has_left;
}

/* Runs until the machine has left, and ends its daemon. Every look finds the unit, unless it is
 * NULL, active somewhere. Returns how long it took. */
static uint64_t wait_left(Sim *sim, size_t i, const char *unit, uint64_t limit_ms) {
        char key[64];
        uint64_t ms;

        for (ms = 0; !has_left(&sim->machines[i]) && ms < limit_ms; ms += 10) {
                rig_run_ms(&sim->rig, 10);
                if (unit)
                        ck_assert_uint_ge(sim_copies(sim, unit), 1);
        }
        ck_assert(has_left(&sim->machines[i]));
        sim_stop(sim, i);
        (void)snprintf(key, sizeof(key), "machine/%s", sim->machines[i].id);
        ck_assert(!rig_has(&sim->rig, key));
        return ms;
}

static void set_up(Sim *sim, uint64_t seed, size_t n_machines) {
        sim_init(sim, seed, n_machines, false);
        rig_run_ms(&sim->rig, 2000);
}

/* Submits a unit and waits until it runs. Returns its machine. */
static size_t run_unit(Sim *sim, const char *unit, const char *text) {
        sim_submit(sim, unit, text, JOB_STATE_LAUNCHED);
        sim_wait_copies(sim, unit, 1, 10000);
        rig_run_ms(&sim->rig, 1000);
        return machine_of(sim, unit);
}

/* Units that are slow to start and stop start elsewhere first, and stop here afterwards, whether
 * the machine leads or not. When it returns, it gets units again. */
START_TEST(test_handing_over) {
        for (uint64_t seed = 0; seed < 12; seed++) {
                char text[256];
                Sim sim;
                size_t i;

                set_up(&sim, seed, 3);
                (void)snprintf(text, sizeof(text), "%s%s", seed % 2 ? slow : plain, no_period);
                i = run_unit(&sim, "a.service", text);
                if (seed % 3 == 0)
                        i = leader_of(&sim);
                sim_leave(&sim, i);
                ck_assert_uint_le(wait_left(&sim, i, "a.service", 10000), seed % 2 ? 6500 : 1000);
                ck_assert(!fake_machine_unit_is_running(sim.machines[i].fake, "a.service"));
                ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);
                ck_assert_str_eq(sim_state(&sim, i, "a.service"), "");
                rig_run_ms(&sim.rig, 60000);
                ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);

                sim_start(&sim, i);
                rig_run_ms(&sim.rig, 5000);
                if (run_unit(&sim, "b.service", plain) != i)
                        ck_assert_uint_eq(run_unit(&sim, "c.service", plain), i);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_shutdown_awaits_the_successor_of_a_socket_and_not_its_stop) {
        Sim sim;
        size_t i;

        set_up(&sim, 1, 2);
        i = run_unit(
                &sim, "a.socket",
                "[Socket]\nAccept=yes\n[X-Fake]\nStartDelayMs=3000\nStopDelayMs=60000\n[X-Fleet]\nHealthyFor=0\n");
        agent_expect_shutdown(sim.machines[i].agent);
        sim_leave(&sim, i);
        wait_left(&sim, i, "a.socket", 5000);
        ck_assert(is_on(&sim, 1 - i, "a.socket"));
        sim_done(&sim);
}
END_TEST

/* Units that fit nowhere else, or run everywhere, are stopped in the end, and waited for; the
 * placement says why. When the machine returns, they run again. */
START_TEST(test_no_other_place) {
        static const char pinned[] = "[X-Fleet]\nMachineID=11111111111111111111111111111111\n"
                                     "[X-Fake]\nStopDelayMs=3000\n";
        const char *placement;
        Sim sim;

        set_up(&sim, 1, 2);
        sim_submit(&sim, "g.service", everywhere, JOB_STATE_LAUNCHED);
        ck_assert_uint_eq(run_unit(&sim, "p.service", pinned), 1);
        ck_assert_uint_eq(run_unit(&sim, "a.service", slow), 0);
        sim_leave(&sim, 1);
        rig_run_ms(&sim.rig, 1000);
        ck_assert_uint_eq(sim_running(&sim, "p.service"), 1);
        wait_left(&sim, 1, "a.service", 10000);
        ck_assert_uint_eq(sim_running(&sim, "p.service"), 0);
        ck_assert_uint_eq(sim_running(&sim, "g.service"), 1);
        placement = rig_get(&sim.rig, "placement/p.service");
        ck_assert_ptr_nonnull(strstr(placement, "its machine host1 is"));
        ck_assert_ptr_nonnull(strstr(placement, "and no other fits"));

        rig_run_ms(&sim.rig, 30000);
        sim_start(&sim, 1);
        sim_wait_copies(&sim, "p.service", 1, 5000);
        sim_wait_copies(&sim, "g.service", 2, 5000);
        ck_assert_ptr_null(strstr(rig_get(&sim.rig, "placement/p.service"), "why"));
        ck_assert_ptr_null(strstr(rig_get(&sim.rig, "schedule/11111111111111111111111111111111"
                                                    "/p.service"),
                                  "leaving"));
        sim_done(&sim);
}
END_TEST

/* The only machine leaves, and returns. */
START_TEST(test_the_only_machine) {
        Sim sim;

        set_up(&sim, 1, 1);
        run_unit(&sim, "a.service", slow);
        sim_leave(&sim, 0);
        ck_assert_uint_le(wait_left(&sim, 0, NULL, 10000), 2500);
        ck_assert_uint_eq(sim_running(&sim, "a.service"), 0);
        rig_run_ms(&sim.rig, 60000);
        sim_start(&sim, 0);
        sim_wait_copies(&sim, "a.service", 1, 6000);
        sim_done(&sim);
}
END_TEST

/* Several machines leave at once, and then all: units keep running on the remaining machines if
 * they can. */
START_TEST(test_several_at_once) {
        for (uint64_t seed = 0; seed < 5; seed++) {
                Sim sim;

                set_up(&sim, seed, 4);
                for (char name[] = "a.service"; name[0] < 'i'; name[0]++)
                        run_unit(&sim, name, slow);
                sim_leave(&sim, 0);
                sim_leave(&sim, 1);
                rig_run_ms(&sim.rig, seed * 20);
                sim_leave(&sim, 2);
                for (size_t i = 0; i < 3; i++)
                        wait_left(&sim, i, "a.service", 20000);
                for (char name[] = "a.service"; name[0] < 'i'; name[0]++)
                        ck_assert(is_on(&sim, 3, name));
                sim_leave(&sim, 3);
                wait_left(&sim, 3, NULL, 10000);
                rig_run_ms(&sim.rig, 1000);
                ck_assert(!rig_has(&sim.rig, "engine/leader"));

                for (size_t i = 0; i < 4; i++)
                        sim_start(&sim, i);
                for (char name[] = "a.service"; name[0] < 'i'; name[0]++)
                        sim_wait_copies(&sim, name, 1, 10000);
                sim_done(&sim);
        }
}
END_TEST

/* With a slow store, too, others may have an Exclusive unit as soon as its machine has left. */
START_TEST(test_hold_is_given_back) {
        Sim sim;

        set_up(&sim, 1, 1);
        (void)run_unit(
                &sim, "a.service",
                "[Service]\nExecStart=/bin/a\nTimeoutStopSec=1\n[X-Fleet]\nExclusive=true\n");
        ck_assert(rig_has(&sim.rig, "hold/a.service"));
        store_memory_set_faults(sim.rig.stores[sim.machines[0].client],
                                &(StoreFaults){ .latency_us = 300 * US_PER_MS });
        sim_leave(&sim, 0);
        for (unsigned ms = 0; !has_left(&sim.machines[0]) && ms < 60000; ms++)
                rig_run_ms(&sim.rig, 1);
        ck_assert(has_left(&sim.machines[0]));
        ck_assert(!rig_has(&sim.rig, "hold/a.service"));
        sim_done(&sim);
}
END_TEST

/* Machines that left on purpose are not missing: if another one is lost, its units move. */
START_TEST(test_one_is_lost_after_others_left) {
        Sim sim;

        set_up(&sim, 1, 6);
        for (size_t i = 0; i < 4; i++) {
                sim_leave(&sim, i);
                wait_left(&sim, i, NULL, 20000);
        }
        sim_power_off(&sim, run_unit(&sim, "a.service", ""));
        sim_wait_copies(&sim, "a.service", 1, 2 * SIM_TTL_S * 1000);
        sim_done(&sim);
}
END_TEST

/* If the successor fails, this copy keeps running until there is nothing else to wait for, and is
 * then stopped. A successor that does not finish starting is waited for until the machine has no
 * more time. */
START_TEST(test_successor_that_does_not_run) {
        Sim sim;
        size_t i;

        set_up(&sim, 1, 2);
        sim_submit(&sim, "f.service", "[X-Fake]\nFail=yes\n", JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 2000);
        i = strstr(rig_get(&sim.rig, "placement/f.service"), "1111") ? 1 : 0;
        fake_machine_unit_revive(sim.machines[i].fake, "f.service");
        sim_submit(&sim, "s.service", slow, JOB_STATE_LAUNCHED);
        sim_submit(&sim, "t.service", slow, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        sim_leave(&sim, i);
        rig_run_ms(&sim.rig, 2500);
        ck_assert(is_on(&sim, i, "f.service"));
        ck_assert_uint_le(wait_left(&sim, i, "s.service", 10000), 5000);
        ck_assert_uint_eq(sim_running(&sim, "f.service"), 0);
        sim_done(&sim);

        set_up(&sim, 1, 2);
        i = run_unit(&sim, "a.service", plain);
        fake_machine_set_connected(sim.machines[1 - i].fake, false);
        sim_leave(&sim, i);
        rig_run_ms(&sim.rig, 60000);
        ck_assert(is_on(&sim, i, "a.service"));
        ck_assert_uint_eq(agent_stats(sim.machines[i].agent).n_leaving, 1);
        agent_leave_now(sim.machines[i].agent);
        wait_left(&sim, i, NULL, 1000);
        sim_done(&sim);
}
END_TEST

/* Requests of users still count, and nothing starts on a leaving machine. */
START_TEST(test_requests_meanwhile) {
        Sim sim;
        size_t i;

        set_up(&sim, 1, 2);
        i = run_unit(&sim, "a.service", plain);
        sim_submit(&sim, "l.service", plain, JOB_STATE_LOADED);
        fake_machine_set_connected(sim.machines[1 - i].fake, false);
        sim_leave(&sim, i);
        rig_run_ms(&sim.rig, 5000);
        sim_submit(&sim, "b.service", plain, JOB_STATE_LAUNCHED);
        sim_submit(&sim, "g.service", everywhere, JOB_STATE_LAUNCHED);
        sim_restart(&sim, "a.service", NULL);
        rig_run_ms(&sim.rig, 5000);
        ck_assert(is_on(&sim, i, "a.service"));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[i].fake, "a.service"), 1);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[i].fake, "b.service"), 0);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[i].fake, "g.service"), 0);
        sim_destroy(&sim, "a.service");
        wait_left(&sim, i, NULL, 2000);
        sim_done(&sim);
}
END_TEST

/* A machine that is cut off while leaving keeps its units; every unit keeps running. */
START_TEST(test_cut_off_meanwhile) {
        Sim sim;
        size_t i;

        set_up(&sim, 1, 3);
        i = run_unit(&sim, "a.service", slow);
        sim_cut(&sim, i, true);
        sim_leave(&sim, i);
        rig_run_ms(&sim.rig, 40000);
        ck_assert(is_on(&sim, i, "a.service"));
        ck_assert_uint_eq(sim_copies(&sim, "a.service"), 2);
        sim_cut(&sim, i, false);
        wait_left(&sim, i, "a.service", 20000);
        ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);
        sim_done(&sim);
}
END_TEST

/* The daemon dies while leaving and starts again: the machine stays, and each unit runs once. */
START_TEST(test_crash_meanwhile) {
        for (uint64_t at_ms = 0; at_ms < 6000; at_ms += 200) {
                Sim sim;
                size_t i;

                set_up(&sim, at_ms, 3);
                i = run_unit(&sim, "a.service", slow);
                sim_leave(&sim, i);
                rig_run_ms(&sim.rig, at_ms);
                if (!has_left(&sim.machines[i]))
                        sim_crash(&sim, i);
                else
                        sim_stop(&sim, i);
                rig_run_ms(&sim.rig, 200);
                sim_start(&sim, i);
                for (uint64_t ms = 0; ms < 30000; ms += 100) {
                        rig_run_ms(&sim.rig, 100);
                        ck_assert_uint_ge(sim_copies(&sim, "a.service"), 1);
                }
                ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);
                ck_assert(rig_has(&sim.rig, "machine/00000000000000000000000000000000"));
                sim_done(&sim);
        }
}
END_TEST

/* A unit that is unloaded while its successor starts still counts as being on its old machine, too:
 * it starts again only after that machine has stopped it. */
START_TEST(test_unloaded_meanwhile) {
        static const char text[] = "[X-Fake]\nStartDelayMs=1500\nStopDelayMs=5000\n";
        Sim sim;
        size_t i;

        set_up(&sim, 1, 3);
        i = run_unit(&sim, "a.service", text);
        sim_leave(&sim, i);
        rig_run_ms(&sim.rig, 1000);
        sim_submit(&sim, "a.service", text, JOB_STATE_INACTIVE);
        rig_run_ms(&sim.rig, 100);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim.rig, "placement/a.service"), sim.machines[i].id));
        sim_submit(&sim, "a.service", text, JOB_STATE_LAUNCHED);
        for (uint64_t ms = 0; ms < 15000; ms += 10) {
                rig_run_ms(&sim.rig, 10);
                for (size_t k = 0; k < sim.n_machines; k++)
                        ck_assert(k == i || !is_on(&sim, k, "a.service") ||
                                  !fake_machine_unit_is_running(sim.machines[i].fake, "a.service"));
        }
        ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);
        sim_done(&sim);
}
END_TEST

/* A daemon is killed while it stops units that fit nowhere else. The next one, started before the
 * lease expires, starts them again, whenever the first one was killed. */
START_TEST(test_killed_while_it_stops_units) {
        for (uint64_t ms = 1; ms < 3000; ms += 190) {
                Sim sim;

                set_up(&sim, 1, 1);
                (void)run_unit(&sim, "a.service", slow);
                sim_leave(&sim, 0);
                rig_run_ms(&sim.rig, 5);
                agent_leave_now(sim.machines[0].agent);
                rig_run_ms(&sim.rig, ms);
                if (has_left(&sim.machines[0]))
                        ck_assert_uint_ge(ms, 2000);
                sim_crash(&sim, 0);
                rig_run_ms(&sim.rig, 3000);
                sim_start(&sim, 0);
                sim_wait_copies(&sim, "a.service", 1, 10000);
                sim_done(&sim);
        }
}
END_TEST

/* What the daemon that serves the store knows: it asks only when it is told of a change. */
typedef struct Serving {
        Takeover *takeover;
        bool is_done;
} Serving;

static void on_takeover(void *userdata) {
        Serving *serving = userdata;

        serving->is_done = takeover_is_done(serving->takeover);
}

static bool is_taken_over(void *userdata) {
        return ((Serving *)userdata)->is_done;
}

/* A shutdown stops the unit at once, so that the agent has no successor to wait for. */
static void shut_down_serving(Sim *sim, size_t i, Serving *serving) {
        *serving = (Serving){ 0 };
        ck_assert_int_eq(takeover_new(&serving->takeover,
                                      sim->rig.registries[sim->machines[i].client],
                                      sim->machines[i].id, on_takeover, serving),
                         0);
        ck_assert(!takeover_is_ready(serving->takeover) && !takeover_is_done(serving->takeover));
        rig_run_ms(&sim->rig, 100);
        ck_assert(takeover_is_ready(serving->takeover) && !serving->is_done);

        fake_machine_unit_stop(sim->machines[i].fake, "a.service");
        agent_expect_shutdown(sim->machines[i].agent);
        sim_leave(sim, i);
}

#define QUEUED "[X-Fake]\nQueueMs=3000\n"

START_TEST(test_store_is_served_until_successors_have_started) {
        static const struct {
                const char *text;
                bool fails;        /* on the other machine */
                unsigned n_starts; /* there */
        } cases[] = {
                { QUEUED, false, 1 },
                { QUEUED "[X-Fleet]\nExclusive=true\n", false, 1 },
                { QUEUED "StartDelayMs=600000\n[Service]\nType=oneshot\n", false, 1 },
                { QUEUED, true, 1 },
                { QUEUED "[X-Fleet]\nMachineID=00000000\n", false, 0 },
                { QUEUED "[X-Fleet]\nGlobal=true\n", false, 1 },
        };

        for (size_t k = 0; k < ELEMENTSOF(cases); k++) {
                Serving serving;
                Sim sim;

                set_up(&sim, 1, 2);
                sim_submit(&sim, "a.service", cases[k].text, JOB_STATE_LAUNCHED);
                rig_run_ms(&sim.rig, 5000);
                ck_assert(fake_machine_unit_is_running(sim.machines[0].fake, "a.service"));
                fake_machine_fail_starts(sim.machines[1].fake, cases[k].fails);
                shut_down_serving(&sim, 0, &serving);
                rig_wait(&sim.rig, 10000, is_taken_over, &serving);
                ck_assert_msg(fake_machine_unit_starts(sim.machines[1].fake, "a.service") ==
                                      cases[k].n_starts,
                              "case %zu", k);
                takeover_free(serving.takeover);
                sim_done(&sim);
        }
}
END_TEST

/* The successor's machine leaves, too, before it has started the unit. */
START_TEST(test_store_is_served_for_the_next_successor) {
        Serving serving;
        size_t next;
        Sim sim;

        set_up(&sim, 1, 3);
        shut_down_serving(&sim, run_unit(&sim, "a.service", QUEUED), &serving);
        rig_run_ms(&sim.rig, 1000);
        next = *sim_state(&sim, 1, "a.service") ? 1 : 2;
        sim_leave(&sim, next);
        rig_wait(&sim.rig, 10000, is_taken_over, &serving);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[3 - next].fake, "a.service"), 1);
        takeover_free(serving.takeover);
        sim_done(&sim);
}
END_TEST

/* a.service and its companion run on machine 0. Of four other machines, `n_bad` start nothing. */
static void set_up_bad_machines(Sim *sim, size_t n_bad) {
        set_up(sim, 1, 5);
        ck_assert_uint_eq(run_unit(sim, "a.service", plain), 0);
        run_unit(sim, "b.service", "[X-Fleet]\nMachineOf=a.service\n");
        for (size_t i = 1; i <= n_bad; i++)
                fake_machine_fail_starts(sim->machines[i].fake, true);
}

START_TEST(test_three_machines_are_tried) {
        for (size_t n_bad = 1; n_bad <= 3; n_bad++) {
                Sim sim;

                set_up_bad_machines(&sim, n_bad);
                sim_leave(&sim, 0);
                wait_left(&sim, 0, n_bad < 3 ? "a.service" : NULL, 15000);
                rig_run_ms(&sim.rig, 60000);
                ck_assert_str_eq(sim_state(&sim, 4, "a.service"), "");
                ck_assert_uint_eq(sim_copies(&sim, "a.service"), n_bad < 3);
                ck_assert_uint_eq(sim_copies(&sim, "b.service"), n_bad < 3);
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_a_successor_that_ends_in_its_healthy_period_is_replaced) {
        Sim sim;

        set_up_bad_machines(&sim, 0);
        sim_leave(&sim, 0);
        rig_run_ms(&sim.rig, 1500);
        ck_assert(is_on(&sim, 1, "a.service"));
        fake_machine_unit_exit(sim.machines[1].fake, "a.service", true);
        ck_assert_uint_le(wait_left(&sim, 0, "a.service", 10000), 4000);
        ck_assert(is_on(&sim, 2, "a.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_store_is_served_while_other_machines_are_tried) {
        Serving serving;
        Sim sim;

        set_up_bad_machines(&sim, 2);
        fake_machine_unit_stop(sim.machines[0].fake, "b.service");
        shut_down_serving(&sim, 0, &serving);
        rig_wait(&sim.rig, 15000, is_taken_over, &serving);
        ck_assert(is_on(&sim, 3, "a.service"));
        takeover_free(serving.takeover);
        sim_done(&sim);
}
END_TEST

/* While its machine is cut off, the unit moves to the others, which then refuse it. */
START_TEST(test_the_only_copy_survives_the_return_of_its_machine) {
        for (uint64_t seed = 0; seed < 8; seed++) {
                Sim sim;
                size_t i;

                set_up(&sim, seed, 3);
                i = run_unit(&sim, "a.service",
                             "[Service]\nRestart=on-failure\n[X-Fleet]\nTryElsewhere=true\n");
                for (size_t k = 0; k < 3; k++)
                        fake_machine_fail_starts(sim.machines[k].fake, k != i);
                sim_cut(&sim, i, true);
                rig_run_ms(&sim.rig, 90000);
                ck_assert_ptr_null(strstr(rig_get(&sim.rig, "placement/a.service"), "\"machine\""));
                sim_cut(&sim, i, false);
                rig_run_ms(&sim.rig, 90000);
                ck_assert(is_on(&sim, i, "a.service"));
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[i].fake, "a.service"), 1);
                sim_done(&sim);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_handing_over,
                test_a_shutdown_awaits_the_successor_of_a_socket_and_not_its_stop,
                test_no_other_place,
                test_the_only_machine,
                test_several_at_once,
                test_hold_is_given_back,
                test_one_is_lost_after_others_left,
                test_successor_that_does_not_run,
                test_requests_meanwhile,
                test_cut_off_meanwhile,
                test_crash_meanwhile,
                test_killed_while_it_stops_units,
                test_unloaded_meanwhile,
                test_store_is_served_until_successors_have_started,
                test_store_is_served_for_the_next_successor,
                test_three_machines_are_tried,
                test_a_successor_that_ends_in_its_healthy_period_is_replaced,
                test_store_is_served_while_other_machines_are_tried,
                test_the_only_copy_survives_the_return_of_its_machine,
        };

        return tests_run("leave", tests, ELEMENTSOF(tests));
}
