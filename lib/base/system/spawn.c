/* SPDX-License-Identifier: Apache-2.0 */

/* If exec fails, the child reports the errno over a pipe, which a successful exec closes. An exit
 * code of 127 would be ambiguous, because the program itself may return it. */

#include "lib/base/system/spawn.h"

#include <assert.h>
#include <fcntl.h>
#include <linux/close_range.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/retry.h"

pid_t spawn_fork(const Spawn *spawn, sigset_t *ret_mask) {
        pid_t parent = getpid(), pid;
        sigset_t all;

        (void)sigfillset(&all);
        (void)sigprocmask(SIG_SETMASK, &all, ret_mask);
        pid = fork();
        if (pid != 0) {
                pid = pid < 0 ? -errno : pid;
                (void)sigprocmask(SIG_SETMASK, ret_mask, NULL);
                return pid;
        }

        (void)prctl(PR_SET_PDEATHSIG, spawn->death_signal);
        if (spawn->death_signal != 0 && getppid() != parent) /* the parent died before prctl() */
                _exit(EXIT_FAILURE);
        for (int fd = STDERR_FILENO; fd >= STDIN_FILENO; fd--)
                if (spawn->fds[fd] >= 0 && dup2(spawn->fds[fd], fd) < 0)
                        _exit(EXIT_FAILURE);
        return 0;
}

/* Runs in the child: executes the program, or returns an errno. */
static int execute(char *const *argv, char *const *environment, const sigset_t *mask) {
        /* Close inherited descriptors on exec: libraries may have opened some without O_CLOEXEC. */
        (void)close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
        for (; environment && *environment; environment++)
                if (putenv(*environment) != 0)
                        return ENOMEM;

        (void)sigprocmask(SIG_SETMASK, mask, NULL);
        (void)execvp(argv[0], argv);
        return errno;
}

pid_t spawn_program(const Spawn *spawn, char *const *argv, char *const *environment) {
        int fds[2], error = 0;
        sigset_t mask;
        pid_t pid;

        assert(argv[0]);

        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;

        pid = spawn_fork(spawn, &mask);
        if (pid == 0) {
                error = execute(argv, environment, &mask);
                (void)!write(fds[1], &error, sizeof(error));
                _exit(EXIT_FAILURE);
        }
        (void)close(fds[1]);
        if (pid > 0 && TEMP_FAILURE_RETRY(read(fds[0], &error, sizeof(error))) > 0) {
                (void)waitpid(pid, NULL, 0);
                pid = -error;
        }
        (void)close(fds[0]);
        return pid;
}

/* Returns whether the child exited in time. The pipe stays open meanwhile, so reads must not block. */
static bool await_end(pid_t pid, int fd, Buf *out, uint64_t timeout_us, int *ret_status) {
        char bytes[512];

        for (Retry retry = retry_for(timeout_us, 1);; retry.pause_ms += retry.pause_ms < 20) {
                const bool has_ended = waitpid(pid, ret_status, WNOHANG) != 0;

                for (ssize_t n; out && (n = read(fd, bytes, sizeof(bytes))) > 0;)
                        (void)buf_append(out, bytes, (size_t)n);
                if (has_ended || !retry_pause(&retry))
                        return has_ended;
        }
}

int spawn_run(char *const *argv, char *const *environment, Buf *out, uint64_t timeout_us) {
        int fds[2], status = -1, r;
        pid_t pid;

        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;
        (void)fcntl(fds[0], F_SETFL, O_NONBLOCK);
        pid = spawn_program(&(Spawn){ .fds = { -1, out ? fds[1] : -1, -1 } }, argv, environment);
        if (pid < 0) {
                r = pid;
        } else if (await_end(pid, fds[0], out, timeout_us, &status)) {
                r = WIFEXITED(status) ? WEXITSTATUS(status) : -EINTR;
        } else {
                (void)kill(pid, SIGKILL);
                (void)waitpid(pid, NULL, WNOHANG); /* do not wait: it may hang on a disk */
                r = -ETIMEDOUT;
        }
        (void)close(fds[0]);
        (void)close(fds[1]);
        return r;
}
