/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Requests with UnitRecord.starts_first replace a copy by moving the unit, as a drain does. The old
 * copy has no assignment from then on, and runs until its successor has been healthy for its period.
 *
 * The leader never takes such a move back by itself, since the old machine would get the content that
 * has failed. The next request decides: one for the old copy's content (PlacementRecord.former) returns
 * the unit to that copy, and any other replaces the successor. */

#include "engine/schedule/candidates.h"

/* Where a successor can start; or else why there is no such machine, as static text. */
typedef struct StartFirstTarget {
        ClusterMachine *machine;
        const char *why;
} StartFirstTarget;

/* Find the target for the wanted assignment of a unit that is not global. Returns 0 or -ENOMEM. */
int start_first_find(Candidates *candidates, const ClusterAssignment *current,
                     StartFirstTarget *ret_target);

/* If the unit has a request that this wanted assignment lacks, begin the move or return that is due.
 * Returns 1 if the unit has another machine now, 0 if not, or -ENOMEM. */
int start_first_plan(Candidates *candidates, ClusterAssignment *current);
