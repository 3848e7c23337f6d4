/* SPDX-License-Identifier: Apache-2.0 */

/* Sockets and the services that they start. */

#include <string.h>

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char name[] = "a.service", once[] = "\"healthyMs\":3000,\"startOnce\":true,";
static const char old_text[] = "[Service]\nUser=old\n", new_text[] = "[Service]\nUser=new\n";
static const char old_socket[] = "[Socket]\nListenStream=1\n",
                  new_socket[] = "[Socket]\nListenStream=2\n";

static char changes[64];

/* Notes what comes up (upper case) or goes down: s for the socket, v for its service. */
static void on_change(const char *unit, bool is_up, void *) {
        const char *letters = streq(unit, name) ? "vV" : "sS";

        ck_assert_uint_lt(strlen(changes), sizeof(changes) - 1);
        changes[strlen(changes)] = letters[is_up];
}

static void note_changes(Sim *sim) {
        memset(changes, 0, sizeof(changes));
        fake_machine_set_observer(sim->machines[0].fake, on_change, NULL);
}

static void listen_and_run(Sim *sim, JobState desired) {
        set_row(sim, name, old_text, JOB_STATE_LOADED, 1);
        set_row(sim, "a.socket", old_socket, JOB_STATE_LAUNCHED, 1);
        set_row(sim, name, old_text, desired, 2);
        fake_machine_unit_revive(sim->machines[0].fake, name);
        rig_run_ms(&sim->rig, STEP_MS);
        note_changes(sim);
}

START_TEST(test_started_once) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LOADED, 1, "");
        fake_machine_unit_revive(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, STEP_MS);
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 2, once);
        expect_state(&sim, name, "\"generation\":2");
        expect_state(&sim, name, "provisional");
        expect_state(&sim, name, "\"state\":\"loaded\"");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 3, once);
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 3, "");
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5000);
        ck_assert(is_active(&sim, name));
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_start_fails) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, "[X-Fake]\nDies=yes\n", JOB_STATE_LOADED, 1, once);
        expect_state(&sim, name, "the start job failed");
        expect_state(&sim, name, "\"state\":\"loaded\"");
        set_row_with(&sim, name, old_text, JOB_STATE_LOADED, 2, once);
        expect_no_state(&sim, name, "why");
        ck_assert(is_active(&sim, name));
        sim_done(&sim);
}
END_TEST

START_TEST(test_constant_connections) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, name, old_text, JOB_STATE_LOADED, 1, "");
        note_changes(&sim);
        put_row(&sim, name, new_text, JOB_STATE_LOADED, 2, once);
        for (unsigned i = 0; i < 1000; i++) {
                if (!fake_machine_unit_is_running(sim.machines[0].fake, name))
                        fake_machine_unit_revive(sim.machines[0].fake, name);
                rig_run_ms(&sim.rig, 1);
        }
        expect_state(&sim, name, "\"generation\":2");
        /* The first copy, the one that came between stop and load, and the new one. */
        ck_assert_str_eq(changes, "VvVvV");
        sim_done(&sim);
}
END_TEST

START_TEST(test_changed_socket) {
        Sim sim;

        set_up(&sim);
        listen_and_run(&sim, JOB_STATE_LOADED);
        set_row(&sim, "a.socket", new_socket, JOB_STATE_LAUNCHED, 2);
        ck_assert_str_eq(changes, "svS");
        expect_state(&sim, "a.socket", "\"generation\":2");
        expect_state(&sim, name, "\"generation\":2");
        sim_done(&sim);
}
END_TEST

START_TEST(test_launched_service_returns) {
        Sim sim;

        set_up(&sim);
        listen_and_run(&sim, JOB_STATE_LAUNCHED);
        set_row(&sim, "a.socket", new_socket, JOB_STATE_LAUNCHED, 2);
        ck_assert_str_eq(changes, "svSV");
        expect_state(&sim, name, "\"generation\":2");
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_start_of_the_socket_does_not_end_the_healthy_period) {
        Sim sim;

        set_up(&sim);
        listen_and_run(&sim, JOB_STATE_LOADED);
        set_row_with(&sim, name, new_text, JOB_STATE_LOADED, 3, once);
        note_changes(&sim);
        set_row(&sim, "a.socket", new_socket, JOB_STATE_LAUNCHED, 2);
        ck_assert_str_eq(changes, "svSV");
        expect_state(&sim, name, "provisional");
        sim_done(&sim);
}
END_TEST

