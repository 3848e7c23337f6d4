/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A timer, socket or path (the activator) follows the unit that it activates (its service) as if it had
 * MachineOf. This begins only once the two are on one machine, or one of them gets a new machine. So a
 * pair that is already on different machines stays as it is. */

#include "engine/view/cluster.h"

/* Decide whether the unit follows its service, and whether its activators follow it. Marks dirty the
 * activators that stop following. Returns 0 or -ENOMEM. */
[[nodiscard]] int pair_update(Cluster *cluster, ClusterUnit *unit);

/* The unit got a new machine: make its activators follow it there. */
void pair_mark_activators(Cluster *cluster, const ClusterUnit *unit);

/* The machine of the unit's service, or else of its first activator that has one; or NULL. */
ClusterMachine *pair_machine(Cluster *cluster, const ClusterUnit *unit);

/* May a move start this wanted assignment's unit to see whether it works? That is so for a loaded
 * service with a launched socket on its machine, which any connection could start. */
bool pair_can_try(const Cluster *cluster, const ClusterAssignment *assignment);

/* A machine has returned with a running copy of the dirty unit: have its successor started, if that
 * can be tried. Returns 0 or -ENOMEM. */
[[nodiscard]] int pair_try_idle(const Cluster *cluster, const ClusterUnit *unit,
                                const ClusterMachine *returned);

/* Stop following the service if the unit's own MachineMetadata or Conflicts rule out the service's
 * machine. Returns whether the two were separated. */
bool pair_separate(Cluster *cluster, ClusterUnit *unit);
