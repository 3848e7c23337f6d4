/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Changes the rows and placements that the leader wants, and compares them with the stored ones. */

#include "engine/cluster.h"

/* Want the unit on the machine, as its record says. `row` is the unit's row there, or NULL to
 * create it. If a unit for one machine moves from machines that are still there, the new row names
 * them, and the unit starts only after it has ended on them (ScheduleRecord.after). Returns 0 or
 * -ENOMEM. */
int cluster_want_row(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine, ClusterRow *row);

/* Which content a machine of a global unit has, and whether it runs it, during a rollout. */
typedef enum RowRole {
        ROW_REGULAR,  /* as the unit's record says */
        ROW_OUTGOING, /* the new content excludes the machine: it keeps the former one */
        ROW_INCOMING, /* the former content excludes it, and its turn has not come: only loaded */
} RowRole;

/* As cluster_want_row(), which is for ROW_REGULAR. The others need a record with a rollout. */
int cluster_want_row_as(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                        ClusterRow *row, RowRole role);

/* The role that a wanted row of a global unit has had so far; ROW_REGULAR without a rollout. */
RowRole cluster_row_role(const ClusterRow *row);

/* Stop wanting this row. May free it. */
void cluster_unwant_row(Cluster *cluster, ClusterRow *row);

/* Want this placement: a machine, a reason, or both; with neither, no placement, unless the unit
 * has a home (engine/home.h). Copies the strings. Returns 0 or -ENOMEM. */
int cluster_want_placement(Cluster *cluster, ClusterUnit *unit, const char *machine,
                           const char *why);

/* Move the unit of this wanted row to another machine, where it starts before it stops here
 * (PlacementRecord.from). May free the row. Returns 0 or -ENOMEM. */
int cluster_begin_move(Cluster *cluster, ClusterRow *row, ClusterMachine *to);

/* Note that the unit's move is over. */
void cluster_end_move(Cluster *cluster, ClusterUnit *unit);

/* The unit's placement: the wanted one, or the stored one if there is none. */
const PlacementRecord *cluster_placement(const ClusterUnit *unit);

/* The reason of a placement while the function below is true. */
extern const char cluster_why_awaits_verdict[];

/* Is this wanted row to stay on its machine, which was lost just now while its request was watched? */
bool cluster_awaits_verdict(const ClusterRow *row);

/* Does the stored row differ from the wanted one? */
bool cluster_row_differs(const ClusterRow *row);

/* Does the unit's stored placement differ from the wanted one? */
bool cluster_placement_differs(const ClusterUnit *unit);

/* Note that the wanted placement was written, or removed. Returns 0 or -ENOMEM. */
int cluster_placement_stored(ClusterUnit *unit);

/* Note that the wanted row was written, or removed. May free it. Returns 0 or -ENOMEM. */
int cluster_row_stored(ClusterRow *row);
