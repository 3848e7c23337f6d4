/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Drop-ins: files that add to a unit's own, or override it (systemd.unit(5)). Pure. */

#include "lib/base/collections/strlist.h"
#include "lib/unit/unit-file.h"

/* One drop-in. */
typedef struct DropIn {
        char *owner;      /* owned; its folder's name without ".d", such as "web.service" */
        char *path;       /* owned */
        const char *name; /* last part of `path` */
        UnitFile *file;   /* owned; without options if it only masks others of its name */
        bool is_claimed;  /* is there a unit to which it applies? */
} DropIn;

/* A list of drop-ins. A zeroed one is empty. */
typedef struct DropIns {
        DropIn *items; /* owned array */
        size_t n_items;
        size_t n_bytes; /* total size of their files, by unit_file_bytes() */
} DropIns;

/* Append the names of the folders, without ".d", whose drop-ins apply to the unit `name`, the most
 * specific first, as in systemd.unit(5). For "a-b@1.service" these are "a-b@1.service",
 * "a-b@.service", "a-.service" and "service". Returns 0, or -EINVAL for an invalid name. */
[[nodiscard]] int drop_in_owners(const char *name, StrList *ret_owners);

/* Free everything and zero the struct. */
void drop_ins_done(DropIns *drop_ins);

/* Add a drop-in. Takes ownership of `*file`, and sets it to NULL. */
void drop_ins_add(DropIns *drop_ins, const char *owner, const char *path, UnitFile **file);

/* Sort by owner, name and path, after the last one was added. The functions below rely on it. */
void drop_ins_sort(DropIns *drop_ins);

/* Mark the drop-ins of these owners as applying to a unit. */
void drop_ins_claim(DropIns *drop_ins, const StrList *owners);

/* Append the options of these owners' drop-ins to `file`, in the order of the drop-ins' names. Of
 * several with one name, only the first owner's is used. An empty value in [X-Fleet] removes the
 * option's earlier values; in other sections that is left to systemd. */
void drop_ins_apply(const DropIns *drop_ins, const StrList *owners, UnitFile *file);

/* Only the first `n_own` owners apply to the unit. Append the paths of the drop-ins that would take
 * effect if the remaining owners applied, too. */
void drop_ins_missed(const DropIns *drop_ins, const StrList *owners, size_t n_own,
                     StrList *ret_paths);
