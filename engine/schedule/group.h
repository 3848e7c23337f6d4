/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides which units an operation may move, and to which machine. Units that MachineOf= keeps
 * together move as a group, or not at all. */

#include "engine/schedule/candidates.h"

enum {
        GROUP_UNITS_MAX = 256,   /* a larger group stays where it is */
        GROUP_COOLDOWN_S = 3600, /* how long rebalancing leaves a unit alone after a move */
};

/* Units on one machine. All pointers are borrowed. */
typedef struct Group {
        ClusterMachine *machine;
        ClusterUnit *units[GROUP_UNITS_MAX]; /* the first one's template is the one to spread */
        size_t n_units;
        uint64_t asked_mib;     /* by all of them */
        const char *why_broken; /* why the group is not known, and has only the one unit; or NULL */
} Group;

/* Is it the wanted assignment of a unit that is not known to be global? */
bool group_can_contain(const ClusterAssignment *assignment);

/* Gather the group of an assignment for which that is true. Each of its units gives the same one. */
void group_gather(Group *group, Cluster *cluster, const ClusterAssignment *assignment);

/* The same for the unit of this name. Returns false if it has no such assignment. */
bool group_find(Group *group, Cluster *cluster, const char *name);

/* Is one of its units moving? */
bool group_is_moving(const Group *group);

/* The functions below need a group that is not broken. */

/* Why the unit belongs to its machine, as static text; NULL if it does not. */
const char *group_why_pinned(const ClusterUnit *unit);

/* The first such unit of the group, or NULL. */
const ClusterUnit *group_pinned_unit(const Group *group);

/* Is one of its units Exclusive? */
bool group_is_exclusive(const Group *group);

/* Can it move without a gap, and without cutting work short? Only then does rebalancing move it. */
bool group_moves_freely(const Group *group);

/* How much of its cooldown after a move is left? */
uint64_t group_cooldown_s(const Group *group, uint64_t wall_s);

/* Does it fit on another machine? */
bool group_fits(const Group *group, Cluster *cluster, const ClusterMachine *machine);

/* Begin to move it there. Returns 0 or -ENOMEM. */
int group_move(const Group *group, Cluster *cluster, ClusterMachine *to);

/* Add an entry like this one for each of its units; this also takes a broken group. Returns 0 or
 * -ENOMEM. */
int group_list(const Group *group, ProgressList *list, ProgressUnit entry);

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

/* What a move must improve. A move that meets one aim also meets the later ones. */
typedef enum Aim {
        AIM_SPREAD,
        AIM_MEMORY,
        AIM_NUMBER,
        AIM_AWAY, /* nothing: any other machine will do */
} Aim;

/* The best that any machine offers, which spares most groups a search. Zeroed, it rules out nothing. */
typedef struct TargetFloor {
        uint64_t pressure; /* that one MiB adds */
        size_t n_units;
} TargetFloor;

/* The floor of the cluster as it is now. */
TargetFloor target_floor(const Cluster *cluster);

/* Could the group gain by memory (AIM_MEMORY), or by number (AIM_NUMBER)? Is there a template to spread
 * (AIM_SPREAD)? Takes constant time. */
bool target_may_gain(const Group *group, Aim aim, TargetFloor floor);

/* Find the cheapest other machine that the group fits on, if that meets the aim; else NULL. The group
 * must be on a present machine, and not broken. Returns 0 or -ENOMEM. */
int target_find(Candidates *candidates, const Group *group, Aim aim, TargetFloor floor,
                ClusterMachine **ret_machine);

/* The same with AIM_AWAY, but none of the machines whose IDs are in `avoided`. */
int target_find_away(Candidates *candidates, const Group *group, const StrList *avoided,
                     ClusterMachine **ret_machine);
