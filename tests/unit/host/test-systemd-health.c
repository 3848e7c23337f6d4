/* SPDX-License-Identifier: Apache-2.0 */

/* How the host finds out that systemd hangs, or that unit files cannot be written. */

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/host/host.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/fake-private.h"
#include "tests/unit/host/harness.h"

enum { CHECK_MS = 10, LIMIT_US = 3 * CHECK_MS * US_PER_MS };

static int write_errno;

/* Replaces that of libc, as the last step of writing a unit file. */
int fchmod(int fd, mode_t mode) {
        errno = write_errno;
        return write_errno ? -1 : (int)syscall(SYS_fchmod, fd, mode);
}

static HostHealth check(Harness *harness) {
        (void)host_check_health(harness->host, LIMIT_US);
        harness_pass(harness, CHECK_MS);
        return host_health(harness->host);
}

/* Lets systemd stop reading, or continue. */
static void set_hanging(Harness *harness, bool hangs) {
        FakeSystemd *systemd = harness->systemd;

        if (hangs)
                bus_glue_detach(&systemd->glue);
        else
                ck_assert_int_eq(bus_glue_attach(&systemd->glue, systemd->loop, systemd->bus,
                                                 systemd->glue.lost),
                                 0);
}

START_TEST(test_each_check_pings_systemd_once) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        for (unsigned i = 0; i < 5; i++)
                (void)check(harness);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Ping"), 5);
        ck_assert_uint_eq(harness->n_lost, 0);
        ck_assert_int_eq(host_health(harness->host), HOST_HEALTHY);
        harness_close(harness);
}
END_TEST

START_TEST(test_silence_counts_from_the_first_unread_ping) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(check(harness), HOST_HEALTHY);
        set_hanging(harness, true);
        for (unsigned i = 0; i < 3; i++)
                ck_assert_int_eq(check(harness), HOST_HEALTHY);
        ck_assert_int_eq(check(harness), HOST_SILENT);

        set_hanging(harness, false);
        harness_pass(harness, CHECK_MS);
        ck_assert_int_eq(check(harness), HOST_HEALTHY);
        harness_close(harness);
}
END_TEST

/* A bus reads whatever becomes of systemd. */
START_TEST(test_over_a_bus_only_an_answer_counts) {
        Harness *harness = harness_new(HARNESS_VIRTUAL);
        _cleanup_(freep) char *bus = strdup(harness_path(harness, "bus"));

        ck_assert_int_eq(rename(harness_path(harness, "systemd/private"), bus), 0);
        harness_start(harness);
        harness_until_ready(harness);
        fake_systemd_hold(harness->systemd, "Ping");
        for (unsigned i = 0; i < 3; i++)
                ck_assert_int_eq(check(harness), HOST_HEALTHY);
        ck_assert_int_eq(check(harness), HOST_SILENT);
        harness_close(harness);
}
END_TEST

START_TEST(test_errors_that_only_a_write_shows) {
        static const struct {
                int error;
                HostHealth health;
        } cases[] = { { EDQUOT, HOST_OVER_QUOTA },
                      { EIO, HOST_IO_ERROR },
                      { EMFILE, HOST_HEALTHY } };
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                write_errno = cases[i].error;
                ck_assert_int_eq(check(harness), HOST_HEALTHY);
                ck_assert_int_eq(do_load(harness, "a.service", "[Service]\nExecStart=/bin/a\n"),
                                 HOST_E_LACK);
                ck_assert_int_eq(check(harness), cases[i].health);
                ck_assert_int_eq(check(harness), cases[i].health);
                write_errno = 0;
                ck_assert_int_eq(check(harness), HOST_HEALTHY);
                ck_assert(!harness_has_file(harness, ".trial"));
        }
        harness_close(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_each_check_pings_systemd_once,
                test_silence_counts_from_the_first_unread_ping,
                test_over_a_bus_only_an_answer_counts,
                test_errors_that_only_a_write_shows,
        };

        return tests_run("host systemd health", tests, ELEMENTSOF(tests));
}
