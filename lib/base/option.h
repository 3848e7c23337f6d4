/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The options of fleetd's commands, as rows of a table: --NAME, --NAME VALUE or --NAME=VALUE. */

#include <stddef.h>

#include "lib/base/diag.h"

/* An option. Strings are static. */
typedef struct Option {
        const char *name;  /* including the dashes */
        const char *value; /* the name of its value in the help; NULL = it takes no value */
        const char *help;
        size_t offset; /* offset of its field: a bool if it has no value, else a const char * */
        /* Optional: checks the value and sets the field, which may then have any type. Returns 0,
         * or a negative errno with a message. */
        int (*read)(const char *value, void *field, Diag *diag);
} Option;

/* Is `word` this option, with or without a value? */
bool option_matches(const Option *option, const char *word);

/* Set the option's field in `arguments`. `word` is the argument that matches the option, and `next`
 * is the argument after it, or NULL. Returns 1 if `next` was used as the value, else 0; or -EINVAL
 * with a message, or the error of `read`. */
[[nodiscard]] int option_take(const Option *option, const char *word, const char *next,
                              void *arguments, Diag *diag);
