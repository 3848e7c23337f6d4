/* SPDX-License-Identifier: Apache-2.0 */

/* A unit that is up is announced, and passes, only once its ports or its container's check say so. */

#include "lib/model/health.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

#define WEB "[Service]\nExecStart=/bin/a\nTimeoutStartSec=20\n[X-Fleet]\nPort=80 81 53/udp\n"

static const char name[] = "a.service", watched[] = "\"healthyMs\":2000,",
                  endpoint[] = "\"endpoint\"";
static Sim sim;

static void listen_on(uint16_t port, HostListening where) {
        fake_machine_set_listening(sim.machines[0].fake, port, where);
        rig_run_ms(&sim.rig, STEP_MS);
}

static void set_up_closed(void) {
        set_up(&sim);
        listen_on(80, HOST_LISTENING_NOWHERE);
        listen_on(81, HOST_LISTENING_NOWHERE);
        listen_on(53, HOST_LISTENING_NOWHERE);
}

static void expect_passed(const char *unit) {
        rig_run_ms(&sim.rig, 3000);
        expect_no_state(&sim, unit, "provisional");
        expect_no_state(&sim, unit, "unready");
        expect_no_state(&sim, unit, "why");
        expect_no_state(&sim, unit, "waits");
}

START_TEST(test_one_port_announces_and_all_pass) {
        set_up_closed();
        set_row_with(&sim, name, WEB, JOB_STATE_LAUNCHED, 1, watched);
        expect_no_state(&sim, name, "waits");
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, name, "waits for its program to listen on port 80");
        expect_no_state(&sim, name, endpoint);

        listen_on(80, HOST_LISTENING_OUTSIDE);
        expect_state(&sim, name, endpoint);
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, name, "listen on port 81");

        /* The period counts from here. */
        listen_on(81, HOST_LISTENING_OUTSIDE);
        expect_state(&sim, name, "provisional");
        expect_passed(name);
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_port_that_closes_in_the_period_fails_it) {
        set_up(&sim);
        set_row_with(&sim, name, WEB, JOB_STATE_LAUNCHED, 1, watched);
        listen_on(81, HOST_LISTENING_NOWHERE);
        rig_run_ms(&sim.rig, 15000);
        expect_state(&sim, name, "provisional");
        expect_no_state(&sim, name, "why");
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, name, "it did not listen on port 81 in time");
        ck_assert_uint_eq(n_starts(&sim, name), 1);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_plain_start_neither_waits_nor_fails) {
        set_up_closed();
        set_row(&sim, name, WEB, JOB_STATE_LAUNCHED, 1);
        expect_state(&sim, name, "\"generation\":1");
        rig_run_ms(&sim.rig, 25000);
        expect_state(&sim, name, "unready");
        expect_no_state(&sim, name, "why");
        expect_no_state(&sim, name, endpoint);

        /* Units on its machine may use it, so WaitFor= does not hold them back. */
        listen_on(80, HOST_LISTENING_LOOPBACK);
        expect_no_state(&sim, name, "unready");
        expect_no_state(&sim, name, endpoint);
        listen_on(80, HOST_LISTENING_OUTSIDE);
        expect_state(&sim, name, endpoint);

        listen_on(80, HOST_LISTENING_NOWHERE);
        fake_machine_unit_fall(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, STEP_MS);
        fake_machine_unit_revive(sim.machines[0].fake, name);
        rig_run_ms(&sim.rig, STEP_MS);
        expect_no_state(&sim, name, endpoint);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_file_turns_the_port_check_off) {
        set_up_closed();
        set_row_with(&sim, name, WEB "PortCheck=false\n", JOB_STATE_LAUNCHED, 1, watched);
        expect_state(&sim, name, endpoint);
        expect_passed(name);
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_next_daemon_withdraws_no_announced_run) {
        set_up(&sim);
        set_row(&sim, name, WEB, JOB_STATE_LAUNCHED, 1);
        sim_crash(&sim, 0);
        fake_machine_set_listening(sim.machines[0].fake, 80, HOST_LISTENING_NOWHERE);
        fake_machine_set_listening(sim.machines[0].fake, 81, HOST_LISTENING_NOWHERE);
        sim_start(&sim, 0);
        for (unsigned i = 0; i < 3000; i++) {
                rig_run_ms(&sim.rig, 10);
                expect_state(&sim, name, endpoint);
        }
        expect_state(&sim, name, "listen on port 80");
        expect_no_state(&sim, name, "unready");

        set_row_with(&sim, name, WEB, JOB_STATE_LAUNCHED, 2, "\"restart\":2,");
        rig_run_ms(&sim.rig, 5000);
        ck_assert_uint_eq(n_starts(&sim, name), 2);
        expect_no_state(&sim, name, endpoint);
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_container_serves_once_its_own_check_has_passed) {
        static const char box[] = "a.container";

        set_up_closed();
        set_row_with(&sim, box, "[Container]\nImage=a\nPublishPort=88:80\n[X-Fleet]\nPort=88\n",
                     JOB_STATE_LAUNCHED, 1, watched);
        expect_no_state(&sim, box, endpoint);
        fake_machine_set_check(sim.machines[0].fake, name, HOST_CHECK_PENDING);
        listen_on(80, HOST_LISTENING_OUTSIDE);
        rig_run_ms(&sim.rig, 5000);
        expect_no_state(&sim, box, endpoint);
        expect_state(&sim, box, "unready");
        expect_state(&sim, box, "waits for its health check");

        fake_machine_set_check(sim.machines[0].fake, name, HOST_CHECK_PASSING);
        expect_passed(box);
        fake_machine_set_check(sim.machines[0].fake, name, HOST_CHECK_SPARED);
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, box, endpoint);
        expect_state(&sim, box, "waits for its health check");
        expect_no_state(&sim, box, "unready");
        sim_done(&sim);
}
END_TEST

