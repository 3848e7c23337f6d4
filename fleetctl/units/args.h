/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Turns words of the command line into unit names and file paths (section 2.6 of
 * tests/compatibility.md). */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* Append the names of the units that `words` mean to `ret_names`, each once, in the order of first
 * mention, with braces expanded (expand.h). Unless `ret_paths` is NULL, append the path where each
 * unit's file would be: the word's directory with the unit's name. A pattern is appended unchanged
 * to both lists. Returns 0, or -E2BIG from expand_braces() with its message. */
[[nodiscard]] int unit_args_read(const StrList *words, StrList *ret_names, StrList *ret_paths,
                                 Diag *diag);

/* The path where the file of unit `name` would be if the user typed `word`: in the same directory.
 * The caller frees it. */
char *unit_args_path(const char *word, const char *name);
