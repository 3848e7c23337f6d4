/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/schedule/found.h"

#include "engine/schedule/fit.h"
#include "engine/view/cluster-wanted.h"

bool found_is_due(const ClusterUnit *unit, const ClusterMachine *machine, const Refusal *found) {
        if (unit->is_bad || !fit_is_placeable(unit) || unit->requirements->global ||
            unit->requirements->exclusive || fit_is_on(unit, machine) || !fit_allows(unit, machine))
                return false;
        return found->generation == unit->record.generation || list_is_empty(&unit->assignments);
}

void found_make_room(Cluster *cluster, const ClusterUnit *unit, ClusterMachine *machine) {
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &machine->assignments, machine_node) {
                ClusterUnit *other = assignment->unit;

                if (assignment->is_wanted && other != unit && other->requirements &&
                    !other->requirements->global &&
                    fit_keeps_off(cluster, other, unit) != MISFIT_NONE) {
                        cluster_mark_dirty(cluster, other);
                        cluster_unwant_assignment(cluster, assignment);
                }
        }
}
