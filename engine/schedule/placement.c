/* SPDX-License-Identifier: Apache-2.0 */

/* Placement. A round plans the dirty units in passes. Each pass takes the units that are dirty when it
 * begins, in byte order of their names, and goes through the two steps of section 6 of
 * tests/compatibility.md: first, units leave machines that they no longer fit on; then, units without a
 * machine are placed. Other units that a decision affects are marked dirty for the next pass:
 * companions of a unit that moved, units replaced where it went, units that wait for room. A unit that
 * fits where it is stays there, so the passes come to an end.
 *
 * A unit is placed after the units that it follows. If units follow each other, the first one finds a
 * machine for all of them, as does a unit that finds no room: see engine/schedule/layout.c. A timer,
 * socket or path follows its service (engine/schedule/activation-pairs.h); if it was placed first, the
 * service tries that machine first.
 *
 * Nothing healthy is stopped for lack of a better place. A unit whose machine is lost keeps its
 * assignment there unless another machine fits. Assignments of global units on lost machines stay, so
 * that a machine that was merely cut off finds its schedule unchanged. A machine that leaves the
 * cluster counts as lost here: its units run until their new copies do, or until the machine is gone. A
 * unit whose record or content does not parse stays as it is. One that is being updated leaves a lost
 * machine only after the update has ended, or after a delay (engine/failure/failover.h).
 *
 * After a restore, a unit stays on the machine on which it was found running, even if the backup's
 * content does not fit there (PlacementRecord.found).
 *
 * An unhealthy machine is the last resort: a unit waits there only while no other machine fits. Units
 * that MachineOf ties together leave it as a group, and only if none of them was started there.
 *
 * Reasons are written at the end of the round, from its result. */

#include "engine/schedule/placement.h"

#include <stdio.h>

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/fit.h"
#include "engine/schedule/start-first.h"
#include "engine/schedule/switched-data.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/data-record.h"

/* The state of one call of placement_plan(). */
typedef struct Round {
        Cluster *cluster; /* borrowed */
        Candidates candidates;
        size_t n_layout_steps; /* steps that layout_find() has left in this round */
        uint64_t n_work_max;   /* Cluster.n_work at which the current step ends */
        bool is_over;          /* a step reached its limit: the rest waits for another round */
} Round;

/* Begins a step of a pass, and limits its length: a new leader plans every unit there is, and must
 * attend to its other duties in between. */
static void round_step(Round *round) {
        round->n_work_max = round->cluster->n_work + PLACEMENT_WORK_MAX;
}

/* Has the step reached its limit? If so, leaves the unit dirty for another round. */
static bool round_defers(Round *round, ClusterUnit *unit) {
        if (round->cluster->n_work < round->n_work_max)
                return false;

        round->is_over = true;
        cluster_mark_dirty(round->cluster, unit);
        return true;
}

/* Returns units[i], and prefetches a later unit into the processor's cache: units that are adjacent by
 * name may lie scattered over a hundred megabytes. */
static ClusterUnit *unit_at(ClusterUnit *const *units, size_t i, size_t n_units) {
        enum { UNITS_AHEAD = 4, CACHE_LINE_BYTES = 64 };

        for (size_t at = 0;
             i + UNITS_AHEAD < n_units && at < sizeof(ClusterUnit) + CACHE_LINE_BYTES;
             at += CACHE_LINE_BYTES)
                __builtin_prefetch((const char *)units[i + UNITS_AHEAD] + at);
        return units[i];
}

/* Assignments */

/* Stops wanting the unit's assignments, except the one on `keep`, which may be NULL. */
static void drop_assignments(Cluster *cluster, ClusterUnit *unit, const ClusterMachine *keep) {
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->machine != keep)
                        cluster_unwant_assignment(cluster, assignment);
}

/* Does the stored assignment name a file? If not, no leader wrote it. */
static bool is_valid(const ClusterAssignment *assignment) {
        return !assignment->is_stored || assignment->stored->file[0] != '\0';
}

static bool is_placed_on(const ClusterUnit *unit, const ClusterMachine *machine) {
        return streq_optional(unit->stored.machine, machine->id);
}

