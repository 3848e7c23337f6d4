/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What has to change for a cluster to be as a folder says, unit by unit. Pure. */

#include <stdbool.h>
#include <stddef.h>

#include "fleetctl/folder/folder.h"
#include "lib/base/strlist.h"
#include "lib/model/entity.h"
#include "lib/unit/change.h"

enum {
        _CHANGES_E_OK,
        CHANGES_E_FAULTS, /* the folder cannot be applied to this cluster */
};

/* What is known of the cluster. */
typedef struct Snapshot {
        Page units;  /* sorted (order_units()) */
        Page states; /* sorted (order_states()) */
} Snapshot;

/* Free both lists. */
void snapshot_done(Snapshot *cluster);

/* The unit of this name, or NULL. */
const Unit *snapshot_unit(const Snapshot *cluster, const char *name);

/* What happens to a unit. */
typedef enum ChangeKind {
        CHANGE_NONE,    /* it is as it should be */
        CHANGE_SET,     /* only the set that it belongs to changes */
        CHANGE_AWAIT,   /* all has been requested; it is not there yet */
        CHANGE_STATE,   /* it gets another desired state, or is started again after a failure */
        CHANGE_CONTENT, /* its content changes, and perhaps the rest */
        CHANGE_CREATE,  /* the cluster does not have it */
        CHANGE_PRUNE,   /* the folder does not have it any more */
} ChangeKind;

/* One unit. What it points to belongs to the folder and the cluster. */
typedef struct Change {
        const char *name;
        const FolderUnit *wanted; /* NULL for CHANGE_PRUNE */
        const Unit *current;      /* NULL for CHANGE_CREATE */
        ChangeKind kind;
        UnitChange cost;    /* of new content; UNIT_CHANGE_NOTHING unless it runs */
        bool may_move;      /* new content may not fit its machine */
        bool runs;          /* it was launched, and has not failed */
        bool is_global;     /* afterwards */
        bool is_by_machine; /* it runs as a global unit, and is replaced machine by machine */
        bool changes_set;   /* it belongs to another set afterwards, or to one at all */
        char replaces[UNIT_HASH_BYTES]; /* hash of the present content, or "none" */
        char becomes[UNIT_HASH_BYTES];  /* hash of the content afterwards, or "none" */
} Change;

/* Does the unit get other content, or its first? */
static inline bool change_brings_content(const Change *change) {
        return change->kind == CHANGE_CREATE || change->kind == CHANGE_CONTENT;
}

/* Which units that only the cluster has are pruned. */
typedef enum Prune {
        PRUNE_NONE,
        PRUNE_SET, /* those of the set, unless that is more than half of it */
        PRUNE_ALL, /* those of the set, however many */
} Prune;

/* How to compare. */
typedef struct ChangesOptions {
        const char *set; /* of all units afterwards; empty = none; NULL = each keeps its own */
        const char *take_from; /* another set, whose units may be taken over; or NULL */
        bool takes_all;        /* units of any other set may be */
        Prune prune;           /* without a set only PRUNE_NONE */
        const StrList *gone;   /* other units to prune; or NULL */
} ChangesOptions;

/* All units of the folder, and those to prune, by name. A zeroed one is empty. */
typedef struct Changes {
        Change *items; /* owned array */
        size_t n_items;
        size_t n_unchanged;
        size_t n_strays; /* units of the set that only the cluster has, and that stay */
} Changes;

/* Free the array and zero the struct. */
void changes_done(Changes *changes);

/* Compare a folder with a cluster, which must both outlive the result. Returns 0, -ENOMEM, or
 * CHANGES_E_FAULTS with everything that speaks against it appended to `ret_faults`. The caller calls
 * changes_done(), even after an error. */
int changes_find(const Folder *folder, const Snapshot *cluster, const ChangesOptions *options,
                 Changes *ret_changes, StrList *ret_faults);
