/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit with local data (lib/unit/options/data.h) has a home: the machine that it was placed on.
 * The unit fits on no other machine until it is destroyed, names a machine in MachineID, or has no
 * local data any more. The home is part of its placement, so it is written together with the first
 * schedule assignment, and every later leader knows it. */

#include "engine/view/cluster.h"

/* Where a unit must be, and why. Borrowed from the view, until the next record or commit. */
typedef struct DataAffinity {
        const char *machine;      /* its ID; NULL if the unit may go anywhere */
        const ClusterUnit *owner; /* whose data is there: the unit itself, or a companion */
} DataAffinity;

/* The unit's own home, or else that of a companion: if a pod moved away, its database container could
 * run nowhere. The unit must have requirements. */
DataAffinity affinity_of(const ClusterUnit *unit);

/* Does local data allow the unit on this machine? A companion's data never moves a placed unit. */
bool affinity_allows(const ClusterUnit *unit, const ClusterMachine *machine);

/* The home to write into a placement on `machine`, which may be NULL. Returns NULL for no home. */
const char *affinity_to_keep(const Cluster *cluster, const ClusterUnit *unit, const char *machine);

/* The stored home no longer counts: the unit was destroyed, or was found elsewhere after a restore. */
void affinity_forget(ClusterUnit *unit);
