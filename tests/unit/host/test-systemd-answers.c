/* SPDX-License-Identifier: Apache-2.0 */

/* Answers and signals that systemd rarely gives. The tests write them by hand. */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/host/systemd/private.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/fake-private.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/a\n";
static const char other[] = "[Service]\nExecStart=/bin/b\n";
static const char timer[] = "[Timer]\nOnActiveSec=1h\n";
static const char timer_drop_in[] = "systemd/user/a.timer.d/00-fleet-timer.conf";

static Harness *open_with(const char *name, const char *text) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, name, text), 0);
        fake_systemd_forget_calls(harness->systemd);
        return harness;
}

static void answer_states(Harness *harness, const char *load, const char *active) {
        fake_answer(harness->systemd, harness_intercept(harness, "ListUnitsByNames"),
                    "a(ssssssouso)", 1, "a.service", "", load, active, "some", "", "/", 0, "", "/");
}

static void tell_job(Harness *harness, uint32_t id, const char *result) {
        fake_sent(sd_bus_emit_signal(harness->systemd->bus, fake_manager_path,
                                     fake_manager_interface, "JobRemoved", "uoss", id, "/",
                                     "a.service", result));
}

static void tell_states(Harness *harness, const char *name, const char *active, const char *sub) {
        fake_tell_states(harness->systemd, name, active, sub);
        harness_pass(harness, 10);
}

/* A file that systemd has not read gets one reload, if systemd had the unit in memory. */
START_TEST(test_load_states_after_a_load) {
        static const struct {
                const char *load, *active, *error;
                bool is_mentioned, reloads;
                int status;
                unsigned n_repeats;
        } rows[] = {
                { "merged", "inactive", NULL, false, false, 0 },
                { "not-found", "inactive", "a.b", false, false, HOST_E_LACK, 8 },
                { "not-found", "inactive", "a.b", true, true, HOST_E_LACK },
                { "error", "active", "a.b", false, true, HOST_E_LOAD },
                { "error", "activating", "a.b", false, true, HOST_E_LOAD },
                { "error", "failed", "System.Error.EMFILE", false, false, HOST_E_LACK },
                { "bad-setting", "active", "a.b", true, false, HOST_E_LOAD },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Harness *harness = harness_open(HARNESS_VIRTUAL);
                Ask ask = { 0 };

                if (rows[i].is_mentioned)
                        fake_systemd_pin(harness->systemd, "a.service");
                ask_load(harness, &ask, "a.service", plain);
                for (unsigned k = 0; k <= rows[i].n_repeats; k++)
                        answer_states(harness, rows[i].load, rows[i].active);
                if (rows[i].reloads) {
                        fake_answer(harness->systemd, harness_intercept(harness, "Reload"), "");
                        answer_states(harness, rows[i].load, rows[i].active);
                }
                END_TEST
                if (rows[i].error)
                        fake_answer(harness->systemd, harness_intercept(harness, "Get"), "v",
                                    "(ss)", rows[i].error, "words");
                ck_assert_int_eq(harness_wait(harness, &ask), rows[i].status);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), rows[i].reloads);
                ck_assert_int_eq(harness_has(harness, "systemd/user/a.service"),
                                 !streq(rows[i].load, "not-found"));
                harness_close(harness);
        }
}

/* systemd looks for a new link only if its folder has another time than at the last search. The kernel
 * does not ensure that within one tick, and the change of another link may put the former time back. */
START_TEST(test_links_within_one_tick_are_found) {
        static const struct timespec tick[] = { { 1000 }, { 1000 } };
        static const char *const answers[] = { "not-found", "loaded" };
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        struct stat st, later;
        Ask ask = { 0 };

        ask_load(harness, &ask, "a.service", plain);
        (void)harness_intercept(harness, "LinkUnitFiles");
        fake_systemd_release(harness->systemd);
        for (size_t i = 0; i < ELEMENTSOF(answers); i++) {
                const char *folder = harness_path(harness, "systemd/user");

                ck_assert_int_eq(utimensat(AT_FDCWD, folder, tick, 0), 0);
                answer_states(harness, answers[i], "inactive");
                ck_assert_int_eq(stat(harness_path(harness, "systemd/user"), &st), 0);
                ck_assert_int_ne(st.st_mtime, tick[1].tv_sec);
        }
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 0);

        /* Without a change, systemd is not made to read its folders again. */
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_int_eq(stat(harness_path(harness, "systemd/user"), &later), 0);
        ck_assert_mem_eq(&later.st_mtim, &st.st_mtim, sizeof(st.st_mtim));
        harness_close(harness);
}
END_TEST

