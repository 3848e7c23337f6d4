/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs ip, wg, nft and the like. Their input is a pipe, which SELinux lets them read. */

#include "lib/base/buf.h"
#include "lib/base/diag.h"

/* Is there such a program in PATH? */
bool net_has_program(const char *name);

/* Run a program, and wait for it. `argv` ends with NULL; `input` and `out` may be NULL. `out` gets its
 * standard output and error. Returns 0, or a negative errno with a message: -ECHILD if the program has
 * failed. */
[[nodiscard]] int net_run(const char *const *argv, const char *input, Buf *out, Diag *diag);
