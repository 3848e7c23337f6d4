/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

/* A unit that runs here and has lost its row stops when its successor runs, and not before. The
 * test writes the records of the engine and the other machine. */

static const char successor[] = "11111111111111111111111111111111";
static const char third[] = "22222222222222222222222222222222";

static const char placed[] = "{\"generation\":3,\"machine\":\"11111111111111111111111111111111\"}";
static const char row[] = "{\"desired\":\"launched\","
                          "\"file\":\"1111111111111111111111111111111111111111\",\"generation\":3}";
static const char active[] =
        "{\"active\":\"active\",\"generation\":3,\"load\":\"loaded\",\"state\":\"launched\"}";

enum { STEP_MS = 1000 };

static void set(Sim *sim, const char *kind, const char *machine, const char *value) {
        char key[128];

        (void)snprintf(key, sizeof(key), "%s%s%s/a.service", kind, machine ? "/" : "",
                       machine ? machine : "");
        if (value)
                rig_set(&sim->rig, key, value);
        else
                rig_remove(&sim->rig, key);
        rig_run_ms(&sim->rig, STEP_MS);
}

static bool runs(const Sim *sim) {
        return fake_machine_unit_is_running(sim->machines[0].fake, "a.service");
}

/* Start the unit here, then delete its row. */
static void set_up(Sim *sim, const char *text) {
        sim_init(sim, 1, 1, true);
        rig_run_ms(&sim->rig, STEP_MS);
        sim_set_row(sim, 0, "a.service", text, JOB_STATE_LAUNCHED, 3);
        rig_run_ms(&sim->rig, STEP_MS);
        ck_assert(runs(sim));
}

static void lose_row(Sim *sim) {
        sim_remove_row(sim, 0, "a.service");
        rig_run_ms(&sim->rig, STEP_MS);
}

static void expect_gone(Sim *sim) {
        ck_assert(!runs(sim));
        rig_run_ms(&sim->rig, STEP_MS);
        ck_assert_str_eq(sim_state(sim, 0, "a.service"), "");
        ck_assert_uint_eq(agent_stats(sim->machines[0].agent).n_units, 0);
        ck_assert_uint_eq(store_stats(sim->rig.stores[sim->machines[0].client]).n_watches, 5);
        sim_done(sim);
}

/* One situation on the other machine: its records, and whether the copy here may stop. */
typedef struct Situation {
        const char *claim;
        const char *placement;
        const char *row;
        const char *state;
        bool ends;
} Situation;

static const Situation situations[] = {
        { "nobody is to run it", NULL, NULL, NULL, true },
        { "it fits nowhere", "{\"generation\":3,\"why\":\"no machine fits\"}", NULL, NULL, true },
        { "the placement cannot be read", "{", row, active, false },
        { "the successor has not begun", placed, row, NULL, false },
        { "it comes up", placed, row,
          "{\"active\":\"activating\",\"generation\":0,\"state\":\"launched\"}", false },
        { "it runs", placed, row, active, true },
        { "it reloads", placed, row,
          "{\"active\":\"reloading\",\"generation\":3,\"state\":\"launched\"}", true },
        { "it runs, and has not answered yet", placed, row,
          "{\"active\":\"active\",\"generation\":0,\"state\":\"launched\"}", true },
        { "it has run and ended well", placed, row,
          "{\"active\":\"inactive\",\"generation\":3,\"runMs\":5,\"state\":\"launched\"}", true },
        { "a condition has skipped it", placed, row,
          "{\"active\":\"inactive\",\"generation\":3,\"state\":\"launched\"}", false },
        { "it ended before it was asked", placed, row,
          "{\"active\":\"inactive\",\"generation\":2,\"state\":\"launched\"}", false },
        { "it has run and failed", placed, row,
          "{\"active\":\"failed\",\"generation\":3,\"state\":\"launched\"}", false },
        { "it cannot be loaded", placed, row,
          "{\"active\":\"inactive\",\"generation\":3,\"why\":\"no file\",\"state\":\"launched\"}",
          false },
        { "its state cannot be read", placed, row, "{\"active\":\"active\",\"state\":1}", false },
        { "its row cannot be read", placed, "{", NULL, false },
        { "it is to be loaded only", placed,
          "{\"desired\":\"loaded\",\"file\":\"1111111111111111111111111111111111111111\","
          "\"generation\":4}",
          NULL, true },
        { "it waits for us", placed,
          "{\"after\":[\"00000000000000000000000000000000\"],\"desired\":\"launched\","
          "\"file\":\"1111111111111111111111111111111111111111\",\"generation\":3}",
          NULL, true },
        { "it waits for another", placed,
          "{\"after\":[\"22222222222222222222222222222222\"],\"desired\":\"launched\","
          "\"file\":\"1111111111111111111111111111111111111111\",\"generation\":3}",
          NULL, false },
};

