/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Non-blocking writes to a descriptor that other processes share. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Private, except for `fd`, which a loop may watch. */
typedef struct Nonblock {
        int fd;
        bool is_socket;
        bool is_ours;
} Nonblock;

/* Prepare to write to what `fd` refers to. `fd` itself stays open and unchanged, since its other
 * users may want it to block. Returns 0 or a negative errno. */
int nonblock_open(Nonblock *ret_nonblock, int fd);

/* Like write(2), but returns -1 with EAGAIN instead of blocking. Files are written at once. */
ssize_t nonblock_write(const Nonblock *nonblock, const void *data, size_t n_bytes);

/* Wait until `fd` is writable, but not beyond `until_us` (env_now_us(env_system())); a time in the
 * past only checks. Returns whether it is writable or has failed; the next write tells which. */
bool nonblock_wait(int fd, uint64_t until_us);

/* Release it; `fd` stays open. */
void nonblock_close(Nonblock *nonblock);
