/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Adapts a copy of the built-in store's file to the cluster, before `fleetd store restore` puts it in
 * place. */

#include "lib/base/diag.h"
#include "lib/builtin-store/sqlite-engine.h"
#include "lib/model/record/cluster.h"

/* What is known of the store that is replaced. All is borrowed. */
typedef struct StoreReplaced {
        const char *path; /* of its file, which may be missing or damaged */
        const ClusterRecord *cluster;
        int64_t base; /* its origin; 0 = not known */
        int64_t seen; /* a revision that it has reached, or 0 */
} StoreReplaced;

/* Make a store's file at `path` from the file `from`, or an empty one if that is NULL. It gets the
 * epoch and the origin of the replaced store. Otherwise the machines would refuse a backup from before
 * a `fleetd restore` or a move. Units whose local data may have moved since become unconfirmed, and
 * those that are known to have moved get a warning on standard error. The records of data that only the
 * replaced store has are kept.
 * `ret_summary` describes `from`, if that is given. Returns 0, or a negative errno with a message. */
[[nodiscard]] int store_prepare(const char *path, const char *from, const StoreReplaced *replaced,
                                SqliteSummary *ret_summary, Diag *diag);
