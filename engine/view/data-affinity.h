/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit with local data (lib/unit/data/data.h) has a home: the machine with that data. It fits on
 * no other machine, unless a person asks for that: by MachineID=, Data=shared or disposable, or
 * `fleetctl data forget`.
 *
 * The home is in the unit's placement. A unit without a placement
 * finds it in the record of its data, or in that of the unit which it replaces
 * (data-rename.h). */

#include "engine/view/cluster.h"

/* Where a unit must be, and why. Borrowed from the view, until the next record or commit. */
typedef struct DataAffinity {
        const char *machine;      /* its ID; NULL if the unit may go anywhere */
        const ClusterUnit *owner; /* whose data is there: the unit itself, or a companion */
        const char *recorded;     /* the unit under whose name the data is recorded */
        bool is_in_doubt;         /* newer data may be elsewhere, so no machine is allowed */
} DataAffinity;

/* The unit's own home, or else that of a companion: if a pod moved away, its database container could
 * run nowhere. The unit must have requirements. */
DataAffinity affinity_of(const ClusterUnit *unit);

/* Must the unit stay with its data? It must have requirements. */
bool affinity_has_local_data(const ClusterUnit *unit);

/* The record that says where the unit's data is: that of its source, else its own, else NULL. */
const DataRecord *affinity_record(const ClusterUnit *unit);

/* May an older leader have outdated this record? Such a leader moves a unit, and deletes its placement,
 * without writing the record. Takes NULL. */
bool affinity_is_in_doubt(const ClusterData *data);

/* The machine to which a restore or a move has just brought the unit's data, or NULL. */
const char *affinity_switched_home(const ClusterUnit *unit);

/* Does the unit stay with its data against its MachineID=? It does if that is from the revert of an
 * update which has moved the unit, and it may have written on the new machine. */
bool affinity_overrules_machine_id(const ClusterUnit *unit);

/* Would a placement on this machine undo a move, after which the unit has never been active? */
bool affinity_returns_to(const ClusterUnit *unit, const ClusterMachine *machine);

/* Has an admin given the unit's local data up, so that it need not wait for its machine? */
bool affinity_is_given_up(const ClusterUnit *unit);

/* Does local data allow the unit on this machine? A companion's data never moves a placed unit. */
bool affinity_allows(const ClusterUnit *unit, const ClusterMachine *machine);

/* Would a second copy of the unit work on the same data? Then its old copy stops before its successor
 * starts. Instances of a template and copies of a global unit are meant to run side by side. */
bool affinity_stops_first(const ClusterUnit *unit);

/* The home to write into a placement on `machine`, which may be NULL. Returns NULL for no home. */
const char *affinity_to_keep(const Cluster *cluster, const ClusterUnit *unit, const char *machine);

/* The stored home no longer counts: the unit was destroyed, or was found elsewhere after a restore. */
void affinity_forget(ClusterUnit *unit);
