/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/drain/trial.h"

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/fit.h"
#include "engine/view/data-affinity.h"

/* The unit's new assignment, if it is not committed and the old copy's state must be known first: the
 * unit may be up, and is only loaded, Exclusive or stops first. Else NULL. */
static ClusterAssignment *find_undecided(const ClusterUnit *unit) {
        ClusterAssignment *successor = cluster_present_assignment(unit);

        if (!successor || successor->is_stored || successor->wanted.starts_once ||
            unit->wanted->is_return)
                return NULL;
        if (successor->wanted.desired != JOB_STATE_LOADED && !affinity_stops_first(unit) &&
            !(unit->requirements && unit->requirements->exclusive))
                return NULL;
        return fit_is_placeable(unit) && !unit->file->runs_once ? successor : NULL;
}

static bool needs_trial(const Move *move, const ClusterUnit *unit) {
        const uint64_t request = unit->record.keeps ?: unit->record.generation;

        /* Without an answer, a needless start does less harm than a successor that fails. */
        if (!registry_follow_is_synced(&move->follow))
                return true;
        /* A copy that has yet to answer its request is about to stop. A surplus one answers none. */
        return health_is_up(move->from.health) &&
               (move->from.generation == 0 || move->from.generation >= request);
}

static bool is_any_undecided(const Cluster *cluster) {
        FOREACH_IN_LIST (const ClusterUnitExtra, moving, &cluster->moving, moving_node)
                if (find_undecided(moving->unit))
                        return true;
        return false;
}

int trials_decide(Moves *moves) {
        int r;

        if (!is_any_undecided(moves->cluster))
                return 0;
        r = moves_watch(moves);
        if (r < 0)
                return r;

        FOREACH_IN_LIST (const Move, move, &moves->all, node) {
                const ClusterUnit *unit = cluster_find_unit(moves->cluster, move->unit);
                ClusterAssignment *successor = find_undecided(unit);

                if (!successor)
                        continue;
                /* Even without a trial: an Exclusive copy could stop before it was seen to be up. */
                if (timer_is_set(&move->first_read))
                        return 1;
                if (successor->wanted.desired == JOB_STATE_LOADED &&
                    pair_can_try(moves->cluster, successor) && needs_trial(move, unit))
                        cluster_try_successor(successor);
        }
        return 0;
}
