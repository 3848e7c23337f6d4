/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Brings a complete view up to date from lists of the store, in place, so that planning need not wait
 * for a new one. Functions that return -ENOMEM leave a view that must be rebuilt. */

#include "engine/view/cluster.h"

/* Files, machines, metadata and drains: nothing is planned while they are listed. */

/* Begin a list of files, machines, metadata and drains. */
void cluster_refresh_begin(Cluster *cluster);

/* Apply a record of the list of files and machines. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_refresh(Cluster *cluster, const Record *record);

/* The list is complete: remove what it did not have, and machines that nothing names. Nobody may hold a
 * pointer to a machine. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_refresh_end(Cluster *cluster);

/* Units, placements and assignments: they are compared while planning, commits and watches continue. */

/* Begin a list of units, placements and assignments. No commit may be pending. */
void cluster_compare_begin(Cluster *cluster);

/* Compare a record, listed at `revision`, with the view, and correct the view. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_compare(Cluster *cluster, const Record *record, int64_t revision);

/* End the list of units: it is complete as of `revision`, or abandoned if that is 0. */
void cluster_compare_end(Cluster *cluster, int64_t revision);

/* After a complete list, handle the next batch of units: remove their records that the list lacked, and
 * mark them dirty. `io_cursor` is 0 at first. Returns 1 if more remain, else 0; or -ENOMEM. */
[[nodiscard]] int cluster_compare_sweep(Cluster *cluster, size_t *io_cursor);

/* Has a list already shown the change that a watch now reports in `record`, or a later change? */
bool cluster_is_ahead_of(const Cluster *cluster, const Record *record);

/* Note that the leader writes or removes the assignment, so that a list under way does not bring back
 * the older record. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_note_written(Cluster *cluster, ClusterAssignment *assignment);

/* A standby's view is a mirror (Cluster.is_mirror): it learns the leader's writes from watches, and
 * the standby plans nothing. */

/* Apply a placement or an assignment, or its deletion, to a standby's view. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_mirror(Cluster *cluster, const Record *record);

/* Free the dirty units that nothing refers to, and forget that the others are dirty. */
void cluster_mirror_collect(Cluster *cluster);

/* Turn a standby's view into that of a new leader, and mark all units dirty. */
void cluster_mirror_end(Cluster *cluster);

/* Drop all decisions that are not committed, and plan their units again. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_revert(Cluster *cluster);
