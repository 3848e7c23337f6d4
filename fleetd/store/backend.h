/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Which store the daemon uses, and the members of a replicated one. */

#include "fleetd/daemon.h"
#include "lib/model/record/record.h"
#include "lib/store/store.h"

/* Where the store is. */
typedef struct DaemonBackend {
        const char *name;        /* static: "etcd" or "the built-in store" */
        StrList found_servers;   /* URLs of etcd if none is configured */
        StrList member_servers;  /* URLs that are used instead, if the store is replicated */
        ClusterRecord cluster;   /* as last known; zeroed unless this machine has joined by token */
        bool is_cluster_current; /* it has been read from the store since the start */
} DaemonBackend;

/* A file system, counted as df does: without the blocks that are reserved for root. */
typedef struct StateDisk {
        uint64_t size_bytes;
        uint64_t free_bytes;
} StateDisk;

/* Choose the store and make it. Returns 0 or a negative errno; logs errors. */
int daemon_make_store(Daemon *daemon);

/* Apply another configuration's settings for the store. Returns 0, or a negative errno with a
 * message, and then nothing changes. */
int daemon_configure_store(Daemon *daemon, const Config *next, Diag *diag);

/* The URLs of etcd: those of its members, of the configuration, or else those that were found.
 * Borrowed from the configuration or the daemon. */
const StrList *daemon_servers(const Daemon *daemon);

/* The disk under the built-in store; all 0 if this machine does not have it. */
StateDisk daemon_store_disk(const Daemon *daemon);

/* Stop serving the store, close it, and then end the loop. `userdata` is the daemon. */
void daemon_close_store(void *userdata);

/* Free the store, once it is closed. */
void daemon_free_store(Daemon *daemon);

/* Take over the record `cluster`, and follow its members. Returns whether it has changed. */
bool daemon_note_cluster(Daemon *daemon, const Record *record);
