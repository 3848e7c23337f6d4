/* SPDX-License-Identifier: Apache-2.0 */

/* The pipes never end, because their other side stays open here. What counts is the end of the
 * program: a process that it leaves behind, such as ssh's ControlPersist, may keep them for long. */

#include "fleetctl/ssh/escaper.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/macro.h"
#include "lib/unit/utf8.h"

enum { READ_BYTES = 4096 };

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

void escaper_poll(const Escaper *escaper, struct pollfd fds[static ESCAPER_OUTPUTS]) {
        for (size_t i = 0; i < ESCAPER_OUTPUTS; i++)
                fds[i] = (struct pollfd){ .fd = escaper ? escaper->outputs[i].read_fd : -1,
                                          .events = POLLIN };
}

void escaper_on_poll(Escaper *escaper, const struct pollfd fds[static ESCAPER_OUTPUTS]) {
        for (size_t i = 0; escaper && i < ESCAPER_OUTPUTS; i++)
                if (fds[i].revents)
                        (void)pass_on(&escaper->outputs[i], file_of(i));
}

void escaper_drain(Escaper *escaper) {
        for (size_t i = 0; escaper && i < ESCAPER_OUTPUTS; i++) {
                EscaperOutput *output = &escaper->outputs[i];

                while (output->read_fd >= 0 && pass_on(output, file_of(i)))
                        continue;
                show(output->held, output->n_held, file_of(i));
                output->n_held = 0;
        }
}
