/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a machine takes over from the network's records, and what it writes. Pure functions.
 *
 * Of two versions of a record, the later one wins, wherever it is: in the store, or in the plan that
 * the machine has kept. So a restore of the store neither turns the network off, nor takes a number
 * away, nor lets a removed machine in again.
 *
 * A number is the key of its record, so no two machines can have the same. */

#include "lib/model/record/record.h"

/* The records as the store has them. Zeroed, it is empty. */
typedef struct StoredNetwork {
        NetworkRecord network; /* zeroed if it is missing or damaged */
        int64_t revision;      /* of its last change; 0 = it is missing */
        struct {
                PeerRecord *record; /* owned; NULL if it is missing or damaged */
                int64_t revision;
        } peers[NETWORK_MACHINES_MAX + 1]; /* by number */
} StoredNetwork;

/* Note a record of either kind, or its deletion. Returns 0 or -ENOMEM. */
[[nodiscard]] int stored_network_take(StoredNetwork *stored, const Record *record);

/* Free everything; it is empty afterwards. */
void stored_network_done(StoredNetwork *stored);

/* Copy into the plan what is later in the store. Returns 1 if that has changed it, 0, or -ENOMEM. */
[[nodiscard]] int network_merge(NetworkPlan *plan, const StoredNetwork *stored);

/* Is the plan's `network` later than the store's? Then it is to be written before any peer. */
bool network_is_lost(const NetworkPlan *plan, const StoredNetwork *stored);

/* Is this peer of the plan later than the store's? */
bool network_peer_is_lost(const PeerRecord *peer, const StoredNetwork *stored);

/* What a machine says of itself. Everything is borrowed, and may be NULL. */
typedef struct NetworkSelf {
        const char *hostname;
        const TunnelRecord *report; /* without one, its entry keeps what an earlier one has said */
        /* It may take its address back from another peer. Two machines that both have the address must
         * not do that in turns. */
        bool may_outbid;
} NetworkSelf;

/* The result of network_next_own(). */
typedef enum NetworkOwn {
        NETWORK_OWN_CURRENT,
        NETWORK_OWN_WRITE,
        NETWORK_OWN_NO_NUMBER, /* all are taken */
} NetworkOwn;

/* Find the next write that this machine's own entry needs, in a merged plan of which nothing is lost.
 * With NETWORK_OWN_WRITE, `ret_peer` is set, and borrows from the arguments. */
NetworkOwn network_next_own(const NetworkPlan *plan, const NetworkSelf *self, uint64_t now_s,
                            PeerRecord *ret_peer);
