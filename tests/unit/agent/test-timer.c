/* SPDX-License-Identifier: Apache-2.0 */

/* A persistent timer on two machines. It begins on the first, and is due every 100 seconds. */

#include <stdio.h>

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

#define TIMER   "[Timer]\nOnCalendar=daily\nPersistent=true\n[X-Fake]\nPeriodMs=100000\n[X-Fleet]\n"
#define SERVICE "[Service]\nType=oneshot\n[X-Fake]\nStartDelayMs=10000\n[X-Fleet]\n"

static Sim sim;
static uint64_t zero_us;
static char runs[64]; /* the machine of each run, and a dot when it ends */

static void on_run(const char *name, bool has_ended, void *userdata) {
        const SimMachine *machine = userdata;

        ck_assert_uint_lt(strlen(runs), sizeof(runs) - 1);
        if (streq(name, "a.service"))
                runs[strlen(runs)] = *(has_ended ? "." : machine->id);
}

static void until_ms(uint64_t ms) {
        rig_run_ms(&sim.rig, ms - (sim.rig.env.now_us - zero_us) / US_PER_MS);
}

static void begin_with(const char *timer, const char *service) {
        memset(runs, 0, sizeof(runs));
        sim_init(&sim, 1, 2, false);
        zero_us = sim.rig.env.now_us;
        for (size_t i = 0; i < 2; i++)
                fake_machine_set_run_observer(sim.machines[i].fake, on_run, &sim.machines[i]);
        until_ms(1000);
        sim_submit(&sim, "a.service", service, JOB_STATE_LOADED);
        sim_submit(&sim, "a.timer", timer, JOB_STATE_LAUNCHED);
}

static void begin_until_ms(uint64_t ms) {
        begin_with(TIMER, SERVICE "MachineOf=a.timer\n");
        until_ms(ms);
}

static void end_with(const char *expected) {
        until_ms(190000);
        ck_assert_str_eq(runs, expected);
        ck_assert_uint_eq(sim_copies(&sim, "a.timer"), 1);
        sim_done(&sim);
}

static void lose(void) {
        sim_power_off(&sim, 0);
}

static void boot(void) {
        sim_power_off(&sim, 0);
        sim_start(&sim, 0);
}

static void crash(void) {
        sim_crash(&sim, 0);
        rig_run_ms(&sim.rig, 4000);
        sim_start(&sim, 0);
}

static void crash_and_lose(void) {
        crash();
        rig_run_ms(&sim.rig, 2000);
        lose();
}

static void crash_and_forget(void) {
        sim_crash(&sim, 0);
        rig_remove(&sim.rig, "state/00000000000000000000000000000000/a.service");
        sim_start(&sim, 0);
}

static void drain(void) {
        rig_set(&sim.rig, "order/00000000000000000000000000000000/drain", "{\"parallel\":1}");
}

static void leave(void) {
        sim_leave(&sim, 0);
}

static void leave_and_crash(void) {
        leave();
        rig_run_ms(&sim.rig, 2000);
        crash();
}

static void leave_now(void) {
        leave();
        agent_leave_now(sim.machines[0].agent);
}

static void leave_with_clock_ahead(void) {
        sim.rig.env.wall_offset_us -= 30 * US_PER_S;
        leave();
}

/* The daemon hears of the shutdown only when the service has ended. */
static void drain_and_shut_down(void) {
        drain();
        rig_run_ms(&sim.rig, 2000);
        fake_machine_unit_stop(sim.machines[0].fake, "a.service");
}

static void shut_down(void) {
        agent_expect_shutdown(sim.machines[0].agent);
        leave();
        rig_run_ms(&sim.rig, 2000);
        fake_machine_unit_stop(sim.machines[0].fake, "a.service");
}

static void stop_service_and_leave(void) {
        sim_submit(&sim, "a.service", SERVICE "MachineOf=a.timer\n", JOB_STATE_LOADED);
        rig_run_ms(&sim.rig, 2000);
        leave();
}

