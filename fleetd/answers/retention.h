/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides whether an endpoint whose record is gone stays in DNS. Pure.
 *
 * A record goes when its machine withdraws it, or when the machine's lease ends. The second proves
 * little: the store or the network may have failed, while the unit still serves. */

#include <stdbool.h>
#include <stdint.h>

/* What the store says about the endpoint's machine. */
typedef enum Presence {
        PRESENCE_UNKNOWN,    /* it was not read since the endpoint's record went */
        PRESENCE_SAME_LEASE, /* it has the lease that the record was on: it withdrew the endpoint */
        PRESENCE_NEW_LEASE,  /* it was lost and is back; it may be about to announce it again */
        PRESENCE_ABSENT,
} Presence;

/* What the eviction pause says about that machine. */
typedef enum PauseVerdict {
        PAUSE_VERDICT_UNKNOWN,
        PAUSE_VERDICT_NONE,
        PAUSE_VERDICT_RETAINED,
} PauseVerdict;

/* What the decision depends on. Times are env_now_us(). */
typedef struct RetentionCase {
        Presence presence;
        PauseVerdict pause;
        bool is_unassigned; /* the leader has taken the unit from the machine */
        bool is_store_away;
        uint64_t back_us; /* when the store last returned; 0 = it was never away */
        uint64_t lost_us; /* when the record went; or later, when the machine was last retained */
        uint64_t ttl_us;  /* agent_ttl */
        bool is_replaced; /* it is unassigned, and another machine announces the unit */
} RetentionCase;

/* Until when the endpoint stays, unless the case changes: 0 = it goes at once, UINT64_MAX = without a
 * limit. */
uint64_t retention_until_us(const RetentionCase *c);
