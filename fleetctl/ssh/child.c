/* SPDX-License-Identifier: Apache-2.0 */

/* Runs child processes. The parent blocks the signals it needs and reads them from a descriptor, so
 * that a single poll(2) waits for the child's end, for signals and for questions, without any
 * signal handler. */

#include "fleetctl/ssh/child.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"
#include "lib/base/text.h"

enum {
        READ_BYTES = 4096,
        END_TICK_MS = 2,
        READY_TICK_MS = 10, /* how often to check for the ready file */
        SIGNAL_BASE = 128,  /* added to the signal's number, as shells do */
};

/* --- output
 *
 * The pipes never reach end of file, because their write ends stay open here. Wait for the program's
 * exit instead: a process that it leaves behind, as with ControlPersist, may keep the pipes open. */

static FILE *file_of(size_t output) {
        return output == ESCAPER_STDOUT ? stdout : stderr;
}

int escaper_open(Escaper *escaper) {
        for (size_t i = 0; i < ESCAPER_OUTPUTS; i++) {
                int fds[2];

                if (!isatty(fileno(file_of(i))))
                        continue;
                if (pipe2(fds, O_CLOEXEC) < 0)
                        return -errno;
                escaper->outputs[i] = (EscaperOutput){ .read_fd = fds[0], .write_fd = fds[1] };
                if (fcntl(fds[0], F_SETFL, O_NONBLOCK) < 0)
                        return -errno;
        }
        return 0;
}

void escaper_done(Escaper *escaper) {
        for (size_t i = 0; i < ESCAPER_OUTPUTS; i++)
                if (escaper->outputs[i].read_fd >= 0) {
                        (void)close(escaper->outputs[i].read_fd);
                        (void)close(escaper->outputs[i].write_fd);
                }
        *escaper = ESCAPER_CLOSED;
}

/* A carriage return stays only before a newline, where a terminal in raw mode needs it. Elsewhere it
 * would let a line overwrite its own beginning. */
static void show(const char *bytes, size_t n_bytes, FILE *file) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        while (n_bytes > 0) {
                const char *end = memmem(bytes, n_bytes, "\r\n", 2);
                size_t n = end ? (size_t)(end - bytes) : n_bytes;

                text_append(&text, bytes, n, "\t\n");
                if (end) {
                        xbuf_append_string(&text, "\r\n");
                        n += 2;
                }
                bytes += n;
                n_bytes -= n;
        }
        if (text.n_bytes > 0)
                (void)fwrite(text.data, 1, text.n_bytes, file);
        (void)fflush(file);
}

/* Returns false if there was nothing to read. */
static bool pass_on(EscaperOutput *output, FILE *file) {
        char bytes[ESCAPER_HELD_BYTES + READ_BYTES];
        ssize_t n_read = read(output->read_fd, bytes + output->n_held, READ_BYTES);
        size_t n;

        if (n_read <= 0)
                return false;

        memcpy(bytes, output->held, output->n_held);
        n = output->n_held + (size_t)n_read;
        output->n_held = bytes[n - 1] == '\r' ? 1 : utf8_unfinished_bytes(bytes, n);
        n -= output->n_held;
        memcpy(output->held, bytes + n, output->n_held);
        show(bytes, n, file);
        return true;
}

static void escaper_poll(const Escaper *escaper, struct pollfd fds[static ESCAPER_OUTPUTS]) {
        for (size_t i = 0; i < ESCAPER_OUTPUTS; i++)
                fds[i] = (struct pollfd){ .fd = escaper ? escaper->outputs[i].read_fd : -1,
                                          .events = POLLIN };
}

static void escaper_on_poll(Escaper *escaper, const struct pollfd fds[static ESCAPER_OUTPUTS]) {
        for (size_t i = 0; escaper && i < ESCAPER_OUTPUTS; i++)
                if (fds[i].revents)
                        (void)pass_on(&escaper->outputs[i], file_of(i));
}

/* Passes on the remaining output, after the program has ended. */
static void escaper_drain(Escaper *escaper) {
        for (size_t i = 0; escaper && i < ESCAPER_OUTPUTS; i++) {
                EscaperOutput *output = &escaper->outputs[i];

                while (output->read_fd >= 0 && pass_on(output, file_of(i)))
                        continue;
                show(output->held, output->n_held, file_of(i));
                output->n_held = 0;
        }
}

/* --- processes */

static const char *program_remedy(const char *program) {
        if (streq(program, "ssh"))
                return "install OpenSSH's client, version 8.4 or later (Debian and Ubuntu: apt-get install openssh-client; Fedora: dnf install openssh-clients)";
        return "install it, or check PATH";
}

