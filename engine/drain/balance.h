/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Plans the moves that even out a cluster (engine/schedule/group.h). Pure and deterministic. */

#include "engine/schedule/group.h"

/* Limits of one call. */
enum {
        BALANCE_UNITS_MAX = 128,    /* planning stops once this many units are to move */
        BALANCE_WORK_MAX = 1 << 20, /* most assignments and machines to examine */
};

/* A plan. Zeroed, it is empty. */
typedef struct Balance {
        ProgressList planned; /* the units to move, in order */
        ProgressList resting; /* units that would move too, but are in their cooldown */
        uint64_t rest_s;      /* seconds until the last unit in `resting` may move */
        size_t n_examined; /* groups to skip: an earlier call examined them, then hit its limit */
        bool is_complete;  /* no other move would help afterwards */
} Balance;

/* Free the members and zero them. */
void balance_done(Balance *balance);

/* May rebalancing move the group, now or after its cooldown? */
bool balance_may_move(const Group *group);

/* Plan moves, except of the units in `stuck`, and with `has_cooldown` of those that have moved lately.
 * The view must be planned and committed, and is left unchanged. `balance->planned` must be empty. If
 * it is still empty and `is_complete` is false, call again. Returns 0 or -ENOMEM. */
[[nodiscard]] int balance_plan(Balance *balance, Cluster *cluster, const ProgressList *stuck,
                               bool has_cooldown);
