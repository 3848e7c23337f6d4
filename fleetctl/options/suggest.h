/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* "Did you mean this?": finds names similar to what the user typed, and knows what users of systemctl,
 * journalctl, docker and kubectl type. */

#include <stddef.h>

#include "lib/base/diag.h"
#include "lib/base/slip.h"

enum { SUGGESTIONS_MAX = 4 }; /* a longer list would not help the user */

/* Collects similar names. Set `typed` and `n_typed`; zero the rest. */
typedef struct Suggestions {
        const char *typed;                  /* borrowed; need not end in a NUL */
        size_t n_typed;                     /* length of `typed` */
        const char *names[SUGGESTIONS_MAX]; /* borrowed, in the order offered */
        size_t n_names;
} Suggestions;

/* Keep `name` if it is similar: if it begins with the typed text or is at most two edits away from
 * it, where two swapped letters count as two edits (section 2.3 of tests/compatibility.md). Names
 * beyond SUGGESTIONS_MAX are dropped. */
void suggestions_offer(Suggestions *suggestions, const char *name);

/* Append the collected names to the message, each on a line of its own after a tab and `prefix`.
 * Appends nothing if there are none. Returns `code`. */
[[nodiscard]] int suggestions_append(const Suggestions *suggestions, const char *prefix, Diag *diag,
                                     int code);

/* If `word` comes from one of those other programs, append a line on what to use instead, and return
 * true. `word` is a flag of `command`, with its dashes, or a command if `command` is NULL. It need not
 * end in a NUL. */
bool habit_append(const char *command, const char *word, size_t n_bytes, Diag *diag);
