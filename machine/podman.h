/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds and runs podman's programs. All of it blocks: for fleet-quadlet, and for fleetd before it
 * has a loop. */

#include "lib/base/buf.h"

enum { PODMAN_OUTPUT_MAX_BYTES = 1024 * 1024 /* a limit for `out` */ };

/* The path of podman's generator, static; NULL if the machine has none. */
const char *podman_generator(void);

/* Run a program from PATH, and append to `out` what it writes to `fd` (STDOUT_FILENO or STDERR_FILENO).
 * `out` is then NUL-terminated. Returns 0 if the program succeeds, 1 if not, or a negative errno. */
[[nodiscard]] int podman_run(const char *const *argv, int fd, Buf *out);

/* The same for its standard output, where a failure is no news: its errors stay out of the journal, in
 * which they would be taken for the cause of a crash. */
[[nodiscard]] int podman_ask(const char *const *argv, Buf *out);
