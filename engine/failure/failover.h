/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Updates the view according to how long a machine has been away.
 *
 * Just after a machine is lost, those of its units that are being updated wait for the outcome of
 * the update before they move (cluster_awaits_update()), because the new content may be what cut
 * the machine off.
 *
 * The assignments of its global units stay while it may come back, so that a reboot causes no writes.
 * After GONE_AFTER_US they are removed; nothing else would ever do that where machines are created and
 * thrown away. If the machine does come back, it gets new assignments, and its agent waits for them
 * (agent/moves/handover.c). */

#include "engine/failure/missing-machines.h"
#include "engine/view/cluster.h"
#include "lib/loop/loop.h"

/* Far longer than a reboot, or than a repair that somebody waits for. A macro because an enum has
 * only 32 bits. */
#define GONE_AFTER_US (UINT64_C(3600) * US_PER_S)

/* Embed it, and zero it. Clear the timer before it is freed. */
typedef struct Failover {
        LoopTimer timer; /* expires when the next lost machine's delay ends */
        bool is_due;     /* set it when a machine is lost, or the view is new */
} Failover;

/* How long a lost machine's units that are being updated wait, if a stored update is active. Its owner
 * may have been lost with the machine, so this leaves the leader time to take it over. */
constexpr uint64_t FAILOVER_TAKEOVER_WAIT_US = 30 * US_PER_S;

/* Bring ClusterMachine.is_just_lost up to date, if that is due. `has_updates` says whether a stored
 * update is active. Call it before planning. */
void failover_turn(Failover *failover, bool has_updates, Loop *loop, MissingSet *missing_set,
                   Cluster *cluster);

/* Stop wanting the assignments of global units on machines that have been away for too long, unless
 * they are retained. Other units that fit nowhere else keep their assignments. `now_us` is the
 * leader's clock (loop_now_us()). Call it while the view is complete. */
void gone_machines_scan(MissingSet *missing_set, Cluster *cluster, uint64_t now_us);
