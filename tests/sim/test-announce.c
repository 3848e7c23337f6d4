/* SPDX-License-Identifier: Apache-2.0 */

/* Units with Port=, in whole clusters: when they are announced, and when they are withdrawn. */

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

#define SERVICE "[Service]\nExecStart=/bin/web\n"
#define WEB     SERVICE "[X-Fleet]\nPort=http:800%i\n"

static const char one[] = "web@1.service", two[] = "web@2.service";

/* The endpoint of a unit of the name "web", or NULL. */
static const char *endpoint(Sim *sim, size_t machine, const char *unit) {
        char key[256];

        (void)snprintf(key, sizeof(key), "endpoint/web/%s/%s", sim->machines[machine].id, unit);
        return rig_get(&sim->rig, key);
}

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

static size_t launch(Sim *sim, const char *unit, const char *text) {
        sim_submit(sim, unit, text, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim->rig, 5000);
        return machine_of(sim, unit);
}

static void set_up(Sim *sim, size_t n_machines) {
        sim_init(sim, 1, n_machines, false);
        rig_run_ms(&sim->rig, 2000);
}

/* Runs until the copy is stopped or started again. Returns for how long it had not been announced. */
static uint64_t notice_ms(Sim *sim, size_t machine, const char *unit) {
        const unsigned n_starts = fake_machine_unit_starts(sim->machines[machine].fake, unit);
        uint64_t ms = 0;

        for (unsigned i = 0; i < 30000; i++) {
                if (!is_on(sim, machine, unit) ||
                    fake_machine_unit_starts(sim->machines[machine].fake, unit) != n_starts)
                        return ms;
                ms = endpoint(sim, machine, unit) ? 0 : ms + 1;
                rig_run_ms(&sim->rig, 1);
        }
        ck_abort_msg("%s is not stopped", unit);
        return 0;
}

static void assert_notice(Sim *sim, size_t machine, const char *unit) {
        ck_assert_uint_eq((notice_ms(sim, machine, unit) + 10) / 1000, 3);
        rig_run_ms(&sim->rig, 5000);
}

START_TEST(test_the_endpoint_follows_its_unit) {
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, one, WEB "Port=53/udp\n");
        ck_assert_pstr_eq(endpoint(&sim, 0, one),
                          "{\"address\":\"192.0.2.1\",\"hostname\":\"host0\",\"ports\":["
                          "{\"name\":\"http\",\"port\":8001},{\"port\":53,\"udp\":true}]}");

        sim_set_address(&sim, 0, "2001:db8::1");
        launch(&sim, one, SERVICE "[X-Fleet]\nPort=9\n");
        ck_assert_pstr_eq(endpoint(&sim, 0, one),
                          "{\"address\":\"2001:db8::1\","
                          "\"hostname\":\"host0\",\"ports\":[{\"port\":9}]}");
        launch(&sim, one, SERVICE);
        ck_assert_ptr_null(endpoint(&sim, 0, one));
        launch(&sim, one, WEB);
        ck_assert_ptr_nonnull(endpoint(&sim, 0, one));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, one), 1);

        fake_machine_unit_fall(sim.machines[0].fake, one);
        rig_run_ms(&sim.rig, 200);
        ck_assert_ptr_null(endpoint(&sim, 0, one));
        fake_machine_unit_revive(sim.machines[0].fake, one);
        rig_run_ms(&sim.rig, 2000);
        ck_assert_ptr_nonnull(endpoint(&sim, 0, one));

        sim_destroy(&sim, one);
        rig_run_ms(&sim.rig, 1000);
        ck_assert_ptr_null(endpoint(&sim, 0, one));
        sim_done(&sim);
}
END_TEST

