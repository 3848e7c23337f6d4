/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Which store the daemon uses, and the members of a replicated one. */

#include "fleetd/daemon.h"
#include "lib/model/record/record.h"
#include "lib/store/store.h"

/* Which store the daemon uses, and at which URLs. */
typedef struct DaemonBackend {
        const char *name;        /* static: "etcd" or "the built-in store" */
        StrList found_servers;   /* URLs of etcd to use if none is configured */
        StrList member_servers;  /* URLs of a replicated store; they override all others */
        ClusterRecord cluster;   /* last known record; zeroed unless the machine joined by token */
        bool is_cluster_current; /* `cluster` has been read from the store since fleetd started */
} DaemonBackend;

/* A file system, counted as df does: without the blocks that are reserved for root. */
typedef struct StateDisk {
        uint64_t size_bytes;
        uint64_t free_bytes;
} StateDisk;

/* Choose the store and create its client. Returns 0 or a negative errno; logs errors. */
[[nodiscard]] int daemon_make_store(Daemon *daemon);

/* Apply the store's settings from the new configuration `next`. Returns 0, or a negative errno with a
 * message, in which case nothing has changed. */
[[nodiscard]] int daemon_configure_store(Daemon *daemon, const Config *next, Diag *diag);

/* The URLs of etcd: the members of a replicated store, else the configured servers, else the local ones
 * that were found. The list is borrowed from the configuration or the daemon. */
const StrList *daemon_servers(const Daemon *daemon);

/* Size and free space of the built-in store's disk; all 0 if the store is not on this machine. */
StateDisk daemon_store_disk(const Daemon *daemon);

/* Stop serving the store, close it, and then end the loop. `userdata` is the daemon. */
void daemon_close_store(void *userdata);

/* Free the store, once it is closed. */
void daemon_free_store(Daemon *daemon);

/* Keep a copy of the record `cluster`, and use the members it lists. Returns whether it changed. */
bool daemon_note_cluster(Daemon *daemon, const Record *record);
