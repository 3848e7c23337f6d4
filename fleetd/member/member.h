/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The connection to the store, and the membership of this machine in the cluster. */

#include "fleetd/daemon.h"
#include "lib/store/store.h"

/* What is known of the connection to the store. */
typedef struct DaemonConnection {
        StoreListener listener;
        LoopTimer deadline; /* set until the store is first reached */
        StrList unlogged;   /* why etcd cannot be reached; logged at that deadline */
        char trouble[512];  /* the latest reason; empty while the store is reachable */
        char endpoint[512]; /* the endpoint of etcd that is connected, or why none is */
        bool was_connected; /* ever */
} DaemonConnection;

/* Watch the connection to the store, and join the cluster when it is first reached. */
void daemon_start_member(Daemon *daemon);

/* This machine's key is revoked: delete its schedule and its copies of the backups. */
void daemon_note_removal(Daemon *daemon);

/* Become a member, unless the machine is one, has no store, or has to stay out. */
void daemon_try_joining(Daemon *daemon);

/* Update this machine's record in the cluster to match the configuration. Returns 0, or a negative
 * errno, and then nothing changes. */
int daemon_update_member(Daemon *daemon);

/* The lease under which this machine is a member; 0 if it is none. */
int64_t daemon_lease(const Daemon *daemon);

/* Why the store is closed, borrowed; NULL if it is not known to be. */
const char *daemon_why_closed(const Daemon *daemon);

/* Is this machine a member, of a store that is reachable? */
bool daemon_is_member(const Daemon *daemon);

/* Is this machine a member, of a store that is reachable and open? */
bool daemon_is_available(const Daemon *daemon);

/* After how long a silence this machine counts as lost: agent_ttl, or for auto what its lease has. */
uint64_t daemon_ttl_us(const Daemon *daemon);

/* The same for other machines with this one's agent_ttl. With auto, they may have a longer lease already. */
uint64_t daemon_others_ttl_us(const Daemon *daemon);
