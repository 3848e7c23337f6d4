/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The members of the replicated store, as GET members shows them (docs/api.md), and the one rule by
 * which a member may be taken away. Pure. */

#include "lib/base/diag.h"
#include "lib/model/json/schema.h"
#include "lib/model/record/cluster.h"

/* How a member has answered. */
typedef enum QuorumHealth {
        QUORUM_DOWN,    /* not at all */
        QUORUM_BEHIND,  /* it cannot serve the latest change yet; a learner never does */
        QUORUM_HEALTHY, /* it has caught up with the leader */
        _QUORUM_HEALTH_MAX,
} QuorumHealth;

/* Why a member may go down at any moment, however healthy it is. */
typedef enum QuorumAbsence {
        QUORUM_STAYS,
        QUORUM_REBOOTS,    /* its reboot is due, or in progress */
        QUORUM_STOPS,      /* its fleetd leaves the cluster, perhaps for a shutdown */
        QUORUM_MAINTAINED, /* it is being restarted or defragmented */
        QUORUM_REMOVED,    /* it is being taken out */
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

/* What is to happen to a member. */
typedef enum QuorumAction {
        QUORUM_RESTART, /* it goes down for a while, and keeps its vote */
        QUORUM_REMOVE,
} QuorumAction;

/* Whether a majority would be left. */
typedef enum QuorumVerdict {
        QUORUM_SAFE,
        QUORUM_LATER,   /* once others are back, or have caught up */
        QUORUM_DAMAGED, /* not while others are down, for no known reason */
        QUORUM_TOO_FEW, /* not even if all others are healthy */
} QuorumVerdict;

/* The member on this machine, or NULL. */
const QuorumMember *quorum_find(const Quorum *quorum, const char *machine);

/* Is this member in the record `cluster`, although etcd has dropped it without `fleetctl remove`?
 * That happens when the survivor of a lost quorum was forced to become a new cluster. */
static inline bool quorum_has_dropped(const Quorum *quorum, const ClusterRecord *cluster,
                                      const char *machine) {
        return quorum->n_members > 0 && !quorum_find(quorum, machine) &&
               cluster_record_member(cluster, machine) && !strlist_has(&cluster->removed, machine);
}

/* Its host name, or else its machine ID or URL. Borrowed; never NULL. */
const char *quorum_member_name(const QuorumMember *member);

/* "is down", "is rebooting"...; NULL for a healthy member that stays. Static. */
const char *quorum_member_trouble(const QuorumMember *member);

/* May this happen to the machine now? It is safe for one that is not a member. Any other verdict comes
 * with a message, which may be NULL, that calls the machine "it" and says what to do. */
QuorumVerdict quorum_decide(const Quorum *quorum, const char *machine, QuorumAction action,
                            Diag *diag);
