/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* After a restore, a unit stays on the machine on which it was found running, even if the backup's
 * content does not fit there (PlacementRecord.found). */

#include "engine/view/cluster.h"

/* The machine that keeps the unit because it was found there after a restore; or NULL. */
ClusterMachine *found_machine(const Cluster *cluster, const ClusterUnit *unit);

/* Keeps a unit on the machine where it was found after a restore. Once the ordinary rules would
 * keep it there, the unit is no longer marked as found. The mark stays on a drained machine, since
 * the unit would otherwise move. */
[[nodiscard]] int found_keep(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine);

/* After a restore, units run on other machines than the backup says. Those machines report them
 * (MachineRecord.found), and dirty units are moved there, so that they keep their processes. An
 * Exclusive unit has stopped, so only its data is a reason to move it. */
[[nodiscard]] int found_place_all(Cluster *cluster);
