/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The machines that a unit comes from. Its new machine waits until their copies have stopped. Those
 * functions that return an int return 0 or -ENOMEM. */

#include "engine/view/cluster.h"

/* Adds a machine to those that a unit comes from, unless it is listed already or the list is full. A
 * machine that is gone is left out: its states were deleted with its lease, so there is no copy to wait
 * for. */
[[nodiscard]] int origins_add(const Cluster *cluster, StrList *origins, const char *id);

/* Adds the machines on which the unit may still run, as far as its agent on the assignment's machine
 * knows: that machine, and those that the unit was coming from. `except` is the machine that the
 * unit goes to, or NULL if none. When the unit goes somewhere, a leaving machine is left out: it
 * keeps its own copy until the new one runs (agent/moves/handover.c), unless that stops first. */
[[nodiscard]] int origins_add_assignment(const Cluster *cluster, StrList *origins,
                                         const ClusterAssignment *assignment,
                                         const ClusterMachine *except);

/* Adds all leaving machines. Each may still have a copy that was waiting for the unit to run elsewhere,
 * and now stops instead. The unit's assignments do not name these machines. */
void origins_add_leaving(const Cluster *cluster, StrList *origins);

/* The machines that the unit comes from when it is placed on `machine`: those it has assignments on,
 * and those it left while it was on none. */
[[nodiscard]] int origins_join(Cluster *cluster, const ClusterUnit *unit,
                               const ClusterMachine *machine, const char **ret_origins);

/* Forgets the machines that the unit has left while it was on none. */
void origins_clear_left(ClusterUnit *unit);
