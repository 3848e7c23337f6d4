/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/schedule/switched-data.h"

#include "engine/view/data-affinity.h"

bool switched_data_has_left(const ClusterAssignment *assignment) {
        const char *home = affinity_switched_home(assignment->unit);

        return home && !streq(home, assignment->machine->id);
}

ClusterMachine *switched_data_target(Cluster *cluster, const ClusterAssignment *assignment,
                                     Group *ret_group) {
        ClusterMachine *machine = cluster_find_machine(cluster,
                                                       affinity_switched_home(assignment->unit));

        group_gather(ret_group, cluster, assignment);
        return machine && !ret_group->why_broken && group_fits(ret_group, cluster, machine)
                       ? machine
                       : NULL;
}
