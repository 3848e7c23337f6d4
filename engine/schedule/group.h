/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides which units a drain or a rebalancing may move, and to which machine. Units that MachineOf=
 * keeps together move as a group, or not at all. */

#include "engine/schedule/candidates.h"

enum {
        GROUP_UNITS_MAX = 256,   /* a larger group stays where it is */
        GROUP_COOLDOWN_S = 3600, /* how long rebalancing leaves a unit alone after a move */
};

/* Units that MachineOf= keeps together on one machine. All pointers are borrowed. */
typedef struct Group {
        ClusterMachine *machine;
        ClusterUnit *units[GROUP_UNITS_MAX]; /* only the template of units[0] is spread */
        size_t n_units;
        uint64_t asked_mib;     /* the sum of the units' Requirements.memory_hint_mib */
        const char *why_broken; /* why gathering failed, leaving only one unit; else NULL */
} Group;

/* Can the assignment be part of a group? It must be wanted, and its unit not known to be global. */
bool group_can_contain(const ClusterAssignment *assignment);

/* Gather the group of an assignment that group_can_contain() accepts. Each unit of a group gives the
 * same result. */
void group_gather(Group *group, Cluster *cluster, const ClusterAssignment *assignment);

/* As group_gather(), by the unit's name. Returns false if the unit has no suitable assignment. */
bool group_find(Group *group, Cluster *cluster, const char *name);

/* Is one of its units moving? */
bool group_is_moving(const Group *group);

/* cluster_why_held() of any of its units, or NULL. An ordinary move would take that request along, and
 * its way back would replace the running copy. */
const char *group_why_held(const Group *group);

/* The functions below need a group whose `why_broken` is NULL. */

/* Why the unit cannot leave its machine, as static text; NULL if it can. */
const char *group_why_pinned(const ClusterUnit *unit);

/* The first unit of the group that cannot leave its machine (group_why_pinned()), or NULL. */
const ClusterUnit *group_pinned_unit(const Group *group);

/* Is one of its units Exclusive? */
bool group_is_exclusive(const Group *group);

/* Can the group move without downtime, and without interrupting work? Rebalancing moves no others. */
bool group_moves_freely(const Group *group);

/* Seconds until rebalancing may move the group again (GROUP_COOLDOWN_S); 0 if it may now. */
uint64_t group_cooldown_s(const Group *group, uint64_t wall_s);

/* Does the group fit on `machine`, which is not its own? */
bool group_fits(const Group *group, Cluster *cluster, const ClusterMachine *machine);

/* Begin to move all units of the group to the machine `to`. Returns 0 or -ENOMEM. */
[[nodiscard]] int group_move(const Group *group, Cluster *cluster, ClusterMachine *to);

/* Add a copy of `entry` to `list` for each unit of the group, which may be broken. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int group_list(const Group *group, ProgressList *list, ProgressUnit entry);

/* The target is the machine that a group should move to. A group costs a machine, in this order:
 *
 *   the memory that it asks for and the machine lacks,
 *   the other instances of its template nearby (engine/schedule/ranking.h),
 *   the pressure that it adds to the machine's memory (engine/view/memory.h),
 *   the other units there.
 *
 * Each is what the group adds to a sum over the cluster. A move to a cheaper machine lowers these sums,
 * so such moves come to an end.
 */

/* What a move must improve. A move that meets one aim also meets those listed after it. */
typedef enum Aim {
        AIM_SPREAD,
        AIM_MEMORY,
        AIM_NUMBER,
        AIM_AWAY, /* nothing: any other machine will do */
} Aim;

/* Lower bounds of the cost on any machine, which let most groups skip the search. Zeroes are safe. */
typedef struct TargetFloor {
        uint64_t pressure; /* the least memory pressure that one more MiB adds */
        size_t n_units;
} TargetFloor;

/* Compute the lower bounds from the present machines that are not drained. */
TargetFloor target_floor(const Cluster *cluster);

/* Could a move lower the group's cost in memory (AIM_MEMORY) or in the number of units (AIM_NUMBER)?
 * For AIM_SPREAD: does its template have several instances? Takes constant time. */
bool target_may_gain(const Group *group, Aim aim, TargetFloor floor);

/* Find the cheapest other machine that the group fits on, if that meets the aim; else NULL. The group
 * must be on a present machine, and not broken. Returns 0 or -ENOMEM. */
[[nodiscard]] int target_find(Candidates *candidates, const Group *group, Aim aim,
                              TargetFloor floor, ClusterMachine **ret_machine);

/* As target_find() with AIM_AWAY, but skips the machines whose IDs are in `avoided`. */
[[nodiscard]] int target_find_away(Candidates *candidates, const Group *group,
                                   const StrList *avoided, ClusterMachine **ret_machine);