int child_start(const Spawn *spawn, char *const *argv, char *const *environment, pid_t *ret_pid,
                Diag *diag) {
        pid_t pid;

        (void)fflush(stdout);
        pid = spawn_program(spawn, argv, environment);
        if (pid == -ENOENT)
                return diag_set(diag, pid, "the program %s was not found: %s", argv[0],
                                program_remedy(argv[0]));
        if (pid < 0)
                return diag_set(diag, pid, "unable to run %s: %s", argv[0], strerror(-pid));
        *ret_pid = pid;
        return 0;
}

/* Handles all pending signals. Signals from the keyboard reach the child anyway. Signals sent by a
 * process are forwarded, and so is a hangup, which only the session leader receives. `*ret_signal`
 * becomes the last signal that was meant to end fleetctl. */
static void take_signals(int fd, pid_t pid, int *ret_signal) {
        struct signalfd_siginfo info;

        while (read(fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
                if (info.ssi_signo == SIGCHLD)
                        continue;
                *ret_signal = (int)info.ssi_signo;
                if (info.ssi_code != SI_KERNEL || info.ssi_signo == SIGHUP)
                        (void)kill(pid, (int)info.ssi_signo);
        }
}

/* The signals to wait for: SIGCHLD and those that end fleetctl, except any that are ignored, as
 * under nohup(1). */
static sigset_t awaited_signals(void) {
        static const int ends[] = { SIGINT, SIGQUIT, SIGTERM, SIGHUP };
        struct sigaction action;
        sigset_t set;

        (void)sigemptyset(&set);
        (void)sigaddset(&set, SIGCHLD);
        for (size_t i = 0; i < ELEMENTSOF(ends); i++)
                if (sigaction(ends[i], NULL, &action) < 0 || action.sa_handler != SIG_IGN)
                        (void)sigaddset(&set, ends[i]);
        return set;
}

static int wait_with(ChildWait *wait, int signal_fd) {
        int ended_by = 0, status;
        Ask closed = ASK_CLOSED;
        Ask *ask = wait->ask ? wait->ask : &closed;

        for (;;) {
                struct pollfd fds[1 + ASK_POLL_FDS + ESCAPER_OUTPUTS] = { { signal_fd, POLLIN } };
                pid_t pid = waitpid(wait->pid, &status, WNOHANG);

                if (pid == wait->pid)
                        break;
                if (pid < 0)
                        return -errno;
                if (wait->ready_file && access(wait->ready_file, F_OK) == 0)
                        return CHILD_READY;

                ask_poll(ask, fds + 1);
                escaper_poll(wait->escaper, fds + 1 + ASK_POLL_FDS);
                if (poll(fds, ELEMENTSOF(fds), wait->ready_file ? READY_TICK_MS : -1) < 0 &&
                    errno != EINTR)
                        return -errno;
                take_signals(signal_fd, wait->pid, &ended_by);
                escaper_on_poll(wait->escaper, fds + 1 + ASK_POLL_FDS);
                ask_on_poll(ask, fds + 1);
        }
        escaper_drain(wait->escaper);

        if (WIFSIGNALED(status))
                wait->code = SIGNAL_BASE + WTERMSIG(status);
        else
                wait->code = ended_by && WEXITSTATUS(status) != 0 ? SIGNAL_BASE + ended_by
                                                                  : WEXITSTATUS(status);
        return CHILD_ENDED;
}

int child_wait(ChildWait *wait) {
        sigset_t awaited = awaited_signals(), before;
        int fd, r;

        if (sigprocmask(SIG_BLOCK, &awaited, &before) < 0)
                return -errno;
        fd = signalfd(-1, &awaited, SFD_CLOEXEC | SFD_NONBLOCK);
        r = fd < 0 ? -errno : wait_with(wait, fd);
        fd_closep(&fd);
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        return r;
}

int child_run(const Spawn *spawn, char *const *argv, Escaper *escaper, Diag *diag) {
        ChildWait wait = { .escaper = escaper };
        int r;

        r = child_start(spawn, argv, NULL, &wait.pid, diag);
        if (r < 0)
                return r;
        r = child_wait(&wait);
        if (r < 0)
                return diag_set(diag, r, "unable to wait for %s: %s", argv[0], strerror(-r));
        return wait.code;
}

/* Repeats SIGTERM, because ssh can miss a signal that arrives just before it polls. */
void child_end(pid_t pid) {
        while (pid > 0 && waitpid(pid, NULL, WNOHANG) == 0) {
                (void)kill(pid, SIGTERM);
                (void)poll(NULL, 0, END_TICK_MS);
        }
}
