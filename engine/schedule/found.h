/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* After a restore, units run on other machines than the backup says. Those machines report them
 * (MachineRecord.found), and the units are placed there, so that they keep their processes. */

#include "engine/view/cluster.h"

/* Is the unit, which is to be planned, to go to the machine that has reported it like this? */
bool found_is_due(const ClusterUnit *unit, const ClusterMachine *machine, const Refusal *found);

/* Stop wanting the units on that machine that would keep it off. They did not run there. */
void found_make_room(Cluster *cluster, const ClusterUnit *unit, ClusterMachine *machine);
