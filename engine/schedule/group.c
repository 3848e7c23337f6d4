/* SPDX-License-Identifier: Apache-2.0 */

/* A group follows MachineOf in both directions, but stops at global units, which never move. */

#include "engine/schedule/group.h"

#include <assert.h>

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/fit.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"
#include "engine/view/memory.h"

bool group_can_contain(const ClusterAssignment *assignment) {
        return assignment->is_wanted && !cluster_unit_is_global(assignment->unit);
}

static void group_add(Group *group, const Cluster *cluster, ClusterUnit *unit) {
        if (unit->visit == cluster->n_visits || cluster_unit_is_global(unit) ||
            !fit_is_on(unit, group->machine))
                return;
        if (group->n_units == GROUP_UNITS_MAX) {
                group->why_broken = "MachineOf ties too many units together";
                return;
        }

        unit->visit = cluster->n_visits;
        group->units[group->n_units++] = unit;
        if (fit_is_placeable(unit))
                group->asked_mib += unit->requirements->memory_hint_mib;
        else
                group->why_broken =
                        "its records, or those of a unit that goes with it, cannot be read (fleetctl doctor)";
}

/* Instances sort first; then units that follow no other unit; then by name. */
static int compare_in_group(const void *a, const void *b) {
        const ClusterUnit *x = *(ClusterUnit *const *)a, *y = *(ClusterUnit *const *)b;

        if (!x->family != !y->family)
                return x->family ? -1 : 1;
        if (list_is_empty(&x->extra->follows) != list_is_empty(&y->extra->follows))
                return list_is_empty(&x->extra->follows) ? -1 : 1;
        return strcmp(x->name, y->name);
}

void group_gather(Group *group, Cluster *cluster, const ClusterAssignment *assignment) {
        assert(group_can_contain(assignment));

        group->machine = assignment->machine;
        group->n_units = 0;
        group->asked_mib = 0;
        group->why_broken = NULL;
        cluster->n_visits++;
        group_add(group, cluster, assignment->unit);
        for (size_t i = 0; !group->why_broken && i < group->n_units; i++) {
                const ClusterUnitExtra *extra = group->units[i]->extra;

                FOREACH_IN_LIST (ClusterLink, link, &extra->follows, companion_node)
                        group_add(group, cluster, link->peer);
                FOREACH_IN_LIST (ClusterLink, link, &extra->companions, peer_node)
                        if (!group->why_broken)
                                group_add(group, cluster, link->companion);
        }
        if (group->why_broken)
                group->n_units = 1;
        qsort(group->units, group->n_units, sizeof(ClusterUnit *), compare_in_group);
}

bool group_find(Group *group, Cluster *cluster, const char *name) {
        const ClusterUnit *unit = cluster_find_unit(cluster, name);

        if (!unit)
                return false;
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (group_can_contain(assignment)) {
                        group_gather(group, cluster, assignment);
                        return true;
                }
        return false;
}

bool group_is_moving(const Group *group) {
        for (size_t i = 0; i < group->n_units; i++)
                if (group->units[i]->wanted->from)
                        return true;
        return false;
}

const char *group_why_held(const Group *group) {
        const char *why = NULL;

        for (size_t i = 0; !why && i < group->n_units; i++)
                why = cluster_why_held(cluster_find_assignment(group->units[i], group->machine));
        return why;
}

const char *group_why_pinned(const ClusterUnit *unit) {
        const Requirements *requirements = unit->requirements;
        size_t n_hostnames = 0;

        if (affinity_of(unit).owner == unit)
                return "its data is on this machine (Data= in fleet.unit(5))";
        if (cluster_stays_where_found(unit))
                return "it ran on this machine when the store was restored: apply or restart it first";
        if (requirements->machine_id)
                return "MachineID= names this machine";
        FOREACH_IN_ARRAY (const MetadataComparison, wanted, requirements->metadata,
                          requirements->n_metadata)
                n_hostnames += wanted->kind == COMPARISON_EQUAL && streq(wanted->key, "hostname");
        return n_hostnames == 1 ? "MachineMetadata= names this host" : NULL;
}

const ClusterUnit *group_pinned_unit(const Group *group) {
        for (size_t i = 0; i < group->n_units; i++)
                if (group_why_pinned(group->units[i]))
                        return group->units[i];
        return NULL;
}

