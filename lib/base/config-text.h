/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The syntax of configuration files: lines of KEY = VALUE without sections; comments after '#'
 * or ';' at the start of a line; values bare, 'single' or "double" quoted (section 8 of
 * docs/compatibility.md). Which keys exist is up to the caller.
 */

#include <stddef.h>

#include "lib/base/diag.h"

/* Receives each assignment, in order. `line` counts from 1. A nonzero return value stops the
 * parser, which returns it. */
typedef int (*ConfigTextFn)(const char *key, const char *value, unsigned line, void *userdata,
                            Diag *diag);

/* Parse `text`, which is modified and must have a NUL at text[n_bytes]. Returns 0, what `fn`
 * returned, or -EINVAL with a message that begins with "<path>:<line>: ". */
int config_text_parse(const char *path, char *text, size_t n_bytes, ConfigTextFn fn, void *userdata,
                      Diag *diag);

/* Receives each line that is neither empty nor a comment, trimmed, and may modify it. */
typedef int (*ConfigLineFn)(char *line, unsigned number, void *userdata, Diag *diag);

/* As config_text_parse(), for a file whose lines are not assignments. */
int config_text_lines(const char *path, char *text, size_t n_bytes, ConfigLineFn fn, void *userdata,
                      Diag *diag);
