/* SPDX-License-Identifier: Apache-2.0 */

/* The membership's decisions. No state, no I/O: each step, and each event, creates a new situation,
 * which is then decided on. */

#include "agent/member/membership-plan.h"

static bool is_member(const MembershipSituation *situation) {
        return situation->state == MEMBERSHIP_MEMBER || situation->state == MEMBERSHIP_MOVING;
}

/* Is a member still registered, on the lease that we hold or on the one that it replaces? */
static bool is_still_member(const MembershipSituation *situation) {
        if (!situation->has_lease ||
            (situation->is_replaced && situation->state != MEMBERSHIP_MOVING))
                return false;
        if (!situation->is_known || situation->place == MEMBERSHIP_PLACE_HELD ||
            situation->place == MEMBERSHIP_PLACE_LAST)
                return true;

        /* The lease cannot have expired, so someone removed, moved or overwrote the record, and we
         * write it again. If the lease was revoked after all, the store refuses that write. */
        return situation->is_valid && situation->claim != CLAIM_REFUSED;
}

/* Could the new lease expire before the time that we gave on_kept() for the old one? That happens if
 * the TTL was reduced. The guard of Exclusive units relies on that time, even if this daemon dies, so
 * the record stays on the old lease until a renewal makes the new one last as long. */
static bool is_too_early(const MembershipSituation *situation) {
        return is_member(situation) && situation->place == MEMBERSHIP_PLACE_LAST &&
               situation->is_shorter;
}

MembershipStep membership_plan(const MembershipSituation *situation) {
        if (is_member(situation) && !is_still_member(situation))
                return MEMBERSHIP_STEP_DROP;
        if (!situation->has_lease || !situation->is_known || situation->must_wait ||
            is_too_early(situation))
                return MEMBERSHIP_STEP_NONE;

        if (situation->claim == CLAIM_REFUSED)
                return MEMBERSHIP_STEP_COMPLAIN;
        if (situation->claim == CLAIM_ASKING || situation->claim == CLAIM_QUERYING)
                return MEMBERSHIP_STEP_NONE;
        if (situation->claim == CLAIM_NONE && !is_member(situation) &&
            situation->place == MEMBERSHIP_PLACE_UNKNOWN)
                return MEMBERSHIP_STEP_CLAIM;
        /* Staying out for an outdated record would stop the Exclusive units. It is written later. */
        if (situation->place == MEMBERSHIP_PLACE_HELD && situation->is_full &&
            !is_member(situation))
                return MEMBERSHIP_STEP_JOIN;
        return situation->place == MEMBERSHIP_PLACE_HELD && situation->is_stored
                       ? MEMBERSHIP_STEP_JOIN
                       : MEMBERSHIP_STEP_REGISTER;
}
