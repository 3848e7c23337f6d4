/* SPDX-License-Identifier: Apache-2.0 */

/* The facts of units, from signals that the tests write by hand in the order of systemd 252. */

#include <signal.h>

#include "lib/host/facts.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/fake-private.h"
#include "tests/unit/host/harness.h"

enum { BOOT_S = 1000000 /* the wall clock when the monotonic one was 0 */ };

static const char plain[] = "[Service]\nExecStart=/bin/a\n";

static uint64_t us(unsigned seconds) {
        return (uint64_t)seconds * US_PER_S;
}

static UnitFacts facts_of(const Harness *harness, const char *name) {
        return host_unit_facts(host_find(harness->host, name));
}

static void tell_unit(Harness *harness, const char *name, const char *active, const char *sub,
                      unsigned at_s) {
        _cleanup_(freep) char *path = fake_unit_path(name);
        FakeUnit *unit = fake_unit_find(harness->systemd, name);

        unit->active = active;
        unit->sub = sub;
        fake_sent(sd_bus_emit_signal(harness->systemd->bus, path, "org.freedesktop.DBus.Properties",
                                     "PropertiesChanged", "sa{sv}as",
                                     "org.freedesktop.systemd1.Unit", 5, "ActiveState", "s", active,
                                     "SubState", "s", sub, "StateChangeTimestamp", "t",
                                     us(BOOT_S + at_s), "StateChangeTimestampMonotonic", "t",
                                     us(at_s), "InactiveExitTimestampMonotonic", "t", us(1), 0));
        harness_pass(harness, 5);
}

static void tell_service(Harness *harness, const char *name, const char *result, int code,
                         int status) {
        _cleanup_(freep) char *path = fake_unit_path(name);

        fake_sent(sd_bus_emit_signal(harness->systemd->bus, path, "org.freedesktop.DBus.Properties",
                                     "PropertiesChanged", "sa{sv}as",
                                     "org.freedesktop.systemd1.Service", 3, "Result", "s", result,
                                     "ExecMainCode", "i", code, "ExecMainStatus", "i", status, 0));
}

static void crash(Harness *harness, unsigned at_s) {
        static const char *const states[][2] = { { "failed", "failed" },
                                                 { "activating", "auto-restart" },
                                                 { "inactive", "dead" } };

        for (size_t i = 0; i < ELEMENTSOF(states); i++) {
                tell_service(harness, "a.service", "exit-code", CLD_EXITED, 3);
                tell_unit(harness, "a.service", states[i][0], states[i][1], at_s);
        }
        tell_service(harness, "a.service", "success", 0, 0);
        tell_unit(harness, "a.service", "active", "running", at_s + 1);
}

static Harness *open_running(void) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_ptr_null(host_find(harness->host, "a.service")->facts);
        fake_systemd_forget_calls(harness->systemd);
        return harness;
}

START_TEST(test_the_cause_outlasts_a_restart_and_is_not_asked_for) {
        Harness *harness = open_running();

        crash(harness, 10);
        crash(harness, 130);
        ck_assert_str_eq(host_unit_failure(host_find(harness->host, "a.service")),
                         "it exited with status 3, restarted 2 times in 2 min");
        ck_assert_uint_eq(facts_of(harness, "a.service").since_s, BOOT_S + 131);

        tell_unit(harness, "a.service", "active", "running", 500);
        ck_assert_uint_eq(facts_of(harness, "a.service").since_s, BOOT_S + 131);
        host_check_facts(harness->host);
        harness_pass(harness, 5);
        ck_assert_str_eq(fake_systemd_calls(harness->systemd),
                         "ListUnitsByNames a.service\nListUnitsByNames a.service\n");

        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_int_eq(do_stop(harness, "a.service"), 0);
        ck_assert_uint_eq(facts_of(harness, "a.service").n_restarts, 2);
        ck_assert_uint_eq(facts_of(harness, "a.service").exit_status, 3);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_ptr_null(host_find(harness->host, "a.service")->facts);
        harness_close(harness);
}
END_TEST