START_TEST(test_containers_answer_for_the_ports_of_their_pod) {
        static const char pod[] = "[Pod]\nPublishPort=80:80\n[X-Fleet]\nPort=80\n",
                          box[] = "a.container";

        set_up_closed();
        rig_set_unit(&sim.rig, "p.pod", pod, JOB_STATE_INACTIVE, 1);
        set_row_with(&sim, "p.pod", pod, JOB_STATE_LAUNCHED, 1, watched);
        set_row_with(&sim, box, "[Container]\nImage=a\nPod=p.pod\n", JOB_STATE_LAUNCHED, 1,
                     watched);
        /* The container that listens may come later. */
        expect_passed(box);
        expect_no_state(&sim, "p.pod", endpoint);
        listen_on(80, HOST_LISTENING_OUTSIDE);
        expect_state(&sim, "p.pod", endpoint);
        expect_passed("p.pod");

        listen_on(80, HOST_LISTENING_NOWHERE);
        set_row_with(&sim, box, "[Container]\nImage=b\nPod=p.pod\n", JOB_STATE_LAUNCHED, 2,
                     watched);
        rig_run_ms(&sim.rig, 10000);
        expect_state(&sim, box, "listen on port 80");
        listen_on(80, HOST_LISTENING_OUTSIDE);
        expect_passed(box);
        sim_done(&sim);
}
END_TEST

START_TEST(test_an_unready_copy_is_starting) {
        const StateRecord state = { .active = "active", .is_unready = true };

        ck_assert_int_eq(health_judge(&state, EXPECT_START).health, HEALTH_STARTING);
}
END_TEST

/* The old copy serves for as long as the new one does not listen. */
START_TEST(test_a_drain_waits_for_the_port) {
        sim_init(&sim, 1, 1, false);
        sim_submit(&sim, name, WEB "HealthyFor=0\n", JOB_STATE_LAUNCHED);
        sim_wait_state(&sim, 0, name, "running", 10000);
        sim_start(&sim, sim_add_machine(&sim));
        fake_machine_set_listening(sim.machines[1].fake, 80, HOST_LISTENING_NOWHERE);
        rig_run_ms(&sim.rig, 10000);
        rig_set(&sim.rig, "order/00000000000000000000000000000000/drain", "{}");
        rig_run_ms(&sim.rig, 15000);
        ck_assert(fake_machine_unit_is_active(sim.machines[0].fake, name));
        ck_assert(fake_machine_unit_is_active(sim.machines[1].fake, name));
        fake_machine_set_listening(sim.machines[1].fake, 80, HOST_LISTENING_OUTSIDE);
        rig_run_ms(&sim.rig, 8000);
        ck_assert(!fake_machine_unit_is_active(sim.machines[0].fake, name));
        ck_assert(fake_machine_unit_is_active(sim.machines[1].fake, name));
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_one_port_announces_and_all_pass,
                                       test_a_port_that_closes_in_the_period_fails_it,
                                       test_a_plain_start_neither_waits_nor_fails,
                                       test_a_file_turns_the_port_check_off,
                                       test_the_next_daemon_withdraws_no_announced_run,
                                       test_a_container_serves_once_its_own_check_has_passed,
                                       test_containers_answer_for_the_ports_of_their_pod,
                                       test_an_unready_copy_is_starting,
                                       test_a_drain_waits_for_the_port };

        return tests_run("agent listening", tests, ELEMENTSOF(tests));
}
