/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Adapts a copy of the built-in store's file to the cluster, before `fleetd store restore` puts it in
 * place. */

#include "lib/base/diag.h"
#include "lib/builtin-store/sqlite-engine.h"
#include "lib/model/record/cluster.h"

/* Make a store's file at `path` from the file `from`, or an empty one if that is NULL. It gets the
 * epoch of `cluster` and the origin `base` (0 = not known). Otherwise the machines would refuse a
 * backup from before a `fleetd restore` or a move. Its units with local data become unconfirmed.
 * `ret_summary` describes `from`, if that is given. Returns 0, or a negative errno with a message. */
int store_prepare(const char *path, const char *from, const ClusterRecord *cluster, int64_t base,
                  SqliteSummary *ret_summary, Diag *diag);
