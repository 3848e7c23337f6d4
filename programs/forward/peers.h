/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides who may connect: the machines of the cluster. fleetd lists them in the answer for
 * ANSWER_ALL_MACHINES while the resolver is asked for that name, and keeps it over outages and boots.
 *
 * A machine that has left the list stays admitted as long as it keeps connecting, as the entry's checks
 * do. The entry serves on without its fleetd. */

#include <limits.h>

#include "lib/base/address.h"
#include "lib/loop/loop.h"

/* A machine that has connected. */
typedef struct Peer {
        char address[ADDRESS_BYTES];
        uint64_t seen_us;
} Peer;

/* Set `loop` and `path`, and zero the rest. */
typedef struct Peers {
        Loop *loop;
        char path[PATH_MAX]; /* of the answer */
        Peer *items;         /* owned array */
        size_t n_items;
        uint64_t quiet_until_us; /* no refusal is logged before this time */
} Peers;

/* Ask the resolver for the list, without waiting, and forget the machines that no longer connect.
 * Returns whether the list exists. Call it at least once a minute. */
bool peers_refresh(Peers *peers);

/* May this address connect? */
bool peers_admit(Peers *peers, const Address *address);
