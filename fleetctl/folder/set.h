/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The name of the set to which a folder's units belong. Pure. */

#include "lib/base/diag.h"

/* Check the name of a set. Returns 0, or -EINVAL with a message that says what it may be. */
int set_name_check(const char *name, Diag *diag);

/* Read the name from the text of a file fleet.set, in which lines that begin with '#' are comments.
 * The caller frees it. Returns 0, or -EINVAL with a message. */
int set_name_read(const char *text, char **ret_name, Diag *diag);
