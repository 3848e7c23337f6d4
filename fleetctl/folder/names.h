/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the entries of a folder are, by their names. Pure. */

#include <stdbool.h>

#include "lib/base/collections/strlist.h"

/* What an entry is. */
typedef enum EntryKind {
        ENTRY_OTHER,    /* a file that is ignored */
        ENTRY_FOLDER,   /* a folder to read */
        ENTRY_UNIT,     /* a file with the name of a unit, which may be invalid */
        ENTRY_DROP_INS, /* a folder with drop-ins, "web.service.d" */
        ENTRY_LINKS,    /* a folder with dependencies in the form of links, "web.service.wants" */
        ENTRY_SET,      /* "fleet.set" */
        ENTRY_STATES,   /* "fleet.states" */
} EntryKind;

/* Returns what an entry of this name is. */
EntryKind entry_kind(const char *name, bool is_folder);

/* Append the names of the folders, without ".d", whose drop-ins apply to the unit `name`, the most
 * specific first, as in systemd.unit(5). For "a-b@1.service" these are "a-b@1.service",
 * "a-b@.service", "a-.service" and "service". Returns 0, or -EINVAL for an invalid name. */
int drop_in_owners(const char *name, StrList *ret_owners);
