/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What each step of placement does to the assignments of one unit. */

#include "engine/view/cluster.h"

/* Does the stored assignment name a file? If not, no leader wrote it. */
bool assign_is_valid(const ClusterAssignment *assignment);

/* The wanted assignment of a non-global unit, or NULL. */
ClusterAssignment *assign_current(const ClusterUnit *unit);

/* Stops wanting the unit's assignments, except the one on `keep`, which may be NULL. */
void assign_drop(Cluster *cluster, ClusterUnit *unit, const ClusterMachine *keep);

/* Marks dirty the units that may not stay on the machine now that `unit` is there. */
void assign_mark_pushed(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine);

/* Plans the unit again whenever a machine may have room. Returns 0 or -ENOMEM. */
[[nodiscard]] int assign_set_waiting(Cluster *cluster, ClusterUnit *unit);

/* Undoes that. */
void assign_stop_waiting(ClusterUnit *unit);

/* Makes this the only machine of a non-global unit. Returns 0 or -ENOMEM. */
[[nodiscard]] int assign_place_on(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine);
