/* SPDX-License-Identifier: Apache-2.0 */

/* A command exits with 0 only if the units that it has taken down are back. The folder has db, and web is
 * of no set. */

#include <check.h>
#include <unistd.h>

#include "tests/sim/site.h"
#include "tests/unit/fault.h"

enum { WEB = 1, RETRY_MS = 130 * 1000, LIMIT_MS = 900 * 1000 };

#define SERVICE  "[Service]\nExecStart=/bin/a\n"
#define GLOBAL   "[X-Fleet]\nGlobal=true\n"
#define NEEDS_DB "[Unit]\nRequires=db.service\nAfter=db.service\n"
#define IS_DOWN  "Unit web.service is down since it was stopped for "

static const FakeProgram runs = { FAKE_RUNS, 100 }, fails = { FAKE_EXITS_1, 100, 500 };
static FakeProgram programs[SITE_MACHINES][WEB + 1];
static Site site; /* large */

static void set_web(size_t machine, FakeProgram program) {
        programs[machine][WEB] = program;
}

static void write_db(const char *more) {
        static unsigned version;
        FILE *file = site_open_file(&site, "db.service");

        (void)fprintf(file, SERVICE "Environment=V=%u\n%s", ++version, more);
        ck_assert_int_eq(fclose(file), 0);
}

static void start_apart(const char *name, const char *text) {
        char path[256];

        (void)snprintf(path, sizeof(path), "%s/%s", site.folder, name);
        site_write_file(&site, name, text);
        site_run(&site, "start --healthy-for=2 %s", path);
        ck_assert_int_eq(unlink(path), 0);
}

static void begin(size_t n_machines, const char *db, const char *web) {
        char text[256];

        site_init_some(&site, n_machines, 0, getenv("TRACE"));
        for (size_t i = 0; i < n_machines; i++) {
                programs[i][0] = programs[i][WEB] = runs;
                fake_machine_set_programs(site.sim.machines[i].fake, programs[i], WEB + 1);
        }
        write_db(db);
        site_run(&site, "apply %s", site.folder);
        (void)snprintf(text, sizeof(text), "[X-Fake]\nProgram=%d\n" SERVICE "%s", WEB, web);
        start_apart("web.service", text);
}

static void expect(const char *line, int exit_code, const char *words) {
        Ctl ctl = { 0 };
        bool has_ended;

        site_start(&site, &ctl, "*", line);
        has_ended = ctl_wait(&ctl, LIMIT_MS);
        ck_assert_msg(has_ended && ctl.exit_code == exit_code && strstr(ctl.output.data, words),
                      "exit code %d after: %s", ctl.exit_code, ctl.output.data);
        ctl_done(&ctl);
}

static void expect_apply(int exit_code, const char *words) {
        char line[256];

        (void)snprintf(line, sizeof(line), "apply %s", site.folder);
        expect(line, exit_code, words);
}

static void expect_web(size_t n_running) {
        ck_assert_uint_eq(sim_running(&site.sim, "web.service"), n_running);
}

START_TEST(test_no_apply_succeeds_until_the_unit_is_back) {
        begin(1, "", NEEDS_DB);
        set_web(0, fails);
        write_db("");
        expect_apply(1, IS_DOWN "db.service");
        expect_apply(1, IS_DOWN "db.service");
        set_web(0, runs);
        rig_run_ms(&site.sim.rig, RETRY_MS);
        expect_web(1);
        expect_apply(0, "Nothing to do");
        site_done(&site);
}
END_TEST

START_TEST(test_a_slow_unit_is_awaited) {
        begin(1, "", NEEDS_DB);
        set_web(0, (FakeProgram){ FAKE_RUNS, 30 * 1000 });
        write_db("");
        expect_apply(0, "Waiting for web.service to return");
        expect_web(1);
        site_done(&site);
}
END_TEST

START_TEST(test_a_unit_that_had_failed_fails_no_command) {
        begin(1, "", NEEDS_DB);
        set_web(0, fails);
        fake_machine_unit_exit(site.sim.machines[0].fake, "web.service", false);
        rig_run_ms(&site.sim.rig, 5000);
        write_db("");
        expect_apply(0, "1 of 1 units");
        site_done(&site);
}
END_TEST