START_TEST(test_which_process_explains_a_result) {
        static const struct {
                const char *word;
                int code, status;
                UnitFacts facts;
        } rows[] = {
                { "success",
                  CLD_KILLED,
                  SIGTERM,
                  { .result = UNIT_RESULT_SUCCESS, .signal = SIGTERM } },
                { "exec-condition", 0, 0, { .result = UNIT_RESULT_SUCCESS } },
                { "oom-kill",
                  CLD_KILLED,
                  SIGKILL,
                  { .result = UNIT_RESULT_OOM_KILL, .signal = SIGKILL } },
                { "core-dump",
                  CLD_DUMPED,
                  SIGSEGV,
                  { .result = UNIT_RESULT_CORE_DUMP, .signal = SIGSEGV } },
                /* ExecStartPost= has failed. */
                { "exit-code", CLD_KILLED, SIGTERM, { .result = UNIT_RESULT_EXIT_CODE } },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Harness *harness = open_running();
                UnitFacts wanted = rows[i].facts, facts;

                wanted.since_s = wanted.ended_s = BOOT_S + 4;
                wanted.run_ms = streq(rows[i].word, "exec-condition") ? 0 : 3000;
                tell_service(harness, "a.service", rows[i].word, rows[i].code, rows[i].status);
                tell_unit(harness, "a.service", "failed", "failed", 4);
                facts = facts_of(harness, "a.service");
                ck_assert_mem_eq(&facts, &wanted, sizeof(facts));
                harness_close(harness);
        }
}
END_TEST

START_TEST(test_a_timer_fires_at_the_earlier_of_two_clocks) {
        static const struct {
                const char *sub;
                unsigned calendar_s, monotonic_s, next_s;
        } rows[] = {
                { "waiting", BOOT_S + 50, 0, BOOT_S + 50 },
                { "waiting", 0, 70, BOOT_S + 70 },
                { "waiting", BOOT_S + 90, 70, BOOT_S + 70 },
                { "running", BOOT_S + 90, 70, 0 },
        };
        _cleanup_(freep) char *path = fake_unit_path("a.timer");
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.timer", "[Timer]\nOnCalendar=daily\n"), 0);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                fake_sent(sd_bus_emit_signal(
                        harness->systemd->bus, path, "org.freedesktop.DBus.Properties",
                        "PropertiesChanged", "sa{sv}as", "org.freedesktop.systemd1.Timer", 3,
                        "NextElapseUSecRealtime", "t", us(rows[i].calendar_s),
                        "NextElapseUSecMonotonic", "t", us(rows[i].monotonic_s), "LastTriggerUSec",
                        "t", us(77), 0));
                tell_unit(harness, "a.timer", "active", rows[i].sub, 10);
                ck_assert_uint_eq(facts_of(harness, "a.timer").next_run_s, rows[i].next_s);
                ck_assert_uint_eq(facts_of(harness, "a.timer").last_run_s, 77);
        }
        harness_close(harness);
}
END_TEST

static sd_bus_message *await_held(Harness *harness, unsigned i) {
        harness_pass(harness, 20);
        ck_assert_uint_eq(harness->systemd->n_held, i + 1);
        return harness->systemd->held[i];
}

START_TEST(test_a_new_daemon_reads_only_what_has_changed) {
        const UnitFacts reported = { .since_s = BOOT_S,
                                     .n_restarts = 2,
                                     .result = UNIT_RESULT_WATCHDOG };

        for (unsigned changed_s = 0; changed_s < 2; changed_s++) {
                Harness *harness = open_running();
                sd_bus_message *call;
                UnitFacts facts;

                harness_stop(harness);
                harness_start(harness);
                harness_until_ready(harness);
                host_adopt_facts(harness->host, "a.service", &reported, "active");
                fake_systemd_hold(harness->systemd, "Get");
                host_check_facts(harness->host);
                call = await_held(harness, 0);
                fake_systemd_hold(harness->systemd, "GetAll");
                fake_answer(harness->systemd, call, "v", "t", us(BOOT_S + changed_s));
                if (changed_s > 0)
                        fake_answer(harness->systemd, await_held(harness, 1), "a{sv}", 2,
                                    "NRestarts", "u", 5, "StateChangeTimestamp", "t",
                                    us(BOOT_S + changed_s));
                harness_pass(harness, 20);

                facts = facts_of(harness, "a.service");
                ck_assert(!host_find(harness->host, "a.service")->awaits_facts);
                ck_assert_uint_eq(facts.since_s, BOOT_S + changed_s);
                ck_assert_uint_eq(facts.n_restarts, changed_s > 0 ? 5 : 2);
                ck_assert_int_eq(facts.result,
                                 changed_s > 0 ? UNIT_RESULT_NONE : UNIT_RESULT_WATCHDOG);
                harness_close(harness);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_the_cause_outlasts_a_restart_and_is_not_asked_for,
                test_which_process_explains_a_result,
                test_a_timer_fires_at_the_earlier_of_two_clocks,
                test_a_new_daemon_reads_only_what_has_changed,
        };

        return tests_run("host systemd facts", tests, ELEMENTSOF(tests));
}
