/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the machines that are about to vanish, so that they get no units.
 *
 * When a rack loses power, its leases end one by one. With each machine that vanishes the rack has
 * fewer instances, so Spread would move them to the next dead machine of it, again and again. In a
 * small cluster that costs a few writes; in a large one it delays the moves that matter. So when
 * several machines of a large cluster are missing, the leader probes every lease once, and marks the
 * overdue machines in its view until their leases must have ended.
 */

#include "engine/failure/lease-probe.h"
#include "engine/failure/missing-machines.h"
#include "engine/view/cluster.h"

/* Embed it, zero it, and set the members above the gap, which are borrowed. */
typedef struct LeaseScan {
        const Term *term;
        Cluster *cluster;
        const MissingSet *missing_set;

        LeaseProbe probe;        /* the probe in flight */
        LoopDeferred next_probe; /* a probe cannot begin in its own callback */
        LoopTimer expiry;        /* of the marks; no other scan begins before */
        StrList machines;        /* IDs */
        size_t n_done;           /* of these; the probe in flight is about the next ones */
} LeaseScan;

/* A machine has vanished, and the missing set knows it. Begins a scan if one is worthwhile. If that
 * fails, fewer machines are marked. */
void scan_on_loss(LeaseScan *scan);

/* End the scan, if there is one, and remove its marks. */
void scan_stop(LeaseScan *scan);