bool group_is_exclusive(const Group *group) {
        for (size_t i = 0; i < group->n_units; i++)
                if (group->units[i]->requirements->exclusive)
                        return true;
        return false;
}

bool group_moves_freely(const Group *group) {
        /* A unit that is only loaded may be at work for its timer or socket, and a job that has failed
         * would run again. One that stops first would be down for a moment. */
        for (size_t i = 0; i < group->n_units; i++)
                if (group->units[i]->record.desired != JOB_STATE_LAUNCHED ||
                    group->units[i]->file->runs_once || affinity_stops_first(group->units[i]))
                        return false;
        return !group_is_exclusive(group) && !group_pinned_unit(group) && !group_why_held(group);
}

uint64_t group_cooldown_s(const Group *group, uint64_t wall_s) {
        uint64_t until_s = wall_s;

        for (size_t i = 0; i < group->n_units; i++) {
                const uint64_t moved_s = group->units[i]->wanted->moved_s;

                /* A leader whose clock was far ahead must not make the cooldown last for ever. */
                if (moved_s > 0 && moved_s < wall_s + GROUP_COOLDOWN_S &&
                    moved_s + GROUP_COOLDOWN_S > until_s)
                        until_s = moved_s + GROUP_COOLDOWN_S;
        }
        return until_s - wall_s;
}

bool group_fits(const Group *group, Cluster *cluster, const ClusterMachine *machine) {
        const ClusterUnit *unit;

        return fit_together(cluster, group->units, group->n_units, machine, &unit).kind ==
               MISFIT_NONE;
}

int group_move(const Group *group, Cluster *cluster, ClusterMachine *to) {
        int r = 0;

        assert(!group->why_broken);

        for (size_t i = 0; r == 0 && i < group->n_units; i++)
                r = cluster_begin_move(cluster,
                                       cluster_find_assignment(group->units[i], group->machine), to,
                                       NULL);
        return r;
}

int group_list(const Group *group, ProgressList *list, ProgressUnit entry) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < group->n_units; i++) {
                entry.unit = group->units[i]->name;
                r = progress_list_add(list, entry);
        }
        return r;
}

/* Targets. The search goes through the machines in the order of their ranking, and ends when no later
 * one can be cheaper than the best so far. In a balanced cluster it ends at the first machine. */

typedef struct Cost {
        uint64_t excess_mib;
        RankingDensity density;
        uint64_t pressure;
        size_t n_units;
} Cost;

static bool is_cheaper(Cost a, Cost b) {
        if (a.excess_mib != b.excess_mib)
                return a.excess_mib < b.excess_mib;
        if (!uint128_equals(a.density, b.density))
                return uint128_is_less(a.density, b.density);
        if (a.pressure != b.pressure)
                return a.pressure < b.pressure;
        return a.n_units < b.n_units;
}

static Cost cost_on(const Group *group, const ClusterMachine *machine, RankingDensity density) {
        const bool is_there = machine == group->machine;
        const uint64_t without_mib = machine->asked_mib - (is_there ? group->asked_mib : 0);
        const uint64_t with_mib = without_mib + group->asked_mib;

        return (Cost){
                .excess_mib = memory_excess_mib(machine, with_mib) -
                              memory_excess_mib(machine, without_mib),
                .density = density,
                .pressure = memory_pressure(machine, with_mib) -
                            memory_pressure(machine, without_mib),
                .n_units = machine->n_wanted - (is_there ? group->n_units : 0),
        };
}

/* The cost below which another machine meets the aim. */
static Cost cost_to_beat(const Group *group, const Ranking *ranking, Aim aim) {
        Cost cost = cost_on(group, group->machine, ranking_density(ranking, group->machine));

        if (aim == AIM_AWAY)
                cost.excess_mib = UINT64_MAX;
        if (aim < AIM_NUMBER)
                cost.n_units = 0;
        if (aim < AIM_MEMORY)
                cost.pressure = 0;
        return cost;
}

TargetFloor target_floor(const Cluster *cluster) {
        TargetFloor floor = { .pressure = UINT16_MAX, .n_units = SIZE_MAX };

        for (size_t i = 0; i < cluster->n_present; i++) {
                const ClusterMachine *machine = cluster->by_id[i];
                uint64_t pressure = memory_pressure(machine, machine->asked_mib + 1) -
                                    memory_pressure(machine, machine->asked_mib);

                if (!machine->is_drained && pressure < floor.pressure)
                        floor.pressure = pressure;
                if (!machine->is_drained && machine->n_wanted < floor.n_units)
                        floor.n_units = machine->n_wanted;
        }
        return floor;
}

