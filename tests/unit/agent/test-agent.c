/* SPDX-License-Identifier: Apache-2.0 */

/* One machine's agent carries out the requests for plain services. The tests write the schedule. */

#include <stdio.h>

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const JobState LAUNCHED = JOB_STATE_LAUNCHED, LOADED = JOB_STATE_LOADED;

static const char plain[] = "[Service]\nExecStart=/bin/true\n";
static const char changed[] = "[Service]\nExecStart=/bin/false\n[X-Fake]\nStopDelayMs=300\n";

/* Load, launch, stop, launch, remove: each request ends with its generation in the state. */
START_TEST(test_life_of_a_unit_in_the_agent) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LOADED, 1);
        ck_assert(!is_active(&sim, "a.service"));
        expect_state(&sim, "a.service", "\"active\":\"inactive\",\"generation\":1");
        expect_state(&sim, "a.service", "\"state\":\"loaded\"");
        set_row(&sim, "a.service", plain, LAUNCHED, 2);
        ck_assert(is_active(&sim, "a.service"));
        expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":2");
        expect_state(&sim, "a.service", "\"state\":\"launched\",\"sub\":\"running\"");
        set_row(&sim, "a.service", plain, LOADED, 3);
        ck_assert(!is_active(&sim, "a.service"));
        expect_state(&sim, "a.service", "\"active\":\"inactive\",\"generation\":3");
        set_row(&sim, "a.service", plain, LAUNCHED, 4);
        ck_assert(is_active(&sim, "a.service"));
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 2);

        sim_remove_row(&sim, 0, "a.service");
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert_str_eq(sim_state(&sim, 0, "a.service"), "");
        ck_assert_ptr_null(host_find(sim.machines[0].host, "a.service"));
        ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_units, 0);
        ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_failures, 0);
        sim_done(&sim);
}
END_TEST

/* Changed content: the old copy stops completely before the new one starts. */
START_TEST(test_agent_replace) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", changed, LAUNCHED, 1);
        ck_assert(is_active(&sim, "a.service"));
        sim_set_row(&sim, 0, "a.service", plain, LAUNCHED, 2);
        rig_run_ms(&sim.rig, 200);
        ck_assert(!is_active(&sim, "a.service"));
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 1);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(is_active(&sim, "a.service"));
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 2);
        expect_state(&sim, "a.service", "\"generation\":2");
        ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_actions, 6);
        sim_done(&sim);
}
END_TEST

/* A change that a running unit takes over needs no restart. */
START_TEST(test_replace_in_place) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", "[Service]\nMemoryMax=1G\n", LAUNCHED, 1);
        set_row(&sim, "a.service", "[Service]\nMemoryMax=2G\n", LAUNCHED, 2);
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 1);
        ck_assert(is_active(&sim, "a.service"));
        expect_state(&sim, "a.service", "\"generation\":2");
        expect_state(&sim, "a.service", "\"state\":\"launched\"");

        /* The machine has the new file: a restart uses it. */
        set_row(&sim, "a.service", "[Service]\nMemoryMax=2G\n", JOB_STATE_LOADED, 3);
        set_row(&sim, "a.service", "[Service]\nMemoryMax=2G\n", LAUNCHED, 4);
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 2);
        sim_done(&sim);
}
END_TEST

/* A user whose stop fails is told, and a unit that shall leave is tried again. */
START_TEST(test_cannot_be_stopped) {
        static const char busy[] = "[X-Fake]\nStay=yes\n";
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", busy, LAUNCHED, 1);
        set_row(&sim, "a.service", busy, JOB_STATE_LOADED, 2);
        expect_state(&sim, "a.service", "\"generation\":2");
        expect_state(&sim, "a.service", "\"state\":\"launched\"");
        expect_state(&sim, "a.service", "the unit is busy");
        ck_assert(!strstr(sim_state(&sim, 0, "a.service"), "stuck"));

        sim_remove_row(&sim, 0, "a.service");
        rig_run_ms(&sim.rig, STEP_MS);
        expect_state(&sim, "a.service", "\"stuck\":true");
        expect_state(&sim, "a.service", "the unit is busy");
        fake_machine_unit_exit(sim.machines[0].fake, "a.service", true);
        rig_run_ms(&sim.rig, 2 * STEP_MS);
        ck_assert_str_eq(sim_state(&sim, 0, "a.service"), "");
        sim_done(&sim);
}
END_TEST

/* A failed request ends with the reason and its generation in the state. It is not retried, but a
 * new request is carried out. */
