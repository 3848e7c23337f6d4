/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The variables of a set (docs/reference/folder.md), as a release keeps them. Pure. */

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

/* A set's variables. All zero means that there are none. */
typedef struct Variables {
        StrList values;     /* "NAME=VALUE"; or "NAME" while a folder has no value for it */
        StrList deployable; /* the names that a deployment may set */
        StrList uses; /* "SERVICE OPTION=TEXT", unsubstituted, per use of a deployable variable */
        StrList defaulted; /* the names that are not deployable, and that no flag has set */
        StrList behind;    /* the units that keep an earlier value, after their own rollback */
} Variables;
DECLARE_RECORD(Variables, variables)

/* The length of the name with which the text begins: capitals, digits and '_', the first a capital. */
size_t variable_name_bytes(const char *text);

/* Returns the entry of `entries` that begins with the same variable name as `text`, or NULL. */
char **variables_find(const StrList *entries, const char *text);

/* Check that "NAME=VALUE" has an image tag as its value, optionally with a digest. No such value can
 * end a word, or be an option or a path. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int variable_check_deployable(const char *assignment, Diag *diag);
