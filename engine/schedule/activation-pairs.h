/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A timer, socket or path (the activator) follows the unit that it activates (its service) as if it had
 * MachineOf. This begins only once the two are on one machine, or one of them gets a new machine. So a
 * pair that is already on different machines stays as it is. */

#include "engine/view/cluster.h"

/* Decide whether the unit follows its service, and whether its activators follow it. Marks dirty the
 * activators that stop following. Returns 0 or -ENOMEM. */
int pair_update(Cluster *cluster, ClusterUnit *unit);

/* The unit got a new machine: make its activators follow it there. */
void pair_mark_activators(Cluster *cluster, const ClusterUnit *unit);

/* The machine of the unit's service, or else of its first activator that has one; or NULL. */
ClusterMachine *pair_machine(Cluster *cluster, const ClusterUnit *unit);

/* Does a launched socket on this machine activate the unit? */
bool pair_has_socket(const Cluster *cluster, const ClusterUnit *unit,
                     const ClusterMachine *machine);

/* Stop following the service if the unit's own MachineMetadata or Conflicts rule out the service's
 * machine. Returns whether the two were separated. */
bool pair_separate(Cluster *cluster, ClusterUnit *unit);