START_TEST(test_situations) {
        for (size_t i = 0; i < ELEMENTSOF(situations); i++) {
                const Situation *situation = &situations[i];
                Sim sim;

                set_up(&sim, "");
                if (situation->placement)
                        set(&sim, "placement", NULL, situation->placement);
                if (situation->row)
                        set(&sim, "schedule", successor, situation->row);
                if (situation->state)
                        set(&sim, "state", successor, situation->state);
                lose_row(&sim);
                rig_run_ms(&sim.rig, 60000);
                ck_assert_msg(runs(&sim) != situation->ends, "%s", situation->claim);

                /* In any situation, the unit stops when the user stops it. */
                set(&sim, "placement", NULL, NULL);
                expect_gone(&sim);
        }
}
END_TEST

/* A placement whose machine cannot be a machine ID is unreadable: the copy keeps running, and the
 * store is not queried in a loop. */
START_TEST(test_no_machine_of_that_name) {
        char name[1001], placement[1100];
        uint64_t n_answers;
        Store *store;
        Sim sim;

        memset(name, '1', sizeof(name) - 1);
        name[sizeof(name) - 1] = '\0';
        (void)snprintf(placement, sizeof(placement), "{\"generation\":3,\"machine\":\"%s\"}", name);
        set_up(&sim, "");
        set(&sim, "placement", NULL, placement);
        lose_row(&sim);
        store = sim.rig.stores[sim.machines[0].client];
        n_answers = store_answers(store);
        rig_run_ms(&sim.rig, 10000);
        ck_assert_uint_le(store_answers(store) - n_answers, 10);
        ck_assert(runs(&sim));
        set(&sim, "placement", NULL, NULL);
        expect_gone(&sim);
}
END_TEST

/* The successor starts step by step, after a first failure; the state here says what the unit waits
 * for. */
START_TEST(test_step_by_step) {
        Sim sim;

        set_up(&sim, "");
        set(&sim, "placement", NULL, placed);
        set(&sim, "schedule", successor, row);
        lose_row(&sim);
        sim_wait_state(&sim, 0, "a.service", "runs on: machine 11111111 does not run it yet",
                       STEP_MS);
        set(&sim, "state", successor,
            "{\"active\":\"activating\",\"generation\":0,\"state\":\"launched\"}");
        set(&sim, "state", successor,
            "{\"active\":\"failed\",\"generation\":3,\"why\":\"it "
            "failed\",\"state\":\"launched\"}");
        sim_wait_state(&sim, 0, "a.service", "runs on: machine 11111111 cannot run it", STEP_MS);
        rig_run_ms(&sim.rig, 60000);
        ck_assert(runs(&sim));
        set(&sim, "state", successor, active);
        expect_gone(&sim);
}
END_TEST

/* The successor has been up for `age_s` by its own clock. */
static void set_run(Sim *sim, unsigned age_s, const char *members) {
        const uint64_t now_s = env_wall_us(loop_env(sim->rig.loop)) / US_PER_S;
        char value[256];

        (void)snprintf(value, sizeof(value), "{%s\"since\":%u,%s", members, (unsigned)now_s - age_s,
                       active + 1);
        set(sim, "state", successor, value);
}