START_TEST(test_only_the_cause_is_blamed) {
        begin(1, "", NEEDS_DB);
        start_apart("cache.service", SERVICE);
        start_apart("front.service",
                    "[X-Fake]\nProgram=1\n" SERVICE NEEDS_DB "Requires=cache.service\n");
        set_web(0, fails);
        expect("restart db.service", 1, "Unit front.service is down since");
        expect("restart cache.service", 0, "cache.service launched");
        site_done(&site);
}
END_TEST

START_TEST(test_a_unit_that_a_migration_has_stopped_is_awaited) {
        begin(1, "", "[Unit]\nConflicts=migrate.service\n");
        set_web(0, fails);
        site_write_file(&site, "migrate.service", SERVICE "Type=oneshot\n");
        expect_apply(1, IS_DOWN "migrate.service");
        site_done(&site);
}
END_TEST

START_TEST(test_a_unit_with_an_unconfirmed_request_returns_after_the_migration) {
        Ctl ctl = { 0 };

        begin(1, "", "");
        site_start(&site, &ctl, "*", "restart db.service");
        ck_assert(!ctl_wait(&ctl, 1000));
        ctl_kill(&ctl);
        ctl_done(&ctl);
        rig_run_ms(&site.sim.rig, 5000);
        site_write_file(&site, "migrate.service",
                        SERVICE "Type=oneshot\n[Unit]\nConflicts=db.service\n");
        expect_apply(0, "not confirmed healthy yet");
        ck_assert_uint_eq(sim_running(&site.sim, "db.service"), 1);
        site_done(&site);
}
END_TEST

START_TEST(test_a_migration_goes_before_a_unit_that_needs_what_it_stops) {
        Ctl ctl = { 0 };
        char line[256];

        begin(1, "", "");
        site_write_file(&site, "front.service", SERVICE NEEDS_DB);
        expect_apply(0, "2 of 2 units");
        site_write_file(&site, "front.service", SERVICE "Environment=V=2\n" NEEDS_DB);
        site_write_file(&site, "migrate.service",
                        "[X-Fake]\nProgram=1\n" SERVICE
                        "Type=oneshot\n[Unit]\nConflicts=db.service\n");
        set_web(0, (FakeProgram){ FAKE_EXITS_0, 0, 20 * 1000 });
        (void)snprintf(line, sizeof(line), "apply %s", site.folder);
        site_start(&site, &ctl, "*", line);
        ck_assert(!ctl_wait(&ctl, 10 * 1000));
        ck_assert_ptr_null(strstr(ctl.output.data, "Unit front.service"));
        ck_assert(ctl_wait(&ctl, LIMIT_MS) && ctl.exit_code == 0);
        ck_assert_uint_eq(sim_running(&site.sim, "front.service"), 1);
        ctl_done(&ctl);
        site_done(&site);
}
END_TEST

START_TEST(test_each_broken_machine_fails_one_update) {
        begin(SITE_MACHINES, GLOBAL, NEEDS_DB GLOBAL);
        for (size_t n_broken = 1; n_broken <= 2; n_broken++) {
                set_web(n_broken, fails);
                write_db(GLOBAL);
                expect_apply(1, "web.service needs it");
                expect_apply(0, "warning: web.service is down");
                expect_apply(0, "Nothing to do");
                expect_web(SITE_MACHINES - n_broken);
        }
        site_done(&site);
}
END_TEST

START_TEST(test_a_restart_fills_a_free_place) {
        Ctl ctl = { 0 };

        begin(1, "", "");
        start_apart("cache.service", SERVICE);
        set_web(0, (FakeProgram){ FAKE_RUNS, 30 * 1000 });
        site_start(&site, &ctl, "*", "restart --parallel=2 web.service db.service cache.service");
        ck_assert(!ctl_wait(&ctl, 20 * 1000));
        ck_assert_ptr_nonnull(strstr(ctl.output.data, "Unit cache.service launched"));
        ck_assert(ctl_wait(&ctl, LIMIT_MS) && ctl.exit_code == 0);
        ctl_done(&ctl);
        site_done(&site);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_no_apply_succeeds_until_the_unit_is_back,
                test_a_slow_unit_is_awaited,
                test_a_unit_that_had_failed_fails_no_command,
                test_only_the_cause_is_blamed,
                test_a_unit_that_a_migration_has_stopped_is_awaited,

                test_a_unit_with_an_unconfirmed_request_returns_after_the_migration,
                test_a_migration_goes_before_a_unit_that_needs_what_it_stops,
                test_each_broken_machine_fails_one_update,
                test_a_restart_fills_a_free_place
        };

        return tests_run("sim last read", tests, ELEMENTSOF(tests));
}
