/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/schedule/start-first.h"

#include "engine/schedule/fit.h"
#include "engine/schedule/group.h"
#include "engine/view/cluster-wanted.h"

static const char *why_immovable(const Group *group) {
        if (group->why_broken)
                return group->why_broken;
        if (group->n_units > 1)
                return "other units must be on the same machine";
        if (group_is_exclusive(group))
                return "it is Exclusive, so it must not run twice";
        return group_why_pinned(group->units[0]);
}

/* Lists the machines of other updates' old copies. They look free, but each copy still uses its ports
 * and memory, and may get its assignment back. */
static int list_old_machines(const Cluster *cluster, StrList *ret_ids) {
        FOREACH_IN_LIST (const ClusterUnitExtra, moving, &cluster->moving, moving_node) {
                const ClusterPlacement *placement = moving->unit->wanted;

                if (placement->former && strlist_add(ret_ids, placement->from) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int start_first_find(Candidates *candidates, const ClusterAssignment *current,
                     StartFirstTarget *ret_target) {
        _cleanup_(strlist_done) StrList avoided = { 0 };
        Group group;
        int r;

        group_gather(&group, candidates->cluster, current);
        *ret_target = (StartFirstTarget){ .why = why_immovable(&group) };
        if (ret_target->why)
                return 0;

        r = list_old_machines(candidates->cluster, &avoided);
        if (r == 0)
                r = target_find_away(candidates, &group, &avoided, &ret_target->machine);
        /* target_find_away() assumes that a pool of one machine holds only the current one. */
        if (r == 0 && !ret_target->machine && !fit_allows(current->unit, current->machine))
                r = candidates_choose(candidates, current->unit, &ret_target->machine);
        if (!ret_target->machine)
                ret_target->why = "no other machine fits it";
        return r;
}

/* The machine of the old copy, if the request is for the content that runs there; or NULL. */
static ClusterMachine *find_return(Cluster *cluster, const ClusterUnit *unit) {
        const ClusterPlacement *known = cluster_placement(unit);
        ClusterMachine *old = cluster_find_machine(cluster, known->from);

        if (!streq(known->former, unit->record.file) || !old || !fit_holds(cluster, unit, old))
                return NULL;
        return old;
}

int start_first_plan(Candidates *candidates, ClusterAssignment *current) {
        const ClusterUnit *unit = current->unit;
        StartFirstTarget target = { 0 };
        const char *former = NULL;

        if (current->wanted.generation >= unit->record.generation ||
            unit->record.desired != JOB_STATE_LAUNCHED)
                return 0;

        if (cluster_placement_former(cluster_placement(unit)))
                target.machine = find_return(candidates->cluster, unit);
        else if (unit->record.starts_first && current->is_stored && current->machine->is_present) {
                former = current->stored->file;
                if (start_first_find(candidates, current, &target) < 0)
                        return -ENOMEM;
        }
        if (!target.machine)
                return 0;
        return cluster_begin_move(candidates->cluster, current, target.machine, former) ?: 1;
}
