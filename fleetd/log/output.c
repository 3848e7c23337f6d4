/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/log/output.h"

#include <errno.h>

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

static void on_writable(LoopIo *io, unsigned events) {
        Output *output = container_of(io, Output, io);
        int r = output_flush(output);

        (void)events;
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
        if (r == 0)
                r = output_flush(output);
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
