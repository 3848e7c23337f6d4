/* SPDX-License-Identifier: Apache-2.0 */

/* The first step of placement: units leave machines that they no longer fit on.
 *
 * Nothing healthy is stopped for lack of a better place. A unit whose machine is lost keeps its
 * assignment there unless another machine fits. Assignments of global units on lost machines stay, so
 * that a machine that was merely cut off finds its schedule unchanged. A machine that leaves the
 * cluster counts as lost here: its units run until their new copies do, or until the machine is gone. A
 * unit whose record or content does not parse stays as it is. One that is being updated leaves a lost
 * machine only after the update has ended, or after a delay (engine/failure/failover.h). */

#include <stdio.h>

#include "engine/schedule/assign.h"
#include "engine/schedule/fit.h"
#include "engine/schedule/found.h"
#include "engine/schedule/round.h"
#include "engine/schedule/start-first.h"
#include "engine/schedule/switched-data.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"

/* Must this assignment of a global unit be removed, at once or when the rollout ends? For a lost
 * machine, the decision from before the loss stands. */
static bool is_misplaced(Cluster *cluster, const ClusterAssignment *assignment) {
        if (assignment->machine->is_present)
                return !fit_holds(cluster, assignment->unit, assignment->machine);
        return assignment->wanted.is_outgoing &&
               !streq(assignment->wanted.file, assignment->unit->record.file);
}

static int keep_global(ClusterAssignment *assignment) {
        if (!assignment->wanted.is_outgoing)
                return 0;
        if (cluster_edit_assignment(assignment) < 0)
                return -ENOMEM;
        assignment->wanted.is_outgoing = false;
        return 0;
}

/* Stops wanting a global unit's assignments on machines that it does not fit on. During a rollout,
 * which may still be reverted, copies with the old content keep running there. */
static int settle_global(Cluster *cluster, ClusterUnit *unit) {
        int r = 0;

        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node) {
                if (r < 0 || !assignment->is_wanted)
                        continue;
                if (!is_misplaced(cluster, assignment))
                        r = keep_global(assignment);
                else if (unit->extra->rollout && assignment->is_stored &&
                         assign_is_valid(assignment) &&
                         cluster_assignment_role(assignment) != ASSIGNMENT_INCOMING &&
                         !streq(assignment->wanted.file, unit->record.file))
                        r = cluster_want_assignment_as(cluster, unit, assignment->machine,
                                                       assignment, ASSIGNMENT_OUTGOING);
                else
                        cluster_unwant_assignment(cluster, assignment);
        }
        return r;
}

/* Leaves the unit on a missing machine that may come back. The placement gets a reason if the unit has
 * a new request, or only waits for its update to end; otherwise it stays unchanged. */
static int keep_retained(Cluster *cluster, ClusterUnit *unit, ClusterAssignment *current) {
        const ClusterPlacement *known = cluster_placement(unit);
        const char *id = current->machine->id;
        char why[128 + MACHINE_NAME_BYTES];

        if (cluster_want_assignment(cluster, unit, current->machine, current) < 0)
                return -ENOMEM;

        assign_stop_waiting(unit);
        if (!current->machine->is_retained)
                return cluster_want_awaiting_update(cluster, unit, id);
        if (known->generation == unit->record.generation && streq_optional(known->machine, id) &&
            !known->awaits_update)
                return cluster_want_placement(cluster, unit, id, known->why);
        (void)snprintf(
                why, sizeof(why),
                "machine %s is missing, and keeps its units until it is back or given up (fleetctl list-machines, fleetctl evict)",
                cluster_machine_name(current->machine).text);
        return cluster_want_placement(cluster, unit, id, why);
}

/* The unit loses its assignment even on a machine that is lost, which must not run the stale copy. */
static int follow_data(Cluster *cluster, ClusterUnit *unit, const ClusterAssignment *current) {
        Group group;
        ClusterMachine *machine = switched_data_target(cluster, current, &group);
        int r = 0;

        if (!machine) {
                assign_drop(cluster, unit, NULL);
                unit->is_pending = true;
        }
        for (size_t i = 0; r == 0 && machine && i < group.n_units; i++)
                r = assign_place_on(cluster, group.units[i], machine);
        return r;
}

/* Leaves the unit where it is if it fits there, else drops its assignments. A unit on a lost or
 * unhealthy machine keeps its assignment until it has another machine. */
static int settle_single(Round *round, ClusterUnit *unit) {
        Cluster *cluster = round->cluster;
        ClusterAssignment *current = assign_current(unit);
        ClusterMachine *found = found_machine(cluster, unit);
        int r;

        unit->is_pending = false;
        if (current && switched_data_has_left(current))
                return follow_data(cluster, unit, current);
        if (found && !affinity_switched_home(unit))
                return found_keep(cluster, unit, found);
        r = current ? start_first_plan(&round->candidates, current) : 0;
        if (r == START_FIRST_WAITS)
                return assign_set_waiting(cluster, unit);
        if (r != 0)
                return r < 0 ? r : assign_place_on(cluster, unit, assign_current(unit)->machine);
        if (current && !current->machine->is_present && !affinity_is_given_up(unit) &&
            (current->machine->is_retained || cluster_awaits_update(current)))
                return keep_retained(cluster, unit, current);

        unit->is_pending = true;
        if (!current || !current->machine->is_present)
                return 0;
        if (!fit_holds_despite_health(cluster, unit, current->machine)) {
                assign_drop(cluster, unit, NULL);
                return 0;
        }
        if (fit_avoids(unit, current->machine))
                return 0;

        unit->is_pending = false;
        return assign_place_on(cluster, unit, current->machine);
}

int round_settle(Round *round, ClusterUnit *unit) {
        Cluster *cluster = round->cluster;

        if (unit->is_bad)
                return 0;

        /* The unit's file has not arrived yet, or is missing or broken: leave running copies alone. */
        if (unit->is_known && unit->record.desired != JOB_STATE_INACTIVE && !unit->requirements) {
                if (list_is_empty(&unit->assignments) &&
                    (cluster->is_settled || unit->file->is_missing))
                        return cluster_want_placement(
                                cluster, unit, NULL,
                                "its unit file is missing in the store, or broken");
                return 0;
        }

        if (!fit_is_placeable(unit)) {
                assign_drop(cluster, unit, NULL);
                assign_stop_waiting(unit);
                return cluster_want_placement(cluster, unit, NULL, NULL);
        }

        if (!unit->requirements->global)
                return settle_single(round, unit);
        unit->is_pending = true;
        return settle_global(cluster, unit);
}
