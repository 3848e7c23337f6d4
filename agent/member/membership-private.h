/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The membership object, shared by membership.c (lease and decisions) and membership-record.c (what the
 * store says about this machine and about itself). */

#include "agent/member/identity-change.h"
#include "agent/member/membership-plan.h"
#include "agent/member/membership.h"
#include "lib/registry/follow.h"
#include "lib/registry/lease.h"
#include "lib/registry/write.h"

enum {
        /* Leases to remember: each TTL change creates a lease, and the record moves to it later. */
        MEMBERSHIP_LEASES = 4,
};

/* What we know of the records that concern us: ours, and those about the store itself. */
typedef enum MembershipView {
        MEMBERSHIP_VIEW_OPEN,     /* they are being read, so nothing is decided */
        MEMBERSHIP_VIEW_COMPLETE, /* they have been read, and are up to date */
        MEMBERSHIP_VIEW_SET_BACK, /* the store was emptied or restored: we stay out */
} MembershipView;

struct Membership {
        Registry *registry;     /* borrowed */
        Loop *loop;             /* borrowed */
        const char *machine;    /* owned */
        const char *lease_path; /* owned, or NULL */
        MachineRecord record;
        char *json; /* owned: `record` as JSON, without the TTL, which depends on the lease */
        MembershipListener listener;
        Lease lease;
        RegistryFollow follow; /* our record */
        RegistryWrite write;
        LoopTimer retry;
        Claim claim; /* our claim to the ID, if its record is on an unknown lease */
        IdentityChange identity_change; /* if an earlier run had another ID or cluster */
        StoreRequest revoke;            /* revokes the lease */
        LoopDeferred leaving;           /* calls `left` if there is no lease to revoke */
        /* The last leases we held, newest first; at startup, the lease of an earlier run. */
        int64_t leases[MEMBERSHIP_LEASES];
        void (*left)(void *userdata);
        void *left_userdata;
        int64_t revision;     /* of the record in the store; 0 = none */
        int64_t seen;         /* revision at which the record, or its absence, was last seen */
        int64_t record_lease; /* lease the record is on */
        char *why_closed;     /* owned: why the store is closed, or NULL */
        MachineRecord other;  /* the record in the store, if it is not ours */
        char *other_name;     /* `other` as text for people, or NULL */
        unsigned n_defences;  /* times we put our record back since the last renewal */
        MembershipState state;
        int64_t up_lease;        /* the lease that we are, or last were, registered on */
        uint64_t valid_until_us; /* up_lease cannot expire before this time */
        int64_t sent_lease;      /* the lease that the write in flight registers us on */
        int64_t logged_revision; /* revision of the other machine's record when last logged */
        unsigned logged_causes;  /* logged causes why we have no lease: a bit per STORE_E_*, the
                                    lowest for errors; 0 = the lease is held and renewed */
        /* Versions of our record, which begin with 1: the current one, that of the write in flight,
         * and that in the store (0 = it has other content). */
        unsigned version;
        unsigned sent_version;
        unsigned stored_version;
        uint32_t configured_ttl_s; /* agent_ttl; 0 = the cluster's */
        uint32_t listed_ttl_s; /* the cluster's TTL, as last listed; 0 = the leader named none */
        uint32_t up_ttl_s;     /* the TTL granted to up_lease */
        uint32_t next_ttl_s;   /* the TTL that we move to at `move_us`; 0 = no move is planned */
        uint64_t move_us;
        MembershipView view;
        unsigned listed; /* kinds of records seen since the last list began: a bit per RecordKind */
};

/* Callbacks of the watched records: ours, `closed`, `origin` and the leader's. */
extern const RegistryFollowFns membership_follow_fns;

/* Is the machine registered, on whichever lease? */
static inline bool membership_is_member(const Membership *membership) {
        return membership->state == MEMBERSHIP_MEMBER || membership->state == MEMBERSHIP_MOVING;
}

/* Read the records again before anything else is decided. */
void membership_read_again(Membership *membership);

/* Compare the actual state with the desired one, and start at most one write. */
void membership_reconsider(Membership *membership);

/* This machine is no longer a member; log `why` and notify the listener. */
void membership_drop(Membership *membership, const char *why);

/* While we hold no lease, set the TTL of the next one, as soon as that is known. */
void membership_prepare_grant(Membership *membership);

/* Where is the record of our ID, as far as we know? */
MembershipPlace membership_place(const Membership *membership);
