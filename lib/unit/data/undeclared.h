/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Data that a unit seems to write, but that fleet will not keep for it. These are only warnings: making
 * such data local would end the failover of existing units. Pure. */

#include "lib/base/collections/strlist.h"
#include "lib/unit/unit-file.h"

enum { VOLUME_LINE_BYTES = 192 /* room for undeclared_volume_line(), which cuts a longer line */ };

/* It precedes the advice to name a volume, since that restarts the container. */
#define UNDECLARED_KEEP_ADVICE \
        "To keep what a running container has there, first copy it on its machine: podman volume create NAME; podman cp CONTAINER:PATH/. - | podman volume import NAME - (docs/guides/data.md)."

/* Does the file have Data=disposable, which silences all of these warnings? */
bool unit_data_is_disposable(const UnitFile *file);

/* Append a warning for each volume without a source, and each attached path that is mounted writable.
 * Returns 0 or -ENOMEM. */
int undeclared_data_find(const UnitFile *file, const char *name, StrList *warnings);

/* Append a warning for each piece of local data that the machine cannot find before a start, and so
 * does not check; or one if no option names that data. Returns 0 or -ENOMEM. */
int unchecked_data_find(const UnitFile *file, const char *name, StrList *warnings);

/* Are those only warnings? They are if the file has Data=, and for a volume that has its own driver. */
bool unchecked_data_is_accepted(const UnitFile *file, const char *name);

/* Write the line that gives the container `name` a named volume at `target`, and return it:
 * "Volume=db-data:/data". */
const char *undeclared_volume_line(const char *name, const char *target,
                                   char room[VOLUME_LINE_BYTES]);
