/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine in the cluster: its connection to the store and its membership (member.c), the
 * address and host name by which it is known (address.c), its tunnels (network.c), and how it leaves
 * (leave.c). */

#include "agent/moves/takeover.h"
#include "agent/requests/doctor.h"
#include "fleetd/daemon.h"
#include "lib/store/store.h"
#include "machine/address.h"

/* What is known of the connection to the store. */
typedef struct DaemonConnection {
        StoreListener listener;
        LoopTimer deadline; /* delays the first warning that the store is unreachable */
        StrList unlogged;   /* why etcd cannot be reached; logged at that deadline */
        char trouble[512];  /* the latest reason; empty while the store is reachable */
        char endpoint[512]; /* the endpoint of etcd that is connected, or why none is */
        bool was_connected; /* the store was reached at least once */
} DaemonConnection;

/* Watch the connection to the store, and join the cluster when it is first reached. */
void daemon_start_member(Daemon *daemon);

/* This machine's key is revoked: delete its schedule and its copies of the backups. */
void daemon_note_removal(Daemon *daemon);

/* Become a member, unless the machine is one, has no store, or has to stay out. */
void daemon_try_joining(Daemon *daemon);

/* Update this machine's record in the cluster to match the configuration. Returns 0, or a negative
 * errno, and then nothing changes. */
[[nodiscard]] int daemon_update_member(Daemon *daemon);

/* The lease under which this machine is a member of the cluster; 0 if it is not a member. */
int64_t daemon_lease(const Daemon *daemon);

/* Why the store is closed, borrowed; NULL if it is open, or its state is unknown. */
const char *daemon_why_closed(const Daemon *daemon);

/* Is this machine a member, of a store that is reachable? */
bool daemon_is_member(const Daemon *daemon);

/* Is this machine a member, of a store that is reachable and open? */
bool daemon_is_available(const Daemon *daemon);

/* The time without a renewal after which this machine is lost: agent_ttl, or with auto its lease's. */
uint64_t daemon_ttl_us(const Daemon *daemon);

/* Like daemon_ttl_us(), for other machines with the same agent_ttl setting. With auto, they may already
 * have a longer lease than this machine. */
uint64_t daemon_others_ttl_us(const Daemon *daemon);

/* ---- the address */

/* The address, and what is needed to notice a change. */
typedef struct DaemonAddress {
        OwnAddress own;
        LoopIo netlink;          /* reports changes of the machine's addresses */
        LoopTimer settle;        /* delays the look-up after a report from `netlink` */
        uint64_t looked_us;      /* when the address was last looked up */
        unsigned n_seen_clients; /* connections to the store served here, at looked_us */
        uint64_t named_us;       /* when the host name was last read */
        int64_t clock_s;         /* the wall clock minus the monotonic one, after its last step */
} DaemonAddress;

/* The address by which others know this machine, or NULL; borrowed. */
const char *daemon_address(const Daemon *daemon);

/* Look up the address. Returns whether it has changed. */
bool daemon_find_address(Daemon *daemon);

/* Look up the address, and update the machine's record if it has changed. */
void daemon_renew_address(Daemon *daemon);

/* Call daemon_renew_address() if the address may have changed, and check the host name and the clock.
 * Cheap enough for every turn of the loop. */
void daemon_check_address(Daemon *daemon);

/* Start, and stop, watching the machine's addresses, and renewing the certificate that names them. */
void daemon_start_address(Daemon *daemon);
void daemon_stop_address(Daemon *daemon);

/* ---- the network between machines */

typedef struct DaemonNetwork DaemonNetwork;

/* Take part in the network if this machine has files of it; stop that; and free what is left, after the
 * store has closed. */
void daemon_start_network(Daemon *daemon);
void daemon_stop_network(Daemon *daemon);
void daemon_free_network(Daemon *daemon);

/* DoctorSource.on_network, with the daemon as its userdata. */
void daemon_on_network(DoctorNetworkCause cause, int64_t revision, void *userdata);

/* Call this when the lease, the address, the host name or the configuration may have changed. */
void daemon_update_network(Daemon *daemon);

/* As network_fault(); NULL while the network is off. */
const char *daemon_network_fault(const Daemon *daemon);

/* ---- between a termination signal and daemon_close() */

/* The stages of a shutdown; see leave.c. */
typedef enum LeaveStage {
        LEAVE_NOT,
        LEAVE_ASKS,
        LEAVE_JOINS,
        LEAVE_HANDS_OVER,
        LEAVE_STOPS,
        LEAVE_SERVES,
        LEAVE_DONE,
} LeaveStage;

/* The progress of a shutdown. */
typedef struct DaemonLeave {
        LeaveStage stage;
        bool is_shutdown;      /* the whole machine is going down */
        bool outlasts_reloads; /* host_set_stop_timeout() has been called */
        uint64_t until_us;     /* the deadline of this stage */
        uint64_t member_us;    /* when this machine was last seen to be a member */
        LoopTimer beat;        /* set from the signal until the daemon closes */
        Takeover *takeover;    /* owned; NULL unless the store is served here */
} DaemonLeave;

/* Handler of SIGTERM and SIGINT: shut down, and leave the cluster first if the service is being
 * stopped. */
void daemon_on_end(void *userdata);
