/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/drain/trial.h"

#include "engine/schedule/activation-pairs.h"
#include "engine/schedule/fit.h"

/* The unit's new assignment, if only the state of its old copy is needed to decide; or NULL. */
static ClusterAssignment *find_undecided(const Cluster *cluster, const ClusterUnit *unit) {
        ClusterAssignment *successor = cluster_present_assignment(unit);

        if (!successor || successor->is_stored || successor->wanted.starts_once ||
            successor->wanted.desired != JOB_STATE_LOADED || unit->wanted->is_return)
                return NULL;
        /* An older agent may start the service before its socket. */
        if (successor->machine->level < LEVEL_2_4 || !fit_is_placeable(unit) ||
            unit->file->runs_once)
                return NULL;
        return pair_has_socket(cluster, unit, successor->machine) ? successor : NULL;
}

static bool is_any_undecided(const Cluster *cluster) {
        FOREACH_IN_LIST (const ClusterUnitExtra, moving, &cluster->moving, moving_node)
                if (find_undecided(cluster, moving->unit))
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
                ClusterAssignment *successor = find_undecided(moves->cluster, unit);

                if (!successor)
                        continue;
                if (timer_is_set(&move->first_read))
                        return 1;
                /* Without an answer, a needless start does less harm than a successor that fails. */
                if (move->from.was_up || !registry_follow_is_synced(&move->follow))
                        cluster_try_successor(successor);
        }
        return 0;
}
