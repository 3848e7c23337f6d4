/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* ImageVolumes= in [X-Fleet] (fleet.unit(5)). fleetctl gives each VOLUME that fleet.lock lists a named
 * volume, and the machine refuses the unit if its image has a further one. Pure. */

#include <limits.h>

#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* The value of ImageVolumes=, borrowed; NULL without one, or with Data=disposable. */
const char *image_volumes_prefix(const UnitFile *file);

/* Check the option. Returns 0, or -EINVAL with a message. */
int image_volumes_check(const UnitFile *file, Diag *diag);

/* Write to `room` where a VOLUME of an image is mounted, and return that: "./a//b/" gives "/a/b", since
 * a relative one starts at the root. Returns NULL if `volume` is empty, or too long for a path. */
const char *image_volume_path(const char *volume, char room[PATH_MAX]);

/* Name the volume at an absolute path: "db" and "/var/db" give "db.var.db". The caller frees it.
 * Returns NULL if memory is lacking. */
char *image_volume_name(const char *prefix, const char *path);

/* Does this section, "Container" or "Pod", mount anything at the absolute path? */
bool image_volume_is_mounted(const UnitFile *file, const char *section, const char *path);
