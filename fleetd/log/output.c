/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/log/output.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* O_NONBLOCK belongs to the open file, so setting it would affect every process that shares the
 * descriptor, such as the shell. Instead, sockets get a flag with each send(2); pipes and terminals
 * are reopened through /proc; files do not block, unless their disk does.
 */
int nonblock_open(Nonblock *ret_nonblock, int fd) {
        char path[64];
        struct stat st;

        if (fstat(fd, &st) < 0)
                return -errno;

        *ret_nonblock = (Nonblock){ .fd = fd, .is_socket = S_ISSOCK(st.st_mode) };
        if (!S_ISFIFO(st.st_mode) && !S_ISCHR(st.st_mode))
                return 0;

        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
        if (fd < 0)
                return -errno;

        *ret_nonblock = (Nonblock){ .fd = fd, .is_ours = true };
        return 0;
}

ssize_t nonblock_write(const Nonblock *nonblock, const void *data, size_t n_bytes) {
        return nonblock->is_socket ? send(nonblock->fd, data, n_bytes, MSG_DONTWAIT | MSG_NOSIGNAL)
                                   : write(nonblock->fd, data, n_bytes);
}

bool nonblock_wait(int fd, uint64_t until_us) {
        struct pollfd room = { .fd = fd, .events = POLLOUT };
        int r;

        do {
                uint64_t now_us = env_system_us();

                r = poll(&room, 1, now_us < until_us ? (int)((until_us - now_us) / 1000) + 1 : 0);
        } while (r < 0 && errno == EINTR);
        return r > 0;
}

void nonblock_close(Nonblock *nonblock) {
        if (nonblock->is_ours)
                (void)close(nonblock->fd);
        *nonblock = (Nonblock){ .fd = -1 };
}

void output_done(Output *output) {
        if (!output->loop)
                return;
        loop_io_stop(&output->io);
        timer_clear(&output->deadline);
        nonblock_close(&output->to);
        buf_done(&output->text);
        *output = (Output){ 0 };
}

/* Writes as much as possible. Returns 0 if all is written, -EAGAIN, or another negative errno. */
static int output_flush(Output *output) {
        while (output->n_written < output->text.n_bytes) {
                ssize_t n = nonblock_write(&output->to, output->text.data + output->n_written,
                                           output->text.n_bytes - output->n_written);

                if (n < 0 && errno == EINTR)
                        continue;
                if (n <= 0)
                        return n < 0 ? -errno : -EIO;
                output->n_written += (size_t)n;
        }
        return 0;
}

static void on_writable(LoopIo *io) {
        Output *output = container_of(io, Output, io);
        int r = output_flush(output);

        if (r == -EAGAIN)
                timer_set_in(output->loop, &output->deadline, OUTPUT_TIMEOUT_US);
        else
                output_done(output);
}

static void on_deadline(LoopTimer *timer) {
        output_done(container_of(timer, Output, deadline));
}

int output_write(Output *output, Loop *loop, int fd, Buf *text) {
        int r;

        if (output->loop)
                return -EBUSY;

        *output = (Output){
                .loop = loop, .text = *text, .io.fn = on_writable, .deadline.fn = on_deadline
        };
        *text = buf_make(0);
        r = nonblock_open(&output->to, fd);
        r = r ?: output_flush(output);
        if (r == -EAGAIN) {
                r = loop_io_watch(loop, &output->io, output->to.fd, LOOP_WRITE);
                if (r == 0) {
                        timer_set_in(loop, &output->deadline, OUTPUT_TIMEOUT_US);
                        return 0;
                }
        }

        output_done(output);
        return r < 0 ? r : 0;
}
