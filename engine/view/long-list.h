/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Lists kinds of records that exist for each unit, without holding up the leader's commits.
 *
 * etcd writes nothing while it walks its index from the first key of a page to the end of the range,
 * which takes 1.5 s for a million. So the ranges are split at a sample of the view's keys. Two such
 * lists contend for the lock of that index, so the parts of the engine share one LongList. */

#include "engine/view/cluster.h"
#include "lib/registry/follow.h"

/* The most kinds of records that one list can have. */
enum { LONG_LIST_KINDS_MAX = 3 };

typedef struct LongListRun LongListRun;

/* Runs one list at a time. Embed it, and set `registry` and `cluster`. */
typedef struct LongList {
        Registry *registry;     /* borrowed */
        const Cluster *cluster; /* borrowed; it may be incomplete */
        LongListRun *run;       /* owned; NULL unless a list is under way */
} LongList;

/* List these kinds, at one revision, as registry_follow_start() does; nothing is watched. The caller
 * ends with long_list_stop(), also after `on_synced`. Returns 0, -ENOMEM, or -EBUSY while another list
 * is under way. */
[[nodiscard]] int long_list_start(LongList *list, const RecordKind *kinds, size_t n_kinds,
                                  const RegistryFollowFns *fns, void *owner);

/* For callbacks: the `owner` that was passed to long_list_start(). */
void *long_list_owner(RegistryFollow *follow);

/* Stop and free the list of this owner. Returns whether there was one. */
bool long_list_stop(LongList *list, const void *owner);
