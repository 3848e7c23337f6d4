/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What users of systemctl, journalctl, docker and kubectl type, and what to use here instead. */

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/diag.h"

/* Append a line of advice to the message, if `word` is such a habit: a flag of `command` with its
 * dashes, or a command if `command` is NULL. `word` need not end in a NUL. Returns whether it is. */
bool habit_append(const char *command, const char *word, size_t n_bytes, Diag *diag);