START_TEST(test_only_a_failing_check_withdraws_it) {
        static const HostCheck checks[] = { HOST_CHECK_UNKNOWN, HOST_CHECK_FAILING,
                                            HOST_CHECK_PASSING };
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, one, WEB);
        for (size_t i = 0; i < ELEMENTSOF(checks); i++) {
                fake_machine_set_check(sim.machines[0].fake, one, checks[i]);
                rig_run_ms(&sim.rig, 200);
                ck_assert_int_eq(!endpoint(&sim, 0, one), checks[i] == HOST_CHECK_FAILING);
        }
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_restart_of_the_daemon_writes_no_endpoint) {
        int64_t revision;
        Sim sim;

        sim_init(&sim, 1, 1, true);
        sim_set_row(&sim, 0, one, WEB, JOB_STATE_LAUNCHED, 1);
        sim_set_row(&sim, 0, two, WEB, JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim.rig, 5000);
        revision = rig_revision(&sim.rig);
        sim_crash(&sim, 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 60000);
        ck_assert_int_eq(rig_revision(&sim.rig), revision);

        /* One ends while no daemon runs. */
        sim_crash(&sim, 0);
        fake_machine_unit_exit(sim.machines[0].fake, one, false);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 1000);
        ck_assert(!endpoint(&sim, 0, one) && endpoint(&sim, 0, two));
        sim_done(&sim);
}
END_TEST

START_TEST(test_endpoints_move_to_a_new_lease) {
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, one, WEB);
        sim.machines[0].ttl_s = 20;
        sim_reload(&sim, 0);
        for (unsigned i = 0; i < 600; i++) {
                rig_run_ms(&sim.rig, 100);
                ck_assert_ptr_nonnull(endpoint(&sim, 0, one));
        }

        sim_cut(&sim, 0, true);
        rig_run_ms(&sim.rig, 30000);
        ck_assert_ptr_null(endpoint(&sim, 0, one));
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 20000);
        ck_assert_ptr_nonnull(endpoint(&sim, 0, one));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_boot_withdraws_what_ran_before) {
        Sim sim;

        set_up(&sim, 1);
        sim_submit(&sim, one, WEB "[X-Fake]\nStartDelayMs=30000\n", JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 35000);
        ck_assert_ptr_nonnull(endpoint(&sim, 0, one));
        sim_power_off(&sim, 0);
        sim_start(&sim, 0);
        sim_wait_state(&sim, 0, one, "activating", 20000);
        ck_assert_ptr_null(endpoint(&sim, 0, one));
        sim_done(&sim);
}
END_TEST

START_TEST(test_every_planned_stop_gives_notice) {
        Sim sim;
        size_t i;

        set_up(&sim, 2);
        i = launch(&sim, one, WEB);
        launch(&sim, two, WEB);

        sim_restart(&sim, one, NULL);
        assert_notice(&sim, i, one);
        ck_assert_ptr_nonnull(endpoint(&sim, i, one));
        sim_submit(&sim, one, WEB "[Service]\nNice=1\n", JOB_STATE_LAUNCHED);
        assert_notice(&sim, i, one);
        ck_assert_ptr_nonnull(endpoint(&sim, i, one));
        sim_submit(&sim, one, WEB "[Service]\nNice=1\n", JOB_STATE_LOADED);
        assert_notice(&sim, i, one);
        i = launch(&sim, one, WEB);
        sim_destroy(&sim, one);
        assert_notice(&sim, i, one);

        /* The other endpoint is its own successor. */
        i = machine_of(&sim, two);
        sim_leave(&sim, i);
        assert_notice(&sim, i, two);
        ck_assert(sim.machines[i].has_left && endpoint(&sim, 1 - i, two));
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_last_endpoint_stays_until_it_stops) {
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, one, WEB);
        launch(&sim, "web2.service", SERVICE "[X-Fleet]\nPort=80\n");
        sim_restart(&sim, one, NULL);
        for (unsigned i = 0; i < 500; i++) {
                rig_run_ms(&sim.rig, 1);
                ck_assert_ptr_nonnull(endpoint(&sim, 0, one));
        }
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, one), 2);
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_last_endpoint_of_a_domain_is_withdrawn_first) {
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, one, SERVICE "[X-Fleet]\nPort=80\nDomain=web.test\n");
        sim_restart(&sim, one, NULL);
        rig_run_ms(&sim.rig, 2500);
        ck_assert_ptr_null(endpoint(&sim, 0, one));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, one), 1);
        rig_run_ms(&sim.rig, 1500);
        ck_assert_ptr_nonnull(endpoint(&sim, 0, one));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, one), 2);
        sim_done(&sim);
}
END_TEST

