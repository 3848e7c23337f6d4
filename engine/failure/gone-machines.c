/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/failure/gone-machines.h"

#include <syslog.h>

#include "engine/view/cluster-wanted.h"
#include "lib/base/log.h"
#include "lib/unit/options/exclusive.h"

static void unwant_globals(Cluster *cluster, ClusterMachine *machine) {
        LogSubject subject = { .machine = machine->id };
        size_t n_assignments = 0;

        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &machine->assignments, machine_node) {
                if (!assignment->is_wanted || !cluster_unit_is_global(assignment->unit))
                        continue;
                cluster_unwant_assignment(cluster, assignment);
                n_assignments++;
        }
        if (n_assignments > 0)
                log_about(
                        LOG_NOTICE, &subject,
                        "Machine %s has been away for an hour: its %zu global units are no longer scheduled to it",
                        cluster_machine_name(machine).text, n_assignments);
}

void gone_machines_scan(MissingSet *missing_set, Cluster *cluster, uint64_t now_us) {
        FOREACH_IN_MAP (ClusterMachine, machine, &cluster->machines, node)
                if (!machine->has_record && !machine->is_retained && machine->n_assignments > 0 &&
                    now_us - missing_absent_since_us(missing_set, machine->id, now_us) >=
                            GONE_AFTER_US)
                        unwant_globals(cluster, machine);
        /* By then no lock waits for them either. */
        missing_drop_gone(missing_set, GONE_AFTER_US + (uint64_t)EXCLUSIVE_STOP_MAX_S * US_PER_S,
                          now_us);
}
