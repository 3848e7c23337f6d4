/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds a folder, and puts another in its place. This runs as root, among folders that a unit's user
 * may own. So it follows only root's links, and from then on uses descriptors instead of paths. */

#include <limits.h>

#include "lib/base/diag.h"

/* Where a folder or file is, or would be. Zeroed is closed. */
typedef struct Location {
        int parent;          /* the folder that contains it; 0 = closed */
        char path[PATH_MAX]; /* without links */
        char name[NAME_MAX + 1];
        bool is_mount_point;
} Location;

/* Find an absolute path; with `creates`, make its missing parents. Returns -ELOOP for a link that is
 * not root's, and -EPERM for the operating system's own folders. Call location_close() in any case. */
[[nodiscard]] int location_open(Location *location, const char *path, bool creates, Diag *diag);
void location_close(Location *location);

/* The location as if it were no mount point. It borrows the descriptor, so do not close it. */
Location location_beside(const Location *location);

/* Open the folder that contains the staging folder. Returns a descriptor, or -1 with errno. */
[[nodiscard]] int location_open_holder(const Location *location);

/* Get the path at which location_install() sets things aside. Returns its last component. */
const char *location_aside(const Location *location, const char *tag,
                           char ret_path[static PATH_MAX]);

/* Open the staging folder that is named after `tag`, which only root can enter. It is beside the
 * location, or in it if `is_mount_point`. Returns a descriptor, or -ENOENT if it is missing. */
[[nodiscard]] int location_open_stage(const Location *location, const char *tag, bool creates,
                                      Diag *diag);

/* Remove that folder with its contents, if it exists. */
[[nodiscard]] int location_remove_stage(const Location *location, const char *tag, Diag *diag);

/* The name of the copy in a staging folder. */
#define STAGED_NAME "new"

/* Fail if the staging folder is out of reach by now, or if the location cannot be renamed. */
[[nodiscard]] int location_check_installable(const Location *location, const char *tag, Diag *diag);

/* Make what is at the location the staged copy, durably. That leaves nothing, or an empty mount point.
 * Only for a mount point can it be interrupted halfway, and repeated. */
[[nodiscard]] int location_withdraw(const Location *location, const char *tag, Diag *diag);

/* Set aside what is at the location, and put the staged copy there, durably. It may be interrupted at
 * any point, and repeated. `ret_aside` gets the new path of what was there, or "". */
[[nodiscard]] int location_install(const Location *location, const char *tag,
                                   char ret_aside[static PATH_MAX], Diag *diag);
