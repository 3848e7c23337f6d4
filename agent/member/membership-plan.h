/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides the next step of this machine's membership: a pure function of its lease, its record and its
 * claim to the ID. membership.c draws the states. */

#include "agent/member/claim.h"

/* Is this machine a member of the cluster? */
typedef enum MembershipState {
        MEMBERSHIP_OUT,
        MEMBERSHIP_MEMBER, /* registered on the lease that we hold */
        MEMBERSHIP_MOVING, /* registered on a lease that is being replaced */
        MEMBERSHIP_STOPPED,
} MembershipState;

/* Where is the record of our ID? */
typedef enum MembershipPlace {
        MEMBERSHIP_PLACE_NONE,    /* missing, or on no lease */
        MEMBERSHIP_PLACE_HELD,    /* on the lease that we hold */
        MEMBERSHIP_PLACE_LAST,    /* on the lease that we were last registered on */
        MEMBERSHIP_PLACE_EARLIER, /* on another earlier lease of ours */
        MEMBERSHIP_PLACE_UNKNOWN, /* on a lease that was never ours, as far as we know */
} MembershipPlace;

/* The next step. */
typedef enum MembershipStep {
        MEMBERSHIP_STEP_NONE,     /* none: it waits for an answer or a timer */
        MEMBERSHIP_STEP_DROP,     /* it is no longer a member */
        MEMBERSHIP_STEP_CLAIM,    /* ask whether another machine has the ID */
        MEMBERSHIP_STEP_COMPLAIN, /* another machine has it: stay out */
        MEMBERSHIP_STEP_REGISTER, /* write the record on the lease that we hold */
        MEMBERSHIP_STEP_JOIN,     /* the record is on the lease that we hold: it is a member */
} MembershipStep;

/* The input of a decision. */
typedef struct MembershipSituation {
        MembershipState state;
        MembershipPlace place;
        ClaimState claim;
        bool has_lease;   /* we hold a lease that the store has confirmed */
        bool is_replaced; /* that lease is not the one we were last registered on */
        bool is_shorter;  /* that lease may expire before the time last given to on_kept() */
        bool is_valid;    /* the time last given to on_kept() has not passed */
        bool is_known;    /* the records have been read and are up to date */
        bool is_stored;   /* the record in the store has the content that it should have */
        bool is_full;     /* the store is known to refuse writes for lack of space */
        bool must_wait;   /* the store is closed, or an answer or a timer is outstanding */
} MembershipSituation;

/* Decide on the next step. */
MembershipStep membership_plan(const MembershipSituation *situation);
