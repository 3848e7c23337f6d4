/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Renames: a unit takes over the data of another, its source. That is
 *
 *   - a unit that its request names (UnitRecord.data_of),
 *   - the unit that has taken the data from it (DataRecord.from), so that a rename can be undone, or
 *   - a unit that no longer exists, and whose data has the same names.
 *
 * Equal names alone mean nothing between units that exist: they may be replicas, or share a volume.
 * The functions take units that have requirements. */

#include "engine/view/cluster-data.h"

/* The data that the unit takes over when it is placed, or NULL. It has a record. */
ClusterData *rename_source(const ClusterUnit *unit);

/* The other side of a rename, if it is on the machine and so keeps this unit off; else NULL. Units that
 * MachineOf= joins share their data on purpose. */
const ClusterUnit *rename_rival(const ClusterUnit *unit, const ClusterMachine *machine);

/* The unit was given a machine: keep other units from its source. Returns 0 or -ENOMEM. */
[[nodiscard]] int rename_claim(const ClusterUnit *unit);

/* Has a unit on the machine data by the same name? Instances of one template do not count: they are
 * spread by their own rules. */
bool rename_has_same_data(const ClusterUnit *unit, const ClusterMachine *machine);
