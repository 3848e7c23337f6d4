/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files that fleet adds to a unit: `<link_directory>/<name>.d/<file>` (systemd.unit(5)). With a
 * NULL `link_directory`, none exists, and creating one fails with -ENOTDIR. */

#include <limits.h>

#include "lib/unit/unit-file.h"

/* Get the file's path, or the folder's if `file` is "". Returns 0, or a negative errno and "". */
[[nodiscard]] int drop_in_locate(const char *link_directory, const char *name, const char *file,
                                 char ret_path[PATH_MAX]);

/* Does the file exist? */
bool drop_in_exists(const char *link_directory, const char *name, const char *file);

/* Write the file atomically, creating its folders. Returns 0 or a negative errno. */
[[nodiscard]] int drop_in_write(const char *link_directory, const char *name, const char *file,
                                const char *text);

/* Create the file as a symbolic link to `target`. Returns 1, 0 if it exists, or a negative errno. */
[[nodiscard]] int drop_in_link(const char *link_directory, const char *name, const char *file,
                               const char *target);

/* Remove the file, and its folder if that is then empty. Returns 1, 0 if there was none, or a negative
 * errno. */
[[nodiscard]] int drop_in_remove(const char *link_directory, const char *name, const char *file);

/* Write the file, or remove it if `text` is NULL. The text must depend only on the unit's own file.
 * Consecutive units with the same text share one file by hard links, which saves a page of /run each.
 * Returns 0 or a negative errno. */
[[nodiscard]] int drop_in_set(const char *link_directory, const char *name, const char *file,
                              const char *text);

/* The files by which a service gets fleet's names; fleetd and fleet-names share them. */

/* Where fleet-names keeps the files that services mount (units/fleet-names.service.in). */
#define NAMES_DIRECTORY "/run/fleet-names"

/* The drop-in of a service that uses fleet's names. */
static const char names_drop_in[] = "50-fleet-names.conf";

/* isolation.c: keeps units running when systemd isolates a target (systemctl isolate, default, rescue).
 * systemd then stops every unit that the target does not want, and no target wants fleet's units,
 * because fleet alone decides whether they run. */

/* Keep the unit running on isolation, unless its content sets IgnoreOnIsolate= itself: create or
 * remove the drop-in `<link_directory>/<name>.d/00-fleet.conf`. A NULL file means that the unit is
 * gone; with a NULL `link_directory`, nothing is done. Returns 1 if the drop-in was created or
 * removed, 0 if nothing had to change, or a negative errno. */
[[nodiscard]] int isolation_set(const char *link_directory, const char *name, const UnitFile *file);

/* Does the drop-in exist? */
bool isolation_is_set(const char *link_directory, const char *name);
