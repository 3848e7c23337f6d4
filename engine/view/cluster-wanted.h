/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Changes the assignments and placements that the leader wants, and compares them with the stored
 * ones. */

#include "engine/view/cluster.h"
#include "lib/registry/write.h"

/* Want the unit on the machine, as its record says. `assignment` is the unit's assignment there, or
 * NULL to create it. If a unit for one machine moves from machines that are still there, the new
 * assignment names them, and the unit starts only after it has ended on them (ScheduleRecord.after).
 * Returns 0 or -ENOMEM. */
int cluster_want_assignment(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                            ClusterAssignment *assignment);

/* Which content a machine of a global unit has, and whether it runs it, during a rollout. */
typedef enum AssignmentRole {
        ASSIGNMENT_REGULAR,  /* as the unit's record says */
        ASSIGNMENT_OUTGOING, /* the new content excludes the machine: it keeps the former one */
        ASSIGNMENT_INCOMING, /* the former content excludes it: only loaded until its turn */
} AssignmentRole;

/* As cluster_want_assignment(), which is for ASSIGNMENT_REGULAR. The others need a record with a
 * rollout. */
int cluster_want_assignment_as(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                               ClusterAssignment *assignment, AssignmentRole role);

/* The role that a wanted assignment of a global unit has had so far; ASSIGNMENT_REGULAR without a
 * rollout. */
AssignmentRole cluster_assignment_role(const ClusterAssignment *assignment);

/* Call it before changing the assignment's `wanted`, which `stored` may point to. Returns 0 or
 * -ENOMEM. */
int cluster_edit_assignment(ClusterAssignment *assignment);

/* Stop wanting this assignment. May free it. */
void cluster_unwant_assignment(Cluster *cluster, ClusterAssignment *assignment);

/* Want this placement: a machine, a reason, or both; with neither, no placement, unless the unit
 * has a home (engine/view/data-affinity.h). Copies the strings. Returns 0 or -ENOMEM. */
int cluster_want_placement(Cluster *cluster, ClusterUnit *unit, const char *machine,
                           const char *why);

/* Want the placement to say that the unit, with its present content, was found on this machine, which
 * also becomes its home if it has local data; with NULL, to say so no longer. Returns 0 or -ENOMEM. */
int cluster_want_found(Cluster *cluster, ClusterUnit *unit, const ClusterMachine *machine);

/* Does the placement say that? It ends with other content; without local data, with any request. */
bool cluster_stays_where_found(const ClusterUnit *unit);

/* Move the unit of this wanted assignment to another machine, where it starts before it stops here
 * (PlacementRecord.from). `former` is as in PlacementRecord. May free the assignment. Returns 0 or
 * -ENOMEM. */
int cluster_begin_move(Cluster *cluster, ClusterAssignment *assignment, ClusterMachine *to,
                       const char *former);

/* Note that the unit's move is over. */
void cluster_end_move(Cluster *cluster, ClusterUnit *unit);

/* The unit's placement: the wanted one, or the stored one if there is none. */
const ClusterPlacement *cluster_placement(const ClusterUnit *unit);

/* The reason of a placement while the function below is true. */
extern const char cluster_why_awaits_update[];

/* Is this wanted assignment to stay on its machine, which was lost just now while its request was
 * watched? */
bool cluster_awaits_update(const ClusterAssignment *assignment);

/* Does the stored assignment differ from the wanted one? */
bool cluster_assignment_differs(const ClusterAssignment *assignment);

/* Does the unit's stored placement differ from the wanted one? */
bool cluster_placement_differs(const ClusterUnit *unit);

/* Note that the wanted placement was written, or removed. */
void cluster_placement_stored(ClusterUnit *unit);

/* Note that the wanted assignment was written, or removed. May free it. */
void cluster_assignment_stored(ClusterAssignment *assignment);

/* Set both the stored and the wanted assignment to `schedule`, which is what the store has (NULL =
 * none), and plan the unit again. Returns 0 or -ENOMEM. */
int cluster_load_assignment(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                            const ClusterSchedule *schedule);

/* The same for the placement, of which none is wanted until the unit is planned. */
int cluster_load_placement(Cluster *cluster, ClusterUnit *unit, const ClusterPlacement *placement);

/* commit.c: turns the differences between the view and the store into transactions. */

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
