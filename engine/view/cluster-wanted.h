/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Changes the assignments and placements that the leader wants, and compares them with the stored
 * ones. */

#include "engine/view/cluster.h"
#include "lib/registry/write.h"

/* Want the unit on the machine, as its record says. `assignment` is the unit's assignment there, or
 * NULL to create it. If a non-global unit moves from machines that are still registered, the new
 * assignment names them, and the unit starts only after it has ended on them (ScheduleRecord.after).
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_want_assignment(Cluster *cluster, ClusterUnit *unit,
                                          ClusterMachine *machine, ClusterAssignment *assignment);

/* Which content a machine of a global unit has, and whether it runs it, during a rollout. */
typedef enum AssignmentRole {
        ASSIGNMENT_REGULAR,  /* as the unit's record says */
        ASSIGNMENT_OUTGOING, /* the new content excludes the machine, which keeps the old one */
        /* The old content excludes it: only loaded until the rollout gets there. */
        ASSIGNMENT_INCOMING,
} AssignmentRole;

/* As cluster_want_assignment(), with a role. Any role but ASSIGNMENT_REGULAR needs a unit record with a
 * rollout. */
[[nodiscard]] int cluster_want_assignment_as(Cluster *cluster, ClusterUnit *unit,
                                             ClusterMachine *machine, ClusterAssignment *assignment,
                                             AssignmentRole role);

/* The role that a wanted assignment of a global unit has had so far; ASSIGNMENT_REGULAR without a
 * rollout. */
AssignmentRole cluster_assignment_role(const ClusterAssignment *assignment);

/* Call it before changing the assignment's `wanted`, which `stored` may point to. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int cluster_edit_assignment(ClusterAssignment *assignment);

/* Stop wanting this assignment. May free it. */
void cluster_unwant_assignment(Cluster *cluster, ClusterAssignment *assignment);

/* Want this placement: a machine, a reason, or both; with neither, no placement, unless the unit
 * has a home (engine/view/data-affinity.h). Copies the strings. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_want_placement(Cluster *cluster, ClusterUnit *unit, const char *machine,
                                         const char *why);

/* Mark the placement as found: after a restore, the unit was running on `machine`, which also becomes
 * its home if it has local data. NULL removes the mark. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_want_found(Cluster *cluster, ClusterUnit *unit,
                                     const ClusterMachine *machine);

/* Does the mark of cluster_want_found() still hold? New content ends it; so does any new request,
 * unless the unit has local data. */
bool cluster_stays_where_found(const ClusterUnit *unit);

enum { MOVES_MAX = 256 /* most moves in progress at once */ };

/* Move the unit of this wanted assignment to another machine, where it starts before it stops here
 * (PlacementRecord.from). `former` is as in PlacementRecord. May free the assignment. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int cluster_begin_move(Cluster *cluster, ClusterAssignment *assignment,
                                     ClusterMachine *to, const char *former);

/* Turn the unit's move into that of an update. The last two arguments describe its old copy, as in
 * PlacementRecord. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_note_former(Cluster *cluster, ClusterUnit *unit, const char *former,
                                      bool is_restart_due);

/* Note that the unit's move has ended: clear `from` in its wanted placement. */
void cluster_end_move(Cluster *cluster, ClusterUnit *unit);

/* Why this wanted assignment of a non-global unit has not got a request that the leader has seen
 * (engine/schedule/start-first.h); or NULL. Borrowed from the placement. */
const char *cluster_why_held(const ClusterAssignment *assignment);

/* The unit's placement: the wanted one, or the stored one if there is none. */
const ClusterPlacement *cluster_placement(const ClusterUnit *unit);

/* As cluster_want_placement(), with the reason for a unit for which cluster_awaits_update() is true. */
[[nodiscard]] int cluster_want_awaiting_update(Cluster *cluster, ClusterUnit *unit,
                                               const char *machine);

/* Must this wanted assignment stay for now, because its machine was just lost during an update of the
 * unit? See engine/failure/failover.h. */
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
[[nodiscard]] int cluster_load_assignment(Cluster *cluster, ClusterUnit *unit,
                                          ClusterMachine *machine, const ClusterSchedule *schedule);

/* As cluster_load_assignment(), for the placement. No placement is wanted until the unit is planned. */
[[nodiscard]] int cluster_load_placement(Cluster *cluster, ClusterUnit *unit,
                                         const ClusterPlacement *placement);

/* commit.c: turns the differences between the view and the store into transactions. */

/* What went into a transaction. */
typedef struct CommitCounts {
        size_t n_assignments_put;
        size_t n_assignments_deleted;
        size_t n_explained; /* placements with the reason why a unit fits nowhere */
} CommitCounts;

/* Fill a transaction, which the caller has begun with term_write_begin(), with as many differences as
 * fit. A unit's assignment and its placement go together. The view then counts them as stored. Returns
 * 0, or -ENOMEM, after which the view must be rebuilt. */
[[nodiscard]] int commit_fill(Cluster *cluster, RegistryWrite *write, CommitCounts *ret_counts);

/* End the transaction of commit_fill(). With `is_undone`, it has certainly written nothing: the view
 * reverts its changes, and all uncommitted decisions. Returns as commit_fill(). */
[[nodiscard]] int commit_end(Cluster *cluster, bool is_undone);

/* Have a loaded unit started once and watched on its new machine. The assignment must be wanted and not
 * stored yet, and the unit's file must be known. */
void cluster_try_successor(ClusterAssignment *successor);