START_TEST(test_a_successor_must_keep_running) {
        static const struct {
                unsigned age_s;
                const char *members;
                uint64_t kept_ms;
        } successors[] = {
                { 0, "", 20000 },
                { 0, "\"fell\":\"x\",\"restarts\":1,\"runMs\":30000,", 60000 },
                { 0, "\"fell\":\"x\",\"restarts\":1,\"runMs\":9000000,", 300000 },
                { 3600, "\"fell\":\"x\",\"restarts\":1,\"runMs\":30000,", 10000 },
        };

        for (size_t i = 0; i < ELEMENTSOF(successors); i++) {
                Sim sim;

                set_up(&sim, "[X-Fleet]\nHealthyFor=20s\n");
                set(&sim, "placement", NULL, placed);
                set(&sim, "schedule", successor, row);
                lose_row(&sim);
                set_run(&sim, successors[i].age_s, successors[i].members);
                rig_run_ms(&sim.rig, successors[i].kept_ms - 2000);
                ck_assert_msg(runs(&sim), "successor %zu", i);
                rig_run_ms(&sim.rig, 3000);
                ck_assert_msg(!runs(&sim), "successor %zu", i);
                expect_gone(&sim);
        }
}
END_TEST

/* A report may find it up, or inactive just before its restart. */
START_TEST(test_a_successor_that_keeps_crashing_or_fails_its_check) {
        Sim sim;

        set_up(&sim, "");
        set(&sim, "placement", NULL, placed);
        set(&sim, "schedule", successor, row);
        lose_row(&sim);
        for (unsigned n = 1; n < 20; n++) {
                char members[64];

                (void)snprintf(members, sizeof(members), "\"fell\":\"x\",\"restarts\":%u,", n);
                set_run(&sim, 0, members);
                rig_run_ms(&sim.rig, 4000);
        }
        set(&sim, "state", successor,
            "{\"active\":\"inactive\",\"fell\":\"x\",\"generation\":3,\"state\":\"launched\"}");
        rig_run_ms(&sim.rig, 1000);
        set(&sim, "state", successor,
            "{\"active\":\"inactive\",\"stopped\":true,\"generation\":3,\"state\":\"launched\"}");
        rig_run_ms(&sim.rig, 1000);
        set_run(&sim, 3600, "\"why\":\"its check fails\",");
        rig_run_ms(&sim.rig, 60000);
        ck_assert(runs(&sim));
        set_run(&sim, 3600, "");
        expect_gone(&sim);
}
END_TEST

/* The successor's machine is lost, and another gets the unit; then this one gets it back. */
START_TEST(test_another_successor) {
        Sim sim;

        set_up(&sim, "");
        set(&sim, "placement", NULL, placed);
        set(&sim, "schedule", successor, row);
        lose_row(&sim);
        set(&sim, "placement", NULL,
            "{\"generation\":3,\"machine\":\"22222222222222222222222222222222\"}");
        sim_wait_state(&sim, 0, "a.service", "machine 22222222 does not run it yet", STEP_MS);
        set(&sim, "state", successor, active);
        ck_assert(runs(&sim));
        set(&sim, "placement", NULL,
            "{\"generation\":3,\"machine\":\"00000000000000000000000000000000\"}");
        set(&sim, "state", third, active);
        ck_assert(runs(&sim));
        sim_set_row(&sim, 0, "a.service", "", JOB_STATE_LAUNCHED, 3);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(runs(&sim));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "a.service"), 1);
        ck_assert_ptr_null(strstr(sim_state(&sim, 0, "a.service"), "waits"));

        /* Records from the first placement do not count for the second. */
        set(&sim, "placement", NULL, placed);
        set(&sim, "state", successor, NULL);
        lose_row(&sim);
        ck_assert(runs(&sim));
        set(&sim, "state", successor, active);
        expect_gone(&sim);
}
END_TEST

