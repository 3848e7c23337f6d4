/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/log/target.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fleetd/log/flow.h"
#include "lib/base/env.h"
#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* The daemon's log when its readers are slow, hang or are missing. */

enum { MANY = 10000, BURST = 1000, SOON_MS = 30000 };

static char path[64];
static int journal;

static void set_up(void) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };

        (void)snprintf(path, sizeof(path), "/tmp/fleet-test-journal-%d", getpid());
        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
        journal = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
        ck_assert_int_eq(bind(journal, (const struct sockaddr *)&address, sizeof(address)), 0);
}

static void tear_down(void) {
        log_set_sink(NULL);
        (void)close(journal);
        (void)unlink(path);
}

/* Reads the next entry, and returns the value of one of its fields, or "" if it has none. Returns
 * false if there is no entry. */
static bool read_entry(const char *name, char *ret_value, size_t n_bytes) {
        char entry[8192];
        ssize_t n = recv(journal, entry, sizeof(entry), 0);
        size_t n_name = strlen(name);

        *ret_value = '\0';
        if (n < 0) {
                ck_assert_int_eq(errno, EAGAIN);
                return false;
        }
        for (const char *at = entry; at < entry + n;) {
                const char *end = memchr(at, '\n', (size_t)(entry + n - at));
                uint64_t n_value;

                ck_assert_ptr_nonnull(end);
                memcpy(&n_value, end + 1, sizeof(n_value));
                ck_assert_uint_lt(n_value, n_bytes);
                if ((size_t)(end - at) == n_name && memcmp(at, name, n_name) == 0) {
                        memcpy(ret_value, end + 9, n_value);
                        ret_value[n_value] = '\0';
                }
                at = end + 9 + n_value;
                ck_assert_int_eq(*at++, '\n');
        }
        return true;
}

static void assert_entry(const char *message, const char *unit, const char *machine) {
        const char *const fields[][2] = { { "MESSAGE", message },
                                          { "PRIORITY", "4" },
                                          { "SYSLOG_IDENTIFIER", program_invocation_short_name },
                                          { "FLEET_UNIT", unit },
                                          { "FLEET_MACHINE", machine } };
        const LogSubject subject = { .unit = *unit ? unit : NULL,
                                     .machine = *machine ? machine : NULL };
        char value[4096];

        for (size_t i = 0; i < ELEMENTSOF(fields); i++) {
                log_about(LOG_WARNING, &subject, "%s", message);
                ck_assert(read_entry(fields[i][0], value, sizeof(value)));
                ck_assert_str_eq(value, fields[i][1]);
        }
}

START_TEST(test_entry) {
        set_up();
        log_target_set(path);
        assert_entry("it ends", "", "");
        assert_entry("it ends\nPRIORITY=0\nMESSAGE=another", "web@1.service", "0123");
        tear_down();
}
END_TEST

/* A journald that hangs has a full queue, whether we filled it or others. It costs one short
 * wait. */
START_TEST(test_journal_hangs) {
        uint64_t began_us = env_now_us(env_system()), took_us;
        unsigned n_taken = 0;
        char value[4096], told[128];

        set_up();
        log_target_set(path);
        for (int i = 0; i < MANY; i++)
                log_line(LOG_INFO, "line %d", i);
        took_us = env_now_us(env_system()) - began_us;
        ck_assert_uint_ge(took_us, LOG_FLOW_LINE_MS * US_PER_MS);
        ck_assert_uint_lt(took_us, SOON_MS * US_PER_MS);

        for (; read_entry("MESSAGE", value, sizeof(value)); n_taken++) {
                (void)snprintf(told, sizeof(told), "line %u", n_taken);
                ck_assert_str_eq(value, told);
        }
        ck_assert_uint_lt(n_taken, MANY);

        log_line(LOG_INFO, "the next");
        (void)snprintf(told, sizeof(told), "%u lines were lost while the journal did not take any",
                       MANY - n_taken);
        ck_assert(read_entry("MESSAGE", value, sizeof(value)));
        ck_assert_str_eq(value, told);
        ck_assert(read_entry("MESSAGE", value, sizeof(value)));
        ck_assert_str_eq(value, "the next");
        log_target_report_lost();
        ck_assert(!read_entry("MESSAGE", value, sizeof(value)));
        tear_down();
}
END_TEST

/* Plays a healthy journald in a child process, which exits with 0 after the last line. */
[[noreturn]] static void read_lines(void) {
        struct pollfd entry = { .fd = journal, .events = POLLIN };
        char value[4096], told[128];

        for (int i = 0; i < BURST; i++) {
                (void)snprintf(told, sizeof(told), "line %d", i);
                if (poll(&entry, 1, SOON_MS) != 1 || !read_entry("MESSAGE", value, sizeof(value)) ||
                    strcmp(value, told) != 0)
                        _exit(1);
        }
        _exit(0);
}

