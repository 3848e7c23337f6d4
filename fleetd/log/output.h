/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes to a descriptor that other processes share, and whose reader may be slow or absent: piece by
 * piece (Nonblock), or one whole text at a time from the loop (Output). */

#include <sys/types.h>

#include "lib/base/buf.h"
#include "lib/loop/loop.h"

/* A descriptor that never blocks on writes. Private, except for `fd`, which a loop may watch. */
typedef struct Nonblock {
        int fd;
        bool is_socket;
        bool is_ours;
} Nonblock;

/* Prepare to write to what `fd` refers to. `fd` itself stays open and unchanged, since its other
 * users may want it to block. Returns 0 or a negative errno. */
[[nodiscard]] int nonblock_open(Nonblock *ret_nonblock, int fd);

/* Like write(2), but returns -1 with EAGAIN instead of blocking. Files are written at once. */
ssize_t nonblock_write(const Nonblock *nonblock, const void *data, size_t n_bytes);

/* Wait until `fd` is writable, but not beyond `until_us` (env_system_us()); a time in the
 * past only checks. Returns whether it is writable or has failed; the next write tells which. */
bool nonblock_wait(int fd, uint64_t until_us);

/* Release the Nonblock. The descriptor given to nonblock_open() stays open. */
void nonblock_close(Nonblock *nonblock);

/* The text being written; embed it, and zero it before the first use. The members are private. */
typedef struct Output {
        Loop *loop; /* borrowed; NULL while idle */
        Buf text;
        size_t n_written;
        LoopIo io;
        LoopTimer deadline;
        Nonblock to;
} Output;

/* If the reader takes nothing for this long, the rest is dropped. */
constexpr uint64_t OUTPUT_TIMEOUT_US = 10000 * US_PER_MS;

/* Write `text`, whose ownership passes to the output, to `fd`: as much as possible at once, the
 * rest from the loop. Returns 0; -EBUSY if another text is still being written; or the error of
 * opening or writing, and then the text is dropped. `fd` stays open and unchanged, since its other
 * users may want it to block. */
[[nodiscard]] int output_write(Output *output, Loop *loop, int fd, Buf *text);

/* Drop the rest of the text. */
void output_done(Output *output);
