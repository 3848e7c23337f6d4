/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by placement.c and its two steps, settle.c and place.c. */

#include "engine/schedule/candidates.h"

/* The state of one call of placement_plan(). */
typedef struct Round {
        Cluster *cluster; /* borrowed */
        Candidates candidates;
        size_t n_layout_steps; /* steps that layout_find() has left in this round */
        uint64_t n_work_max;   /* Cluster.n_work at which the current step ends */
        bool is_over;          /* a step reached its limit: the rest waits for another round */
} Round;

/* Takes the first step for one unit. Sets is_pending if it needs a machine. */
[[nodiscard]] int round_settle(Round *round, ClusterUnit *unit);

/* The second step for a global unit: assigns it to all machines that fit. Returns 0 or -ENOMEM. */
[[nodiscard]] int round_place_global(Cluster *cluster, ClusterUnit *unit);

/* The second step for any other unit: finds it a machine, or lets it wait. Returns as above. */
[[nodiscard]] int round_place_single(Round *round, ClusterUnit *unit);
