/* SPDX-License-Identifier: Apache-2.0 */

/* The missing set knows since when a machine is absent, also after the view was read again. A new
 * leader counts from its election. */

#include "engine/failure/failover.h"

#include "engine/view/cluster-wanted.h"
#include "lib/base/log.h"
#include "lib/unit/options/exclusive.h"

static void on_delay_over(LoopTimer *timer) {
        container_of(timer, Failover, timer)->is_due = true;
}

void failover_turn(Failover *failover, bool has_updates, Loop *loop, MissingSet *missing_set,
                   Cluster *cluster) {
        const uint64_t wait_us = has_updates ? FAILOVER_TAKEOVER_WAIT_US : CLUSTER_UPDATE_WAIT_US;
        const uint64_t now_us = loop_now_us(loop);
        uint64_t next_us = UINT64_MAX;

        if (!failover->is_due)
                return;
        failover->is_due = false;

        FOREACH_IN_MAP (ClusterMachine, machine, &cluster->machines, node) {
                uint64_t until_us = 0;

                if (!machine->has_record && machine->n_assignments > 0)
                        until_us = missing_absent_since_us(missing_set, machine->id, now_us) +
                                   wait_us;
                cluster_set_just_lost(cluster, machine, until_us > now_us);
                if (until_us > now_us && until_us < next_us)
                        next_us = until_us;
        }

        failover->timer.fn = on_delay_over;
        if (next_us < UINT64_MAX)
                timer_set_at(loop, &failover->timer, next_us);
}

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
        /* Forget a gone machine only after the wait for its locks must have ended, too. */
        missing_drop_gone(missing_set, GONE_AFTER_US + (uint64_t)EXCLUSIVE_STOP_MAX_S * US_PER_S,
                          now_us);
}