/* Someone reloads while a load asks for its error: the states that follow do not end it twice. */
START_TEST(test_load_is_verified_once) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        Ask ask = { 0 };

        ask_load(harness, &ask, "a.service", "[X-Fake]\nBad=yes\n");
        (void)harness_intercept(harness, "Get");
        fake_systemd_reload(harness->systemd);
        harness_pass(harness, 30);
        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_LOAD);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Get "), 1);
        harness_close(harness);
}
END_TEST

START_TEST(test_errors_of_jobs) {
        static const struct {
                const char *error;
                int of_start, of_stop;
        } rows[] = {
                { "org.freedesktop.systemd1.NoSuchUnit", HOST_E_LOAD, 0 },
                { "org.freedesktop.systemd1.LoadFailed", HOST_E_LOAD, HOST_E_JOB },
                { "org.freedesktop.systemd1.BadUnitSetting", HOST_E_LOAD, HOST_E_JOB },
                { "org.freedesktop.systemd1.UnitMasked", HOST_E_LOAD, HOST_E_JOB },
                { "org.freedesktop.systemd1.OnlyByDependency", HOST_E_JOB, HOST_E_JOB },
                { SD_BUS_ERROR_TIMEOUT, -ETIMEDOUT, -ETIMEDOUT },
        };
        Harness *harness = open_with("a.service", plain);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Ask start = { 0 }, stop = { 0 };

                ask_start(harness, &start, "a.service");
                ask_stop(harness, &stop, "a.service");
                fake_answer_error(harness->systemd, harness_intercept(harness, "StartUnit"),
                                  rows[i].error, "%s", "");
                fake_answer_error(harness->systemd, harness_intercept(harness, "StopUnit"),
                                  rows[i].error, "no");
                ck_assert_int_eq(harness_wait(harness, &start), rows[i].of_start);
                ck_assert_int_eq(harness_wait(harness, &stop), rows[i].of_stop);
                ck_assert(start.status < 0 || strstr(start.why, rows[i].error));
        }
        harness_close(harness);
}
END_TEST

/* The conflicting unit may have caused a job, which may have ended, or systemd may have refused it. */
START_TEST(test_a_forced_stop_ends_as_the_unit_shows) {
        static const struct {
                const char *active;
                uint32_t job;
                int status;
        } rows[] = { { "deactivating", 7, 0 }, { "inactive", 0, 0 }, { "active", 0, HOST_E_JOB } };
        Harness *harness = open_with("a.service", plain);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Ask stop = { 0 };

                ask_force_stop(harness, &stop, "a.service");
                fake_answer_error(harness->systemd, harness_intercept(harness, "StopUnit"),
                                  "org.freedesktop.systemd1.OnlyByDependency", "no");
                fake_answer(harness->systemd, harness_intercept(harness, "GetAll"), "a{sv}", 2,
                            "ActiveState", "s", rows[i].active, "Job", "(uo)", rows[i].job, "/");
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "StartTransientUnit"),
                                  i + 1);
                if (rows[i].job != 0) {
                        harness_pass(harness, 100);
                        ck_assert_uint_eq(stop.n_done, 0);
                        tell_job(harness, rows[i].job, "done");
                }
                ck_assert_int_eq(harness_wait(harness, &stop), rows[i].status);
        }
        harness_close(harness);
}
END_TEST

START_TEST(test_a_missing_unit_may_be_elsewhere) {
        static const char *const rows[][2] = {
                { "Unit db.service not found.", "add MachineOf=db.service to [X-Fleet]" },
                { "Unit a.service not found." },
                { "Unit db.service not loaded." },
                { "Unit " },
        };
        Harness *harness = open_with("a.service", plain);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Ask start = { 0 };

                ask_start(harness, &start, "a.service");
                fake_answer_error(harness->systemd, harness_intercept(harness, "StartUnit"),
                                  "org.freedesktop.systemd1.NoSuchUnit", "%s", rows[i][0]);
                ck_assert_int_eq(harness_wait(harness, &start), HOST_E_LOAD);
                ck_assert(strstr(start.why, rows[i][0]));
                ck_assert(rows[i][1] ? !!strstr(start.why, rows[i][1])
                                     : !strstr(start.why, "MachineOf"));
        }
        harness_close(harness);
}
END_TEST

