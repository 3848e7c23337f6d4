/* SPDX-License-Identifier: Apache-2.0 */

/* The membership: which TTL its lease is to have, and when it moves to such a lease.
 *
 * A new lease has the right TTL from the start, so none is requested before the leader's record has been
 * read. A member moves at once if its configuration changes. If the cluster's TTL changes, each member
 * waits for a random time first, since a move writes all its states again. It then moves right after a
 * renewal: the store has just answered, and the old lease has all its time left for the move.
 */

#include <syslog.h>

#include "agent/member/membership-private.h"
#include "lib/base/log.h"
#include "lib/model/cluster-ttl.h"

enum {
        /* Machines move to a longer lease within that lease's TTL. A shorter one is not urgent, and a
         * daemon that was restarted while nobody led must have time to hear of the cluster's TTL. */
        SHORTER_DELAY_US = 180 * US_PER_S,
        SHORTER_SPREAD_US = 300 * US_PER_S,
};

static uint32_t wanted_ttl_s(const Membership *membership) {
        const MembershipListener *listener = &membership->listener;
        uint32_t ttl_s = membership->configured_ttl_s;

        if (ttl_s == 0 && listener->cluster_ttl_s)
                ttl_s = listener->cluster_ttl_s(listener->userdata);
        return ttl_s ?: membership->listed_ttl_s ?: CLUSTER_TTL_MIN_S;
}

void membership_change_ttl(Membership *membership) {
        const uint32_t ttl_s = wanted_ttl_s(membership);

        membership->next_ttl_s = 0;
        if (membership->lease.wanted_ttl_s == ttl_s)
                return;
        if (membership->state == MEMBERSHIP_MEMBER)
                membership->state = MEMBERSHIP_MOVING;
        lease_set_ttl(&membership->lease, ttl_s);
}

void membership_prepare_grant(Membership *membership) {
        if (!membership->lease.is_proven &&
            (membership->view != MEMBERSHIP_VIEW_OPEN || membership->lease.wanted_ttl_s > 0))
                membership_change_ttl(membership);
}

static uint64_t move_delay_us(const Membership *membership, uint32_t ttl_s) {
        const int64_t held_s = membership->lease.wanted_ttl_s;
        Env *env = loop_env(membership->loop);

        /* An earlier run had another agent_ttl. */
        if (membership->configured_ttl_s > 0 || !cluster_ttl_is_valid((uint64_t)held_s))
                return 0;
        return ttl_s > held_s ? env_random_below(env, (uint64_t)ttl_s * US_PER_S)
                              : SHORTER_DELAY_US + env_random_below(env, SHORTER_SPREAD_US);
}

void membership_follow_ttl(Membership *membership) {
        const uint64_t now_us = loop_now_us(membership->loop);
        const uint32_t ttl_s = wanted_ttl_s(membership);

        if (ttl_s == membership->lease.wanted_ttl_s || membership->state != MEMBERSHIP_MEMBER ||
            membership->why_closed || membership->record.is_leaving) {
                membership->next_ttl_s = 0;
                return;
        }
        if (ttl_s != membership->next_ttl_s) {
                membership->next_ttl_s = ttl_s;
                membership->move_us = now_us + move_delay_us(membership, ttl_s);
        }
        if (now_us >= membership->move_us && membership->view == MEMBERSHIP_VIEW_COMPLETE)
                membership_change_ttl(membership);
}

void membership_delay_move(Membership *membership) {
        if (membership->move_us <= loop_now_us(membership->loop))
                membership->next_ttl_s = 0;
}

void membership_note_ttl(Membership *membership) {
        const int64_t before_s = membership->up_ttl_s ?: CLUSTER_TTL_MIN_S;

        membership->up_ttl_s = (uint32_t)membership->lease.ttl_s;
        if (membership->configured_ttl_s == 0 && membership->up_ttl_s != before_s)
                log_line(
                        LOG_INFO,
                        "This machine counts as lost after %u s without a heartbeat (agent_ttl=auto)",
                        membership->up_ttl_s);
}

uint64_t membership_ttl_us(const Membership *membership) {
        return (uint64_t)(membership->up_ttl_s ?: wanted_ttl_s(membership)) * US_PER_S;
}

uint64_t membership_longest_ttl_us(const Membership *membership) {
        const uint32_t ttl_s = wanted_ttl_s(membership);

        return (uint64_t)(ttl_s > membership->up_ttl_s ? ttl_s : membership->up_ttl_s) * US_PER_S;
}
