/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Starts child processes. Waiting for them is up to the caller. */

#include <signal.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/buf.h"

/* The initial state of a child. */
typedef struct Spawn {
        int fds[3];       /* the child's stdin, stdout and stderr; -1 = inherit ours */
        int death_signal; /* sent to the child when we exit, for whatever reason; 0 = none */
} Spawn;

/* Fork. Returns the child's PID, 0 in the child, or a negative errno. The child starts with all signals
 * blocked, so that it can replace our handlers first; `ret_mask` gets the original signal mask. The
 * child exits if it cannot be set up. */
pid_t spawn_fork(const Spawn *spawn, sigset_t *ret_mask);

/* Run a program from PATH, with `environment` (NAME=VALUE, may be NULL) added to ours. Both arrays end
 * with NULL. Waits for the exec. Returns the PID or a negative errno, such as -ENOENT. */
pid_t spawn_program(const Spawn *spawn, char *const *argv, char *const *environment);

/* Run a program as spawn_program() does, and wait for it to exit. Its standard output is appended to
 * `out`, unless that is NULL. Returns its exit status, or a negative errno: -ETIMEDOUT if it was killed
 * after `timeout_us`, -EINTR if a signal ended it. */
[[nodiscard]] int spawn_run(char *const *argv, char *const *environment, Buf *out,
                            uint64_t timeout_us);
