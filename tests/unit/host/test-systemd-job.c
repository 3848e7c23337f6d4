/* SPDX-License-Identifier: Apache-2.0 */

/* Jobs of the systemd backend, with a fake systemd in the same loop. */

#include <stdio.h>

#include "lib/host/systemd/private.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/sleep 1\n";
static const char failing[] = "[Service]\nExecStart=/bin/false\n\n[X-Fake]\nFail=yes\n";
static const char limited[] = "[Unit]\nStartLimitBurst=2\n\n[Service]\nExecStart=/bin/sleep 1\n";

/* A job that ends before its ID is known is not missed. */
START_TEST(test_job_ends_before_reply) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        fake_systemd_set_jobs_first(harness->systemd, true);
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_int_eq(do_stop(harness, "a.service"), 0);
        ck_assert_int_eq(do_load(harness, "f.service", failing), 0);
        ck_assert_int_eq(do_start(harness, "f.service"), HOST_E_JOB);
        harness_close(harness);
}
END_TEST

static void on_conflict(HostRequest *, const StrList *stopped) {
        ck_abort_msg("%zu units are said to stop", stopped->n_items);
}

START_TEST(test_systemd_that_lists_no_transactions) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { .request.on_conflict = on_conflict };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ask_start(harness, &ask, "a.service");
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        ck_assert(container_of(harness->host, HostSystemd, base)->lacks_enqueue);
        harness_close(harness);
}
END_TEST

/* A failed start explains what happened and where to find more. */
START_TEST(test_failure_is_explained) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "f.service", failing), 0);
        ask_start(harness, &ask, "f.service");
        ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_JOB);
        ck_assert_str_eq(ask.why, "the start job failed: its main process exited with status "
                                  "203/EXEC; see: fleetctl journal f.service");
        harness_close(harness);
}
END_TEST

/* The job of a service that does not announce itself succeeds before its program runs. If that
 * fails at once, the start has failed, even if systemd will try again. */
START_TEST(test_fall_is_explained) {
        static const char *const texts[] = {
                "[Service]\nExecStart=/none\n\n[X-Fake]\nFalls=yes\n",
                "[Service]\nExecStart=/none\nRestart=always\n\n[X-Fake]\nFalls=yes\n",
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
                Ask ask = { 0 };

                ck_assert_int_eq(do_load(harness, "f.service", texts[i]), 0);
                ask_start(harness, &ask, "f.service");
                ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_JOB);
                ck_assert_str_eq(ask.why,
                                 "it failed right after its start: its main process exited with "
                                 "status 203/EXEC; see: fleetctl journal f.service");
                harness_close(harness);
        }
}
END_TEST

/* If another command of the service fails, systemd ends the main process, which is not to blame. */
START_TEST(test_failed_helper_is_blamed) {
        static const struct {
                const char *name, *text;
        } rows[] = {
                { "exited.service", "[Service]\nExecStart=/bin/a\n\n[X-Fake]\nFail=yes\n"
                                    "MainCode=1\nMainStatus=0\n" },
                { "killed.service", "[Service]\nExecStart=/bin/a\n\n[X-Fake]\nFail=yes\n"
                                    "MainCode=2\nMainStatus=15\n" },
        };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Ask ask = { 0 };

                ck_assert_int_eq(do_load(harness, rows[i].name, rows[i].text), 0);
                ask_start(harness, &ask, rows[i].name);
                ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_JOB);
                ck_assert_ptr_nonnull(strstr(ask.why, "failed: one of its commands failed"));
        }
        harness_close(harness);
}
END_TEST

/* A start ends when the process has executed the program, and has survived that for a moment. */
START_TEST(test_program_is_waited_for) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "l.service",
                                 "[Service]\nExecStart=/bin/sleep 1\n\n[X-Fake]\nLate=2\n"),
                         0);
        ck_assert_int_eq(do_start(harness, "l.service"), 0);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "GetUnitProcesses"), 4);
        harness_close(harness);
}
END_TEST

