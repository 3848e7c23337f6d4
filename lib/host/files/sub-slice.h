/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Sub-slices for the instances of a template. Whenever systemd starts, stops or reloads a unit, it
 * visits all members of the unit's slice and of the slices above. So where a machine has many instances
 * of one template, the later ones are divided among children of the template's slice. */

#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

enum {
        SUB_SLICE_THRESHOLD = 200, /* instances that stay in the template's own slice */
        SUB_SLICE_SIZE = 100,      /* instances in one sub-slice */
};

/* The inputs for deciding whether a unit gets a sub-slice. */
typedef struct SubSliceSituation {
        const char *name;
        const UnitFile *file; /* NULL = the unit is being removed */
        size_t n_outside;     /* other instances of its template here that have no sub-slice */
        bool has_sub_slice;
        bool is_fixed; /* it runs, or systemd would not read its drop-ins before it starts */
} SubSliceSituation;

/* Can a unit of this name have a sub-slice? Only an instance of a service can. */
bool sub_slice_applies(const char *name);

/* Should the unit have a sub-slice? Pure. */
bool sub_slice_is_wanted(const SubSliceSituation *situation);

/* Name the sub-slice with this number for the template of an instance. Pure. Returns 0 or
 * -ENAMETOOLONG. */
[[nodiscard]] int sub_slice_name(const char *instance, bool is_user, unsigned number,
                                 char ret_name[UNIT_NAME_MAX_BYTES]);

/* Does the instance have the drop-in that names a sub-slice? */
bool sub_slice_is_joined(const char *link_directory, const char *name);

/* Give the instance the drop-in of the first sub-slice with room, unless it has such a drop-in. Returns
 * 0, or a negative errno, in which case nothing has changed. */
[[nodiscard]] int sub_slice_join(const char *link_directory, bool is_user, const char *name,
                                 const UnitFile *file);

/* Remove the instance's drop-in, and the sub-slice's files if this was its last instance. Returns 0,
 * also if there was no drop-in, or a negative errno. */
[[nodiscard]] int sub_slice_leave(const char *link_directory, const char *name);

/* Call `found` for each instance that has the drop-in; it returns whether the machine has the unit.
 * Also removes leftovers of a crash or an earlier version: the drop-ins of units that are neither found
 * nor linked, and sub-slices without instances. */
void sub_slice_scan(const char *link_directory, bool (*found)(const char *name, void *userdata),
                    void *userdata);
