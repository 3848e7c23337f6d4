/* SPDX-License-Identifier: Apache-2.0 */

/* Only a stored home is binding: until the commit, engine/schedule/layout.c may still choose another
 * machine. */

#include "engine/view/data-affinity.h"

#include "engine/view/cluster-wanted.h"

static bool has_local_data(const ClusterUnit *unit) {
        return unit->file->has_local_data && !unit->requirements->global;
}

/* A home that was found after a restore is binding even before the commit: the data is there. */
static const char *binding_home(const ClusterUnit *unit) {
        const ClusterPlacement *known = cluster_placement(unit);

        if (known->found)
                return known->home;
        return unit->stored.home ?: unit->extra->home;
}

static DataAffinity own_affinity(const ClusterUnit *unit) {
        const char *home = has_local_data(unit) ? binding_home(unit) : NULL;

        return home ? (DataAffinity){ .machine = home, .owner = unit } : (DataAffinity){ 0 };
}

/* If several companions have a home, the first by name wins, so that all leaders agree. */
static DataAffinity affinity_of_companions(const ClusterUnit *unit) {
        DataAffinity found = { 0 };

        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node) {
                DataAffinity home = own_affinity(link->companion);

                if (home.owner && (!found.owner || strcmp(home.owner->name, found.owner->name) < 0))
                        found = home;
        }
        return found;
}

DataAffinity affinity_of(const ClusterUnit *unit) {
        DataAffinity home;

        if (unit->requirements->global ||
            (unit->requirements->machine_id && !cluster_stays_where_found(unit)))
                return (DataAffinity){ 0 };
        home = own_affinity(unit);
        return home.machine ? home : affinity_of_companions(unit);
}

bool affinity_allows(const ClusterUnit *unit, const ClusterMachine *machine) {
        DataAffinity home = affinity_of(unit);
        const ClusterAssignment *assignment;

        if (!home.machine || streq(home.machine, machine->id))
                return true;
        assignment = cluster_find_assignment(unit, machine);
        return home.owner != unit && assignment && assignment->is_stored;
}

const char *affinity_to_keep(const Cluster *cluster, const ClusterUnit *unit, const char *machine) {
        /* Without requirements, the unit's file has not arrived or is broken, so the home is kept. */
        if (!unit->is_known || (unit->requirements && !has_local_data(unit)))
                return NULL;
        return machine && cluster_has_machine(cluster, machine) ? machine : binding_home(unit);
}

void affinity_forget(ClusterUnit *unit) {
        shared_text_unref(TAKE(unit->stored.home));
}
