/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Asks other machines in parallel for their authority's epoch, which rises with each restore. */

#include "lib/base/address.h"
#include "lib/base/macro.h"

enum { PEERS_MAX = 8192 }; /* former machines count too, so the list could grow for ever */

/* The result of connecting to a peer. */
typedef enum PeerAnswer {
        PEER_SILENT,
        PEER_CLOSED, /* the machine is up, and nothing listens */
        PEER_OPEN,   /* something listens */
} PeerAnswer;

/* A port of a machine. */
typedef struct Peer {
        char host[ADDRESS_BYTES];
        uint16_t port; /* only PKI_PORT is asked for the epoch; other ports get only a connect */
        PeerAnswer answer;
        uint64_t epoch;       /* 0 unless an authority with the pinned key has reported one */
        bool is_same_machine; /* the peer has the ID Peers.machine, and `host` on an interface */
} Peer;

/* A list of peers; zeroed is empty. */
typedef struct Peers {
        Peer *items; /* owned */
        size_t n_items;
        size_t n_left_out;   /* for lack of room or memory */
        const char *machine; /* borrowed: a machine ID for Peer.is_same_machine; or NULL */
} Peers;

/* Free the list. */
void peers_done(Peers *peers);

/* Add a peer, unless it is listed, or `host` is NULL or not a reachable address. */
void peers_add(Peers *peers, const char *host, uint16_t port);

/* Ask all peers, for a few seconds per 512 at most, and warn of those that were left out. `pin` is the
 * fingerprint of the machines' authority; if it is NULL, only connect, without asking for the epoch.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int peers_ask(Peers *peers, const char *pin);

/* The peer with the highest epoch, or NULL if none has reported one. */
const Peer *peers_latest(const Peers *peers);
