/* SPDX-License-Identifier: Apache-2.0 */

/* The rule, in the order of its precedence. */

#include "fleetd/answers/retention.h"

#include "lib/base/env.h"

uint64_t retention_until_us(const RetentionCase *c) {
        const uint64_t settled_us = c->back_us > 0 ? c->back_us + 2 * c->ttl_us : 0;
        /* A lost machine's endpoints wait for the leader's record of an eviction pause. Leases are renewed
 * three times per TTL, so those of machines that fail together end within a third of it. The rest is
 * for a new leader, if the old one is among them. */
        const uint64_t grace_end_us = c->lost_us + c->ttl_us / 2 + 2 * (uint64_t)US_PER_S;

        if (c->presence == PRESENCE_SAME_LEASE)
                return 0;
        if (c->is_store_away || c->presence == PRESENCE_UNKNOWN)
                return UINT64_MAX;
        /* The leader has decided that this is no mass failure, so there is nothing to wait for. */
        if (c->is_unassigned)
                return c->is_replaced ? 0 : settled_us;
        if (c->pause != PAUSE_VERDICT_NONE)
                return UINT64_MAX;
        return grace_end_us > settled_us ? grace_end_us : settled_us;
}
