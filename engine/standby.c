/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/standby.h"

static bool can_stand_by(const ClusterMachine *machine, const char *leader) {
        return machine && machine->is_present && !machine->declines_standby &&
               !streq(machine->id, leader);
}

/* Prefer a machine that is not drained (it may reboot next), then one with more memory for the view. */
static bool is_better(const ClusterMachine *a, const ClusterMachine *b) {
        if (a->is_drained != b->is_drained)
                return b->is_drained;
        return a->memory_mib != b->memory_mib ? a->memory_mib > b->memory_mib
                                              : strcmp(a->id, b->id) < 0;
}

const char *standby_choose(const Cluster *cluster, const char *leader, const char *named,
                           size_t n_units) {
        const ClusterMachine *best = named ? cluster_find_machine(cluster, named) : NULL;

        if (cluster->n_known < (named ? n_units / 2 : n_units))
                return NULL;
        if (can_stand_by(best, leader))
                return best->id;

        best = NULL;
        for (size_t i = 0; i < cluster->n_present; i++)
                if (can_stand_by(cluster->by_id[i], leader) &&
                    (!best || is_better(cluster->by_id[i], best)))
                        best = cluster->by_id[i];
        return best ? best->id : NULL;
}
