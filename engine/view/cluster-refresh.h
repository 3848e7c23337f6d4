/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Brings a complete view up to date from lists of the store, in place, so that planning need not wait
 * for a new one. Functions that return -ENOMEM leave a view that must be rebuilt. */

#include "engine/view/cluster.h"

/* Files, machines, metadata and drains: nothing is planned while they are listed. */

/* A list of them begins. */
void cluster_refresh_begin(Cluster *cluster);

/* Take a record of that list. Returns 0 or -ENOMEM. */
int cluster_refresh(Cluster *cluster, const Record *record);

/* The list is complete: remove what it did not have, and machines that nothing names. Nobody may hold a
 * pointer to a machine. Returns 0 or -ENOMEM. */
int cluster_refresh_end(Cluster *cluster);

/* Units, placements and assignments: they are compared while planning, commits and watches continue. */

/* A list of them begins. No commit may be pending. */
void cluster_compare_begin(Cluster *cluster);

/* Take a record of that list, which is as of `revision`. Returns 0 or -ENOMEM. */
int cluster_compare(Cluster *cluster, const Record *record, int64_t revision);

/* The list is complete as of `revision`; with 0, it is given up. */
void cluster_compare_end(Cluster *cluster, int64_t revision);

/* After a complete list: remove what it did not have from some of the units, and mark them dirty.
 * `io_cursor` is 0 at first. Returns 1 if more remain, else 0; or -ENOMEM. */
int cluster_compare_sweep(Cluster *cluster, size_t *io_cursor);

/* Has a list already shown this change that a watch reports, or a later one? */
bool cluster_is_ahead_of(const Cluster *cluster, const Record *record);

/* Note that the leader writes or removes the assignment, so that the list is out of date about it.
 * Returns 0 or -ENOMEM. */
int cluster_note_written(Cluster *cluster, ClusterAssignment *assignment);

/* A standby's view is a mirror (Cluster.is_mirror): it learns the leader's writes from watches, and
 * the standby plans nothing. */

/* Take a placement or an assignment that a watch reports, or its deletion. Returns 0 or -ENOMEM. */
int cluster_mirror(Cluster *cluster, const Record *record);

/* Free the dirty units that nothing refers to, and forget that the others are dirty. */
void cluster_mirror_collect(Cluster *cluster);

/* Make it the view of a new leader, with all units to plan. */
void cluster_mirror_end(Cluster *cluster);

/* Drop all decisions that are not committed, and plan their units again. Returns 0 or -ENOMEM. */
int cluster_revert(Cluster *cluster);
