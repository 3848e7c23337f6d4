/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A request with UnitRecord.starts_first replaces a copy by moving the unit, as a drain does. The old
 * copy loses its assignment, but runs until the new copy has been healthy for the required time.
 * Units that must be on its machine move with it, if they all have UpdateOrder=start-first.
 *
 * The leader never undoes such a move by itself, since the old machine would get the content that has
 * failed. The next request decides: a request for the old content (PlacementRecord.former) returns the
 * unit to the old copy, and any other request replaces the new copy. The move of a drain or a
 * rebalance becomes such a move if the unit gets other content meanwhile.
 *
 * There is no return to a copy that has missed a restart, since that would stop it. */

#include "engine/schedule/group.h"

/* Where the new copy can start. Exactly one member is set. */
typedef struct StartFirstTarget {
        ClusterMachine *machine;
        const ClusterMachine *awaited; /* it fits once the old copy of another update has stopped */
        const char *why;               /* static text: why it must be replaced in place */
} StartFirstTarget;

/* Find the target for the wanted assignment of a unit that is not global. Returns 0 or -ENOMEM. */
[[nodiscard]] int start_first_find(Candidates *candidates, const ClusterAssignment *current,
                                   StartFirstTarget *ret_target);

/* Find another machine for new copies that have failed, but never that of their old copies; NULL if
 * none fits. The group is as for target_find(). Returns 0 or -ENOMEM. */
[[nodiscard]] int start_first_find_retry(Candidates *candidates, const Group *group,
                                         ClusterMachine **ret_machine);

/* Let a new copy pass only together with the others of its group (ScheduleRecord.trial_group). The
 * assignment must be wanted and not stored yet. */
void start_first_join_trial(ClusterAssignment *successor);

enum {
        START_FIRST_MOVED = 1, /* the unit has another machine now */
        START_FIRST_WAITS,     /* the assignment must not get the request yet: cluster_why_held() */
};

/* If the unit has a newer request than this wanted assignment, begin the move that it asks for, or the
 * return to the old copy. Returns one of the above, 0 if the ordinary rules apply, or -ENOMEM. */
[[nodiscard]] int start_first_plan(Candidates *candidates, ClusterAssignment *current);