/* A copy here that hangs while starting stops once its successor has come as far. One that exits
 * meanwhile is unloaded. */
START_TEST(test_copies_that_are_not_up) {
        Sim sim;

        set_up(&sim, "[X-Fake]\nHang=yes\n");
        set(&sim, "placement", NULL, placed);
        set(&sim, "schedule", successor, row);
        lose_row(&sim);
        ck_assert(runs(&sim));
        set(&sim, "state", successor,
            "{\"active\":\"activating\",\"generation\":0,\"state\":\"launched\"}");
        expect_gone(&sim);

        set_up(&sim, "");
        set(&sim, "placement", NULL, placed);
        set(&sim, "schedule", successor, row);
        lose_row(&sim);
        fake_machine_unit_exit(sim.machines[0].fake, "a.service", true);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_gone(&sim);
}
END_TEST

/* While the store is unreachable, the unit keeps running. A restarted daemon comes to the same
 * result. */
START_TEST(test_cut_off_and_restarted) {
        Sim sim;

        set_up(&sim, "");
        set(&sim, "placement", NULL, placed);
        set(&sim, "schedule", successor, row);
        sim_cut(&sim, 0, true);
        lose_row(&sim);
        set(&sim, "state", successor, active);
        rig_run_ms(&sim.rig, 600000);
        ck_assert(runs(&sim));
        set(&sim, "state", successor, NULL);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 10000);
        ck_assert(runs(&sim));
        sim_stop(&sim, 0);
        rig_run_ms(&sim.rig, STEP_MS);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 10000);
        ck_assert(runs(&sim));
        set(&sim, "state", successor, active);
        expect_gone(&sim);
}
END_TEST

/* Every allocation fails once: the unit still keeps running until its successor does, and then
 * stops. */
START_TEST(test_handover_survives_oom) {
        bool has_failed = true;
        size_t n = 0;

        for (; has_failed; n++) {
                Sim sim;

                set_up(&sim, "");
                set(&sim, "placement", NULL, placed);
                set(&sim, "schedule", successor, row);
                sim_remove_row(&sim, 0, "a.service");
                fault_arm(n);
                rig_run_ms(&sim.rig, STEP_MS);
                has_failed = fault_disarm();
                rig_run_ms(&sim.rig, 60000);
                ck_assert(runs(&sim));
                set(&sim, "state", successor, active);
                rig_run_ms(&sim.rig, 60000);
                expect_gone(&sim);
        }
        ck_assert_uint_gt(n, 10);
}
END_TEST

/* A leader that has written the row since the machine joined knows of the machine. */
START_TEST(test_no_wait_for_a_row_that_was_removed_on_purpose) {
        Sim sim;

        set_up(&sim, "");
        rig_set_unit(&sim.rig, "a.service", "", JOB_STATE_LAUNCHED, 3);
        lose_row(&sim);
        expect_gone(&sim);
}
END_TEST

/* For 30 s after joining, a unit that is to run waits for the leader to write its row again. */
START_TEST(test_wait_for_a_row_has_an_end) {
        for (int is_destroyed = 0; is_destroyed < 2; is_destroyed++) {
                Sim sim;

                set_up(&sim, "");
                rig_set_unit(&sim.rig, "a.service", "", JOB_STATE_LAUNCHED, 3);
                sim_crash(&sim, 0);
                sim_remove_row(&sim, 0, "a.service");
                rig_run_ms(&sim.rig, 60000);
                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, is_destroyed ? STEP_MS : 29500);
                ck_assert(runs(&sim));
                if (is_destroyed)
                        rig_remove(&sim.rig, "unit/a.service");
                rig_run_ms(&sim.rig, STEP_MS);
                expect_gone(&sim);
        }
}
END_TEST

