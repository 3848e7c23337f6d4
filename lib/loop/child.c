/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/loop/child.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/list.h"

struct Child {
        ChildWork work;
        LoopIo io; /* its descriptor is the pipe, owned; the child closes the other end as it ends */
        pid_t pid;     /* 0 = ended and reaped */
        int status;    /* of waitpid(2) */
        size_t n_read; /* of the answer */
        ListNode node; /* in `killed` */
};

/* Freed by their owners, but still running. The list keeps them reachable for leak checkers should
 * the loop end first. */
static List killed;

/* In the child */

/* Open descriptors would keep the parent's connections and locks alive. Its signal handlers would
 * write to descriptors that have since become others, so signals stay blocked until they are gone. */
static void let_go(int fd, const int *output_fds, pid_t parent) {
        sigset_t none;

        for (int i = 1; i < NSIG; i++)
                (void)signal(i, SIG_DFL);
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);

        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (getppid() != parent) /* it died before that */
                _exit(1);
        if (output_fds &&
            (dup2(output_fds[0], STDOUT_FILENO) < 0 || dup2(output_fds[1], STDERR_FILENO) < 0))
                _exit(1);
        if (dup2(fd, STDIN_FILENO) < 0 || close_range(STDERR_FILENO + 1, UINT_MAX, 0) < 0)
                _exit(1);
}

/* In the parent */

static int child_fork(Child *child, int fd) {
        pid_t parent = getpid();
        sigset_t all, before;
        int r;

        (void)sigfillset(&all);
        (void)sigprocmask(SIG_SETMASK, &all, &before);
        child->pid = fork();
        if (child->pid == 0) {
                let_go(fd, child->work.output_fds, parent);
                child->work.run(STDIN_FILENO, child->work.userdata);
                _exit(0);
        }
        r = child->pid < 0 ? -errno : 0;
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        return r;
}

static void child_close(Child *child) {
        loop_io_stop(&child->io);
        (void)close(child->io.fd);
}

static void child_on_end(Child *child) {
        /* The pipe is closed, so the process is about to end, if it has not. */
        while (waitpid(child->pid, &child->status, 0) < 0 && errno == EINTR)
                ;
        child->pid = 0;
        child_close(child);

        if (list_node_is_linked(&child->node)) {
                list_remove(&child->node);
                free(child);
        } else
                child->work.fn(child->n_read, child->work.userdata);
}

static void child_on_io(LoopIo *io, unsigned events) {
        Child *child = container_of(io, Child, io);
        size_t room = child->work.n_max_bytes - child->n_read;
        char dropped[256];
        ssize_t n;

        (void)events;

        if (room > 0)
                n = read(io->fd, (char *)child->work.answer + child->n_read, room);
        else
                n = read(io->fd, dropped, sizeof(dropped));
        if (n == 0)
                child_on_end(child);
        else if (n > 0 && room > 0)
                child->n_read += (size_t)n;
}

int child_new(Child **ret_child, Loop *loop, const ChildWork *work) {
        _cleanup_(freep) Child *child = calloc(1, sizeof(*child));
        int fds[2], r;

        if (!child)
                return -ENOMEM;
        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;

        child->work = *work;
        child->io.fn = child_on_io;
        r = loop_io_watch(loop, &child->io, fds[0], LOOP_READ);
        if (r == 0)
                r = child_fork(child, fds[1]);
        (void)close(fds[1]);
        if (r < 0) {
                child->io.fd = fds[0];
                child_close(child);
                return r;
        }
        *ret_child = TAKE(child);
        return 0;
}

int child_exit_code(const Child *child) {
        return WIFSIGNALED(child->status) ? 128 + WTERMSIG(child->status)
                                          : WEXITSTATUS(child->status);
}

Child *child_free(Child *child) {
        if (child && child->pid > 0) {
                (void)kill(child->pid, SIGKILL);
                child->work.n_max_bytes = child->n_read = 0;
                list_append(&killed, &child->node);
        } else
                free(child);
        return NULL;
}
