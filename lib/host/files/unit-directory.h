/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The folder in which fleet keeps unit files on a machine (rule 7.2 of tests/compatibility.md). File
 * operations are synchronous: the files are small, and the folder is in memory by default. */

#include <limits.h>

#include "lib/unit/unit-file.h"

/* The folder. */
typedef struct UnitDirectory {
        char *path;           /* owned; ends with a slash */
        size_t n_trial_bytes; /* size of the test write to do after a failed write; else 0 */
} UnitDirectory;

/* Copy the path, without touching the file system. Returns 0, -ENOMEM, or -EINVAL if the path is
 * not absolute. */
[[nodiscard]] int unit_directory_init(UnitDirectory *directory, const char *path);

/* Free the memory. */
void unit_directory_done(UnitDirectory *directory);

/* The path of a file. Returns as path_format(). */
[[nodiscard]] int unit_directory_locate(const UnitDirectory *directory, const char *name,
                                        char ret_path[PATH_MAX]);

/* Create the folder and any missing parents (mode 0755). Returns 0 or a negative errno. */
[[nodiscard]] int unit_directory_create(const UnitDirectory *directory);

/* Would systemd treat a file of this name as a unit? */
bool unit_directory_is_unit(const char *name);

/* Call `fn` for each entry that has a unit name and is no folder. Leftovers of an interrupted
 * unit_directory_write() are removed. Returns 0, the first non-zero result of `fn`, which ends the
 * scan, or a negative errno. */
[[nodiscard]] int unit_directory_scan(const UnitDirectory *directory,
                                      int (*fn)(const char *name, void *userdata), void *userdata);

/* Read a file, as file_read() does. Returns 0, -ENOENT, -EFBIG (over UNIT_FILE_MAX_BYTES), or another
 * negative errno. */
[[nodiscard]] int unit_directory_read(const UnitDirectory *directory, const char *name,
                                      char **ret_text, size_t *ret_n_bytes);

/* Read and parse a unit file. Errors as unit_directory_read() and unit_file_parse(). */
[[nodiscard]] int unit_directory_parse(const UnitDirectory *directory, const char *name,
                                       UnitFile **ret_file);

/* Write a file atomically, with mode 0644. Creates the folder if it was removed. Returns 0, or a
 * negative errno, in which case nothing has changed. */
[[nodiscard]] int unit_directory_write(UnitDirectory *directory, const char *name, const char *text,
                                       size_t n_bytes);

/* Find out whether a unit could be written. After a failed write, each call writes a test file, until
 * one succeeds. Returns 0 (also if that is unknown), -ENOSPC, -EDQUOT, -EROFS or -EIO. */
[[nodiscard]] int unit_directory_check(UnitDirectory *directory);

/* Remove a file; a missing one is not an error. Returns 0 or a negative errno. */
[[nodiscard]] int unit_directory_remove(const UnitDirectory *directory, const char *name);

/* Set or clear the mark that says "systemd may have other content loaded than the files". It
 * outlives the daemon. Returns 0 or a negative errno. */
[[nodiscard]] int unit_directory_set_stale(UnitDirectory *directory, bool is_stale);

/* Is the mark of unit_directory_set_stale() set? */
bool unit_directory_is_stale(const UnitDirectory *directory);

/* Remove `<link_directory>/<name>` if it is a link to the file of this name in the folder. Does nothing
 * if `link_directory` is NULL. */
void unit_directory_remove_link(const UnitDirectory *directory, const char *link_directory,
                                const char *name);
