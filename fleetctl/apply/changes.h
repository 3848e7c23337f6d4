/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What has to change for a cluster to match a folder, unit by unit. Pure. */

#include <stdbool.h>
#include <stddef.h>

#include "fleetctl/folder/folder.h"
#include "fleetctl/rollout/change.h"
#include "lib/base/collections/strlist.h"

enum {
        _CHANGES_E_OK,
        CHANGES_E_FAULTS, /* the folder cannot be applied to this cluster */
};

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
        bool takes_all;        /* take over units of any other set */
        Prune prune;           /* without a set only PRUNE_NONE */
        const StrList *gone;   /* other units to prune; or NULL */
        bool has_gates;        /* units wait for the jobs that they are After= */
        bool leaves_jobs;      /* a job that has failed is not run again */
        bool starts_ended;     /* a service that has ended cleanly is started again */
} ChangesOptions;

/* Compare a folder with a cluster; both must outlive the result. It has all units of the folder and
 * those to prune, sorted by name. Returns 0, or CHANGES_E_FAULTS with every problem appended
 * to `ret_faults`. The caller calls changes_done(), even after an error. */
int changes_find(const Folder *folder, const Snapshot *cluster, const ChangesOptions *options,
                 Changes *ret_changes, StrList *ret_faults);

/* How many units of the set does only the cluster have, without being pruned? */
size_t changes_count_strays(const Changes *changes, const Snapshot *cluster, const char *set);

/* The change of this unit in the result of changes_find(), or NULL. */
Change *changes_get(const Changes *changes, const char *name);

/* Is there nothing to do? */
bool changes_are_none(const Changes *changes);

/* For each template whose instances get new content, defer all but `n_canaries` (at least 1) of them;
 * instances that have the content already count as canaries. Templates stay as they are, and nothing is
 * pruned. The rollout limits global units. */
void canaries_choose(Changes *changes, size_t n_canaries);