START_TEST(test_errors_that_may_pass) {
        static const int lacks[] = { ENOSPC, EDQUOT, EMFILE, ENFILE, ENOMEM, ENOBUFS, EROFS, EIO };

        for (size_t i = 0; i < ELEMENTSOF(lacks); i++) {
                _cleanup_(sd_bus_error_free) sd_bus_error error = SD_BUS_ERROR_NULL;

                ck_assert(systemd_errno_is_lack(sd_bus_error_set_errno(&error, lacks[i])));
                ck_assert(systemd_error_is_lack(&error));
        }
        ck_assert(!systemd_errno_is_lack(-EACCES) && !systemd_errno_is_lack(-ENOENT));
}
END_TEST

/* Other jobs of the unit end around ours, all before the answer says which one is ours. */
START_TEST(test_own_job_among_early_ones) {
        Harness *harness = open_with("a.service", plain);

        for (uint32_t ours = 3; ours <= 6; ours++) {
                sd_bus_message *call;
                Ask ask = { 0 };
                char path[64];

                ask_stop(harness, &ask, "a.service");
                call = harness_intercept(harness, "StopUnit");
                for (uint32_t id = 1; id <= 6; id++)
                        tell_job(harness, id, id == ours ? "done" : "canceled");
                (void)snprintf(path, sizeof(path), "%s/job/%u", fake_manager_path, ours);
                fake_answer(harness->systemd, call, "o", path);
                ck_assert_int_eq(harness_wait(harness, &ask), 0);
        }
        harness_close(harness);
}
END_TEST

/* The last ID is that of the job which another name of the same unit waits for. */
START_TEST(test_jobs_that_cannot_be_awaited) {
        static const char *const ids[] = { "7x", "0", "4294967297", "4294967295" };
        Harness *harness = open_with("a.service", plain);
        Ask first = { 0 };

        ck_assert_int_eq(do_load(harness, "alias.service", plain), 0);
        ask_stop(harness, &first, "a.service");
        fake_answer(harness->systemd, harness_intercept(harness, "StopUnit"), "o",
                    "/org/freedesktop/systemd1/job/4294967295");
        for (size_t i = 0; i < ELEMENTSOF(ids); i++) {
                Ask ask = { 0 };
                char path[64];

                (void)snprintf(path, sizeof(path), "%s/job/%s", fake_manager_path, ids[i]);
                ask_stop(harness, &ask, "alias.service");
                fake_answer(harness->systemd, harness_intercept(harness, "StopUnit"), "o", path);
                ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_JOB);
        }
        tell_job(harness, UINT32_MAX, "done");
        ck_assert_int_eq(harness_wait(harness, &first), 0);
        harness_close(harness);
}
END_TEST

/* A process that never executes its program is looked at every 50 ms, for ten seconds. */
START_TEST(test_proof_has_an_end) {
        Harness *harness = open_with("a.service", "[Service]\nExecStart=/bin/a\nLate=1000\n");
        Ask ask = { 0 }, cancelled = { 0 };

        ask_start(harness, &cancelled, "a.service");
        harness_pass(harness, 45);
        host_cancel(&cancelled.request);
        harness_pass(harness, 100);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "GetUnitProcesses"), 0);

        ask_start(harness, &ask, "a.service");
        harness_pass(harness, 10000);
        ck_assert_uint_eq(ask.n_done, 0);
        harness_pass(harness, 200);
        ck_assert(ask.n_done == 1 && ask.status == 0);
        ck_assert_uint_gt(fake_systemd_count(harness->systemd, "GetUnitProcesses"), 150);
        ck_assert_uint_le(fake_systemd_count(harness->systemd, "GetUnitProcesses"), 200);
        harness_close(harness);
}
END_TEST

START_TEST(test_failure_before_the_list_of_processes) {
        Harness *harness = open_with("a.service", plain);
        sd_bus_message *call;
        Ask ask = { 0 };

        ask_start(harness, &ask, "a.service");
        call = harness_intercept(harness, "GetUnitProcesses");
        fake_systemd_unit_dies(harness->systemd, "a.service");
        harness_pass(harness, 10);
        fake_answer(harness->systemd, call, "a(sus)", 0);
        fake_answer(harness->systemd, harness_intercept(harness, "Get"), "v", "s", "exit-code");
        ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_JOB);
        harness_close(harness);
}
END_TEST

