/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/origins.h"

#include "engine/view/cluster-wanted.h"
#include "engine/view/data-affinity.h"

int origins_add(const Cluster *cluster, StrList *origins, const char *id) {
        if (origins->n_items >= SCHEDULE_AFTER_MAX || strlist_has(origins, id) ||
            !cluster_has_machine(cluster, id))
                return 0;
        return strlist_add(origins, id);
}

static int add_origins(const Cluster *cluster, StrList *origins, const StrList *more,
                       const ClusterMachine *except) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < more->n_items; i++)
                if (!except || !streq(more->items[i], except->id))
                        r = origins_add(cluster, origins, more->items[i]);
        return r;
}

int origins_add_assignment(const Cluster *cluster, StrList *origins,
                           const ClusterAssignment *assignment, const ClusterMachine *except) {
        _cleanup_(strlist_done) StrList after = { 0 };
        const bool hands_over = except && assignment->machine->is_leaving &&
                                !affinity_stops_first(assignment->unit);
        int r = shared_text_split(assignment->wanted.after, &after);

        if (r == 0 && assignment->is_stored && !hands_over)
                r = origins_add(cluster, origins, assignment->machine->id);
        return r == 0 ? add_origins(cluster, origins, &after, except) : r;
}

void origins_add_leaving(const Cluster *cluster, StrList *origins) {
        FOREACH_IN_LIST (ClusterMachine, machine, &cluster->leaving_machines, leaving_node)
                if (origins_add(cluster, origins, machine->id) < 0)
                        return;
}

int origins_join(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine,
                 const char **ret_origins) {
        _cleanup_(strlist_done) StrList origins = { 0 };
        int r = 0;

        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (r == 0 && assignment->machine != machine)
                        r = origins_add_assignment(cluster, &origins, assignment, machine);
        if (r == 0)
                r = add_origins(cluster, &origins, &unit->extra->left, machine);
        return r < 0 ? r : shared_text_join(&cluster->texts, &origins, ret_origins);
}

void origins_clear_left(ClusterUnit *unit) {
        if (unit->extra->left.items)
                strlist_done(&unit->extra->left);
}