/* An Exclusive successor cannot start before the copy here has ended. */
START_TEST(test_exclusive_successor) {
        Sim sim;

        set_up(&sim, "");
        set(&sim, "placement", NULL, placed);
        set(&sim, "schedule", successor,
            "{\"desired\":\"launched\",\"exclusive\":5,\"file\":"
            "\"1111111111111111111111111111111111111111\",\"generation\":3}");
        lose_row(&sim);
        expect_gone(&sim);
}
END_TEST

/* While the machine is cut off during a drain, the successor is up for a moment, and then fails. */
START_TEST(test_replayed_state_stops_nothing) {
        char value[128];
        Sim sim;

        set_up(&sim, "");
        (void)snprintf(value, sizeof(value), "{\"from\":\"%s\",%s", sim.machines[0].id, placed + 1);
        set(&sim, "placement", NULL, value);
        set(&sim, "schedule", successor, row);
        lose_row(&sim);
        sim_cut(&sim, 0, true);
        set(&sim, "state", successor, active);
        set(&sim, "state", successor,
            "{\"active\":\"failed\",\"generation\":3,\"load\":\"loaded\",\"state\":\"launched\"}");
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 5 * STEP_MS);
        ck_assert(runs(&sim));

        set(&sim, "state", successor, active);
        expect_gone(&sim);
}
END_TEST

START_TEST(test_ordered_move) {
        static const char oneshot[] = "[Service]\nType=oneshot\nRemainAfterExit=yes\n";
        static const struct {
                const char *text;
                unsigned healthy_ms;
                const char *state;
                const char *waits; /* NULL = the copy here stops */
        } moves[] = {
                { "", 2000, "\"active\":\"active\",\"generation\":3", NULL },
                { "", 2000, "\"active\":\"active\",\"generation\":0", "does not run it yet" },
                { "", 2000, "\"active\":\"inactive\",\"generation\":0", "does not run it yet" },
                { "", 2000, "\"active\":\"active\",\"generation\":3,\"provisional\":true",
                  "healthy period" },
                { "", 2000, "\"active\":\"active\",\"generation\":3,\"fell\":\"x\"",
                  "cannot run it" },
                { "", 2000, "\"active\":\"inactive\",\"generation\":3", "cannot run it" },
                { "", 0, "\"active\":\"inactive\",\"generation\":3", NULL },
                { oneshot, 2000, "\"active\":\"inactive\",\"generation\":3", NULL },
                { oneshot, 2000, "\"active\":\"failed\",\"generation\":3", "cannot run it" },
        };

        for (size_t i = 0; i < ELEMENTSOF(moves); i++) {
                char value[256];
                Sim sim;

                set_up(&sim, moves[i].text);
                (void)snprintf(value, sizeof(value), "{\"from\":\"%s\",%s", sim.machines[0].id,
                               placed + 1);
                set(&sim, "placement", NULL, value);
                (void)snprintf(value, sizeof(value), "{\"healthyMs\":%u,%s", moves[i].healthy_ms,
                               row + 1);
                set(&sim, "schedule", successor, value);
                (void)snprintf(value, sizeof(value), "{%s,\"state\":\"launched\"}", moves[i].state);
                set(&sim, "state", successor, value);
                lose_row(&sim);
                ck_assert_msg(runs(&sim) == (moves[i].waits != NULL), "move %zu", i);
                if (moves[i].waits)
                        sim_wait_state(&sim, 0, "a.service", moves[i].waits, STEP_MS);
                sim_done(&sim);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_situations,
                test_no_machine_of_that_name,
                test_step_by_step,
                test_a_successor_must_keep_running,
                test_a_successor_that_keeps_crashing_or_fails_its_check,
                test_another_successor,
                test_copies_that_are_not_up,
                test_cut_off_and_restarted,
                test_handover_survives_oom,
                test_no_wait_for_a_row_that_was_removed_on_purpose,
                test_wait_for_a_row_has_an_end,
                test_exclusive_successor,
                test_replayed_state_stops_nothing,
                test_ordered_move,
        };

        return tests_run("agent handover", tests, ELEMENTSOF(tests));
}
