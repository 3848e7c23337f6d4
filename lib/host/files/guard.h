/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The guard stops Exclusive units if the daemon does not extend their time, for whatever reason. It
 * is a service of its own (fleet-guard.service) that ends when the time is over. Each Exclusive
 * unit is bound to it (BindsTo=), so the service manager then stops the unit at once and does not
 * start it again. The daemon and the guard share a file that contains the time. */

#include <stdint.h>

#include "lib/unit/unit-file.h"

/* The name of the guard's unit. */
#define GUARD_SERVICE "fleet-guard.service"

/* Let Exclusive units run until `until_us` (CLOCK_BOOTTIME). The write is atomic. Only the first write
 * needs free space, for this file and a spare beside it, so a full /run stops no unit. Returns 0, or a
 * negative errno, in which case the old time remains. */
[[nodiscard]] int guard_write(const char *path, uint64_t until_us);

/* Read the time. Returns 0 or a negative errno; -ENOENT if none was written since boot. */
[[nodiscard]] int guard_read(const char *path, uint64_t *ret_until_us);

/* Bind the unit to the guard if this content makes it Exclusive, else remove the binding: write or
 * remove the drop-in in `<link_directory>/<name>.d/` (systemd.unit(5)). A NULL file means that the
 * unit is gone. Returns 1 if it has written the drop-in, 0, or a negative errno; -ENOTDIR if an
 * Exclusive unit has no `link_directory` for the drop-in. */
[[nodiscard]] int guard_bind(const char *link_directory, const char *name, const UnitFile *file);

/* Has the unit been bound to the guard? And does it still have the drop-in
 * for that, which somebody may have removed? */
bool guard_is_bound(const char *link_directory, const char *name);
bool guard_has_drop_in(const char *link_directory, const char *name);

/* Call `fn` with each unit that guard_bind() has bound, until it fails. Returns 0, or that error. */
[[nodiscard]] int guard_scan(const char *link_directory,
                             int (*fn)(const char *name, void *userdata), void *userdata);
