/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The syntax of Compose's .env files, which its env_file has, too. Pure: it expands no reference, and
 * does not look at the environment. */

#include <stddef.h>

#include "lib/base/diag.h"

/* NAME=VALUE, NAME: VALUE, or a bare NAME. The strings are owned. */
typedef struct EnvEntry {
        char *name;
        char *value; /* without quotes and escapes; may have newlines; NULL for a bare name */
        /* The value as input for Compose's interpolation: a '$' that single quotes or a backslash
         * protect is doubled. NULL for a bare name. */
        char *pattern;
        unsigned line; /* on which it begins; counts from 1 */
        bool is_quoted;
} EnvEntry;

/* The entries in the order of the file. A name may occur twice. A zeroed one is empty. */
typedef struct EnvFile {
        EnvEntry *entries; /* owned */
        size_t n_entries;
} EnvFile;

/* Parse `text`, which has a NUL at text[n_bytes]. Returns 0, or -EINVAL with a message that begins with
 * "<path>:<line>: " and shows no value. The caller calls env_file_done(), even after an error. */
[[nodiscard]] int env_file_parse(const char *path, const char *text, size_t n_bytes,
                                 EnvFile *ret_file, Diag *diag);

/* Parse one line of fleet.set. There, "\n" is the only escape for a control character. Returns 0, or
 * -EINVAL with a message. The caller calls env_entry_done(), even after an error. */
[[nodiscard]] int env_entry_parse_line(const char *line, EnvEntry *ret_entry, Diag *diag);

/* The first $NAME or ${NAME} that Compose would expand in the value, or NULL. A default such as that of
 * ${NAME:-1} is left out. The caller frees the result. */
char *env_entry_find_reference(const EnvEntry *entry);

/* Free the members, and zero the struct. */
void env_entry_done(EnvEntry *entry);
void env_file_done(EnvFile *file);
