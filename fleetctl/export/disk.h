/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Creates files without ever replacing one. Errors are a negative errno with a message. */

#include "lib/base/buf.h"
#include "lib/base/diag.h"

/* Who may read a file, before the umask. */
typedef enum DiskMode {
        DISK_PRIVATE = 0600,
        DISK_PUBLIC = 0666,
} DiskMode;

/* Create the file `folder`/`name` and its parent directories. Returns -EEXIST if the file exists. */
[[nodiscard]] int disk_create(const char *folder, const char *name, const Buf *content,
                              DiskMode mode, Diag *diag);

/* Create `name` in `folder` as a link to `target`. */
[[nodiscard]] int disk_link(const char *folder, const char *name, const char *target, Diag *diag);

/* Move everything in the directory `from` into the directory `to`, or nothing if one of the names is
 * taken there. */
[[nodiscard]] int disk_move_all(const char *from, const char *to, Diag *diag);