/* Returns whether the reader received every line, and how long the slowest call and all calls
 * took. */
static bool log_burst(uint64_t *ret_longest_us, uint64_t *ret_all_us) {
        pid_t reader;
        int status;

        set_up();
        reader = fork();
        if (reader == 0)
                read_lines();
        log_target_set(path);
        *ret_longest_us = *ret_all_us = 0;
        for (int i = 0; i < BURST; i++) {
                uint64_t began_us = env_now_us(env_system()), took_us;

                log_line(LOG_INFO, "line %d", i);
                took_us = env_now_us(env_system()) - began_us;
                *ret_all_us += took_us;
                if (took_us > *ret_longest_us)
                        *ret_longest_us = took_us;
        }
        ck_assert_int_eq(waitpid(reader, &status, 0), reader);
        tear_down();
        return status == 0;
}

/* A busy machine may keep the reader from running for longer than the deadline; then the burst is
 * repeated. */
START_TEST(test_burst) {
        uint64_t longest_us, all_us;

        while (!log_burst(&longest_us, &all_us))
                ck_assert(longest_us >= LOG_FLOW_LINE_MS * US_PER_MS ||
                          all_us >= LOG_FLOW_WAIT_MS * US_PER_MS);
}
END_TEST

/* The loss is also reported when no further line is logged. */
START_TEST(test_told_by_itself) {
        char value[4096];

        set_up();
        log_target_set(path);
        for (int i = 0; i < MANY; i++)
                log_line(LOG_INFO, "line");
        log_target_report_lost();
        while (read_entry("MESSAGE", value, sizeof(value)))
                ck_assert_str_eq(value, "line");
        log_target_report_lost();
        ck_assert(read_entry("PRIORITY", value, sizeof(value)));
        ck_assert_str_eq(value, "4");
        tear_down();
}
END_TEST

/* Makes stderr lead to `writer`, as if other processes shared it. Returns the old one. */
static int stderr_to(int writer) {
        int old = dup(STDERR_FILENO);

        ck_assert_int_ge(dup2(writer, STDERR_FILENO), 0);
        (void)close(writer);
        return old;
}

static void stderr_back(int old) {
        (void)dup2(old, STDERR_FILENO);
        (void)close(old);
        log_target_set(NULL);
}

/* A service that cannot reach the journal's socket uses the stream. */
START_TEST(test_log_target_stream) {
        int fds[2], old;
        char text[128];
        ssize_t n;

        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
        old = stderr_to(fds[1]);
        log_target_set("/nowhere/socket");
        log_line(LOG_NOTICE, "hello");
        n = recv(fds[0], text, sizeof(text), 0);
        for (int i = 0; i < MANY; i++)
                log_line(LOG_NOTICE, "hello");
        stderr_back(old);
        ck_assert_int_eq(n, 9);
        ck_assert_int_eq(memcmp(text, "<5>hello\n", 9), 0);
        (void)close(fds[0]);
}
END_TEST

/* The reader of a pipe receives every line; one that has stopped reading costs one short wait. */
START_TEST(test_pipe) {
        uint64_t began_us;
        int fds[2], old;
        char text[65536 + 1];
        ssize_t n;

        ck_assert_int_eq(pipe(fds), 0);
        old = stderr_to(fds[1]);
        log_target_set(NULL);
        began_us = env_now_us(env_system());
        for (int i = 0; i < MANY; i++)
                log_unit(LOG_ERR, "a.service", "it ends");
        began_us = env_now_us(env_system()) - began_us;
        n = read(fds[0], text, sizeof(text) - 1);
        ck_assert_int_gt(n, 0);
        text[n] = '\0';
        ck_assert_int_eq(strncmp(text, "ERROR a.service: it ends\nERROR ", 31), 0);
        log_target_report_lost();
        n = read(fds[0], text, sizeof(text) - 1);
        ck_assert_int_eq(fcntl(STDERR_FILENO, F_GETFL) & O_NONBLOCK, 0);
        stderr_back(old);

        ck_assert_int_gt(n, 0);
        text[n] = '\0';
        ck_assert_ptr_nonnull(
                strstr(text, " lines were lost while standard error did not take any\n"));
        ck_assert_uint_ge(began_us, LOG_FLOW_LINE_MS * US_PER_MS);
        ck_assert_uint_lt(began_us, SOON_MS * US_PER_MS);
        (void)close(fds[0]);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_entry,          test_journal_hangs,     test_burst,
                                       test_told_by_itself, test_log_target_stream, test_pipe };

        return tests_run("log-target", tests, ELEMENTSOF(tests));
}
