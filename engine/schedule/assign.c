/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/schedule/assign.h"

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/fit.h"
#include "engine/view/cluster-wanted.h"

void assign_drop(Cluster *cluster, ClusterUnit *unit, const ClusterMachine *keep) {
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->machine != keep)
                        cluster_unwant_assignment(cluster, assignment);
}

bool assign_is_valid(const ClusterAssignment *assignment) {
        return !assignment->is_stored || assignment->stored->file[0] != '\0';
}

static bool is_placed_on(const ClusterUnit *unit, const ClusterMachine *machine) {
        return streq_optional(unit->stored.machine, machine->id);
}

/* Chooses between two wanted assignments of a non-global unit: does `a` take precedence? There are
 * several only if somebody other than the leader wrote one. */
static bool takes_precedence(const ClusterAssignment *a, const ClusterAssignment *b) {
        if (assign_is_valid(a) != assign_is_valid(b))
                return assign_is_valid(a);
        if (a->machine->is_present != b->machine->is_present)
                return a->machine->is_present;
        if (is_placed_on(a->unit, a->machine) != is_placed_on(b->unit, b->machine))
                return is_placed_on(a->unit, a->machine);
        return strcmp(a->machine->id, b->machine->id) < 0;
}

ClusterAssignment *assign_current(const ClusterUnit *unit) {
        ClusterAssignment *current = NULL;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_wanted && (!current || takes_precedence(assignment, current)))
                        current = assignment;
        return current;
}

void assign_mark_pushed(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine) {
        const Requirements *requirements = unit->requirements;

        if (requirements->replaces.n_items == 0 &&
            !(requirements->global &&
              (requirements->conflicts.n_items > 0 || machine->n_conflicts > 0)))
                return;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node) {
                MisfitKind kind = assignment->is_wanted && assignment->unit != unit &&
                                                  assignment->unit->requirements
                                          ? fit_keeps_off(cluster, unit, assignment->unit)
                                          : MISFIT_NONE;

                if (kind != MISFIT_NONE && kind != MISFIT_PORT)
                        cluster_mark_dirty(cluster, assignment->unit);
        }
}

int assign_set_waiting(Cluster *cluster, ClusterUnit *unit) {
        if (cluster_extend_unit(unit) < 0)
                return -ENOMEM;
        list_append_once(&cluster->waiting, &unit->extra->waiting_node);
        return 0;
}

void assign_stop_waiting(ClusterUnit *unit) {
        list_remove(&unit->extra->waiting_node);
        list_remove(&unit->extra->unplaced_node);
}

int assign_place_on(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine) {
        ClusterAssignment *assignment = cluster_find_assignment(unit, machine);

        if (!assignment)
                pair_mark_activators(cluster, unit);
        if (cluster_want_assignment(cluster, unit, machine, assignment) < 0)
                return -ENOMEM;

        assign_drop(cluster, unit, machine);
        assign_mark_pushed(cluster, unit, machine);
        assign_stop_waiting(unit);
        return cluster_want_placement(cluster, unit, machine->id, NULL);
}
