/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How output names a machine: by its ID and address (section 2.4 of tests/compatibility.md). And a
 * folder. */

#include <stdbool.h>

#include "lib/base/buf.h"

enum { LABEL_ID_SHORT = 8 }; /* characters shown of a shortened machine ID, before "..." */

/* What a sentence calls the folder at `path`: the path, unless that is only dots and slashes. */
const char *label_folder(const char *path);

/* Append "0c1f1a2b..." or, with `full`, the whole ID. */
void label_append_id(Buf *out, const char *machine_id, bool full);

/* Append the ID and, if there is an address, "/ADDRESS". `address` may be NULL. */
void label_append(Buf *out, const char *machine_id, const char *address, bool full);
