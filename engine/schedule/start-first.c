/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/schedule/start-first.h"

#include <stdio.h>

#include "engine/schedule/fit.h"
#include "engine/schedule/group.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/memory.h"
#include "lib/base/collections/array.h"
#include "lib/base/text.h"

static const char *why_cannot_follow(const ClusterUnit *unit) {
        if (!unit->file->starts_first)
                return "other units must be on the same machine, and lack that option";
        if (unit->record.desired != JOB_STATE_LAUNCHED || unit->file->runs_once)
                return "other units must be on the same machine, and are not launched services";
        if (group_why_pinned(unit) || unit->requirements->exclusive || affinity_stops_first(unit) ||
            (unit->wanted->from && !unit->wanted->is_return))
                return "other units must be on the same machine, and cannot move";
        return NULL;
}

static const char *why_immovable(const Group *group, const ClusterUnit *unit) {
        if (group->why_broken)
                return group->why_broken;
        for (size_t i = 0; i < group->n_units; i++)
                if (group->units[i] != unit && why_cannot_follow(group->units[i]))
                        return why_cannot_follow(group->units[i]);
        if (unit->requirements->exclusive)
                return "it is Exclusive, so it must not run twice";
        if (affinity_stops_first(unit))
                return "it has Data=shared, so it must not run twice";
        return group_why_pinned(unit);
}

/* Lists the machines of other updates' old copies. They look free, but each copy still uses its ports
 * and memory, and may get its assignment back. */
