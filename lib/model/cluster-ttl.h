/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster's TTL is the lease time of all machines with agent_ttl=auto. It grows with the cluster,
 * so that the store has fewer renewals to answer, and may stall longer before leases expire.
 *
 *            more than 200 machines         more than 1,000
 *   15 s  <-------------------------> 30 s <----------------> 60 s
 *                160 or fewer                 800 or fewer
 *
 * There are few steps, because each change makes every machine write all its states again. */

#include <stddef.h>
#include <stdint.h>

enum {
        CLUSTER_TTL_MIN_S = 15,           /* the TTL of a small cluster */
        CLUSTER_TTL_MAX_S = 60,           /* the TTL of the largest clusters */
        CLUSTER_TTL_SMALL_MACHINES = 200, /* above this many machines, the TTL grows */
};

/* The TTL for a cluster of `n_machines` that has `ttl_s` now. `n_small` is CLUSTER_TTL_SMALL_MACHINES,
 * except in tests; the other limits are proportional to it. */
uint32_t cluster_ttl_decide(size_t n_machines, uint32_t ttl_s, size_t n_small);

/* Can this be the cluster's TTL? A later version may have other steps within the same range. */
bool cluster_ttl_is_valid(uint64_t ttl_s);