/* Chooses between two wanted assignments of a non-global unit: does `a` take precedence? There are
 * several only if somebody other than the leader wrote one. */
static bool takes_precedence(const ClusterAssignment *a, const ClusterAssignment *b) {
        if (is_valid(a) != is_valid(b))
                return is_valid(a);
        if (a->machine->is_present != b->machine->is_present)
                return a->machine->is_present;
        if (is_placed_on(a->unit, a->machine) != is_placed_on(b->unit, b->machine))
                return is_placed_on(a->unit, a->machine);
        return strcmp(a->machine->id, b->machine->id) < 0;
}

/* The wanted assignment of a non-global unit, or NULL. */
static ClusterAssignment *current_assignment(const ClusterUnit *unit) {
        ClusterAssignment *current = NULL;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_wanted && (!current || takes_precedence(assignment, current)))
                        current = assignment;
        return current;
}

/* Marks dirty the units that may not stay on the machine now that `unit` is there. */
static void mark_pushed(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine) {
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

/* Plans the unit again whenever a machine may have room. Returns 0 or -ENOMEM. */
static int set_waiting(Cluster *cluster, ClusterUnit *unit) {
        if (cluster_extend_unit(unit) < 0)
                return -ENOMEM;
        list_append_once(&cluster->waiting, &unit->extra->waiting_node);
        return 0;
}

static void stop_waiting(ClusterUnit *unit) {
        list_remove(&unit->extra->waiting_node);
        list_remove(&unit->extra->unplaced_node);
}

static int place_on(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine) {
        ClusterAssignment *assignment = cluster_find_assignment(unit, machine);

        if (!assignment)
                pair_mark_activators(cluster, unit);
        if (cluster_want_assignment(cluster, unit, machine, assignment) < 0)
                return -ENOMEM;

        drop_assignments(cluster, unit, machine);
        mark_pushed(cluster, unit, machine);
        stop_waiting(unit);
        return cluster_want_placement(cluster, unit, machine->id, NULL);
}

/* The first step: units leave machines that they no longer fit on */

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
                else if (unit->extra->rollout && assignment->is_stored && is_valid(assignment) &&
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

        stop_waiting(unit);
        if (!current->machine->is_retained)
                return cluster_want_placement(cluster, unit, id, cluster_why_awaits_update);
        if (known->generation == unit->record.generation && streq_optional(known->machine, id) &&
            !streq_optional(known->why, cluster_why_awaits_update))
                return cluster_want_placement(cluster, unit, id, known->why);
        (void)snprintf(
                why, sizeof(why),
                "machine %s is missing, and keeps its units until it is back or given up (fleetctl list-machines, fleetctl evict)",
                cluster_machine_name(current->machine).text);
        return cluster_want_placement(cluster, unit, id, why);
}

/* The machine that keeps the unit because it was found there after a restore; or NULL. */
static ClusterMachine *found_machine(const Cluster *cluster, const ClusterUnit *unit) {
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

/* Keeps a unit on the machine where it was found after a restore. Once the ordinary rules would
 * keep it there, the unit is no longer marked as found. The mark stays on a drained machine, since
 * the unit would otherwise move. */
static int keep_found(Cluster *cluster, ClusterUnit *unit, ClusterMachine *machine) {
        int r = place_on(cluster, unit, machine);

        if (r < 0 || machine->is_drained || !fit_holds(cluster, unit, machine))
                return r;
        return cluster_want_found(cluster, unit, NULL);
}

/* The unit loses its assignment even on a machine that is lost, which must not run the stale copy. */
static int follow_data(Cluster *cluster, ClusterUnit *unit, const ClusterAssignment *current) {
        Group group;
        ClusterMachine *machine = switched_data_target(cluster, current, &group);
        int r = 0;

        if (!machine) {
                drop_assignments(cluster, unit, NULL);
                unit->is_pending = true;
        }
        for (size_t i = 0; r == 0 && machine && i < group.n_units; i++)
                r = place_on(cluster, group.units[i], machine);
        return r;
}

/* Leaves the unit where it is if it fits there, else drops its assignments. A unit on a lost or
 * unhealthy machine keeps its assignment until it has another machine. */
static int settle_single(Round *round, ClusterUnit *unit) {
        Cluster *cluster = round->cluster;
        ClusterAssignment *current = current_assignment(unit);
        ClusterMachine *found = found_machine(cluster, unit);
        int r;

        unit->is_pending = false;
        if (current && switched_data_has_left(current))
                return follow_data(cluster, unit, current);
        if (found && !affinity_switched_home(unit))
                return keep_found(cluster, unit, found);
        r = current ? start_first_plan(&round->candidates, current) : 0;
        if (r == START_FIRST_WAITS)
                return set_waiting(cluster, unit);
        if (r != 0)
                return r < 0 ? r : place_on(cluster, unit, current_assignment(unit)->machine);
        if (current && !current->machine->is_present && !affinity_is_given_up(unit) &&
            (current->machine->is_retained || cluster_awaits_update(current)))
                return keep_retained(cluster, unit, current);

        unit->is_pending = true;
        if (!current || !current->machine->is_present)
                return 0;
        if (!fit_holds_despite_health(cluster, unit, current->machine)) {
                drop_assignments(cluster, unit, NULL);
                return 0;
        }
        if (fit_avoids(unit, current->machine))
                return 0;

        unit->is_pending = false;
        return place_on(cluster, unit, current->machine);
}

/* Takes the first step for one unit. Sets is_pending if it needs a machine. */
static int settle(Round *round, ClusterUnit *unit) {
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
                drop_assignments(cluster, unit, NULL);
                stop_waiting(unit);
                return cluster_want_placement(cluster, unit, NULL, NULL);
        }

        if (!unit->requirements->global)
                return settle_single(round, unit);
        unit->is_pending = true;
        return settle_global(cluster, unit);
}

/* The second step: finding places */

static int place_nowhere(Cluster *cluster, ClusterUnit *unit) {
        if (set_waiting(cluster, unit) < 0)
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

static int place_global(Cluster *cluster, ClusterUnit *unit) {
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
                mark_pushed(cluster, unit, machine);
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
        else if (set_waiting(cluster, unit) < 0)
                return -ENOMEM;
        list_remove(&unit->extra->unplaced_node);
        return cluster_want_placement(cluster, unit, NULL, NULL);
}

static int place_by_layout(Round *round, ClusterUnit *unit) {
        _cleanup_(freep) LayoutMove *moves = NULL;
        size_t n_moves;
        int r = layout_find(&round->candidates, unit, &round->n_layout_steps, &moves, &n_moves);

        for (size_t i = 0; r == 0 && i < n_moves; i++)
                r = place_on(round->cluster, moves[i].unit, moves[i].machine);
        return r;
}

static bool is_placed(const ClusterUnit *unit) {
        const ClusterAssignment *current = current_assignment(unit);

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
                r = place_on(round->cluster, unit, group->machine)
                            ?: set_waiting(round->cluster, unit);
        for (size_t i = 0; r == 0 && machine && i < group->n_units; i++)
                r = place_on(round->cluster, group->units[i], machine);
        return r;
}

/* Tries to place the unit where its ports clash with no other unit, not even a stopped one. */
static int place_apart_from_idle_ports(Round *round, ClusterUnit *unit) {
        ClusterMachine *machine;
        int r;

        round->cluster->avoids_idle_ports = true;
        r = candidates_choose(&round->candidates, unit, &machine);
        if (r == 0)
                r = machine ? place_on(round->cluster, unit, machine)
                            : place_by_layout(round, unit);
        round->cluster->avoids_idle_ports = false;
        return r;
}

static int place_single(Round *round, ClusterUnit *unit) {
        Cluster *cluster = round->cluster;
        ClusterMachine *machine;
        ClusterAssignment *current;
        int r = 0;

        if (is_placed(unit)) {
                Group group;

                /* Already placed, together with another unit of its group. */
                if (!fit_avoids(unit, current_assignment(unit)->machine))
                        return 0;
                group_gather(&group, cluster, current_assignment(unit));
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
                return place_on(cluster, unit, machine);

        /* Try an unhealthy machine before a layout, which would move running peers of the unit. */
        machine = last_resort(cluster, unit);
        if (machine)
                return place_on(cluster, unit, machine) ?: set_waiting(cluster, unit);
        if (is_placed(unit))
                drop_assignments(cluster, unit, NULL);

        r = place_by_layout(round, unit);
        if (r < 0 || is_placed(unit))
                return r;
        if (pair_separate(cluster, unit))
                return place_single(round, unit);

        current = current_assignment(unit);
        if (current) {
                r = cluster_want_assignment(cluster, unit, current->machine, current);
                drop_assignments(cluster, unit, current->machine);
        }
        return r < 0 ? r : place_nowhere(cluster, unit);
}

static int place(Round *round, ClusterUnit *unit) {
        unit->is_pending = false;
        if (round_defers(round, unit))
                return 0;
        return unit->requirements->global ? place_global(round->cluster, unit)
                                          : place_single(round, unit);
}

/* Appends to `ready` the companions for which this was the last peer still to be placed. */
static void release_companions(const ClusterUnit *unit, ClusterUnit **ready, size_t *io_n) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node)
                if (link->companion->is_pending && --link->companion->n_awaited == 0)
                        ready[(*io_n)++] = link->companion;
}

/* Places the pending units in waves: first those that follow no pending unit, then those that waited
 * only for these. The units that remain are in a cycle of MachineOf, or wait for one. `ready` has room
 * for n_units; each wave is appended to it. */
static int place_pending(Round *round, ClusterUnit **units, size_t n_units, ClusterUnit **ready) {
        size_t n_ready = 0, n_placed = 0;
        int r = 0;

        for (size_t i = 0; i < n_units; i++)
                if (units[i]->is_pending) {
                        units[i]->n_awaited = 0;
                        FOREACH_IN_LIST (ClusterLink, link, &units[i]->extra->follows,
                                         companion_node)
                                units[i]->n_awaited += link->peer->is_pending;
                        if (units[i]->n_awaited == 0)
                                ready[n_ready++] = units[i];
                }

        while (r == 0 && n_placed < n_ready) {
                const size_t end = n_ready;

                for (; r == 0 && n_placed < end; n_placed++) {
                        r = place(round, unit_at(ready, n_placed, end));
                        release_companions(ready[n_placed], ready, &n_ready);
                }
                qsort(ready + end, n_ready - end, sizeof(ClusterUnit *), cluster_compare_units);
        }

        for (size_t i = 0; r == 0 && i < n_units; i++)
                if (units[i]->is_pending)
                        r = place(round, units[i]);
        return r;
}

/* Global units have no other machine to go to, so they get their memory and ports first. */
static int place_globals_first(Round *round, ClusterUnit **units, size_t n_units) {
        int r = 0;

        for (size_t i = 0; r == 0 && !list_is_empty(&round->cluster->globals) && i < n_units; i++)
                if (units[i]->is_pending && units[i]->requirements->global &&
                    (units[i]->requirements->memory_mib > 0 ||
                     units[i]->requirements->ports.n_ranges > 0))
                        r = place(round, units[i]);
        return r;
}

/* Rounds */

/* Takes all `n` dirty units, sorted by name. The array, which the caller frees, has room for `n` more
 * pointers after them. Returns NULL if out of memory. */
static ClusterUnit **take_dirty(Cluster *cluster, size_t n) {
        ClusterUnit **units = reallocarray(NULL, 2 * n + 1, sizeof(ClusterUnit *));

        if (!units)
                return NULL;
        for (size_t i = 0; i < n; i++)
                units[i] = container_of(list_pop(&cluster->dirty), ClusterUnit, dirty_node);
        qsort(units, n, sizeof(ClusterUnit *), cluster_compare_units);
        return units;
}

static int plan_pass(Round *round) {
        _cleanup_(freep) ClusterUnit **units = NULL;
        size_t n = 0;
        int r = 0;

        /* Update the pairs before any unit leaves: the assignments show whether a pair is together. */
        FOREACH_IN_LIST (ClusterUnit, unit, &round->cluster->dirty, dirty_node) {
                if (pair_update(round->cluster, unit) < 0)
                        return -ENOMEM;
                n++;
        }
        units = take_dirty(round->cluster, n);
        if (!units)
                return -ENOMEM;

        round_step(round);
        for (size_t i = 0; r == 0 && i < n; i++)
                if (!round_defers(round, units[i]))
                        r = settle(round, unit_at(units, i, n));
        for (size_t i = 0; r == 0 && i < n; i++)
                if (units[i]->is_pending && units[i]->extra->activated)
                        r = pair_update(round->cluster, units[i]);
        round_step(round);
        if (r == 0)
                r = place_globals_first(round, units, n);
        if (r == 0)
                r = place_pending(round, units, n, units + n);

        for (size_t i = 0; i < n; i++) {
                units[i]->is_pending = false;
                if (r < 0)
                        cluster_mark_dirty(round->cluster, units[i]);
        }
        for (size_t i = 0; i < n; i++) {
                cluster_trim_unit(units[i]);
                cluster_collect_unit(round->cluster, units[i]);
        }
        return r;
}

static int explain(Round *round, ClusterUnit *unit) {
        _cleanup_(buf_done) Buf why = buf_make(REASON_BYTES_MAX);
        const ClusterAssignment *current = unit->requirements->global ? NULL
                                                                      : current_assignment(unit);
        const ClusterMachine *lost = current ? current->machine : NULL;
        const int r = reason_write(&round->candidates, unit, lost, &why);

        if (r != 0)
                return r;
        return cluster_want_placement(round->cluster, unit, lost ? lost->id : NULL, why.data);
}

/* Writes a reason for each unplaced unit. If the round has failed (`r` < 0), marks them dirty. */
static int explain_unplaced(Round *round, int r) {
        List *unplaced = &round->cluster->unplaced;
        ListNode *node;

        /* Drop the pools: their counts of full machines are out of date. */
        candidates_done(&round->candidates);
        while ((node = list_pop(unplaced))) {
                ClusterUnit *unit = container_of(node, ClusterUnitExtra, unplaced_node)->unit;

                if (r == 0)
                        r = explain(round, unit);
                if (r < 0)
                        cluster_mark_dirty(round->cluster, unit);
        }
        return r;
}

/* Marks the replacing and the waiting units dirty after chains have changed: whether a Replaces
 * counts depends on chains that may lead over any unit (engine/schedule/fit.c). */
static void recheck_chains(Cluster *cluster) {
        if (cluster->has_new_chains && !list_is_empty(&cluster->replacers)) {
                cluster_mark_waiting_dirty(cluster);
                FOREACH_IN_LIST (ClusterUnitExtra, replacer, &cluster->replacers, replacer_node)
                        cluster_mark_dirty(cluster, replacer->unit);
        }
        cluster->has_new_chains = false;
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
                r = place_on(cluster, unit, machine);
                if (r < 0 || !is_from_backup)
                        return r;
        } else if (!affinity_to_keep(cluster, unit, machine->id))
                return 0;
        affinity_forget(unit);
        return cluster_want_found(cluster, unit, machine);
}

/* After a restore, units run on other machines than the backup says. Those machines report them
 * (MachineRecord.found), and dirty units are moved there, so that they keep their processes. An
 * Exclusive unit has stopped, so only its data is a reason to move it. */
static int place_found(Cluster *cluster) {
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

int placement_plan(Cluster *cluster) {
        Round round = { .cluster = cluster, .n_layout_steps = LAYOUT_ROUND_STEPS_MAX };
        int r = place_found(cluster);

        recheck_chains(cluster);
        candidates_init(&round.candidates, cluster);
        for (unsigned i = 0; r == 0 && !round.is_over && i < PLACEMENT_PASSES_MAX &&
                             !list_is_empty(&cluster->dirty);
             i++)
                r = plan_pass(&round);
        r = explain_unplaced(&round, r);
        candidates_done(&round.candidates);
        return r;
}
