/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The members of the replicated store, as GET members shows them (docs/reference/api.md), and the rule
 * for when a member may be restarted or removed. Pure. */

#include "lib/base/diag.h"
#include "lib/model/json/schema.h"
#include "lib/model/record/cluster.h"

/* The result of asking a member for its status. */
typedef enum QuorumHealth {
        QUORUM_DOWN,    /* it has not answered */
        QUORUM_BEHIND,  /* it lacks the latest change; a learner is always in this state */
        QUORUM_HEALTHY, /* it has caught up with the leader */
        _QUORUM_HEALTH_MAX,
} QuorumHealth;

/* Why a member may go down at any moment, however healthy it is. */
typedef enum QuorumAbsence {
        QUORUM_STAYS,
        QUORUM_REBOOTS,    /* its reboot is due, or in progress */
        QUORUM_STOPS,      /* its fleetd leaves the cluster, perhaps for a shutdown */
        QUORUM_MAINTAINED, /* it is being restarted or defragmented */
        QUORUM_REMOVED,    /* it is being removed from the store */
        _QUORUM_ABSENCE_MAX,
} QuorumAbsence;

/* One member. Strings are owned, and may be NULL. */
typedef struct QuorumMember {
        const char *machine; /* ID; NULL if it has never started */
        const char *hostname;
        const char *url;
        const char *version; /* of etcd, unless it is down */
        QuorumHealth health;
        QuorumAbsence absence;
        bool is_learner;
        bool is_leader;
} QuorumMember;

/* All members that etcd lists; none unless fleet runs a replicated store. */
typedef struct Quorum {
        QuorumMember *members; /* owned array */
        size_t n_members;
} Quorum;
DECLARE_ENTITY(Quorum, quorum)

/* What the caller wants to do to a member. */
typedef enum QuorumAction {
        QUORUM_RESTART, /* it goes down for a while, and keeps its vote */
        QUORUM_REMOVE,
} QuorumAction;

/* Whether the action would leave the store a majority of its members. */
typedef enum QuorumVerdict {
        QUORUM_SAFE,
        QUORUM_LATER,   /* not yet: other members must come back or catch up first */
        QUORUM_DAMAGED, /* no: other members are down for no known reason */
        QUORUM_TOO_FEW, /* no, not even if all other members were healthy */
} QuorumVerdict;

/* The member on this machine, or NULL. */
const QuorumMember *quorum_find(const Quorum *quorum, const char *machine);

/* Has etcd dropped this machine, although the record `cluster` still lists it and `fleetctl remove` was
 * not run? That happens when the survivor of a lost quorum is forced to become a new cluster. */
static inline bool quorum_has_dropped(const Quorum *quorum, const ClusterRecord *cluster,
                                      const char *machine) {
        return quorum->n_members > 0 && !quorum_find(quorum, machine) &&
               cluster_record_member(cluster, machine) && !strlist_has(&cluster->removed, machine);
}

/* The member's host name, or else its machine ID or URL. Borrowed; never NULL. */
const char *quorum_member_name(const QuorumMember *member);

/* What is wrong with the member: "is down", "is rebooting"...; NULL if nothing is. Static. */
const char *quorum_member_trouble(const QuorumMember *member);

/* May `action` be done to the machine now? It is always safe for a non-member. Any other verdict sets a
 * message in `diag` (may be NULL) that calls the machine "it" and says what to do. */
QuorumVerdict quorum_decide(const Quorum *quorum, const char *machine, QuorumAction action,
                            Diag *diag);
