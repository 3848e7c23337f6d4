/* SPDX-License-Identifier: Apache-2.0 */

/* Groups. MachineOf is followed in both directions, but not over global units, which stay. */

#include "engine/schedule/group.h"

#include <assert.h>

#include "engine/schedule/fit.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"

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

/* Instances first; among them, those that follow no other unit. */
static int compare_members(const void *a, const void *b) {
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
                const List *follows = &group->units[i]->extra->follows,
                           *companions = &group->units[i]->extra->companions;

                FOREACH_IN_LIST (ClusterLink, link, follows, companion_node)
                        group_add(group, cluster, link->peer);
                FOREACH_IN_LIST (ClusterLink, link, companions, peer_node)
                        if (!group->why_broken)
                                group_add(group, cluster, link->companion);
        }
        if (group->why_broken)
                group->n_units = 1;
        qsort(group->units, group->n_units, sizeof(ClusterUnit *), compare_members);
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

const char *group_why_pinned(const ClusterUnit *unit) {
        const Requirements *requirements = unit->requirements;
        size_t n_hostnames = 0;

        if (affinity_of(unit).owner == unit)
                return "its data is on this machine (Data= in fleet.unit(5))";
        if (requirements->machine_id)
                return "MachineID= names this machine";
        for (size_t i = 0; i < requirements->n_metadata; i++)
                n_hostnames += requirements->metadata[i].kind == COMPARISON_EQUAL &&
                               streq(requirements->metadata[i].key, "hostname");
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
         * would run again. */
        for (size_t i = 0; i < group->n_units; i++)
                if (group->units[i]->record.desired != JOB_STATE_LAUNCHED ||
                    group->units[i]->file->runs_once)
                        return false;
        return !group_is_exclusive(group) && !group_pinned_unit(group);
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
                r = cluster_begin_move(
                        cluster, cluster_find_assignment(group->units[i], group->machine), to);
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
