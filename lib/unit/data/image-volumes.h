/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The volumes that a container's file does not name: each VOLUME of its image at which nothing is
 * mounted, and its own without a source. podman would delete them with the container, so its machine
 * gives each a name, and records it as "NAME:PATH" (fleet.unit(5)). Pure. */

#include <limits.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* The value of ImageVolumes=, borrowed; NULL without one, or with Data=disposable. */
const char *image_volumes_prefix(const UnitFile *file);

/* Check the option. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int image_volumes_check(const UnitFile *file, Diag *diag);

/* Write to `room` where a VOLUME of an image is mounted, and return that: "./a//b/" gives "/a/b", since
 * a relative one starts at the root. Returns NULL if `volume` is empty, or too long for a path. */
const char *image_volume_path(const char *volume, char room[PATH_MAX]);

/* Name the volume at an absolute path: "db" and "/var/db" give "db.var.db". The caller frees it.
 * Returns NULL if memory is lacking. */
char *image_volume_name(const char *prefix, const char *path);

/* Name the volume that `unit` has at an absolute path, after its ImageVolumes= or its own name. The
 * caller frees it. Returns NULL if memory is lacking. */
char *image_volume_name_in(const UnitFile *file, const char *unit, const char *path);

/* The path of "NAME:PATH", borrowed; empty if there is none. */
const char *image_volume_target(const char *volume);

/* Add the volumes, each "NAME:PATH", to a list from unit_data_list(). Returns 0 or -ENOMEM. */
[[nodiscard]] int image_volumes_add_names(const StrList *volumes, StrList *names);

/* If this Volume= or Mount= is a volume without a source, write its path to `room` and return that;
 * else return NULL. */
const char *image_volume_without_source(const UnitOption *option, char room[PATH_MAX]);

/* Does this section, "Container" or "Pod", mount anything but such a volume at the absolute path? */
bool image_volume_is_mounted(const UnitFile *file, const char *section, const char *path);