START_TEST(test_agent_failures) {
        static const struct {
                const char *text; /* NULL: the file is missing; "": broken */
                const char *why;
                const char *state;
        } rows[] = {
                { "[X-Fake]\nFail=yes\n", "the start job failed", "\"state\":\"launched\"" },
                { "[X-Fake]\nBad=yes\n", "bad-setting", "\"state\":\"" },
                { NULL, "missing in the store", "\"load\":\"not-found\",\"state\":\"inactive\"" },
                { "", "broken", "\"load\":\"not-found\",\"state\":\"inactive\"" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                uint64_t n_actions;
                char key[64], hash[UNIT_HASH_BYTES];
                Sim sim;

                set_up(&sim);
                if (rows[i].text && *rows[i].text)
                        sim_set_row(&sim, 0, "a.service", rows[i].text, LAUNCHED, 1);
                else {
                        unit_text_hash("x", 1, hash);
                        (void)snprintf(key, sizeof(key), "file/%s", hash);
                        rig_set(&sim.rig, key, rows[i].text ? "y" : "x");
                        sim_set_row(&sim, 0, "a.service", "x", LAUNCHED, 1);
                        if (!rows[i].text)
                                rig_remove(&sim.rig, key);
                }
                rig_run_ms(&sim.rig, STEP_MS);
                expect_state(&sim, "a.service", rows[i].why);
                expect_state(&sim, "a.service", rows[i].state);
                expect_state(&sim, "a.service", "\"generation\":1");
                ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_failures, 1);

                n_actions = agent_stats(sim.machines[0].agent).n_actions;
                rig_run_ms(&sim.rig, 600 * 1000);
                ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_actions, n_actions);

                set_row(&sim, "a.service", plain, LAUNCHED, 2);
                ck_assert(is_active(&sim, "a.service"));
                expect_state(&sim, "a.service", "\"generation\":2");
                ck_assert_ptr_null(strstr(sim_state(&sim, 0, "a.service"), "why"));
                sim_done(&sim);
        }
}
END_TEST

/* A unit that fails does not delay others. */
START_TEST(test_others_are_not_held_up) {
        Sim sim;

        set_up(&sim);
        sim_set_row(&sim, 0, "bad.service", "[X-Fake]\nBad=yes\n", LAUNCHED, 1);
        sim_set_row(&sim, 0, "fails.service", "[X-Fake]\nFail=yes\n", LAUNCHED, 1);
        sim_set_row(&sim, 0, "hangs.service", "[X-Fake]\nHang=yes\n", LAUNCHED, 1);
        rig_set(&sim.rig, "schedule/00000000000000000000000000000000/broken.service", "{");
        set_row(&sim, "z.service", plain, LAUNCHED, 1);
        ck_assert(is_active(&sim, "z.service"));
        expect_state(&sim, "z.service", "\"active\":\"active\"");
        expect_state(&sim, "hangs.service", "\"active\":\"activating\",\"generation\":0");
        sim_done(&sim);
}
END_TEST

/* A unit that died stays dead until a new request, which starts it again whether or not its content
 * changed. */
START_TEST(test_revive) {
        for (int clean = 0; clean < 2; clean++) {
                Sim sim;

                set_up(&sim);
                set_row(&sim, "a.service", plain, LAUNCHED, 1);
                fake_machine_unit_exit(sim.machines[0].fake, "a.service", clean);
                rig_run_ms(&sim.rig, 60000);
                ck_assert(!is_active(&sim, "a.service"));
                expect_state(&sim, "a.service",
                             clean ? "\"active\":\"inactive\"" : "\"active\":\"failed\"");
                set_row(&sim, "a.service", plain, LAUNCHED, 2);
                ck_assert(is_active(&sim, "a.service"));
                ck_assert_uint_eq(n_starts(&sim, "a.service"), 2);
                sim_done(&sim);
        }
}
END_TEST

/* A oneshot that exits successfully fulfils its request. */
START_TEST(test_oneshot) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", "[X-Fake]\nOneshot=yes\n", LAUNCHED, 1);
        rig_run_ms(&sim.rig, 60000);
        expect_state(&sim, "a.service", "\"active\":\"inactive\",\"generation\":1");
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 1);
        sim_done(&sim);
}
END_TEST

/* A start that never ends is cancelled by a request that undoes it: stop, destroy, other
 * content. */
