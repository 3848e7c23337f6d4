/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Asks other machines, all at once, whether they have an authority, and of which epoch. */

#include "lib/base/address.h"
#include "lib/base/macro.h"

enum { PEERS_MAX = 512 }; /* each takes a descriptor */

/* What has come of the question. */
typedef enum PeerAnswer {
        PEER_SILENT,
        PEER_CLOSED, /* the machine is up, and nothing listens */
        PEER_OPEN,   /* something listens */
} PeerAnswer;

/* A port of a machine. */
typedef struct Peer {
        char host[ADDRESS_BYTES];
        uint16_t port; /* only PKI_PORT is asked; others are merely connected to */
        PeerAnswer answer;
        uint64_t epoch;       /* 0 unless an authority with the pinned key has told one */
        bool is_same_machine; /* that authority has the ID `machine`, and `host` on an interface */
} Peer;

/* A list of them; zeroed is empty. */
typedef struct Peers {
        Peer items[PEERS_MAX];
        size_t n_items;
        const char *machine; /* borrowed; or NULL */
} Peers;

/* Add one, unless the list has it or is full, or `host` is NULL or no address that others can reach. */
void peers_add(Peers *peers, const char *host, uint16_t port);

/* Ask them, for a few seconds at most. `pin` is that of the machines' authority; with NULL, no epoch is
 * asked for. Returns 0 or -ENOMEM. */
int peers_ask(Peers *peers, const char *pin);

/* The one with the highest epoch, or NULL if none has told one. */
const Peer *peers_latest(const Peers *peers);