static void stop_and_start(void) {
        sim_submit(&sim, "a.timer", TIMER, JOB_STATE_LOADED);
        rig_run_ms(&sim.rig, 3000);
        sim_submit(&sim, "a.timer", TIMER, JOB_STATE_LAUNCHED);
}

START_TEST(test_timer_fires_once) {
        static const struct {
                void (*event)(void);
                uint64_t at_ms;
                const char *runs;
        } rows[] = {
                { lose, 95000, "1." },
                { lose, 105000, "01." },
                { lose, 111000, "0." },
                { boot, 105000, "00." },
                { boot, 111000, "0." },
                { crash, 98000, "0." },
                { crash_and_lose, 98000, "01." },
                { crash_and_lose, 108000, "0." },
                { crash_and_forget, 101000, "0." },
                { drain, 95000, "1." },
                { drain, 105000, "0." },
                { drain, 111000, "0." },
                { leave, 95000, "1." },
                { leave, 105000, "0." },
                { leave, 111000, "0." },
                { leave_and_crash, 101000, "0." },
                { leave_and_crash, 106000, "0." },
                { leave_now, 105000, "01." },
                { leave_now, 110050, "0." },
                { leave_with_clock_ahead, 111000, "0." },
                { drain_and_shut_down, 103000, "01." },
                { shut_down, 103000, "01." },
                { shut_down, 111000, "0." },
                { stop_service_and_leave, 103000, "0" },
                { stop_and_start, 99000, "0." },
                { stop_and_start, 109000, "0." },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                begin_until_ms(rows[i].at_ms);
                rows[i].event();
                until_ms(180000);
                ck_assert_msg(streq(runs, rows[i].runs), "row %zu: %s", i, runs);
                end_with(rows[i].runs);
        }
}
END_TEST

/* It falls due at every moment of a handover. */
static void due_during(void (*hand_over)(void)) {
        for (uint64_t at_ms = 99300; at_ms < 100010; at_ms += at_ms < 99900 ? 20 : 1) {
                begin_until_ms(at_ms);
                hand_over();
                until_ms(115000);
                ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_units, 0);
                end_with(runs[0] == '0' ? "0." : "1.");
        }
}

START_TEST(test_timer_due_while_handed_over) {
        due_during(leave);
        due_during(drain);
}
END_TEST

START_TEST(test_run_of_a_plain_timer_outlasts_a_move) {
        void (*const events[])(void) = { drain, leave, leave_and_crash };

        for (size_t i = 0; i < ELEMENTSOF(events); i++)
                for (uint64_t at_ms = 97000; at_ms < 105000; at_ms += 250) {
                        begin_with("[Timer]\nOnCalendar=daily\n[X-Fake]\nPeriodMs=100000\n",
                                   SERVICE "MachineOf=a.timer\n");
                        until_ms(at_ms);
                        events[i]();
                        until_ms(125000);
                        ck_assert_msg(strchr(runs, '0') || at_ms < 102000, "no run");
                        ck_assert_msg(strlen(runs) % 2 == 0, "event %zu: %s", i, runs);
                        ck_assert_uint_eq(sim_copies(&sim, "a.timer"), 1);
                        ck_assert(!rig_has(&sim.rig,
                                           "state/00000000000000000000000000000000/a.service"));
                        ck_assert(!rig_has(&sim.rig, "job/a.timer"));
                        sim_done(&sim);
                }
}
END_TEST

START_TEST(test_run_by_hand_outlasts_a_move) {
        for (size_t i = 0; i < 4; i++) {
                begin_with(TIMER, SERVICE "MachineOf=a.timer\n");
                until_ms(10000);
                if (i & 1)
                        sim_submit(&sim, "a.service", SERVICE "MachineOf=a.timer\n",
                                   JOB_STATE_LAUNCHED);
                until_ms(30000);
                fake_machine_unit_start(sim.machines[0].fake, "a.service");
                until_ms(31000);
                (i & 2 ? leave : drain)();
                end_with(i & 1 ? "0.0.1." : "0.1.");
        }
}
END_TEST