START_TEST(test_two_withdrawals_at_once_do_not_empty_the_name) {
        static const char global[] = "web.service";
        unsigned empty_ms = 0;
        Sim sim;

        set_up(&sim, 2);
        launch(&sim, global, SERVICE "[X-Fleet]\nGlobal=true\nPort=80\n");
        sim_restart(&sim, global, NULL);
        for (unsigned i = 0; i < 5000; i++) {
                rig_run_ms(&sim.rig, 1);
                empty_ms += !endpoint(&sim, 0, global) && !endpoint(&sim, 1, global);
        }
        ck_assert_uint_lt(empty_ms, 300);
        ck_assert(endpoint(&sim, 0, global) && endpoint(&sim, 1, global));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_stop_that_is_taken_back_announces_again) {
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, one, WEB);
        launch(&sim, two, WEB);
        sim_submit(&sim, one, WEB, JOB_STATE_LOADED);
        sim_wait_state(&sim, 0, one, "waits for its clients", 1000);
        ck_assert_ptr_null(endpoint(&sim, 0, one));
        launch(&sim, one, WEB);
        ck_assert_ptr_nonnull(endpoint(&sim, 0, one));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, one), 1);

        sim_restart(&sim, one, NULL);
        assert_notice(&sim, 0, one);
        sim_done(&sim);
}
END_TEST

/* Sets up two instances on one machine whose schedule the test writes. The store takes requests, and
 * answers none. */
static void stop_without_answers(Sim *sim, const char *text) {
        sim_init(sim, 1, 1, true);
        sim_set_row(sim, 0, one, text, JOB_STATE_LAUNCHED, 1);
        sim_set_row(sim, 0, two, WEB, JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim->rig, 5000);
        store_memory_set_faults(sim->rig.stores[sim->machines[0].client],
                                &(StoreFaults){ .lose_request_ppm = 1000000 });
        sim_set_row(sim, 0, one, text, JOB_STATE_LOADED, 2);
}

START_TEST(test_a_silent_store_delays_a_stop_only_briefly) {
        Sim sim;

        stop_without_answers(&sim, WEB);
        rig_run_ms(&sim.rig, 4000);
        ck_assert(is_on(&sim, 0, one));
        rig_run_ms(&sim.rig, 1500);
        ck_assert(!is_on(&sim, 0, one));
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_deadline_of_an_exclusive_unit_ends_the_notice) {
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, one, WEB "Exclusive=true\n");
        launch(&sim, two, WEB);
        sim_restart(&sim, one, NULL);
        sim_wait_state(&sim, 0, one, "waits for its clients", 1000);
        agent_set_lease(sim.machines[0].agent, 0, 0);
        rig_run_ms(&sim.rig, 50);
        ck_assert(!is_on(&sim, 0, one));
        sim_done(&sim);
}
END_TEST

