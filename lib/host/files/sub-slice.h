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

/* What the choice for one unit depends on. */
typedef struct SubSliceSituation {
        const char *name;
        const UnitFile *file; /* NULL = the unit is being removed */
        size_t n_outside;     /* other instances of its template here that have no sub-slice */
        bool has_sub_slice;
        bool is_fixed; /* it runs, or systemd would not read its drop-ins before it starts */
} SubSliceSituation;

/* Can a unit of this name have a sub-slice? Only an instance of a service can. */
bool sub_slice_applies(const char *name);

/* Is the unit to have a sub-slice? Pure. */
bool sub_slice_is_wanted(const SubSliceSituation *situation);

/* Name the sub-slice with this number for the template of an instance. Pure. Returns 0 or
 * -ENAMETOOLONG. */
int sub_slice_name(const char *instance, bool is_user, unsigned number,
                   char ret_name[UNIT_NAME_MAX_BYTES]);

/* Does the instance have the drop-in that names a sub-slice? */
bool sub_slice_is_joined(const char *link_directory, const char *name);

/* Give it the one for the first sub-slice that has room, unless it has one. Returns 0, or a negative
 * errno, in which case nothing has changed. */
int sub_slice_join(const char *link_directory, bool is_user, const char *name,
                   const UnitFile *file);

/* Remove the drop-in, and with the last of a sub-slice also the files of that. Returns 0, also if there
 * was none, or a negative errno. */
int sub_slice_leave(const char *link_directory, const char *name);

/* Call `found` for each instance that has the drop-in; it returns whether the machine has the unit.
 * Removes what a crash or an earlier version has left: the drop-ins of other units that are not linked
 * either, and sub-slices without instances. */
void sub_slice_scan(const char *link_directory, bool (*found)(const char *name, void *userdata),
                    void *userdata);