bool target_may_gain(const Group *group, Aim aim, TargetFloor floor) {
        const ClusterFamily *family = group->units[0]->family;
        const Cost cost = cost_on(group, group->machine, (RankingDensity){ 0 });

        if (aim == AIM_SPREAD)
                return family && family->n_units > 1;
        if (aim == AIM_MEMORY)
                return cost.excess_mib > 0 || cost.pressure > floor.pressure * group->asked_mib;
        return cost.n_units > floor.n_units;
}

static size_t count_instances(const ClusterMachine *machine, const ClusterFamily *family) {
        size_t n = 0;

        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node)
                n += assignment->is_wanted && assignment->unit->family == family;
        return n;
}

/* Could the move do harm that its Cost does not show? Cost counts only the instances of the first
 * unit's template, and treats a machine of unknown memory size as empty. */
static bool has_hidden_cost(const Group *group, const ClusterMachine *machine) {
        for (size_t i = 1; i < group->n_units; i++) {
                const ClusterFamily *family = group->units[i]->family;

                if (family &&
                    count_instances(machine, family) >= count_instances(group->machine, family))
                        return true;
        }
        return group->asked_mib > 0 && machine->memory_mib == 0 && group->machine->memory_mib > 0;
}

static ClusterMachine *search(Cluster *cluster, Ranking *ranking, const Group *group, Aim aim,
                              TargetFloor floor, const StrList *avoided) {
        Cost to_beat = cost_to_beat(group, ranking, aim);
        ClusterMachine *machine, *best = NULL;

        while ((machine = ranking_first(ranking)) &&
               !(machine->is_overdue && (best || aim != AIM_AWAY))) {
                const Cost cost = cost_on(group, machine, ranking_density(ranking, machine));
                const Cost least = { .density = cost.density,
                                     .pressure = floor.pressure * group->asked_mib,
                                     .n_units = machine->n_wanted };

                cluster->n_work++;
                if (machine->is_drained) {
                        ranking_drop(ranking, machine);
                        continue;
                }
                if (!is_cheaper(least, to_beat))
                        break;
                if (machine != group->machine && is_cheaper(cost, to_beat) &&
                    !strlist_has(avoided, machine->id) && group_fits(group, cluster, machine) &&
                    (aim == AIM_AWAY || !has_hidden_cost(group, machine))) {
                        best = machine;
                        to_beat = cost;
                }
                ranking_skip(ranking, machine);
        }
        ranking_unskip_all(ranking);
        return best;
}

static int find(Candidates *candidates, const Group *group, Aim aim, TargetFloor floor,
                const StrList *avoided, ClusterMachine **ret_machine) {
        const ClusterFamily *family = group->units[0]->family;
        Ranking *ranking = NULL;
        int n_own = 0, r;

        *ret_machine = NULL;
        r = candidates_ranking(candidates, group->units[0], &ranking);
        if (r < 0 || !ranking)
                return r;

        for (size_t i = 0; family && i < group->n_units; i++)
                n_own += group->units[i]->family == family;
        ranking_adjust(ranking, group->machine, -n_own);
        *ret_machine = search(candidates->cluster, ranking, group, aim, floor, avoided);
        ranking_adjust(ranking, group->machine, n_own);
        return 0;
}

int target_find(Candidates *candidates, const Group *group, Aim aim, TargetFloor floor,
                ClusterMachine **ret_machine) {
        return find(candidates, group, aim, floor, &(StrList){ 0 }, ret_machine);
}

int target_find_away(Candidates *candidates, const Group *group, const StrList *avoided,
                     ClusterMachine **ret_machine) {
        /* If a unit's activator or service is on another machine, try that machine first. */
        for (size_t i = 0; i < group->n_units; i++) {
                ClusterMachine *machine = pair_machine(candidates->cluster, group->units[i]);

                if (machine && machine != group->machine && !machine->is_overdue &&
                    !strlist_has(avoided, machine->id) &&
                    group_fits(group, candidates->cluster, machine)) {
                        *ret_machine = machine;
                        return 0;
                }
        }
        return find(candidates, group, AIM_AWAY, (TargetFloor){ 0 }, avoided, ret_machine);
}
