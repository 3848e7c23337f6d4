/* SPDX-License-Identifier: Apache-2.0 */

/* WaitFor= in whole clusters. story-wait-for.c has the random trouble and the power cuts. */

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

#define ON(machine)                                                                            \
        "[X-Fleet]"                                                                            \
        "\nMachineID=" #machine #machine #machine #machine #machine #machine #machine #machine \
        "\n"
#define WEB ON(1) "WaitFor=db.service\n"
#define JOB "[Service]\nType=oneshot\n"

static const char web[] = "web.service", db[] = "db.service";

static Sim sim;

static void begin(void) {
        sim_init(&sim, 1, 3, false);
        rig_run_ms(&sim.rig, 20000);
}

static void start(const char *name, const char *text) {
        sim_submit(&sim, name, text, JOB_STATE_LAUNCHED);
}

static unsigned web_starts(void) {
        return fake_machine_unit_starts(sim.machines[1].fake, web);
}

static uint64_t watches(void) {
        return store_stats(sim.rig.stores[sim.machines[1].client]).n_watches;
}

static void begin_running(void) {
        begin();
        start(db, ON(0));
        start(web, WEB);
        sim_wait_copies(&sim, web, 1, 5000);
        rig_run_ms(&sim.rig, 1000);
}

static void stop_db(void) {
        sim_submit(&sim, db, ON(0), JOB_STATE_LOADED);
        sim_wait_copies(&sim, db, 0, 5000);
}

static void reboot(size_t machine) {
        sim_power_off(&sim, machine);
        sim_start(&sim, machine);
}

START_TEST(test_first_start_waits_without_limit) {
        uint64_t n_watches;
        int64_t revision;

        begin();
        n_watches = watches();
        start(web, WEB);
        sim_wait_state(&sim, 1, web, "waits for db.service (WaitFor=), which does not exist", 400);
        sim_submit(&sim, db, ON(0), JOB_STATE_LOADED);
        sim_wait_state(&sim, 1, web, "which is stopped", 2000);
        rig_run_ms(&sim.rig, 5000);
        revision = rig_revision(&sim.rig);
        rig_run_ms(&sim.rig, 900000);
        ck_assert_int_eq(rig_revision(&sim.rig), revision);

        start(db, ON(0) "[X-Fake]\nStartDelayMs=5000\n");
        sim_wait_state(&sim, 1, web, "which is starting", 3000);
        ck_assert_uint_eq(web_starts(), 0);
        sim_wait_copies(&sim, web, 1, 6000);
        rig_run_ms(&sim.rig, 2000);
        ck_assert_ptr_null(strstr(sim_state(&sim, 1, web), "waits"));
        ck_assert_uint_eq(watches(), n_watches);
        sim_done(&sim);
}
END_TEST

START_TEST(test_first_start_stays_the_first) {
        begin();
        start(web, WEB);
        rig_run_ms(&sim.rig, 2000);
        sim_crash(&sim, 1);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, 300000);
        reboot(1);
        rig_run_ms(&sim.rig, 300000);
        ck_assert_uint_eq(sim_running(&sim, web), 0);
        sim_done(&sim);
}
END_TEST

START_TEST(test_boot_waits_two_minutes) {
        begin_running();
        stop_db();
        rig_run_ms(&sim.rig, 300000);
        ck_assert_uint_eq(sim_copies(&sim, web), 1);
        reboot(1);
        sim_wait_state(&sim, 1, web, "up to 2 minutes for db.service (WaitFor=), which is stopped",
                       30000);
        rig_run_ms(&sim.rig, 115000);
        ck_assert_uint_eq(sim_running(&sim, web), 0);
        sim_wait_copies(&sim, web, 1, 6000);
        sim_wait_state(&sim, 1, web, "started after 2 minutes without db.service", 2000);
        sim_done(&sim);
}
END_TEST

