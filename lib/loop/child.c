/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/loop/child.h"

#include <assert.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/collections/list.h"
#include "lib/base/system/spawn.h"

struct Child {
        ChildWork work;
        LoopIo io;     /* watches and owns the pipe, whose other end closes when the child ends */
        pid_t pid;     /* 0 = ended and reaped */
        int status;    /* as set by waitpid(2) */
        size_t n_read; /* bytes of the answer read so far */
        ListNode node; /* in `killed` */
};

/* Children that were freed by their owners, but not reaped yet. The list keeps them reachable for leak
 * checkers if the loop ends first. */
static List killed;

static int child_fork(Child *child, int fd) {
        const int *out = child->work.output_fds;
        const Spawn spawn = { { fd, out ? out[0] : -1, out ? out[1] : -1 }, SIGKILL };
        sigset_t mask;

        child->pid = spawn_fork(&spawn, &mask);
        if (child->pid != 0)
                return child->pid < 0 ? child->pid : 0;

        /* In the child. Inherited descriptors would keep the parent's connections and locks alive, and
         * inherited signal handlers would write to descriptor numbers that are reused here. */
        for (int i = 1; i < NSIG; i++)
                (void)signal(i, SIG_DFL);
        (void)sigemptyset(&mask);
        (void)sigprocmask(SIG_SETMASK, &mask, NULL);
        if (close_range(STDERR_FILENO + 1, UINT_MAX, 0) < 0)
                _exit(1);
        child->work.run(STDIN_FILENO, child->work.userdata);
        _exit(0);
}

static void child_close(Child *child) {
        loop_io_stop(&child->io);
        (void)close(child->io.fd);
}

static void child_on_end(Child *child) {
        /* The pipe is closed, so the process is exiting and this wait is brief. */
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

static void child_on_io(LoopIo *io) {
        Child *child = container_of(io, Child, io);
        size_t room = child->work.n_max_bytes - child->n_read;
        char dropped[256];
        ssize_t n;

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

        assert(work->answer || work->n_max_bytes == 0);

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
        assert(child->pid == 0);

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