/* A program that ends well at once has not failed, even if systemd will start it again. */
START_TEST(test_quick_good_end_with_restart) {
        Harness *harness = open_with("a.service", plain);
        Ask ask = { 0 };

        ask_start(harness, &ask, "a.service");
        harness_until_active(harness, "a.service", "active");
        tell_states(harness, "a.service", "activating", "auto-restart");
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        harness_close(harness);
}
END_TEST

/* Each change is reported once, and each fall counted once, however many states it goes through. */
START_TEST(test_signals_of_states) {
        static const struct {
                const char *active, *sub;
                unsigned n_told, n_auto_restarts;
        } rows[] = {
                { "active", "running", 1, 0 },
                { "active", "running", 0, 0 },
                { "active", "exited", 1, 0 },
                { "reloading", "exited", 1, 0 },
                { "activating", "auto-restart", 1, 1 },
                { "activating", "auto-restart", 0, 1 },
                { "activating", "auto-restart-queued", 1, 1 },
                { "activating", "start", 1, 1 },
                { "activating", "auto-restart-queued", 1, 2 },
                { "inactive", "dead", 1, 2 },
        };
        static const char name[] = "9a_b:c-d@0.service";
        Harness *harness = open_with(name, plain);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                harness->n_told = 0;
                tell_states(harness, name, rows[i].active, rows[i].sub);
                ck_assert_str_eq(host_find(harness->host, name)->sub, rows[i].sub);
                ck_assert_uint_eq(harness->n_told, rows[i].n_told);
                ck_assert_uint_eq(host_find(harness->host, name)->n_auto_restarts,
                                  rows[i].n_auto_restarts);
        }
        fake_sent(sd_bus_emit_signal(harness->systemd->bus, fake_manager_path,
                                     fake_manager_interface, "Reloading", "b", true));
        harness_pass(harness, 10);
        ck_assert_str_eq(fake_systemd_calls(harness->systemd), "");
        harness_close(harness);
}
END_TEST

/* A run that has ended by itself may be restarted, until systemd has listed the unit's state. */
START_TEST(test_an_end_is_confirmed) {
        static const struct {
                const char *signalled, *listed, *shown;
        } rows[] = {
                { "failed", "failed", "failed" },
                { "inactive", "inactive", "inactive" },
                { "failed", "activating", "activating" }, /* a busy systemd signals that later */
                { "inactive", "activating", "activating" },
                { "failed", "inactive", "failed" }, /* CollectMode=inactive-or-failed */
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Harness *harness = open_with("a.service", plain);
                const HostUnit *unit = host_find(harness->host, "a.service");
                sd_bus_message *call;

                ck_assert_int_eq(do_start(harness, "a.service"), 0);
                fake_tell_states(harness->systemd, "a.service", rows[i].signalled, "some");
                call = harness_intercept(harness, "ListUnitsByNames");
                ck_assert(unit->may_restart);
                harness->n_told = 0;
                fake_answer(harness->systemd, call, "a(ssssssouso)", 1, "a.service", "", "loaded",
                            rows[i].listed, "some", "", "/", 0, "", "/");
                harness_pass(harness, 10);
                ck_assert(!unit->may_restart);
                ck_assert_str_eq(unit->active, rows[i].shown);
                ck_assert_uint_eq(harness->n_told, 1);
                harness_close(harness);
        }
}
END_TEST

START_TEST(test_a_restart_or_a_new_connection_confirms_an_end) {
        for (int is_cut = 0; is_cut <= 1; is_cut++) {
                Harness *harness = open_with("a.service", plain);
                const HostUnit *unit = host_find(harness->host, "a.service");

                ck_assert_int_eq(do_start(harness, "a.service"), 0);
                /* It crashes during somebody's reload. */
                fake_unit_find(harness->systemd, "a.service")->job = 77;
                fake_systemd_unit_dies(harness->systemd, "a.service");
                fake_job_end(fake_unit_find(harness->systemd, "a.service"), "failed");
                (void)harness_intercept(harness, "ListUnitsByNames");
                ck_assert(unit->may_restart);
                if (is_cut) {
                        harness_set_connected(harness, false);
                        harness_pass(harness, 10);
                        harness_set_connected(harness, true);
                        harness_until_ready(harness);
                } else
                        tell_states(harness, "a.service", "activating", "auto-restart");
                ck_assert(host_is_ready(harness->host) && !unit->may_restart);
                harness_close(harness);
        }
}
END_TEST