START_TEST(test_timer_says_what_it_waits_for) {
        begin_until_ms(101000);
        leave();
        sim_wait_state(&sim, 1, "a.timer", "waits for machine host0", 2000);
        sim_wait_state(&sim, 0, "a.service", "the run that the timer began has not ended", 2000);
        end_with("0.");
}
END_TEST

START_TEST(test_timed_out_run_is_not_repeated) {
        static void (*const accidents[])(void) = { lose, boot, crash, drain, leave, shut_down };

        /* Some accidents begin before the time limit ends the run. */
        for (size_t i = 0; i < ELEMENTSOF(accidents); i++) {
                const bool lets_it_end = accidents[i] == crash || accidents[i] == drain ||
                                         accidents[i] == leave;

                begin_with(TIMER, SERVICE "MachineOf=a.timer\n[X-Fake]\nTimesOut=yes\n");
                until_ms(lets_it_end ? 108000 : 112000);
                accidents[i]();
                end_with("0");
        }
}
END_TEST

START_TEST(test_timer_runs_on_if_its_successor_fails) {
        begin_until_ms(50000);
        fake_machine_set_full(sim.machines[1].fake, true);
        sim_cut(&sim, 0, true);
        until_ms(80000);
        sim_cut(&sim, 0, false);
        end_with("0.");
}
END_TEST

START_TEST(test_destroying_a_timer_waits_for_no_run) {
        begin_until_ms(101000);
        sim_destroy(&sim, "a.timer");
        rig_remove(&sim.rig, "job/a.timer");
        until_ms(103000);
        ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_units, 0);
        ck_assert(!rig_has(&sim.rig, "job/a.timer"));
        sim_submit(&sim, "a.timer", TIMER, JOB_STATE_LAUNCHED);
        end_with("0");
}
END_TEST

START_TEST(test_exclusive_timer_that_is_cut_off) {
        begin_with(TIMER "Exclusive=true\n", SERVICE "MachineOf=a.timer\n");
        until_ms(80000);
        sim_cut(&sim, 0, true);
        until_ms(150000);
        sim_cut(&sim, 0, false);
        end_with("1.");
}
END_TEST

/* systemd stops a timer after its service, so the agent sees only that both are down. A service that
 * is no oneshot has no start job to be cancelled. */
