/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes a text to a shared descriptor whose reader may be slow or absent. Never blocks; handles
 * one text at a time. */

#include "fleetd/log/nonblock.h"
#include "lib/base/buf.h"
#include "lib/loop/loop.h"

/* The text being written; embed it, and zero it before the first use. The members are private. */
typedef struct Output {
        Loop *loop; /* borrowed; NULL while idle */
        Buf text;
        size_t n_written;
        LoopIo io;
        LoopTimer deadline;
        Nonblock to;
} Output;

enum {
        /* If the reader takes nothing for this long, the rest is dropped. */
        OUTPUT_TIMEOUT_US = 10000 * US_PER_MS,
};

/* Write `text`, whose ownership passes to the output, to `fd`: as much as possible at once, the
 * rest from the loop. Returns 0; -EBUSY if another text is still being written; or the error of
 * opening or writing, and then the text is dropped. `fd` stays open and unchanged, since its other
 * users may want it to block. */
int output_write(Output *output, Loop *loop, int fd, Buf *text);

/* Drop the rest of the text. */
void output_done(Output *output);