/* Reading makes systemd signal the state again, which must not cause the next reading. */
START_TEST(test_end_without_a_file_is_read_once) {
        Harness *harness = open_with("a.service", plain);

        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_int_eq(unlink(harness_path(harness, "deep/units/a.service")), 0);
        harness_pass(harness, 20);
        fake_systemd_forget_calls(harness->systemd);
        ck_assert_int_eq(do_stop(harness, "a.service"), 0);
        harness_pass(harness, 20);
        tell_states(harness, "a.service", "inactive", "dead");
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "ListUnitsByNames"), 1);
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "not-found");
        harness_close(harness);
}
END_TEST

/* The process was forked 10 ms after the start, which counts towards the limit of 1 s. */
START_TEST(test_which_failures_are_timeouts) {
        const uint64_t began_us = 5 * US_PER_S, forked_us = began_us + 10 * US_PER_MS;
        const struct {
                const char *result;
                uint64_t took_ms;
                bool has_timed_out;
        } rows[] = {
                { "timeout", 1002, true },
                { "timeout", 900, false }, /* of a stop */
                { "exit-code", 1002, false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Harness *harness = open_with(
                        "a.service",
                        "[Service]\nType=oneshot\nTimeoutStartSec=1\nExecStart=/bin/a\n");

                fake_tell_states(harness->systemd, "a.service", "failed", "failed");
                fake_answer(harness->systemd, harness_intercept(harness, "GetAll"), "a{sv}", 8,
                            "Id", "s", "a.service", "ActiveState", "s", "failed", "SubState", "s",
                            "failed", "Result", "s", rows[i].result, "TimeoutStartUSec", "t",
                            (uint64_t)US_PER_S, "ConditionTimestampMonotonic", "t", began_us,
                            "InactiveExitTimestampMonotonic", "t", forked_us,
                            "InactiveEnterTimestampMonotonic", "t",
                            began_us + rows[i].took_ms * US_PER_MS);
                fake_systemd_hold(harness->systemd, "ListUnitsByNames");
                harness_pass(harness, 10);
                ck_assert_int_eq(host_find(harness->host, "a.service")->has_timed_out,
                                 rows[i].has_timed_out);
                harness_close(harness);
        }
}
END_TEST

/* Starts a timer, and a load that needs a reload. */
static Harness *open_before_a_reload(const char *text, Ask *ask) {
        Harness *harness = open_with("a.timer", text);

        ck_assert_int_eq(do_start(harness, "a.timer"), 0);
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_pin(harness->systemd, "a.service");
        ask_load(harness, ask, "a.service", other);
        return harness;
}

/* The reload waits for the answer about a timer, whatever else is sent meanwhile. */
START_TEST(test_which_timers_are_kept) {
        const struct {
                const char *active, *sub;
                uint64_t since_us;
                bool is_kept;
        } rows[] = {
                { "active", "waiting", FAKE_STARTUP_US, true },
                { "active", "waiting", FAKE_STARTUP_US - 1, false },
                { "active", "elapsed", FAKE_UNIT_SINCE_US, false },
                { "inactive", "dead", FAKE_UNIT_SINCE_US, false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Ask ask = { 0 };
                Harness *harness = open_before_a_reload(timer, &ask);
                sd_bus_message *call = harness_intercept(harness, "GetAll");

                ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 0);
                fake_answer(harness->systemd, call, "a{sv}", 3, "ActiveState", "s", rows[i].active,
                            "SubState", "s", rows[i].sub, "InactiveExitTimestampMonotonic", "t",
                            rows[i].since_us);
                ck_assert_int_eq(harness_wait(harness, &ask), 0);
                tell_states(harness, "a.timer", "active", "running");
                ck_assert_int_eq(harness_has(harness, timer_drop_in), rows[i].is_kept);
                harness_close(harness);
        }
}
END_TEST

#define TRIGGERS "OnStartupSec=1\nOnUnitInactiveSec=2\nOnCalendar=daily\n"

START_TEST(test_kept_timer_has_all_its_triggers) {
        Ask ask = { 0 };
        Harness *harness = open_before_a_reload(
                "[Timer]\nOnActiveSec=1h\n" TRIGGERS "[X-Other]\nOnBootSec=3\n", &ask);
        _cleanup_(freep) char *text = NULL;

        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        text = fake_file_read(harness_path(harness, timer_drop_in));
        ck_assert_pstr_eq(strstr(text, "1h\n"), "1h\n" TRIGGERS);
        harness_close(harness);
}
END_TEST

/* The reload that a restart needs does not tie the timer to its former start. */
START_TEST(test_restarting_timer_is_not_kept) {
        Harness *harness = open_with("a.timer", timer);
        Ask ask = { 0 };

        ck_assert_int_eq(do_start(harness, "a.timer"), 0);
        ask_restart(harness, &ask, "a.timer");
        fake_answer(harness->systemd, harness_intercept(harness, "Get"), "v", "b", true);
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 1);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "GetAll"), 0);
        harness_close(harness);
}
END_TEST