static int list_old_machines(const Cluster *cluster, StrList *ret_ids) {
        FOREACH_IN_LIST (const ClusterUnitExtra, moving, &cluster->moving, moving_node) {
                const ClusterPlacement *placement = moving->unit->wanted;

                if (placement->former && strlist_add_once(ret_ids, placement->from) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Returns 1 if the unit's old copy keeps the group off its machine, or its content is unknown; else 0,
 * and adds its memory to `*mib`; or -ENOMEM. Instances of one template stay apart: keep_spread(). */
static int check_old_copy(const Cluster *cluster, const ClusterUnit *old, const Group *group,
                          uint64_t *mib) {
        const ClusterFile *file = cluster_find_file(cluster, old->wanted->former);
        _cleanup_(requirements_freep) Requirements *former = NULL;

        if (!file || !file->fleet)
                return 1;
        if (requirements_new(&former, file->fleet, old->name) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < group->n_units; i++) {
                const ClusterUnit *unit = group->units[i];

                if (unit == old ||
                    (unit->family && unit->family == old->family && !unit->file->has_own_domain) ||
                    requirements_conflict(unit->name, unit->requirements, old->name, former) ||
                    requirements_replace(unit->name, unit->requirements, old->name) ||
                    requirements_replace(old->name, former, unit->name) ||
                    ports_clash(&unit->requirements->ports, &former->ports, NULL))
                        return 1;
        }
        *mib += former->memory_mib;
        return 0;
}

/* Returns 1 if the old copies on the machine leave no room for the group, 0, or -ENOMEM. */
static int check_old_machine(const Cluster *cluster, const char *id, const Group *group) {
        const ClusterMachine *machine = cluster_find_machine(cluster, id);
        uint64_t own_mib = 0, old_mib = 0;
        int r = 0;

        for (size_t i = 0; i < group->n_units; i++)
                own_mib += group->units[i]->requirements->memory_mib;
        FOREACH_IN_LIST (const ClusterUnitExtra, moving, &cluster->moving, moving_node)
                if (r == 0 && moving->unit->wanted->former && streq(moving->unit->wanted->from, id))
                        r = check_old_copy(cluster, moving->unit, group, &old_mib);
        return r ?: !machine || (own_mib > 0 && own_mib + old_mib > memory_left_mib(machine, 0));
}

/* Prefers a machine without old copies, since the others are not as empty as they look. */
static int find_other_machine(Candidates *candidates, const Group *group,
                              StartFirstTarget *target) {
        ClusterMachine *later = NULL;
        _cleanup_(strlist_done) StrList old = { 0 }, full = { 0 };
        int r = list_old_machines(candidates->cluster, &old)
                        ?: target_find_away(candidates, group, &old, &target->machine);

        if (r < 0 || target->machine || old.n_items == 0)
                return r;
        for (size_t i = 0; i < old.n_items; i++) {
                r = check_old_machine(candidates->cluster, old.items[i], group);
                if (r < 0 || (r > 0 && strlist_add(&full, old.items[i]) < 0))
                        return -ENOMEM;
        }
        r = target_find_away(candidates, group, &full, &target->machine);
        if (r == 0 && !target->machine)
                r = target_find_away(candidates, group, &(StrList){ 0 }, &later);
        target->awaited = later;
        return r;
}

int start_first_find(Candidates *candidates, const ClusterAssignment *current,
                     StartFirstTarget *ret_target) {
        Group group;
        int r;

        group_gather(&group, candidates->cluster, current);
        *ret_target = (StartFirstTarget){ .why = why_immovable(&group, current->unit) };
        if (ret_target->why)
                return 0;

        r = find_other_machine(candidates, &group, ret_target);
        if (ret_target->awaited)
                return r;
        /* target_find_away() assumes that a pool of one machine holds only the current one. */
        if (r == 0 && !ret_target->machine && group.n_units == 1 &&
            !fit_allows(current->unit, current->machine))
                r = candidates_choose(candidates, current->unit, &ret_target->machine);
        if (!ret_target->machine)
                ret_target->why = "no other machine fits it";
        return r;
}

int start_first_find_retry(Candidates *candidates, const Group *group,
                           ClusterMachine **ret_machine) {
        StartFirstTarget target = { 0 };
        const int r = find_other_machine(candidates, group, &target);

        *ret_machine = target.machine;
        return r;
}

/* An even spread. Each instance leaves its machine. If all machines have one, and each took the
 * emptiest, then the last instance would find only its own machine empty. So instances that the update
 * has yet to move do not count, and their machines come first: the instances then move in a circle. */

/* The machine of each instance that the update has yet to move. */
typedef struct Pending {
        ClusterMachine **machines; /* owned array */
        size_t n_machines;
} Pending;

static void pending_done(Pending *pending) {
        free(pending->machines);
}

static bool goes_with_content(Cluster *cluster, const ClusterAssignment *assignment,
                              const char *file) {
        Group group;

        group_gather(&group, cluster, assignment);
        for (size_t i = 0; i < group.n_units; i++)
                if (streq(cluster_find_assignment(group.units[i], group.machine)->wanted.file,
                          file))
                        return true;
        return false;
}

/* A restart leaves the list empty: nothing says which other instances will follow. */
static int pending_list(Cluster *cluster, const Group *group, const ClusterAssignment *current,
                        Pending *pending) {
        if (streq(current->stored->file, current->unit->record.file))
                return 0;
        FOREACH_IN_LIST (const ClusterAssignment, other, &group->units[0]->family->assignments,
                         family_node) {
                if (other->unit == group->units[0] || !other->machine->is_present ||
                    !group_can_contain(other) ||
                    !goes_with_content(cluster, other, current->stored->file))
                        continue;
                if (ARRAY_RESERVE(pending->machines, pending->n_machines + 1) < 0)
                        return -ENOMEM;
                pending->machines[pending->n_machines++] = other->machine;
        }
        return 0;
}

static bool is_emptier(const Ranking *ranking, const ClusterMachine *a, const ClusterMachine *b) {
        return uint128_is_less(ranking_density(ranking, a), ranking_density(ranking, b));
}

/* Is the group alone on its machine, and `to` just as empty? Then it needs no circle. */
static bool is_spare(const Ranking *ranking, const Group *group, const ClusterMachine *to) {
        FOREACH_IN_LIST (const ClusterAssignment, other, &group->units[0]->family->assignments,
                         family_node)
                if (other->machine == group->machine && other->unit != group->units[0])
                        return false;
        return uint128_equals(ranking_density(ranking, group->machine),
                              ranking_density(ranking, to));
}

/* Returns `best`, or a machine of `pending` that is as good. Returns NULL if the group's own machine is
 * better, and no later instance can take its place there. */
static ClusterMachine *choose_in_circle(Cluster *cluster, Ranking *ranking, const Group *group,
                                        const Pending *pending, const StrList *avoided,
                                        ClusterMachine *best) {
        bool can_be_refilled = false;

        for (size_t i = 0; i < pending->n_machines; i++)
                ranking_adjust(ranking, pending->machines[i], -1);
        for (size_t i = 0; i < pending->n_machines; i++) {
                ClusterMachine *machine = pending->machines[i];

                can_be_refilled |= machine != group->machine;
                if (machine != group->machine && !machine->is_drained && !machine->is_overdue &&
                    !is_emptier(ranking, best, machine) && !strlist_has(avoided, machine->id) &&
                    group_fits(group, cluster, machine))
                        best = machine;
        }
        if (!can_be_refilled && is_emptier(ranking, group->machine, best))
                best = NULL;
        for (size_t i = 0; i < pending->n_machines; i++)
                ranking_adjust(ranking, pending->machines[i], 1);
        return best;
}

/* May the group be replaced where it is, while the other instances serve its clients? */
static bool may_stay(Cluster *cluster, const Group *group) {
        for (size_t i = 0; i < group->n_units; i++)
                if (group->units[i]->file->has_own_domain ||
                    !fit_holds(cluster, group->units[i], group->machine))
                        return false;
        return true;
}

/* Corrects `*target`, the best other machine as things are now. NULL means to replace it in place. */
static int keep_spread(Candidates *candidates, const Group *group, const ClusterAssignment *current,
                       ClusterMachine **target) {
        _cleanup_(strlist_done) StrList avoided = { 0 };
        _cleanup_(pending_done) Pending pending = { 0 };
        Cluster *cluster = candidates->cluster;
        ClusterMachine *chosen = *target;
        Ranking *ranking = NULL;
        int r;

        if (!group->units[0]->family)
                return 0;
        r = pending_list(cluster, group, current, &pending) ?: list_old_machines(cluster, &avoided) ?: candidates_ranking(candidates, group->units[0], &ranking);
        if (r < 0 || !ranking)
                return r;

        ranking_adjust(ranking, group->machine, -1);
        if (!is_spare(ranking, group, chosen))
                chosen = choose_in_circle(cluster, ranking, group, &pending, &avoided, chosen);
        ranking_adjust(ranking, group->machine, 1);
        if (chosen || may_stay(cluster, group))
                *target = chosen;
        return 0;
}

/* Moving */

/* Is the new request a restart, which must not stop the old copy first? */
static bool restarts_first(const ClusterAssignment *current) {
        const ClusterUnit *unit = current->unit;

        return unit->file->starts_first && unit->record.restart > current->wanted.generation;
}

/* Returns 0 or -ENOMEM. */
static int note_restart(Cluster *cluster, ClusterUnit *unit) {
        const char *former = cluster_placement_former(cluster_placement(unit));

        return former ? cluster_note_former(cluster, unit, former, true) : 0;
}

/* The machine of the old copies, if each unit is to have the content that runs there, and the return
 * restarts none; or NULL. */
static ClusterMachine *find_return(Cluster *cluster, const Group *group) {
        ClusterMachine *old = NULL;

        for (size_t i = 0; i < group->n_units; i++) {
                const ClusterPlacement *known = cluster_placement(group->units[i]);

                if (!cluster_placement_former(known))
                        continue;
                if (!streq(known->former, group->units[i]->record.file) || known->is_restart_due)
                        return NULL;
                old = cluster_find_machine(cluster, known->from);
        }
        if (!old || group->why_broken)
                return NULL;
        if (group->n_units > 1)
                return group_fits(group, cluster, old) ? old : NULL;
        return fit_holds(cluster, group->units[0], old) ? old : NULL;
}

/* The number follows from the group, so a new leader finds the same one. */
static int number_trial(const Group *group, ClusterUnit *unit) {
        const char *first = group->units[0]->name;

        if (cluster_extend_unit(unit) < 0)
                return -ENOMEM;
        unit->extra->trial_group = (uint32_t)text_digest(1, first, strlen(first)) ?: 1;
        return 0;
}

void start_first_join_trial(ClusterAssignment *successor) {
        ClusterSchedule *wanted = &successor->wanted;

        wanted->has_trial_group = true;
        wanted->healthy_ms = wanted->healthy_ms ?: 1; /* it waits for the others at its end */
}

static int begin_trial(Cluster *cluster, const Group *group, ClusterMachine *to) {
        for (size_t i = 0; i < group->n_units; i++) {
                ClusterAssignment *old = cluster_find_assignment(group->units[i], group->machine);
                const bool is_restart = restarts_first(old);

                if (cluster_begin_move(cluster, old, to,
                                       old->is_stored ? old->stored->file : NULL) < 0 ||
                    (is_restart && note_restart(cluster, group->units[i]) < 0))
                        return -ENOMEM;
                if (group->n_units == 1)
                        break;
                if (number_trial(group, group->units[i]) < 0)
                        return -ENOMEM;
                start_first_join_trial(cluster_find_assignment(group->units[i], to));
        }
        return 0;
}

static bool replaces_copy(const ClusterAssignment *current) {
        return !streq(current->wanted.file, current->unit->record.file) || restarts_first(current);
}

/* The request replaces the unit's copy where it is. If that is a successor, the old copy must not get
 * the request when the successor fails. Returns 0 or -ENOMEM. */
static int spare_old_copy(Cluster *cluster, const ClusterAssignment *current) {
        ClusterUnit *unit = current->unit;
        const ClusterPlacement *known = cluster_placement(unit);
        const ClusterMachine *old = known->from ? cluster_find_machine(cluster, known->from) : NULL;

        if (!old || !old->is_present || known->is_return || unit->requirements->exclusive ||
            affinity_stops_first(unit) || unit->file->runs_once || !replaces_copy(current))
                return 0;
        return cluster_note_former(cluster, unit, current->wanted.file, restarts_first(current));
}

/* Leaves the running copy alone, and says why. */
static int hold_request(Cluster *cluster, const ClusterAssignment *current,
                        const StartFirstTarget *target) {
        char why[256 + MACHINE_NAME_BYTES];

        if (target->awaited)
                (void)snprintf(
                        why, sizeof(why),
                        "waits to start first on %s, where the old copy of another update is in the way; see fleetctl doctor",
                        cluster_machine_name(target->awaited).text);
        else
                (void)snprintf(why, sizeof(why),
                               "waits to start first, but %s; fleetctl start replaces it in place",
                               target->why);
        return cluster_want_placement(cluster, current->unit, current->machine->id, why)
                       ?: START_FIRST_WAITS;
}

/* Only a new request may end in place. One that has waited was not planned that way, and its command
 * may be over. */
static int move_or_hold(Candidates *candidates, const ClusterAssignment *current) {
        const bool has_waited = cluster_why_held(current) &&
                                cluster_placement(current->unit)->generation ==
                                        current->unit->record.generation;
        Cluster *cluster = candidates->cluster;
        StartFirstTarget target;
        Group group;
        int r;

        /* A request for the running content cancels the one that waits. */
        if (cluster_why_held(current) && !has_waited && !replaces_copy(current))
                return 0;
        r = start_first_find(candidates, current, &target);
        if (r == 0 && (target.awaited || (has_waited && target.why)))
                return hold_request(cluster, current, &target);
        group_gather(&group, cluster, current);
        if (r == 0 && target.machine)
                r = keep_spread(candidates, &group, current, &target.machine);
        if (r < 0 || !target.machine)
                return r ?: spare_old_copy(cluster, current);
        return begin_trial(cluster, &group, target.machine) ?: START_FIRST_MOVED;
}

int start_first_plan(Candidates *candidates, ClusterAssignment *current) {
        Cluster *cluster = candidates->cluster;
        const ClusterUnit *unit = current->unit;
        ClusterMachine *old;
        Group group;

        if (current->wanted.has_trial_group) {
                group_gather(&group, cluster, current);
                if (number_trial(&group, current->unit) < 0)
                        return -ENOMEM;
        }
        if (current->wanted.generation >= unit->record.generation ||
            unit->record.desired != JOB_STATE_LAUNCHED)
                return 0;

        if (cluster_placement_former(cluster_placement(unit))) {
                if (restarts_first(current) && note_restart(cluster, current->unit) < 0)
                        return -ENOMEM;
                group_gather(&group, cluster, current);
                old = find_return(cluster, &group);
                if (!old)
                        return 0;
                return group_move(&group, cluster, old) ?: START_FIRST_MOVED;
        }
        if (!unit->record.starts_first || !current->is_stored || !current->machine->is_present)
                return spare_old_copy(cluster, current);
        return move_or_hold(candidates, current);
}
