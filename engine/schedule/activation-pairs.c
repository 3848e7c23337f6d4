/* SPDX-License-Identifier: Apache-2.0 */

/* The link of a pair is a ClusterLink like those of MachineOf, so layouts, drains and reasons need
 * no rule of their own. Nothing is stored: a new leader sees from the assignments which pairs are
 * together. */

#include "engine/schedule/activation-pairs.h"

#include "engine/schedule/fit.h"
#include "engine/view/cluster-wanted.h"
#include "lib/unit/activation.h"
#include "lib/unit/quadlet.h"

/* The machine on which a non-global unit is wanted, even if that machine is absent; or NULL. */
static ClusterMachine *machine_of(const ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_wanted)
                        return assignment->machine;
        return NULL;
}

/* The activators of web.container name web.service, so they are listed under that name. */
static const List *activators_of(const Cluster *cluster, const ClusterUnit *unit) {
        QuadletName room;
        const char *name = quadlet_service(unit->name, &room);
        const ClusterUnit *named = name == unit->name ? unit : cluster_find_unit(cluster, name);

        return &(named ? named : unit)->extra->activators;
}

/* The service that this activator may follow, or NULL. Following must not create a cycle. */
static ClusterUnit *service_of(Cluster *cluster, const ClusterUnit *unit) {
        ClusterUnit *service = unit->extra->activated;
        const char *other_name;
        QuadletName room;

        if (!service || !fit_is_placeable(unit))
                return NULL;
        for (size_t i = 0;
             !(service && service->is_known) &&
             (other_name = quadlet_other_name(unit->extra->activated->name, i, &room));
             i++)
                service = cluster_find_unit(cluster, other_name);
        if (!service || service == unit || !fit_is_placeable(service) ||
            !activator_follows(unit->name, unit->requirements, service->name,
                               service->requirements))
                return NULL;
        return fit_moves_reach(cluster, unit, service) ? NULL : service;
}

static const ClusterUnit *followed_service(const ClusterUnit *unit) {
        const ListNode *first = list_first(&unit->extra->follows);

        if (!first || unit->requirements->machine_of.n_items > 0)
                return NULL;
        return container_of(first, ClusterLink, companion_node)->peer;
}

/* Both must also be in the same move, or in none: a move that is undone must not drag the other. */
static bool are_together(const ClusterUnit *a, const ClusterUnit *b) {
        return machine_of(a) && machine_of(a) == machine_of(b) &&
               streq_optional(cluster_placement(a)->from, cluster_placement(b)->from);
}

static int update_activator(Cluster *cluster, ClusterUnit *unit) {
        const ClusterUnit *followed;
        ClusterUnit *service;

        /* Keep is_paired until the unit's file arrives: it may record that the service has moved. */
        if (!unit->requirements)
                return 0;

        followed = followed_service(unit);
        service = service_of(cluster, unit);
        unit->is_paired = service &&
                          (unit->is_paired || unit->is_pending || are_together(unit, service));
        if (followed == (unit->is_paired ? service : NULL))
                return 0;
        if (followed) {
                cluster_unlink_peers(cluster, unit);
                cluster_mark_dirty(cluster, unit);
                cluster->has_new_chains = true;
        }
        return unit->is_paired ? cluster_link_peer(cluster, unit, service) : 0;
}

int pair_update(Cluster *cluster, ClusterUnit *unit) {
        const List *activators = activators_of(cluster, unit);
        int r = unit->extra->activated ? update_activator(cluster, unit) : 0;

        FOREACH_IN_LIST (ClusterUnitExtra, activator, activators, activator_node)
                r = r ?: update_activator(cluster, activator->unit);
        return r;
}

void pair_mark_activators(Cluster *cluster, const ClusterUnit *unit) {
        const List *activators = activators_of(cluster, unit);

        FOREACH_IN_LIST (ClusterUnitExtra, activator, activators, activator_node) {
                activator->unit->is_paired = true;
                cluster_mark_dirty(cluster, activator->unit);
        }
}

ClusterMachine *pair_machine(Cluster *cluster, const ClusterUnit *unit) {
        const List *activators = activators_of(cluster, unit);
        const ClusterUnit *partner = service_of(cluster, unit);

        if (partner)
                return machine_of(partner);
        FOREACH_IN_LIST (const ClusterUnitExtra, activator, activators, activator_node) {
                const ClusterUnit *other = activator->unit;

                if ((!partner || strcmp(other->name, partner->name) < 0) && machine_of(other) &&
                    service_of(cluster, other) == unit)
                        partner = other;
        }
        return partner ? machine_of(partner) : NULL;
}

static bool has_socket(const Cluster *cluster, const ClusterUnit *unit,
                       const ClusterMachine *machine) {
        const List *activators = activators_of(cluster, unit);

        FOREACH_IN_LIST (const ClusterUnitExtra, activator, activators, activator_node)
                if (streq(strrchr(activator->unit->name, '.'), ".socket") &&
                    activator->unit->record.desired == JOB_STATE_LAUNCHED &&
                    fit_is_on(activator->unit, machine))
                        return true;
        return false;
}

bool pair_can_try(const Cluster *cluster, const ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;

        return assignment->wanted.desired == JOB_STATE_LOADED && fit_is_placeable(unit) &&
               !unit->file->runs_once && !unit->file->refuses_start &&
               has_socket(cluster, unit, assignment->machine);
}

int pair_try_idle(const Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *returned) {
        ClusterAssignment *successor = cluster_present_assignment(unit);

        if (!successor || successor->machine == returned || !pair_can_try(cluster, successor))
                return 0;
        if (cluster_edit_assignment(successor) < 0)
                return -ENOMEM;
        successor->wanted.starts_once = true;
        return 0;
}

bool pair_separate(Cluster *cluster, ClusterUnit *unit) {
        const ClusterUnit *service = followed_service(unit);
        const ClusterMachine *machine = service ? machine_of(service) : NULL;

        if (!machine || !machine->is_present ||
            !(metadata_unmet_key(&machine->merged, unit->requirements) ||
              fit_excludes_itself(unit, machine)))
                return false;
        unit->is_paired = false;
        cluster_unlink_peers(cluster, unit);
        return true;
}