/* One process of the machine, anywhere among those of fleet, makes a slice the machine's. */
START_TEST(test_slice_with_mixed_processes) {
        Harness *harness = open_with("a.service", plain);
        Ask ask = { 0 };

        fake_systemd_add_own(harness->systemd, "s.slice", &(FakeOwn){ "active", "", "" });
        ask_load(harness, &ask, "s.slice", plain);
        fake_answer(harness->systemd, harness_intercept(harness, "GetUnitProcesses"), "a(sus)", 3,
                    "/s.slice/a.service", 1, "a", "/s.slice/own.service", 2, "b",
                    "/s.slice/a.service", 3, "c");
        ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_TAKEN);
        ask = (Ask){ 0 };
        ask_load(harness, &ask, "s.slice", plain);
        fake_answer(harness->systemd, harness_intercept(harness, "GetUnitProcesses"), "a(sus)", 1,
                    "/s.slice/a.service", 1, "a");
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        harness_close(harness);
}
END_TEST

/* A running unit is fleet's if its file is in fleet's folder, but not if an operator linked it. */
START_TEST(test_whose_file_it_is) {
        Harness *harness = open_with("z.service", plain);
        _cleanup_(freep) char *ours = strdup(harness_path(harness, "deep/units/a.service"));
        _cleanup_(freep) char *theirs = strdup(harness_path(harness, "systemd/user/b.service"));

        ck_assert_int_eq(symlink("/opt/b.service", theirs), 0);
        fake_systemd_add_own(harness->systemd, "a.service", &(FakeOwn){ "active", ours, "linked" });
        fake_systemd_add_own(harness->systemd, "b.service",
                             &(FakeOwn){ "active", theirs, "linked" });
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "b.service", plain), HOST_E_TAKEN);
        harness_close(harness);
}
END_TEST

/* A reload that is still under way when a change is refused may have read the refused file. */
START_TEST(test_refusal_during_a_reload) {
        Harness *harness = open_with("a.service", plain);
        sd_bus_message *link, *reload;
        Ask a = { 0 }, b = { 0 };

        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(do_load(harness, "b.timer", timer), 0);
        ask_load(harness, &a, "a.service", other);
        link = harness_intercept(harness, "LinkUnitFiles");
        ask_start(harness, &b, "b.timer");
        fake_answer(harness->systemd, harness_intercept(harness, "Get"), "v", "b", true);
        reload = harness_intercept(harness, "Reload");
        fake_answer_error(harness->systemd, link, SD_BUS_ERROR_INVALID_ARGS, "no");
        ck_assert_int_eq(harness_wait(harness, &a), HOST_E_LOAD);
        fake_manager_carry_out(harness->systemd, reload);
        ck_assert_int_eq(harness_wait(harness, &b), 0);
        ck_assert(harness_has_file(harness, ".reload"));
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        harness_close(harness);
}
END_TEST