/* Which starts need more than their job? */
START_TEST(test_who_proves_that_it_runs) {
        static const struct {
                const char *name, *text;
                unsigned n_looks;
        } rows[] = {
                { "a.service", "[Service]\nExecStart=/bin/a\n", 1 },
                { "b.service", "[Service]\nType=exec\nExecStart=/bin/a\n", 1 },
                { "c.service", "[Service]\nType=forking\nExecStart=/bin/a\n", 1 },
                { "d.service", "[Service]\nType=notify\nExecStart=/bin/a\n", 0 },
                { "e.service", "[Service]\nType=oneshot\nExecStart=/bin/a\n", 0 },
                { "f.service", "[Service]\nBusName=org.a\nExecStart=/bin/a\n", 0 },
                { "h.service", "[Service]\nType=notify\nType=simple\nExecStart=/bin/a\n", 1 },
                { "i.service", "[Service]\nType=idle\nExecStart=/bin/a\n", 1 },
                { "g.socket", "[Socket]\nListenStream=/run/a\n", 0 },
        };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                ck_assert_int_eq(do_load(harness, rows[i].name, rows[i].text), 0);
                fake_systemd_forget_calls(harness->systemd);
                ck_assert_int_eq(do_start(harness, rows[i].name), 0);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "GetUnitProcesses"),
                                  rows[i].n_looks);
        }
        harness_close(harness);
}
END_TEST

/* Results of jobs: "skipped" is a success, as for systemctl; the others fail with a reason. */
START_TEST(test_job_results) {
        static const struct {
                const char *result, *words;
                int status;
        } rows[] = {
                { "done", "", 0 },
                { "skipped", "", 0 },
                { "canceled", "another request took its place", HOST_E_JOB },
                { "timeout", "JobTimeoutSec=", HOST_E_JOB },
                { "dependency", "a unit that it requires", HOST_E_JOB },
                { "assert", "Assert", HOST_E_JOB },
                { "new-in-systemd", "new-in-systemd", HOST_E_JOB },
        };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_hold_jobs(harness->systemd, true);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Ask ask = { 0 };

                ask_start(harness, &ask, "a.service");
                harness_until_called(harness, "StartUnit", (unsigned)i + 1);
                fake_systemd_end_jobs(harness->systemd, rows[i].result);
                ck_assert_int_eq(harness_wait(harness, &ask), rows[i].status);
                ck_assert_ptr_nonnull(strstr(ask.why, rows[i].words));
        }
        harness_close(harness);
}
END_TEST

/* The number of calls in flight is limited; further ones follow. */
START_TEST(test_calls_are_limited) {
        enum { N = 300, MAX = 128 };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        _cleanup_(freep) Ask *asks = calloc(N, sizeof(Ask));
        unsigned n_first;
        char name[32];

        ck_assert_ptr_nonnull(asks);
        for (unsigned i = 0; i < N; i++) {
                (void)snprintf(name, sizeof(name), "u%u.service", i);
                ask_load(harness, &asks[i], name, plain);
        }
        for (unsigned i = 0; i < N; i++)
                ck_assert_int_eq(harness_wait(harness, &asks[i]), 0);
        ck_assert_int_eq(do_load(harness, "z.service", plain), 0);

        fake_systemd_hold(harness->systemd, "StartUnit");
        memset(asks, 0, N * sizeof(Ask));
        for (unsigned i = 0; i < N; i++) {
                (void)snprintf(name, sizeof(name), "u%u.service", i);
                ask_start(harness, &asks[i], name);
        }
        /* Shared calls do not count. Once one is answered, all calls that could be sent before it
         * were sent. */
        harness_until_called(harness, "StartUnit", 1);
        ck_assert_int_eq(do_load(harness, "z.service", plain), 0);
        n_first = fake_systemd_count(harness->systemd, "StartUnit");
        ck_assert_uint_gt(n_first, 16);
        ck_assert_uint_lt(n_first, MAX);

        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        for (unsigned i = 0; i < N; i++)
                ck_assert_int_eq(harness_wait(harness, &asks[i]), 0);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "StartUnit"), N);
        harness_close(harness);
}
END_TEST

