/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The syntax of configuration files: lines of KEY = VALUE without sections; comments after '#' or ';'
 * at the start of a line; values bare, 'single' or "double" quoted (section 8 of
 * tests/compatibility.md). Which keys exist is up to the caller. */

#include <stddef.h>

#include "lib/base/diag.h"

/* One KEY=VALUE. The strings point into the text that is parsed. */
typedef struct ConfigAssignment {
        const char *key;
        char *value;   /* without its quotes */
        unsigned line; /* counts from 1 */
        bool is_quoted;
        bool follows_blank; /* there is a blank between the "=" and the value */
} ConfigAssignment;

/* Receives each assignment, in order. A nonzero return value stops the parser, which returns it. */
typedef int (*ConfigTextFn)(ConfigAssignment *assignment, void *userdata, Diag *diag);

/* Cut a trailing comment, which begins with a blank and '#', off an unquoted value. */
void config_text_cut_comment(ConfigAssignment *assignment);

/* Returns a warning if an unquoted value seems to contain a comment or a second assignment, else NULL.
 * The text is meant to follow the key's name, and does not reveal the value. With `has_pairs`, the
 * value is itself a list KEY=VALUE,KEY=VALUE. */
const char *config_text_warning(const ConfigAssignment *assignment, bool has_pairs);

/* Parse `text`, which is modified and must have a NUL at text[n_bytes]. Returns 0, what `fn`
 * returned, or -EINVAL with a message that begins with "<path>:<line>: ". */
[[nodiscard]] int config_text_parse(const char *path, char *text, size_t n_bytes, ConfigTextFn fn,
                                    void *userdata, Diag *diag);

/* Receives each line that is neither empty nor a comment, trimmed, and may modify it. */
typedef int (*ConfigLineFn)(char *line, unsigned number, void *userdata, Diag *diag);

/* As config_text_parse(), for a file whose lines are not assignments. */
[[nodiscard]] int config_text_lines(const char *path, char *text, size_t n_bytes, ConfigLineFn fn,
                                    void *userdata, Diag *diag);
