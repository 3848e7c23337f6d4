/* SPDX-License-Identifier: Apache-2.0 */

/* The second step of placement: finds machines for one unit.
 *
 * If units follow each other, the first one finds a machine for all of them, as does a unit that finds
 * no room: see layout.c. A timer, socket or path follows its service (activation-pairs.h); if it was
 * placed first, the service tries that machine first.
 *
 * An unhealthy machine is the last resort: a unit waits there only while no other machine fits. Units
 * that MachineOf ties together leave it as a group, and only if none of them was started there. */

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/assign.h"
#include "engine/schedule/fit.h"
#include "engine/schedule/group.h"
#include "engine/schedule/placement.h"
#include "engine/schedule/round.h"
#include "engine/view/cluster-wanted.h"

static int place_nowhere(Cluster *cluster, ClusterUnit *unit) {
        if (assign_set_waiting(cluster, unit) < 0)
                return -ENOMEM;
        list_append_once(&cluster->unplaced, &unit->extra->unplaced_node);
        return 0;
}

/* Makes each machine point to the unit's assignment on it, so that a global unit on thousands of
 * machines is planned in a single walk. */
static void mark_assignments(ClusterUnit *unit, bool is_on) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                assignment->machine->mark = is_on ? assignment : NULL;
}

/* Gets the requirements of the content that a rollout replaces; leaves NULL if none is known. */
static int former_requirements(const Cluster *cluster, const ClusterUnit *unit,
                               Requirements **ret_requirements) {
        const UnitRollout *rollout = unit->extra->rollout;
        const ClusterFile *file = rollout ? cluster_find_file(cluster, rollout->former) : NULL;

        return file && file->fleet ? requirements_new(ret_requirements, file->fleet, unit->name)
                                   : 0;
}

/* A machine that only the new content fits on is ASSIGNMENT_INCOMING until the rollout reaches it. */
static AssignmentRole role_on(const ClusterUnit *unit, const ClusterMachine *machine,
                              const Requirements *former) {
        if (!former || unit_rollout_reaches(unit->extra->rollout, machine->id))
                return ASSIGNMENT_REGULAR;
        return requirements_allow_machine(former, machine->id) &&
                               !metadata_unmet_key(&machine->merged, former)
                       ? ASSIGNMENT_REGULAR
                       : ASSIGNMENT_INCOMING;
}

int round_place_global(Cluster *cluster, ClusterUnit *unit) {
        _cleanup_(requirements_freep) Requirements *former = NULL;
        int r = former_requirements(cluster, unit, &former);
        size_t n_machines = 0;

        /* In order of IDs, so that the order of the records makes no difference. */
        cluster_sort_machines(cluster);
        mark_assignments(unit, true);
        for (size_t i = 0; r == 0 && i < cluster->n_present; i++) {
                ClusterMachine *machine = cluster->by_id[i];
                ClusterAssignment *assignment = machine->mark;

                machine->mark = NULL;
                if (assignment && assignment->is_wanted ? assignment->wanted.is_outgoing
                                                        : !fit_holds(cluster, unit, machine))
                        continue;
                r = cluster_want_assignment_as(cluster, unit, machine, assignment,
                                               role_on(unit, machine, former));
                assign_mark_pushed(cluster, unit, machine);
                n_machines++;
        }
        mark_assignments(unit, false);

        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (r == 0 && assignment->is_wanted && !assignment->machine->is_present)
                        r = cluster_want_assignment_as(cluster, unit, assignment->machine,
                                                       assignment,
                                                       cluster_assignment_role(assignment));
        if (r < 0)
                return r;
        if (n_machines == 0)
                return place_nowhere(cluster, unit);

        if (n_machines == cluster->n_present)
                list_remove(&unit->extra->waiting_node);
        else if (assign_set_waiting(cluster, unit) < 0)
                return -ENOMEM;
        list_remove(&unit->extra->unplaced_node);
        return cluster_want_placement(cluster, unit, NULL, NULL);
}

static int place_by_layout(Round *round, ClusterUnit *unit) {
        _cleanup_(freep) LayoutMove *moves = NULL;
        size_t n_moves;
        int r = layout_find(&round->candidates, unit, &round->n_layout_steps, &moves, &n_moves);

        for (size_t i = 0; r == 0 && i < n_moves; i++)
                r = assign_place_on(round->cluster, moves[i].unit, moves[i].machine);
        return r;
}

static bool is_placed(const ClusterUnit *unit) {
        const ClusterAssignment *current = assign_current(unit);

        return current && current->machine->is_present;
}

/* The machine on which a companion has outlasted the unit's assignment, if the unit fits there. */
static ClusterMachine *place_of_companion(Cluster *cluster, const ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node) {
                const char *id = link->companion->stored.machine;
                ClusterMachine *machine = id ? cluster_find_machine(cluster, id) : NULL;

                if (machine && fit_holds(cluster, unit, machine))
                        return machine;
        }
        return NULL;
}

/* The machine that the unit was about to leave, if it fits there after all now that others have
 * left; or NULL. */
static ClusterMachine *place_to_stay(Cluster *cluster, const ClusterUnit *unit) {
        ClusterMachine *stay = NULL;

        /* The assignment was removed while there was no leader, but the placement is left. */
        if (list_is_empty(&unit->assignments) && unit->stored.machine) {
                stay = cluster_find_machine(cluster, unit->stored.machine);
                return stay && fit_holds(cluster, unit, stay) ? stay : NULL;
        }
        if (list_is_empty(&unit->assignments) && !unit->extra->home)
                return place_of_companion(cluster, unit);
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_stored &&
                    (!stay || strcmp(assignment->machine->id, stay->id) < 0) &&
                    fit_holds(cluster, unit, assignment->machine))
                        stay = assignment->machine;
        return stay;
}

