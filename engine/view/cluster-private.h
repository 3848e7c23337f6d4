/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by engine/view/cluster*.c only. */

#include "engine/view/cluster.h"

/* Objects: engine/view/cluster.c */

/* Get the object with this hash, ID or name, creating it if needed. NULL if out of memory. */
ClusterFile *cluster_file(Cluster *cluster, const char *hash);
ClusterMachine *cluster_machine(Cluster *cluster, const char *id);
ClusterUnit *cluster_unit(Cluster *cluster, const char *name);

/* Note a machine's host name; NULL forgets it. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_set_hostname(Cluster *cluster, ClusterMachine *machine,
                                       const char *hostname);

/* Note the host name of an absent machine, unless it is known. Both may be NULL. Returns as above. */
[[nodiscard]] int cluster_learn_hostname(Cluster *cluster, const char *id, const char *hostname);

/* Drop what the view has copied from a machine's record, except its host name and its level. */
void cluster_forget_machine_record(ClusterMachine *machine);

/* Free a machine that is not present, and has no assignments. */
void cluster_machine_free(Cluster *cluster, ClusterMachine *machine);

/* Add a machine to the present ones, or remove it. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_set_present(Cluster *cluster, ClusterMachine *machine, bool is_present);

/* Free a file that has no record and no units; does nothing for others. */
void cluster_collect_file(Cluster *cluster, ClusterFile *file);

/* Free the unit's own wanted placement. `wanted` is then `stored` if `has_wanted`, else empty. */
void cluster_placement_share(ClusterUnit *unit, bool has_wanted);

/* What an assignment has stored while it is not in the store. */
extern const ClusterSchedule cluster_no_schedule;

/* Free an assignment. */
void cluster_assignment_free(ClusterAssignment *assignment);

/* Frees a separate `stored`, and points it to `wanted` if `is_stored`, else to an empty schedule. */
void cluster_assignment_share(ClusterAssignment *assignment, bool is_stored);

/* PlacementRecord.found: 7 digits of the content's hash. The whole would cost each unit a pointer. */
uint32_t cluster_found_mark(const ClusterUnit *unit);

/* Marking units for planning: engine/view/cluster.c */

/* In the next round, plan the units whose MachineOf names this one. */
void cluster_mark_companions_dirty(Cluster *cluster, ClusterUnit *unit);

/* In the next round, plan every unit that a change of the machine may concern. */
void cluster_mark_machine_dirty(Cluster *cluster, ClusterMachine *machine);

/* Wanted assignments: engine/view/cluster-wanted.c */

/* Queues the unit for the next commit, which compares its wanted records with the stored ones. */
void cluster_mark_uncommitted(Cluster *cluster, ClusterUnit *unit);

/* Sets how long the new copy of a moving unit must be healthy before the old copy stops: as long as its
 * file says. If an update has set a time, that stays, since the update's client measures it. */
void cluster_watch_successor(ClusterAssignment *assignment, bool is_update);

/* Add a unit's Conflicts, Replaces and memory to the machine's counters; subtract unless `is_in`. */
void cluster_count_rules(ClusterMachine *machine, const Requirements *requirements, bool is_in);