/* Over a message bus, a job beyond the limit waits for the end of another, but not for its proof.
 * The fake is no message bus, so the host is told that it is on one, with room for one job. */
START_TEST(test_jobs_on_a_bus_are_limited) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        HostSystemd *host = container_of(harness->host, HostSystemd, base);
        Ask a = { 0 }, b = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        host->is_bus = true;
        host->n_jobs = SYSTEMD_BUS_JOBS_MAX - 1;
        fake_systemd_hold_jobs(harness->systemd, true);
        fake_systemd_hold(harness->systemd, "GetUnitProcesses");
        ask_start(harness, &a, "a.service");
        ask_start(harness, &b, "b.service");
        ck_assert_int_eq(do_load(harness, "z.service", plain), 0);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "StartUnit"), 1);

        fake_systemd_hold_jobs(harness->systemd, false);
        harness_until_called(harness, "GetUnitProcesses", 2);
        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &a), 0);
        ck_assert_int_eq(harness_wait(harness, &b), 0);
        ck_assert_uint_eq(host->n_jobs, SYSTEMD_BUS_JOBS_MAX - 1);
        host->n_jobs = 0;
        harness_close(harness);
}
END_TEST

/* Restarts are not counted against the unit's start limit, however many follow each other. */
START_TEST(test_restarts_beyond_the_start_limit) {
        enum { LIMIT = 2 };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", limited), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        for (unsigned i = 0; i < 2 * LIMIT; i++)
                ck_assert_int_eq(do_restart(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_active(harness->systemd, "a.service"), "active");
        ck_assert_uint_eq(fake_systemd_unit_starts(harness->systemd, "a.service"), 1 + 2 * LIMIT);
        harness_close(harness);
}
END_TEST

/* Each way to fail has its words. */
START_TEST(test_ways_to_fail) {
        static const struct {
                const char *name, *lines, *words;
        } rows[] = {
                { "a.service", "MainStatus=7", "exited with status 7;" },
                { "b.service", "MainStatus=217", "exited with status 217/USER;" },
                { "c.service", "Result=signal\nMainCode=2\nMainStatus=9", "by signal 9/KILL;" },
                { "d.service", "Result=core-dump\nMainCode=3\nMainStatus=11",
                  "by signal 11/SEGV and dumped core;" },
                { "e.service", "Result=signal\nMainStatus=1", "one of its commands failed" },
                { "f.service", "MainCode=3", "one of its commands failed" },
                { "g.service", "Result=timeout", "(TimeoutStartSec=)" },
                { "h.service", "Result=novel", "the start job failed: novel;" },
                { "i.socket", "", "one of its commands failed" },
        };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                char text[256];
                Ask ask = { 0 };

                (void)snprintf(text, sizeof(text), "%s%s\n", failing, rows[i].lines);
                ck_assert_int_eq(do_load(harness, rows[i].name, text), 0);
                ask_start(harness, &ask, rows[i].name);
                ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_JOB);
                ck_assert_msg(strstr(ask.why, rows[i].words), "%s", ask.why);
        }
        harness_close(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_job_ends_before_reply,
                test_systemd_that_lists_no_transactions,
                test_failure_is_explained,
                test_fall_is_explained,
                test_failed_helper_is_blamed,
                test_program_is_waited_for,
                test_who_proves_that_it_runs,
                test_job_results,
                test_calls_are_limited,
                test_jobs_on_a_bus_are_limited,
                test_restarts_beyond_the_start_limit,
                test_ways_to_fail,
        };

        return tests_run("host systemd job", tests, ELEMENTSOF(tests));
}
