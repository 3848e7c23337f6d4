/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files attached to units (File=, lib/unit/options/attached.h), on this machine: a folder for
 * each unit, within one that only root can enter. File operations are synchronous, as those of
 * unit-directory.h.
 *
 * An attached file is first stored in that folder under its hash. It gets its real name when the unit's
 * own file is written. If systemd refuses the unit's file, the names are restored together with it. */

#include "lib/unit/unit-file.h"

/* Store an attached file's content under its hash in `<directory>/<unit>/`. Creates the folders.
 * Returns 0 or a negative errno; -ENOTDIR if `directory` is NULL. */
[[nodiscard]] int attached_files_put(const char *directory, const char *unit, const char *hash,
                                     const void *data, size_t n_bytes);

/* Link the stored contents under the names in the unit file's File= options, and remove other names. A
 * NULL file means that the unit is gone: remove its folder. Returns 0, or a negative errno; -ENOENT if
 * a content is missing. */
[[nodiscard]] int attached_files_set(const char *directory, const char *unit, const UnitFile *file);

/* As attached_files_set(), but only link the names that the folder lacks. */
[[nodiscard]] int attached_files_add(const char *directory, const char *unit, const UnitFile *file);

/* Remove the stored contents that no name links to, which only earlier versions of the unit used. */
void attached_files_tidy(const char *directory, const char *unit);