/* The content was installed under the running process, which was no start. */
START_TEST(test_version_without_a_restart_has_started) {
        begin_running();
        stop_db();
        start(web, "[Unit]\nDescription=other\n" WEB);
        rig_run_ms(&sim.rig, 2000);
        ck_assert_uint_eq(web_starts(), 1);
        reboot(1);
        sim_wait_copies(&sim, web, 1, 150000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_old_process_runs_on) {
        begin_running();
        stop_db();
        sim_restart(&sim, web, NULL);
        rig_run_ms(&sim.rig, 100000);
        ck_assert_uint_eq(web_starts(), 1);
        rig_run_ms(&sim.rig, 25000);
        ck_assert_uint_eq(web_starts(), 2);

        start(web, "[Service]\nExecStart=/bin/new\n" WEB);
        rig_run_ms(&sim.rig, 900000);
        ck_assert_uint_eq(web_starts(), 2);
        ck_assert_uint_eq(sim_copies(&sim, web), 1);
        start(db, ON(0));
        rig_run_ms(&sim.rig, 3000);
        ck_assert_uint_eq(web_starts(), 3);
        sim_done(&sim);
}
END_TEST

/* The job that has run does not wait after the boot either, although its database is gone. */
START_TEST(test_waits_for_a_job) {
        begin();
        start(db, ON(0));
        start("job.service", JOB ON(1) "WaitFor=db.service\n[X-Fake]\nFail=yes\n");
        start(web, ON(1) "WaitFor=job.service\n");
        sim_wait_state(&sim, 1, web, "job.service (WaitFor=), which has failed", 5000);
        start("job.service", JOB ON(1) "WaitFor=db.service\n[X-Fake]\nStartDelayMs=5000\n");
        sim_wait_state(&sim, 1, web, "which has not finished", 3000);
        ck_assert_uint_eq(web_starts(), 0);
        sim_wait_copies(&sim, web, 1, 6000);

        stop_db();
        reboot(1);
        sim_wait_copies(&sim, web, 1, 30000);
        sim_wait_state(&sim, 1, "job.service", "\"state\":\"launched\"", 5000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_kinds_of_awaited_units) {
        static const struct {
                const char *awaited, *name, *text;
        } cases[] = {
                { "a@.service", "a@7.service", "" },
                { "a@7.service", "a@7.service", "" },
                { "a.service", "a.service", "[X-Fleet]\nGlobal=true\nMachineMetadata=on=yes\n" },
                { "a.service", "a.service", JOB "[X-Fleet]\nGlobal=true\n" },
                { "a.service", "a.service", JOB "RemainAfterExit=yes\n" },
                { "a.service", "a.container", "[Container]\nImage=a\n" },
                { "a@.service", "a@1.container", "[Container]\nImage=a\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                char text[200];

                begin();
                rig_set(&sim.rig, "metadata/22222222222222222222222222222222",
                        "{\"on\":\"yes\",\"podman\":\"5.4.0\"}");
                (void)snprintf(text, sizeof(text), ON(1) "WaitFor=%s\n", cases[i].awaited);
                start(web, text);
                rig_run_ms(&sim.rig, 5000);
                ck_assert_uint_eq(web_starts(), 0);
                (void)snprintf(text, sizeof(text), "%s[X-Fake]\nStartDelayMs=3000\n",
                               cases[i].text);
                start(cases[i].name, text);
                rig_run_ms(&sim.rig, 2900);
                ck_assert_msg(web_starts() == 0, "case %zu does not wait", i);
                rig_run_ms(&sim.rig, 3000);
                ck_assert_msg(web_starts() == 1, "case %zu: %s", i, sim_state(&sim, 1, web));
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_one_of_many_instances) {
        uint64_t n_watches;

        begin();
        for (unsigned i = 10; i < 70; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "a@%u.service", i);
                start(name, ON(0) "[X-Fake]\nFail=yes\n");
        }
        rig_run_ms(&sim.rig, 5000);
        n_watches = watches();
        start(web, ON(1) "WaitFor=a@.service\n");
        sim_wait_state(&sim, 1, web, "which has failed", 20000);
        ck_assert_uint_lt(watches(), n_watches + 60);
        start("a@57.service", ON(0));
        sim_wait_copies(&sim, web, 1, 20000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_timer_waits_for_its_service) {
        begin();
        sim_submit(&sim, "backup.service", JOB WEB, JOB_STATE_LOADED);
        start("backup.timer", "[Timer]\nOnCalendar=daily\nPersistent=true\n");
        sim_wait_state(&sim, 1, "backup.timer", "waits for db.service", 5000);
        ck_assert_uint_eq(sim_running(&sim, "backup.timer"), 0);
        start(db, ON(0));
        sim_wait_copies(&sim, "backup.timer", 1, 5000);
        stop_db();
        reboot(1);
        sim_wait_state(&sim, 1, "backup.timer", "waits up to 2 minutes for db.service", 30000);
        sim_wait_copies(&sim, "backup.timer", 1, 125000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_waiting_unit_moves) {
        for (int is_exclusive = 0; is_exclusive < 2; is_exclusive++) {
                begin();
                rig_set(&sim.rig, "metadata/11111111111111111111111111111111", "{\"on\":\"yes\"}");
                start(db, ON(0));
                start(web, is_exclusive
                                   ? "[X-Fleet]\nMachineMetadata=on=yes\nWaitFor=db.service\n"
                                     "Exclusive=true\n"
                                   : "[X-Fleet]\nMachineMetadata=on=yes\nWaitFor=db.service\n");
                sim_wait_copies(&sim, web, 1, 30000);
                stop_db();
                rig_set(&sim.rig, "metadata/22222222222222222222222222222222", "{\"on\":\"yes\"}");
                rig_set(&sim.rig, "order/11111111111111111111111111111111/drain", "{\"asked\":1}");
                sim_wait_state(&sim, 2, web, "waits up to 2 minutes for db.service", 10000);
                rig_run_ms(&sim.rig, 100000);
                ck_assert_uint_eq(sim_copies(&sim, web), !is_exclusive);
                rig_run_ms(&sim.rig, 40000);
                ck_assert(fake_machine_unit_is_active(sim.machines[2].fake, web));
                ck_assert_uint_eq(sim_copies(&sim, web), 1);
                sim_done(&sim);
        }
}
END_TEST

/* The database boots last and starts slowly, so the end of the chain waits for nearly four minutes. */
START_TEST(test_chain_with_a_late_boot) {
        begin();
        start(db, ON(0) "[X-Fake]\nStartDelayMs=100000\n");
        start(web, WEB);
        start("lb.service", ON(2) "WaitFor=web.service\n");
        sim_wait_copies(&sim, "lb.service", 1, 110000);
        rig_run_ms(&sim.rig, 1000);
        for (size_t i = 0; i < 3; i++)
                sim_power_off(&sim, i);
        sim_start(&sim, 2);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, 120000);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 99000);
        ck_assert_uint_eq(sim_running(&sim, web) + sim_running(&sim, "lb.service"), 0);
        sim_wait_copies(&sim, "lb.service", 1, 10000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_wait_for_is_inherited_from_many_units) {
        _cleanup_(buf_done) Buf text = buf_make(4096);

        begin();
        ck_assert_int_eq(buf_append_string(&text, ON(1) "[Unit]\n"), 0);
        for (unsigned i = 1; i <= 33; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "needed%u.service", i);
                sim_submit(&sim, name, i < 33 ? ON(1) : WEB, JOB_STATE_LOADED);
                ck_assert_int_eq(buf_printf(&text, "Requires=%s\n", name), 0);
        }
        rig_run_ms(&sim.rig, 5000);
        start(web, text.data);
        sim_wait_state(&sim, 1, web, "waits for db.service", 5000);
        ck_assert_uint_eq(web_starts(), 0);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_wait_for_is_inherited_from_many_units,
                                       test_first_start_waits_without_limit,
                                       test_first_start_stays_the_first,
                                       test_boot_waits_two_minutes,
                                       test_version_without_a_restart_has_started,
                                       test_old_process_runs_on,
                                       test_waits_for_a_job,
                                       test_kinds_of_awaited_units,
                                       test_one_of_many_instances,
                                       test_timer_waits_for_its_service,
                                       test_waiting_unit_moves,
                                       test_chain_with_a_late_boot };

        return tests_run("wait-for", tests, ELEMENTSOF(tests));
}
