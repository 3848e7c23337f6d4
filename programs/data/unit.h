/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds where on this machine the data is that a loaded unit names. */

#include <limits.h>

#include "lib/unit/quadlet.h"
#include "programs/data/notes.h"

/* The arguments of a run; borrowed. */
typedef struct DataArguments {
        const char *service;
        const char *units_directory, *quadlet_directory;
        const char *data_directory;  /* lib/host/files/data.h */
        const char *notes_directory; /* notes.h */
        const char *state_root;      /* where systemd makes StateDirectory= */
} DataArguments;

/* One folder or volume of the unit. */
typedef struct DataItem {
        char name[NOTE_NAME_BYTES]; /* "/var/lib/db", or "volume:db" with podman's name */
        bool may_be_private;        /* it is a StateDirectory= of a unit with DynamicUser= */
        /* Set by data_item_examine(): */
        char path[PATH_MAX]; /* empty for a volume that has no folder */
        Folder folder;
        bool is_outdated; /* set by mounts_discount(): its files are old or unrelated ones */
} DataItem;

/* A unit with its data. */
typedef struct DataUnit {
        QuadletName name; /* as people know it: db.container, not db.service */
        DataItem items[DATA_NAMES_MAX];
        size_t n_items;
        bool has_second_check; /* after its ExecStartPre= commands */
} DataUnit;

/* Read the unit's file. Leaves out data whose name has a variable, a pattern, or a specifier that only
 * systemd knows. Returns 0 or a negative errno. */
[[nodiscard]] int data_unit_read(const DataArguments *arguments, DataUnit *ret_unit);

/* Add the item, if any, for one name of unit_data_list(), or for the volume that the Quadlet file
 * `name` describes. The unit must have room. Return 0 or a negative errno. */
[[nodiscard]] int data_unit_add(const DataArguments *arguments, DataUnit *unit,
                                const UnitFile *file, const char *name);
[[nodiscard]] int data_unit_add_volume(DataUnit *unit, const UnitFile *file, const char *name);

/* Find the item's folder, and look at it. For a volume, this runs podman. */
void data_item_examine(const DataArguments *arguments, DataItem *item);