START_TEST(test_service_stops_before_its_timer) {
        static const struct {
                void (*event)(void);
                const char *service, *runs;
        } rows[] = {
                { drain_and_shut_down, SERVICE "MachineOf=a.timer\n", "01." },
                { shut_down, "[X-Fleet]\nMachineOf=a.timer\n", "01" },
                { leave_now, "[X-Fleet]\nMachineOf=a.timer\n", "01" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                begin_with(TIMER "[X-Fake]\nStopDelayMs=4000\n", rows[i].service);
                until_ms(103000);
                rows[i].event();
                until_ms(180000);
                ck_assert_msg(streq(runs, rows[i].runs), "row %zu: %s", i, runs);
                end_with(rows[i].runs);
        }
}
END_TEST

#define PINNED "MachineID=00000000000000000000000000000000\n"

static void stay(bool) {
}

static void cut(bool is_away) {
        sim_cut(&sim, 0, is_away);
}

static void freeze(bool is_away) {
        sim_pause(&sim, 0, is_away);
}

static void kill_daemon(bool is_away) {
        (is_away ? sim_crash : sim_start)(&sim, 0);
}

static void cut_and_kill(bool is_away) {
        if (!is_away) {
                sim_crash(&sim, 0);
                sim_start(&sim, 0);
        }
        cut(is_away);
}

/* The run takes 30 s. The machine is away for long enough to stop it, or to miss its beginning. */
START_TEST(test_exclusive_service_of_a_timer) {
        static const struct {
                void (*away)(bool is_away);
                uint64_t from_ms;
                const char *runs;
        } rows[] = {
                { stay, 101000, "0." },         { cut, 101000, "00." },
                { cut, 75000, "0." },           { cut, 131000, "0." },
                { freeze, 101000, "00." },      { freeze, 75000, "0." },
                { kill_daemon, 101000, "00." }, { kill_daemon, 75000, "0." },
                { kill_daemon, 131000, "0." },  { cut_and_kill, 101000, "00." },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                begin_with(TIMER PINNED, "[Service]\nType=oneshot\nTimeoutStopSec=1\n[X-Fake]\n"
                                         "StartDelayMs=30000\n[X-Fleet]\nExclusive=true\n" PINNED);
                until_ms(rows[i].from_ms);
                rows[i].away(true);
                rig_run_ms(&sim.rig, 30000);
                rows[i].away(false);
                until_ms(189000);
                ck_assert_msg(streq(runs, rows[i].runs), "row %zu: %s", i, runs);
                end_with(rows[i].runs);
        }
}
END_TEST

/* The daemon stops the timer, and ends before it can report that. The lease outlasts it all, so the next
 * daemon finds a state that says that the timer has been started. */
START_TEST(test_paused_timer_and_a_new_daemon) {
        begin_with(TIMER PINNED, "[Service]\nType=oneshot\nTimeoutStopSec=1\n[X-Fleet]\n"
                                 "Exclusive=true\n" PINNED);
        until_ms(50000);
        sim_cut(&sim, 0, true);
        while (sim_copies(&sim, "a.timer") > 0)
                rig_run_ms(&sim.rig, 10);
        rig_run_ms(&sim.rig, 100);
        cut_and_kill(false);
        end_with("0.");
}
END_TEST

/* The first machine's clock is a day ahead. The second counts from its own, and is lost, too. */
START_TEST(test_stamp_from_the_future) {
        begin_until_ms(20000);
        sim.rig.env.wall_offset_us -= INT64_C(86400) * US_PER_S;
        leave();
        until_ms(30000);
        sim_stop(&sim, 0);
        sim_start(&sim, 0);
        until_ms(95000);
        sim_power_off(&sim, 1);
        end_with("0.");
}
END_TEST

START_TEST(test_global_timer_has_no_record) {
        begin_with(TIMER "Global=true\n", SERVICE "Global=true\n");
        until_ms(150000);
        ck_assert_uint_eq(strlen(runs), 4);
        ck_assert(!rig_has(&sim.rig, "job/a.timer"));
        sim_done(&sim);
}
END_TEST

/* An earlier version has started it, and left no record. */
START_TEST(test_timer_is_adopted) {
        int64_t revision;

        begin_until_ms(20000);
        rig_remove(&sim.rig, "job/a.timer");
        crash();
        until_ms(40000);
        revision = rig_revision(&sim.rig);
        until_ms(95000);
        ck_assert_int_eq(rig_revision(&sim.rig), revision);
        lose();
        end_with("1.");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_timer_fires_once,
                                       test_timer_due_while_handed_over,
                                       test_run_of_a_plain_timer_outlasts_a_move,
                                       test_run_by_hand_outlasts_a_move,
                                       test_timer_says_what_it_waits_for,
                                       test_timed_out_run_is_not_repeated,
                                       test_timer_runs_on_if_its_successor_fails,
                                       test_destroying_a_timer_waits_for_no_run,
                                       test_exclusive_timer_that_is_cut_off,
                                       test_exclusive_service_of_a_timer,
                                       test_paused_timer_and_a_new_daemon,
                                       test_service_stops_before_its_timer,
                                       test_stamp_from_the_future,
                                       test_global_timer_has_no_record,
                                       test_timer_is_adopted };

        return tests_run("agent timer", tests, ELEMENTSOF(tests));
}