START_TEST(test_hanging_start) {
        for (int way = 0; way < 3; way++) {
                Sim sim;

                set_up(&sim);
                set_row(&sim, "a.service", "[X-Fake]\nHang=yes\n", LAUNCHED, 1);
                rig_run_ms(&sim.rig, 600 * 1000);
                ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_busy, 1);
                expect_state(&sim, "a.service", "\"active\":\"activating\",\"generation\":0");
                if (way == 0)
                        set_row(&sim, "a.service", "[X-Fake]\nHang=yes\n", LOADED, 2);
                else if (way == 1)
                        sim_remove_row(&sim, 0, "a.service");
                else
                        set_row(&sim, "a.service", plain, LAUNCHED, 2);
                rig_run_ms(&sim.rig, STEP_MS);
                ck_assert_uint_eq(agent_stats(sim.machines[0].agent).n_busy, 0);
                ck_assert_int_eq(is_active(&sim, "a.service"), way == 2);
                if (way == 1)
                        ck_assert_str_eq(sim_state(&sim, 0, "a.service"), "");
                else
                        expect_state(&sim, "a.service", "\"generation\":2");
                sim_done(&sim);
        }
}
END_TEST

/* A row is deleted and returns with the same request while the unit is being stopped: the request
 * is carried out again. */
START_TEST(test_row_comes_back) {
        static const uint64_t after_ms[] = { 1, 5, 50, 200, 305, 310, 320, 1000 };

        for (size_t i = 0; i < ELEMENTSOF(after_ms); i++) {
                Sim sim;

                set_up(&sim);
                set_row(&sim, "a.service", changed, LAUNCHED, 1);
                sim_remove_row(&sim, 0, "a.service");
                rig_run_ms(&sim.rig, after_ms[i]);
                set_row(&sim, "a.service", changed, LAUNCHED, 1);
                ck_assert_msg(is_active(&sim, "a.service"), "back after %llu ms",
                              (unsigned long long)after_ms[i]);
                expect_state(&sim, "a.service", "\"active\":\"active\",\"generation\":1");
                sim_done(&sim);
        }
}
END_TEST

/* A row that cannot be parsed leaves the unit alone, and so does its repair. */
START_TEST(test_bad_row) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        rig_set(&sim.rig, "schedule/00000000000000000000000000000000/a.service", "{");
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(is_active(&sim, "a.service"));
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        ck_assert_uint_eq(sim.machines[0].n_changes, 1);
        set_row(&sim, "a.service", plain, LOADED, 2);
        ck_assert(!is_active(&sim, "a.service"));
        sim_done(&sim);
}
END_TEST

/* A program that fails each time systemd starts it looks well in between. Its start has failed all the
 * same, until it keeps running. */
START_TEST(test_a_start_fails_again_and_again) {
        static const char dies[] = "[X-Fake]\nDies=yes\nReturns=yes\n";
        const char *state;
        Sim sim;

        set_up(&sim);
        sim_set_row(&sim, 0, "a.service", dies, LAUNCHED, 1);
        for (int i = 0; i < 300; i++) {
                rig_run_ms(&sim.rig, 10);
                state = sim_state(&sim, 0, "a.service");
                if (strstr(state, "\"generation\":1"))
                        ck_assert_msg(strstr(state, "\"why\":"), "%s", state);
        }
        expect_state(&sim, "a.service", "\"active\":\"failed\"");

        /* So has a start that comes while it looks well. */
        sim_set_row(&sim, 0, "a.service", dies, LAUNCHED, 2);
        rig_run_ms(&sim.rig, 50);
        while (!fake_machine_unit_is_active(sim.machines[0].fake, "a.service"))
                rig_run_ms(&sim.rig, 1);
        sim_set_row(&sim, 0, "a.service", dies, LAUNCHED, 3);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_state(&sim, "a.service", "\"generation\":3");
        expect_state(&sim, "a.service", "\"why\":");
        rig_run_ms(&sim.rig, 3000);

        fake_machine_unit_revive(sim.machines[0].fake, "a.service");
        rig_run_ms(&sim.rig, 1500);
        expect_state(&sim, "a.service", "\"why\":");
        rig_run_ms(&sim.rig, 1500);
        ck_assert_ptr_null(strstr(sim_state(&sim, 0, "a.service"), "\"why\":"));
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_life_of_a_unit_in_the_agent,
                test_agent_replace,
                test_replace_in_place,
                test_cannot_be_stopped,
                test_agent_failures,
                test_others_are_not_held_up,
                test_revive,
                test_oneshot,
                test_hanging_start,
                test_row_comes_back,
                test_bad_row,
                test_a_start_fails_again_and_again,
        };

        return tests_run("agent", tests, ELEMENTSOF(tests));
}