START_TEST(test_units_that_systemd_stops_along_get_notice) {
        Sim sim;

        set_up(&sim, 1);
        launch(&sim, "base.service", SERVICE);
        launch(&sim, one, WEB "[Unit]\nRequires=base.service\n");
        launch(&sim, two, WEB);
        sim_submit(&sim, "base.service", SERVICE "Nice=1\n", JOB_STATE_LAUNCHED);
        assert_notice(&sim, 0, one);
        ck_assert_ptr_nonnull(endpoint(&sim, 0, one));

        /* Both are stopped, and the later request outlasts the earlier. */
        sim_submit(&sim, one, WEB "[Unit]\nRequires=base.service\n", JOB_STATE_LOADED);
        rig_run_ms(&sim.rig, 1000);
        sim_destroy(&sim, "base.service");
        rig_run_ms(&sim.rig, 1500);
        ck_assert(is_on(&sim, 0, one) && is_on(&sim, 0, "base.service"));
        rig_run_ms(&sim.rig, 1500);
        ck_assert(!is_on(&sim, 0, one) && !is_on(&sim, 0, "base.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_port_keeps_units_apart_but_not_a_socket_from_its_service) {
        static const char at_80[] = SERVICE "[X-Fleet]\nPort=80\n";
        Sim sim;
        size_t i;

        set_up(&sim, 2);
        sim_submit(&sim, "web.socket", "[Socket]\nListenStream=80\n", JOB_STATE_LAUNCHED);
        i = launch(&sim, "web.service", at_80);
        ck_assert_uint_eq(machine_of(&sim, "web.socket"), i);
        ck_assert_uint_ne(launch(&sim, one, at_80), i);
        sim_submit(&sim, two, at_80, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim.rig, "placement/web@2.service"), "80/tcp"));

        /* A new version of the socket stops the service. */
        sim_submit(&sim, "web.socket", "[Socket]\nListenStream=80\nBacklog=9\n",
                   JOB_STATE_LAUNCHED);
        assert_notice(&sim, i, "web.service");
        ck_assert(is_on(&sim, i, "web.socket") && endpoint(&sim, i, "web.service"));

        /* The port is given away at once, and is free only after the notice. */
        sim_destroy(&sim, one);
        sim_wait_state(&sim, 1 - i, two, "give up its port", 2000);
        sim_wait_copies(&sim, two, 1, 5000);
        ck_assert_uint_eq(sim_running(&sim, one), 0);
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_stop_delay_and_its_defaults) {
        static const struct {
                const char *text;
                unsigned alone_s, with_other_s;
        } rows[] = {
                { WEB "Domain=web.test\nUpdateOrder=start-first\n", 3, 25 },
                { WEB "Domain=%i.test\nUpdateOrder=start-first\n", 3, 3 },
                { WEB "StopDelay=7s\n", 7, 7 },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Sim sim;

                set_up(&sim, 1);
                launch(&sim, one, rows[i].text);
                sim_restart(&sim, one, NULL);
                ck_assert_uint_eq((notice_ms(&sim, 0, one) + 10) / 1000, rows[i].alone_s);
                launch(&sim, two, rows[i].text);
                sim_restart(&sim, one, NULL);
                ck_assert_uint_eq((notice_ms(&sim, 0, one) + 10) / 1000, rows[i].with_other_s);
                sim_done(&sim);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_the_stop_delay_and_its_defaults,
                test_the_endpoint_follows_its_unit,
                test_only_a_failing_check_withdraws_it,
                test_a_restart_of_the_daemon_writes_no_endpoint,
                test_endpoints_move_to_a_new_lease,
                test_a_boot_withdraws_what_ran_before,
                test_every_planned_stop_gives_notice,
                test_the_last_endpoint_stays_until_it_stops,
                test_the_last_endpoint_of_a_domain_is_withdrawn_first,
                test_two_withdrawals_at_once_do_not_empty_the_name,
                test_a_stop_that_is_taken_back_announces_again,
                test_a_silent_store_delays_a_stop_only_briefly,
                test_the_deadline_of_an_exclusive_unit_ends_the_notice,
                test_units_that_systemd_stops_along_get_notice,
                test_a_port_keeps_units_apart_but_not_a_socket_from_its_service,
        };

        return tests_run("announcements", tests, ELEMENTSOF(tests));
}
