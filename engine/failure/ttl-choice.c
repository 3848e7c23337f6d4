/* SPDX-License-Identifier: Apache-2.0 */

#include <sys/param.h>

#include "engine/failure/missing-machines.h"
#include "lib/base/log.h"
#include "lib/model/cluster-ttl.h"

/* A daemon that started while there was no leader has not seen the cluster's TTL, so it takes the
 * longest TTL in the machines' records. That value may be left from an earlier agent_ttl setting, so it
 * is limited to what suits the cluster's size. */
static uint32_t found_ttl_s(const TtlChoice *choice, const MissingSet *missing_set,
                            size_t n_known) {
        const uint32_t longest_s = missing_set->longest_auto_ttl_s;
        const uint32_t most_s = cluster_ttl_decide(n_known, CLUSTER_TTL_MAX_S, choice->n_small);

        return longest_s < CLUSTER_TTL_MIN_S ? CLUSTER_TTL_MIN_S : MIN(longest_s, most_s);
}

uint32_t ttl_choose(TtlChoice *choice, const MissingSet *missing_set, uint32_t ttl_s,
                    uint64_t now_us) {
        /* After a power cut of all machines, only the eviction pause shows how many will return. */
        const size_t n_expected = missing_set->n_present +
                                  (missing_set->is_retaining ? missing_set->n_missing : 0);
        const size_t n_known = missing_set->machines.n_nodes + missing_set->gone.n_nodes;
        const uint32_t present_s = ttl_s ?: found_ttl_s(choice, missing_set, n_known);
        const uint32_t kept_s = cluster_ttl_decide(n_known, present_s, choice->n_small);
        uint32_t next_s = cluster_ttl_decide(n_expected, present_s, choice->n_small);

        if (kept_s >= present_s || missing_set->is_retaining)
                choice->shrink_us = 0;
        else if (choice->shrink_us == 0)
                choice->shrink_us = now_us + TTL_SHRINK_US;
        if (next_s < present_s)
                next_s = choice->shrink_us > 0 && now_us >= choice->shrink_us ? kept_s : present_s;
        if (next_s == present_s)
                return present_s > CLUSTER_TTL_MIN_S ? present_s : ttl_s;

        if (next_s != choice->logged_s)
                log_line(
                        LOG_NOTICE,
                        "The cluster has %zu machines: those with agent_ttl=auto move to leases of %u s",
                        n_expected, next_s);
        choice->logged_s = next_s;
        return next_s;
}
