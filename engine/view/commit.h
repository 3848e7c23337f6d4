/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Turns the differences between the view and the store into transactions. */

#include "engine/view/cluster.h"
#include "lib/registry/write.h"

/* What went into a transaction. */
typedef struct CommitCounts {
        size_t n_assignments_put;
        size_t n_assignments_deleted;
        size_t n_explained; /* placements with the reason why a unit fits nowhere */
} CommitCounts;

/* Fill a transaction, which the caller has begun and fenced, with as many differences as fit. A
 * unit's assignment and its placement go together. The view then counts them as stored. Returns 0, or
 * -ENOMEM, after which it must be rebuilt. */
int commit_fill(Cluster *cluster, RegistryWrite *write, CommitCounts *ret_counts);

/* That transaction has ended. If it has certainly written nothing, the view takes it back, with all
 * decisions that are not committed. Returns like commit_fill(). */
int commit_end(Cluster *cluster, bool is_undone);
