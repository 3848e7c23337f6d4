/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/loop/program.h"

#include <assert.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <linux/sched/types.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/loop/child.h"

enum {
        PROGRAM_NICE = 10,
        EXIT_NOT_RUN = 127, /* as in a shell */
};

typedef struct Pipe {
        Program *program; /* borrowed */
        LoopIo io;
        int fd; /* owned; -1 after end of file */
} Pipe;

struct Program {
        Loop *loop;           /* borrowed */
        const StrList *words; /* borrowed; only the child reads it, after the fork */
        ProgramListener listener;
        Child *child; /* owned; NULL once it has ended */
        int code;
        Pipe pipes[_PROGRAM_OUTPUT_MAX];
};

/* Runs in the child. */
static void execute(int, void *userdata) {
        const StrList *words = ((Program *)userdata)->words;
        char **argv = calloc(words->n_items + 1, sizeof(char *));
        struct sched_attr priority = { .size = sizeof(priority),
                                       .sched_policy = SCHED_BATCH,
                                       .sched_nice = PROGRAM_NICE };

        /* Unlike nice(2), this call is allowed by the system call filter of fleet.service. */
        (void)syscall(SYS_sched_setattr, 0, &priority, 0);
        /* Otherwise systemd's tools would notify systemd of their exit, as if they were the service. */
        (void)unsetenv("NOTIFY_SOCKET");
        if (argv) {
                memcpy(argv, words->items, words->n_items * sizeof(char *));
                (void)execvp(words->items[0], argv);
        }
        (void)dprintf(STDERR_FILENO, "Cannot run %s: %s\n", words->items[0], strerror(errno));
        _exit(EXIT_NOT_RUN);
}

static void check_end(Program *program) {
        if (!program->child && program->pipes[PROGRAM_STDOUT].fd < 0 &&
            program->pipes[PROGRAM_STDERR].fd < 0)
                program->listener.on_end(program->code, program->listener.userdata);
}

static void on_child_end(size_t, void *userdata) {
        Program *program = userdata;

        program->code = child_exit_code(program->child);
        program->child = child_free(program->child);
        check_end(program);
}

static void pipe_close(Pipe *pipe) {
        loop_io_stop(&pipe->io);
        if (pipe->fd >= 0)
                (void)close(pipe->fd);
        pipe->fd = -1;
}

static void on_readable(LoopIo *io) {
        Pipe *pipe = container_of(io, Pipe, io);
        Program *program = pipe->program;
        char bytes[PROGRAM_PIECE_MAX_BYTES];
        ssize_t n = read(pipe->fd, bytes, sizeof(bytes));

        if (n <= 0) {
                pipe_close(pipe);
                check_end(program);
                return;
        }
        for (size_t i = 0; i < _PROGRAM_OUTPUT_MAX; i++)
                loop_io_stop(&program->pipes[i].io);
        program->listener.on_output((ProgramOutput)(pipe - program->pipes), bytes, (size_t)n,
                                    program->listener.userdata);
}

int program_new(Program **ret_program, Loop *loop, const StrList *words,
                const ProgramListener *listener) {
        _cleanup_(program_freep) Program *program = malloc(sizeof(*program));
        int write_fds[_PROGRAM_OUTPUT_MAX], r = 0;
        const ChildWork work = {
                .run = execute, .fn = on_child_end, .userdata = program, .output_fds = write_fds
        };

        assert(words->n_items > 0);

        if (!program)
                return -ENOMEM;

        *program = (Program){ .loop = loop, .words = words, .listener = *listener };
        for (size_t i = 0; i < _PROGRAM_OUTPUT_MAX; i++) {
                int fds[2] = { -1, -1 };

                if (pipe2(fds, O_CLOEXEC) < 0)
                        r = -errno;
                program->pipes[i] =
                        (Pipe){ .program = program, .io.fn = on_readable, .fd = fds[0] };
                write_fds[i] = fds[1];
        }
        if (r == 0)
                r = child_new(&program->child, loop, &work);
        for (size_t i = 0; i < _PROGRAM_OUTPUT_MAX; i++)
                if (write_fds[i] >= 0)
                        (void)close(write_fds[i]);
        if (r == 0)
                *ret_program = TAKE(program);
        return r;
}

int program_read(Program *program) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < _PROGRAM_OUTPUT_MAX; i++) {
                Pipe *pipe = &program->pipes[i];

                if (pipe->fd >= 0)
                        r = loop_io_watch(program->loop, &pipe->io, pipe->fd, LOOP_READ);
        }
        return r;
}

Program *program_free(Program *program) {
        if (!program)
                return NULL;

        (void)child_free(program->child);
        for (size_t i = 0; i < _PROGRAM_OUTPUT_MAX; i++)
                pipe_close(&program->pipes[i]);
        free(program);
        return NULL;
}