START_TEST(test_restarted_socket) {
        Sim sim;

        set_up(&sim);
        listen_and_run(&sim, JOB_STATE_LOADED);
        set_row_with(&sim, "a.socket", old_socket, JOB_STATE_LAUNCHED, 2, "\"restart\":2,");
        ck_assert_str_eq(changes, "svS");
        sim_done(&sim);
}
END_TEST

START_TEST(test_service_returns_after_a_failure) {
        Sim sim;

        set_up(&sim);
        listen_and_run(&sim, JOB_STATE_LAUNCHED);
        set_row(&sim, "a.socket", "[Socket]\nListenStream=2\n[X-Fake]\nFail=yes\n",
                JOB_STATE_LAUNCHED, 2);
        ck_assert_str_eq(changes, "svV");
        sim_done(&sim);
}
END_TEST

START_TEST(test_accepting_socket) {
        Sim sim;

        set_up(&sim);
        listen_and_run(&sim, JOB_STATE_LOADED);
        set_row(&sim, "a.socket", "[Socket]\nListenStream=2\nAccept=yes\n", JOB_STATE_LAUNCHED, 2);
        ck_assert_str_eq(changes, "sS");
        sim_done(&sim);
}
END_TEST

/* A client comes while the service may not run, and the socket fails. */
START_TEST(test_exclusive_service_returns) {
        Sim sim;

        sim_init(&sim, 1, 1, false);
        sim_submit(&sim, name, "[Service]\nTimeoutStopSec=1\n[X-Fleet]\nExclusive=true\n",
                   JOB_STATE_LOADED);
        sim_submit(&sim, "a.socket", old_socket, JOB_STATE_LAUNCHED);
        sim_wait_copies(&sim, "a.socket", 1, 10000);
        sim_cut(&sim, 0, true);
        rig_run_ms(&sim.rig, SIM_TTL_S * 1000);
        fake_machine_unit_exit(sim.machines[0].fake, "a.socket", false);
        sim_cut(&sim, 0, false);
        sim_wait_copies(&sim, "a.socket", 1, 30000);
        ck_assert(fake_machine_trigger(sim.machines[0].fake, "a.socket"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_start_waits_for_a_port_that_is_given_up) {
        static const char slow[] = "[Socket]\nListenStream=1\n[X-Fake]\nStopDelayMs=5000\n";
        Sim sim;

        set_up(&sim);
        put_row(&sim, name, old_text, JOB_STATE_LOADED, 1, "");
        put_row(&sim, "b.service", old_text, JOB_STATE_LOADED, 1, "");
        put_row(&sim, "c.service", old_text, JOB_STATE_LOADED, 1, "");
        set_row(&sim, "a.socket", slow, JOB_STATE_LAUNCHED, 1);
        put_row(&sim, "a.socket", slow, JOB_STATE_LOADED, 2, "");
        put_row(&sim, "c.socket", new_socket, JOB_STATE_LAUNCHED, 1, "");
        set_row(&sim, "b.socket", old_socket, JOB_STATE_LAUNCHED, 1);
        ck_assert(is_active(&sim, "c.socket"));
        ck_assert_uint_eq(n_starts(&sim, "b.socket"), 0);
        expect_state(&sim, "b.socket", "waits for another unit to give up its port");
        rig_run_ms(&sim.rig, 6000);
        ck_assert(is_active(&sim, "b.socket"));
        expect_no_state(&sim, "b.socket", "waits");
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_exclusive_service_returns,
                test_started_once,
                test_start_fails,
                test_constant_connections,
                test_changed_socket,
                test_launched_service_returns,
                test_a_start_of_the_socket_does_not_end_the_healthy_period,
                test_restarted_socket,
                test_service_returns_after_a_failure,
                test_accepting_socket,
                test_start_waits_for_a_port_that_is_given_up,
        };

        return tests_run("agent socket", tests, ELEMENTSOF(tests));
}