/* A refused call is repeated for each of its units alone, unless it is a reload or has timed out. */
START_TEST(test_shared_calls_that_fail) {
        static const struct {
                const char *member, *error;
                unsigned n_calls;
                int status;
        } rows[] = {
                { "LinkUnitFiles", SD_BUS_ERROR_NO_MEMORY, 3, 0 },
                { "LinkUnitFiles", SD_BUS_ERROR_NO_REPLY, 1, -ETIMEDOUT },
                { "ListUnitsByNames", SD_BUS_ERROR_NO_MEMORY, 3, 0 },
                { "Reload", SD_BUS_ERROR_NO_MEMORY, 1, HOST_E_LACK },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Harness *harness = open_with("a.service", plain);
                Ask a = { 0 }, b = { 0 };

                ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
                fake_systemd_pin(harness->systemd, "a.service");
                fake_systemd_pin(harness->systemd, "b.service");
                fake_systemd_forget_calls(harness->systemd);
                ask_load(harness, &a, "a.service", other);
                ask_load(harness, &b, "b.service", other);
                fake_answer_error(harness->systemd, harness_intercept(harness, rows[i].member),
                                  rows[i].error, "no");
                ck_assert_int_eq(harness_wait(harness, &a), rows[i].status);
                ck_assert_int_eq(harness_wait(harness, &b), rows[i].status);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, rows[i].member),
                                  rows[i].n_calls);
                harness_close(harness);
        }
}
END_TEST

/* Loads that had to be linked alone share the next call again, and a newcomer joins none of theirs. */
START_TEST(test_alone_for_one_call_only) {
        static const char installed[] = "[Install]\nWantedBy=t.target\n";
        static const char *const names[] = { "a.path", "b.path", "c.path" };
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        sd_bus_message *call;
        Ask asks[3] = { 0 };

        for (size_t i = 0; i < 2; i++)
                ask_load(harness, &asks[i], names[i], installed);
        call = harness_intercept(harness, "LinkUnitFiles");
        ask_load(harness, &asks[2], names[2], installed);
        harness_pass(harness, 20);
        fake_answer_error(harness->systemd, call, SD_BUS_ERROR_INVALID_ARGS, "no");
        call = harness_intercept(harness, "EnableUnitFiles");
        harness_pass(harness, 30);
        fake_manager_carry_out(harness->systemd, call);
        for (size_t i = 0; i < 3; i++)
                ck_assert_int_eq(harness_wait(harness, &asks[i]), 0);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "LinkUnitFiles"), 4);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "EnableUnitFiles a.path b.path"), 1);
        harness_close(harness);
}
END_TEST

/* A load waits for the probe of another, but not after that one has been given up or has failed. */
START_TEST(test_link_goes_on_after_a_lost_probe) {
        for (int cancels = 0; cancels < 2; cancels++) {
                Harness *harness = open_with("b.service", plain);
                Ask a = { 0 }, b = { 0 };

                ck_assert_int_eq(mkdir(harness_path(harness, "deep/units/.a.service.new"), 0700),
                                 0);
                ask_load(harness, &a, "a.service", plain);
                (void)harness_intercept(harness, "GetUnit");
                ask_load(harness, &b, "b.service", plain);
                harness_pass(harness, 30);
                ck_assert_uint_eq(b.n_done, 0);
                if (cancels)
                        host_cancel(&a.request);
                else
                        fake_systemd_release(harness->systemd);
                ck_assert_int_eq(harness_wait(harness, &b), 0);
                harness_close(harness);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_load_states_after_a_load,
                test_links_within_one_tick_are_found,
                test_load_is_verified_once,
                test_errors_of_jobs,
                test_a_forced_stop_ends_as_the_unit_shows,
                test_a_missing_unit_may_be_elsewhere,
                test_errors_that_may_pass,
                test_own_job_among_early_ones,
                test_jobs_that_cannot_be_awaited,
                test_proof_has_an_end,
                test_quick_good_end_with_restart,
                test_failure_before_the_list_of_processes,
                test_signals_of_states,
                test_an_end_is_confirmed,
                test_a_restart_or_a_new_connection_confirms_an_end,
                test_end_without_a_file_is_read_once,
                test_which_failures_are_timeouts,
                test_which_timers_are_kept,
                test_kept_timer_has_all_its_triggers,
                test_restarting_timer_is_not_kept,
                test_slice_with_mixed_processes,
                test_whose_file_it_is,
                test_refusal_during_a_reload,
                test_shared_calls_that_fail,
                test_alone_for_one_call_only,
                test_link_goes_on_after_a_lost_probe,
        };

        return tests_run("host systemd answers", tests, ELEMENTSOF(tests));
}
