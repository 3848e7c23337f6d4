/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Plans the moves that even out a cluster (engine/schedule/group.h). Pure and deterministic. */

#include "engine/schedule/group.h"

/* Limits of one call. */
enum {
        BALANCE_UNITS_MAX = 128,    /* no further move is planned at this number */
        BALANCE_WORK_MAX = 1 << 20, /* assignments and machines examined */
};

/* A plan. Zeroed, it is empty. */
typedef struct Balance {
        ProgressList planned; /* in the order in which they are to move */
        ProgressList resting; /* those that would follow, were they not in their cooldown */
        uint64_t rest_s;      /* until the last of those may move */
        size_t n_examined;    /* groups found in the right place by calls that hit their limit */
        bool is_complete;     /* no other move would help afterwards */
} Balance;

/* Free the members and zero them. */
void balance_done(Balance *balance);

/* May rebalancing move the group, now or after its cooldown? */
bool balance_may_move(const Group *group);

/* Plan moves, except of the units in `stuck`. The view must be planned and committed, and is as before
 * afterwards. `balance->planned` must be empty. If it stays so and the plan is not complete, call
 * again. Returns 0 or -ENOMEM. */
int balance_plan(Balance *balance, Cluster *cluster, const ProgressList *stuck);