/* The machine that its request names as the home of a companion to come, if it fits; or NULL. */
static ClusterMachine *place_of_data(Cluster *cluster, const ClusterUnit *unit) {
        const char *id = unit->extra->home;
        ClusterMachine *machine = id ? cluster_find_machine(cluster, id) : NULL;

        return machine && fit_holds(cluster, unit, machine) ? machine : NULL;
}

static ClusterMachine *place_of_pair(Cluster *cluster, const ClusterUnit *unit) {
        ClusterMachine *machine = pair_machine(cluster, unit);

        return machine && fit_holds(cluster, unit, machine) ? machine : NULL;
}

/* Is the unhealthy machine `a` better than `b`? A unit that is on one of them stays there. */
static bool is_better_resort(const ClusterUnit *unit, const ClusterMachine *a,
                             const ClusterMachine *b) {
        if (fit_is_on(unit, a) != fit_is_on(unit, b))
                return fit_is_on(unit, a);
        return a->n_wanted != b->n_wanted ? a->n_wanted < b->n_wanted : strcmp(a->id, b->id) < 0;
}

/* The unhealthy machine on which the unit can wait, or NULL. */
static ClusterMachine *last_resort(Cluster *cluster, const ClusterUnit *unit) {
        ClusterMachine *best = NULL;

        FOREACH_IN_LIST (ClusterMachine, machine, &cluster->unhealthy_machines, unhealthy_node)
                if ((!best || is_better_resort(unit, machine, best)) &&
                    fit_holds_despite_health(cluster, unit, machine))
                        best = machine;
        return best;
}

/* Has none of the group's launched units started? Units that are only loaded do not matter. */
static bool group_is_unstarted(const Group *group) {
        for (size_t i = 0; i < group->n_units; i++)
                if (group->units[i]->record.desired == JOB_STATE_LAUNCHED &&
                    !fit_avoids(group->units[i], group->machine))
                        return false;
        return !group->why_broken;
}

/* Takes the unit's group off its unhealthy machine, or leaves the unit waiting there. */
static int place_group(Round *round, ClusterUnit *unit, const Group *group) {
        ClusterMachine *machine = NULL;
        int r = 0;

        if (group_is_unstarted(group))
                r = target_find_away(&round->candidates, group, &(StrList){ 0 }, &machine);
        if (r == 0 && !machine)
                r = assign_place_on(round->cluster, unit, group->machine)
                            ?: assign_set_waiting(round->cluster, unit);
        for (size_t i = 0; r == 0 && machine && i < group->n_units; i++)
                r = assign_place_on(round->cluster, group->units[i], machine);
        return r;
}

/* Tries to place the unit where its ports clash with no other unit, not even a stopped one. */
static int place_apart_from_idle_ports(Round *round, ClusterUnit *unit) {
        ClusterMachine *machine;
        int r;

        round->cluster->avoids_idle_ports = true;
        r = candidates_choose(&round->candidates, unit, &machine);
        if (r == 0)
                r = machine ? assign_place_on(round->cluster, unit, machine)
                            : place_by_layout(round, unit);
        round->cluster->avoids_idle_ports = false;
        return r;
}

int round_place_single(Round *round, ClusterUnit *unit) {
        Cluster *cluster = round->cluster;
        ClusterMachine *machine;
        ClusterAssignment *current;
        int r = 0;

        if (is_placed(unit)) {
                Group group;

                /* Already placed, together with another unit of its group. */
                if (!fit_avoids(unit, assign_current(unit)->machine))
                        return 0;
                group_gather(&group, cluster, assign_current(unit));
                if (group.n_units > 1 || group.why_broken)
                        return place_group(round, unit, &group);
        }

        machine = place_to_stay(cluster, unit) ?: place_of_data(cluster, unit);
        if (!machine && unit->requirements->ports.n_ranges > 0 && !is_placed(unit) &&
            (!list_is_empty(&unit->extra->follows) || !place_of_pair(cluster, unit))) {
                r = place_apart_from_idle_ports(round, unit);
                if (r < 0 || is_placed(unit))
                        return r;
        }
        machine = machine ?: place_of_pair(cluster, unit);
        if (!machine)
                r = candidates_choose(&round->candidates, unit, &machine);
        if (r < 0)
                return r;
        if (machine)
                return assign_place_on(cluster, unit, machine);

        /* Try an unhealthy machine before a layout, which would move running peers of the unit. */
        machine = last_resort(cluster, unit);
        if (machine)
                return assign_place_on(cluster, unit, machine) ?: assign_set_waiting(cluster, unit);
        if (is_placed(unit))
                assign_drop(cluster, unit, NULL);

        r = place_by_layout(round, unit);
        if (r < 0 || is_placed(unit))
                return r;
        if (pair_separate(cluster, unit))
                return round_place_single(round, unit);

        current = assign_current(unit);
        if (current) {
                r = cluster_want_assignment(cluster, unit, current->machine, current);
                assign_drop(cluster, unit, current->machine);
        }
        return r < 0 ? r : place_nowhere(cluster, unit);
}
