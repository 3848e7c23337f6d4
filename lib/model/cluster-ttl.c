/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/cluster-ttl.h"

enum { MACHINES_FACTOR = 5 /* ratio between the machine limits of successive steps */ };

static uint32_t step_of(size_t n_machines, size_t limit) {
        uint32_t ttl_s = CLUSTER_TTL_MIN_S;

        for (; ttl_s < CLUSTER_TTL_MAX_S && n_machines > limit; limit *= MACHINES_FACTOR)
                ttl_s *= 2;
        return ttl_s;
}

uint32_t cluster_ttl_decide(size_t n_machines, uint32_t ttl_s, size_t n_small) {
        const uint32_t least_s = step_of(n_machines, n_small);
        const uint32_t most_s = step_of(n_machines, n_small * 4 / 5);

        if (ttl_s < least_s)
                return least_s;
        return ttl_s > most_s ? most_s : ttl_s;
}

bool cluster_ttl_is_valid(uint64_t ttl_s) {
        return ttl_s >= CLUSTER_TTL_MIN_S && ttl_s <= CLUSTER_TTL_MAX_S;
}
