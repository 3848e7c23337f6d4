/* SPDX-License-Identifier: Apache-2.0 */

/* Tests what fleetctl does when memory runs out. */

#include <fcntl.h>
#include <pty.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/ssh/scratch.h"
#include "fleetctl/top/terminal.h"
#include "tests/unit/fault.h"

static void run_out(void) {
        fault_arm(0);
        free(xstrdup("x"));
        _exit(0);
}

/* Runs `act` in a child with `fd` as its standard descriptors, and expects exit code 1. */
static void expect_failure(void (*act)(void), int fd) {
        pid_t pid;
        int status;

        (void)fflush(stdout);
        pid = fork();
        ck_assert_int_ge(pid, 0);
        if (pid == 0) {
                for (int own = STDIN_FILENO; own <= STDERR_FILENO; own++)
                        if (dup2(fd, own) < 0)
                                _exit(2);
                act();
        }
        ck_assert_int_eq(waitpid(pid, &status, 0), pid);
        ck_assert(WIFEXITED(status));
        ck_assert_int_eq(WEXITSTATUS(status), 1);
}

static void run_out_on_terminal(void) {
        Terminal terminal = { 0 };

        if (terminal_open(&terminal) < 0)
                _exit(2);
        run_out();
}

/* The message comes after the alternate screen has been left, and the echo is on again. */
START_TEST(test_oom_restores_terminal) {
        char text[256] = "";
        struct termios mode;
        size_t n_bytes = 0;
        int master, slave;
        ssize_t n;

        ck_assert_int_eq(openpty(&master, &slave, NULL, NULL, NULL), 0);
        expect_failure(run_out_on_terminal, slave);
        ck_assert_int_eq(tcgetattr(slave, &mode), 0);
        ck_assert(mode.c_lflag & ECHO);

        (void)close(slave);
        while ((n = read(master, text + n_bytes, sizeof(text) - 1 - n_bytes)) > 0)
                n_bytes += (size_t)n;
        (void)close(master);
        ck_assert_pstr_eq(strstr(text, "\033[?1049l"),
                          "\033[?1049l\033[?7h\033[?25hOut of memory\r\n");
}
END_TEST

static void run_out_with_scratch(void) {
        if (scratch_open(NULL) < 0)
                _exit(2);
        run_out();
}

/* A process removes its own scratch folder, but not that of its parent. */
START_TEST(test_oom_removes_scratch) {
        char parent[] = "/tmp/test-alloc-XXXXXX";
        const int null = open("/dev/null", O_RDWR | O_CLOEXEC);

        ck_assert_ptr_nonnull(mkdtemp(parent));
        ck_assert_int_eq(setenv("XDG_RUNTIME_DIR", parent, 1), 0);
        expect_failure(run_out_with_scratch, null);

        ck_assert_int_eq(scratch_open(NULL), 0);
        expect_failure(run_out, null);
        ck_assert_int_eq(symlink("x", scratch_path(SCRATCH_ASKPASS)), 0);
        scratch_close();

        ck_assert_int_eq(rmdir(parent), 0);
        (void)close(null);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_oom_restores_terminal, test_oom_removes_scratch };

        return tests_run("alloc", tests, ELEMENTSOF(tests));
}
