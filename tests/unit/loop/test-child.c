/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/loop/child.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/fault.h"

enum { LIMIT_US = 20 * US_PER_S }; /* how long anything may take */

/* A child and what it answered. */
typedef struct Fixture {
        Loop *loop;
        Child *child;
        char answer[4096];
        size_t n_bytes;
        unsigned n_ended;
        int n_fds; /* open before the child was started */
} Fixture;

static int count_fds(void) {
        DIR *folder = opendir("/proc/self/fd");
        int n = 0;

        if (!folder)
                abort();
        while (readdir(folder))
                n++;
        (void)closedir(folder);
        return n;
}

static void on_end(size_t n_bytes, void *userdata) {
        Fixture *f = userdata;

        f->n_bytes = n_bytes;
        f->n_ended++;
        f->child = child_free(f->child);
}

static int start(Fixture *f, void (*run)(int fd, void *userdata)) {
        return child_new(&f->child, f->loop,
                         &(ChildWork){ .run = run,
                                       .fn = on_end,
                                       .userdata = f,
                                       .answer = f->answer,
                                       .n_max_bytes = sizeof(f->answer) });
}

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        ck_assert_int_eq(loop_new(&f->loop, env_system()), 0);
        f->n_fds = count_fds();
}

static bool has_children(void) {
        siginfo_t info;

        return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* Until the loop has reaped every process; none and no descriptor may remain. */
static void tear_down(Fixture *f) {
        uint64_t limit_us = loop_now_us(f->loop) + LIMIT_US;

        while (has_children()) {
                ck_assert_uint_lt(loop_now_us(f->loop), limit_us);
                ck_assert_int_eq(loop_turn(f->loop, US_PER_S), 0);
        }
        ck_assert_int_eq(count_fds(), f->n_fds);
        f->loop = loop_free(f->loop);
}

static void run_to_end(Fixture *f, void (*run)(int fd, void *userdata)) {
        set_up(f);
        ck_assert_int_eq(start(f, run), 0);
        ck_assert_uint_eq(f->n_ended, 0);
        tear_down(f);
        ck_assert_uint_eq(f->n_ended, 1);
}

static void hang(int, void *) {
        for (;;)
                (void)pause();
}

static void answer_in_parts(int fd, void *) {
        for (int i = 0; i < 3; i++) {
                (void)!write(fd, "part", 4);
                (void)poll(NULL, 0, 5);
        }
}

START_TEST(test_answer_in_parts) {
        Fixture f;

        run_to_end(&f, answer_in_parts);
        ck_assert_uint_eq(f.n_bytes, 12);
        ck_assert_int_eq(memcmp(f.answer, "partpartpart", 12), 0);
}
END_TEST

/* Far more than the answer, or the pipe, has room for. */
static void answer_too_much(int fd, void *) {
        char text[1000];

        memset(text, 'a', sizeof(text));
        for (int i = 0; i < 1000; i++)
                (void)!write(fd, text, sizeof(text));
}

START_TEST(test_long_answer) {
        Fixture f;

        run_to_end(&f, answer_too_much);
        ck_assert_uint_eq(f.n_bytes, sizeof(f.answer));
}
END_TEST

static void crash(int, void *) {
        (void)raise(SIGKILL);
}

START_TEST(test_crash) {
        Fixture f;

        run_to_end(&f, crash);
        ck_assert_uint_eq(f.n_bytes, 0);
}
END_TEST

/* Writes the first thing that it has of its parent and should not have. */
static void look_around(int fd, void *) {
        struct sigaction action;
        sigset_t blocked;
        int death_signal = 0;

        (void)sigprocmask(SIG_SETMASK, NULL, &blocked);
        for (int i = 1; i < NSIG; i++)
                if (sigaction(i, NULL, &action) == 0 &&
                    (action.sa_handler != SIG_DFL || sigismember(&blocked, i) == 1))
                        (void)dprintf(fd, "signal %d ", i);
        for (int i = STDERR_FILENO + 1; i < 1024; i++)
                if (fcntl(i, F_GETFD) >= 0)
                        (void)dprintf(fd, "descriptor %d ", i);
        (void)prctl(PR_GET_PDEATHSIG, &death_signal);
        (void)dprintf(fd, "death %d", death_signal);
}

static void on_signal(void *) {
}

START_TEST(test_has_nothing) {
        sigset_t set, before;
        void *handle;
        Fixture f;

        set_up(&f);
        handle = loop_signal_new(f.loop, SIGHUP, on_signal, NULL);
        (void)sigemptyset(&set);
        (void)sigaddset(&set, SIGUSR1);
        (void)sigprocmask(SIG_BLOCK, &set, &before);
        ck_assert_int_eq(start(&f, look_around), 0);
        (void)sigprocmask(SIG_SETMASK, &before, &set);
        ck_assert_int_eq(sigismember(&set, SIGUSR1), 1); /* ours are as they were */
        ck_assert_int_eq(sigismember(&set, SIGTERM), 0);
        loop_signal_free(handle);
        tear_down(&f);

        f.answer[f.n_bytes] = '\0';
        ck_assert_str_eq(f.answer, "death 9");
}
END_TEST

/* Its owner hears no more of it, and the loop reaps it. */
START_TEST(test_child_freed) {
        Fixture f;

        set_up(&f);
        ck_assert_int_eq(start(&f, hang), 0);
        ck_assert_int_eq(loop_turn(f.loop, 0), 0);
        f.child = child_free(f.child);
        tear_down(&f);
        ck_assert_uint_eq(f.n_ended, 0);
}
END_TEST

/* Its standard output is the only thing that keeps the pipe open once its parent is dead. */
START_TEST(test_parent_dies) {
        int fds[2];
        char byte;
        pid_t parent;
        Fixture f;

        ck_assert_int_eq(pipe2(fds, O_CLOEXEC), 0);
        parent = fork();
        if (parent == 0) {
                (void)dup2(fds[1], STDOUT_FILENO);
                if (loop_new(&f.loop, env_system()) < 0 || start(&f, hang) < 0)
                        _exit(1);
                (void)!write(STDOUT_FILENO, "s", 1);
                hang(-1, NULL);
        }
        (void)close(fds[1]);
        ck_assert_int_eq(read(fds[0], &byte, 1), 1);
        ck_assert_int_eq(kill(parent, SIGKILL), 0);
        ck_assert_int_eq(waitpid(parent, NULL, 0), parent);
        ck_assert_int_eq(read(fds[0], &byte, 1), 0);
        (void)close(fds[0]);
}
END_TEST

static int run_once(void *context) {
        Fixture *f = context;
        int r = start(f, crash);

        f->child = child_free(f->child);
        return r;
}

START_TEST(test_child_out_of_memory) {
        Fixture f;

        set_up(&f);
        ck_assert_uint_gt(fault_sweep(run_once, &f), 0);
        tear_down(&f);
        ck_assert_uint_eq(f.n_ended, 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_answer_in_parts,     test_long_answer, test_crash,
                test_has_nothing,         test_child_freed, test_parent_dies,
                test_child_out_of_memory,
        };

        tests_ignore_leaks();
        return tests_run("child", tests, ELEMENTSOF(tests));
}
