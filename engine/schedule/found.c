/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/schedule/found.h"

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/assign.h"
#include "engine/schedule/fit.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/data-record.h"

ClusterMachine *found_machine(const Cluster *cluster, const ClusterUnit *unit) {
        const ClusterPlacement *known = cluster_placement(unit);
        const char *id = known->home ?: known->machine;
        ClusterMachine *machine;

        if (!id || !cluster_stays_where_found(unit))
                return NULL;
        machine = cluster_find_machine(cluster, id);
        if (!machine || !machine->is_present ||
            refusals_get(&machine->refused, unit->name, unit->record.generation))
                return NULL;
        return machine;
}

int found_keep(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine) {
        int r = assign_place_on(cluster, unit, machine);

        if (r < 0 || machine->is_drained || !fit_holds(cluster, unit, machine))
                return r;
        return cluster_want_found(cluster, unit, NULL);
}

/* Takes off the machine the units that would keep `unit` off it. They were not found running there. */
static void found_make_room(Cluster *cluster, const ClusterUnit *unit, ClusterMachine *machine) {
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &machine->assignments, machine_node) {
                ClusterUnit *other = assignment->unit;

                if (assignment->is_wanted && other != unit && other->requirements &&
                    !other->requirements->global && !cluster_stays_where_found(other) &&
                    fit_keeps_off(cluster, other, unit) != MISFIT_NONE) {
                        cluster_mark_dirty(cluster, other);
                        cluster_unwant_assignment(cluster, assignment);
                }
        }
}

/* Assigns the unit to the machine that reports it as running. A request from the backup is older than
 * that copy, and cannot prevent this. A later request can: the first pass moves the unit if it does not
 * fit. */
static int place_as_found(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine,
                          const Refusal *found) {
        const bool is_from_backup = unit->record.generation < cluster->restored_below ||
                                    (found->newer_data > 0 &&
                                     found->generation == unit->record.generation);
        int r;

        if (found->newer_data > 0 && !data_claim_is_newest(unit, found))
                return 0;
        if (found->generation == 0 && !list_is_empty(&unit->assignments))
                return pair_try_idle(cluster, unit, machine);
        if (fit_is_on(unit, machine) ||
            (found->generation != unit->record.generation && !list_is_empty(&unit->assignments)))
                return 0;
        if (!is_from_backup && (!fit_is_placeable(unit) || !fit_allows(unit, machine)))
                return 0;

        if (fit_is_placeable(unit)) {
                if (!list_is_empty(&unit->assignments))
                        found_make_room(cluster, unit, machine);
                r = assign_place_on(cluster, unit, machine);
                if (r < 0 || !is_from_backup)
                        return r;
        } else if (!affinity_to_keep(cluster, unit, machine->id))
                return 0;
        affinity_forget(unit);
        return cluster_want_found(cluster, unit, machine);
}

int found_place_all(Cluster *cluster) {
        int r = 0;

        FOREACH_IN_LIST (ClusterMachine, machine, &cluster->finders, found_node)
                for (size_t i = 0; r == 0 && i < machine->found.n_entries; i++) {
                        const Refusal *found = &machine->found.entries[i];
                        ClusterUnit *unit = cluster_find_unit(cluster, found->unit);

                        if (unit && list_node_is_linked(&unit->dirty_node) && unit->is_known &&
                            !unit->is_bad && unit->requirements && !unit->requirements->global &&
                            (!unit->requirements->exclusive || found->newer_data > 0))
                                r = place_as_found(cluster, unit, machine, found);
                }
        return r;
}
