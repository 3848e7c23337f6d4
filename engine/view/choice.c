/* SPDX-License-Identifier: Apache-2.0 */

/* The words are made when the placement is committed, from the view, so that planning keeps nothing for
 * them. They name the rule that decided (engine/schedule/ranking.h), and no machine. */

#include "engine/view/choice.h"

#include <stdio.h>

/* Why it has left the machine before; empty if it had none. */
static const char *cause_of(const Cluster *cluster, const ClusterUnit *unit) {
        const ClusterMachine *before;

        if (!unit->stored.machine)
                return "";

        before = cluster_find_machine(cluster, unit->stored.machine);
        if (before && before->is_leaving)
                return "its machine left the cluster; ";
        if (!before || !before->is_present)
                return "its machine was lost; ";
        if (before->is_drained)
                return "its machine was drained; ";
        if (streq_optional(unit->wanted->from, before->id))
                return "the cluster was rebalanced; ";
        if (refusals_get(&before->refused, unit->name, unit->record.generation))
                return "its machine refused it; ";
        if (list_node_is_linked(&before->unhealthy_node))
                return "its machine was unhealthy; ";
        return "it no longer fitted on its machine; ";
}

static const char *rule_of(const Cluster *cluster, const ClusterUnit *unit) {
        const ClusterMachine *machine = cluster_find_machine(cluster, unit->wanted->machine);
        const Requirements *requirements = unit->requirements;

        if (machine && refusals_get(&machine->found, unit->name, unit->record.generation))
                return "it was running there already";
        if (requirements && requirements->machine_id)
                return "MachineID= names this machine";
        if (streq_optional(unit->stored.home, unit->wanted->machine))
                return "its data is there";
        if (machine && list_node_is_linked(&machine->unhealthy_node))
                return "no healthy machine fitted";
        if (!list_is_empty(&unit->extra->companions) || !list_is_empty(&unit->extra->activators))
                return "it fits there together with the units that must run beside it";
        if (requirements && unit->family && requirements->spread.n_items > 0)
                return "fewest instances by Spread= of the machines that fit";
        return unit->family ? "fewest instances of the machines that fit"
                            : "fewest units of the machines that fit";
}

const char *choice_describe(const Cluster *cluster, const ClusterUnit *unit,
                            char text[static CHOICE_TEXT_BYTES]) {
        const ListNode *link = list_first(&unit->extra->follows);
        const char *peer = link ? container_of(link, const ClusterLink, companion_node)->peer->name
                                : NULL;

        if (unit->wanted->is_return)
                return "it did not come up on the other machine, and went back";
        (void)snprintf(text, CHOICE_TEXT_BYTES, "%s%s%s", cause_of(cluster, unit),
                       peer ? "it follows " : "", peer ?: rule_of(cluster, unit));
        return text;
}
