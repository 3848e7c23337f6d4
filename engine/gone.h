/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Removes the rows of global units on machines that are gone for good. Such a row stays while its
 * machine may come back, so that a reboot causes no writes. After GONE_AFTER_US without the machine
 * the row is removed; nothing else would ever do that where machines are created and thrown away.
 * If the machine does come back, it gets new rows, and its agent waits for them (agent/handover.c).
 *
 * A new leader starts counting again (engine/roll.h).
 */

#include "engine/cluster.h"
#include "engine/roll.h"

/* Far longer than a reboot, or than a repair that somebody waits for. A macro because an enum has
 * only 32 bits. */
#define GONE_AFTER_US (UINT64_C(3600) * US_PER_S)

/* Stop wanting the rows of global units on machines that have been away for too long, unless they are
 * retained. Other units that fit nowhere else keep their rows. `now_us` is the leader's clock
 * (loop_now_us()). Call it while the view is complete. */
void gone_look(Roll *roll, Cluster *cluster, uint64_t now_us);
