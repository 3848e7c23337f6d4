/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/gone.h"

#include <syslog.h>

#include "engine/cluster-wishes.h"
#include "lib/base/log.h"
#include "lib/unit/exclusive.h"

static void unwant_globals(Cluster *cluster, ClusterMachine *machine) {
        ListNode *node = list_first(&machine->rows);
        LogSubject subject = { .machine = machine->id };
        size_t n_rows = 0;

        while (node) {
                ClusterRow *row = container_of(node, ClusterRow, machine_node);

                node = list_next(&machine->rows, node);
                if (!row->is_wanted || !row->unit->requirements || !row->unit->requirements->global)
                        continue;
                cluster_unwant_row(cluster, row);
                n_rows++;
        }
        if (n_rows > 0)
                log_about(LOG_NOTICE, &subject,
                          "Machine %.8s has been away for an hour: its %zu global units are no "
                          "longer scheduled to it",
                          machine->id, n_rows);
}

void gone_look(Roll *roll, Cluster *cluster, uint64_t now_us) {
        for (HashNode *node = hash_map_first(&cluster->machines); node;
             node = hash_map_next(&cluster->machines, node)) {
                ClusterMachine *machine = container_of(node, ClusterMachine, node);

                if (!machine->has_record && !machine->is_retained && machine->n_rows > 0 &&
                    now_us - roll_absent_since_us(roll, machine->id, now_us) >= GONE_AFTER_US)
                        unwant_globals(cluster, machine);
        }
        /* By then no hold waits for them either. */
        roll_drop_gone(roll, GONE_AFTER_US + (uint64_t)EXCLUSIVE_STOP_MAX_S * US_PER_S, now_us);
}
