/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The network between machines (docs/reference/network.md): its records, the plan that fleetd gives to
 * fleet-net, and what the API shows.
 *
 *   off --> trial --> on --> off
 *             '--------------^
 *
 * In a trial the tunnels exist, but carry only ICMP. So they can be tested without harm to a service.
 */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"
#include "lib/model/record/endpoint.h"

#define NETWORK_LINK "fleet0" /* the interface of WireGuard */

/* DoctorRecord.notify for a survey, in which each machine tests its tunnels. */
#define NETWORK_SURVEY "network"

enum {
        NETWORK_PORT = 4446, /* UDP */
        NETWORK_PORTS_MAX = 32,

        /* An address is the range, then a network, a machine and a host. */
        NETWORK_RANGE_BITS = 12,
        NETWORK_MACHINE_BITS = 7,
        NETWORK_HOST_BITS = 6,
        NETWORK_NETWORKS = 128,
        NETWORK_MACHINES_MAX = 127, /* their numbers begin at 1 */
};

/* See the drawing above. */
typedef enum NetworkStage {
        NETWORK_OFF,
        NETWORK_TRIAL,
        NETWORK_ON,
        _NETWORK_STAGE_MAX,
} NetworkStage;

/* network: written by the API, and by a machine that knows a later one than a restored store. A missing
 * record is the same as a zeroed one. */
typedef struct NetworkRecord {
        NetworkStage stage;
        /* When the trial began, or the network was turned off, in seconds since the epoch; higher than
         * in any earlier record. It identifies the period that peers and reports belong to. */
        uint64_t since_s;
        const char *range; /* "10.32.0.0/12" while it is on; else NULL */
} NetworkRecord;
DECLARE_RECORD(NetworkRecord, network_record)

/* Is the traffic between machines encrypted? */
static inline bool network_is_on(const NetworkRecord *record) {
        return record->stage == NETWORK_ON;
}

/* TCP ports that are reached outside the tunnel. Their names are "api", "ssh" and "store". */
typedef struct ClearPorts {
        PortRecord *items; /* owned array */
        size_t n_items;
} ClearPorts;

/* Add a port, unless the list has its number or is full. Returns 0 or -ENOMEM. */
[[nodiscard]] int clear_ports_add(ClearPorts *ports, const char *name, uint32_t number);

/* Does the list have this number? */
bool clear_ports_has(const ClearPorts *ports, uint32_t number);

/* Free the list; it is empty afterwards. */
void clear_ports_done(ClearPorts *ports);

/* peer/<number>: the machine that has this number. Not on a lease. Written by that machine; by the API
 * when it is removed; and by a machine that knows a later one than a restored store. */
typedef struct PeerRecord {
        uint32_t number;      /* as in the key */
        uint32_t mtu;         /* of the interface with its address; 0 = not known */
        uint64_t since_s;     /* as in NetworkRecord; with another, the number is free */
        uint64_t serial;      /* higher than that of any earlier record with this number */
        const char *machine;  /* its ID */
        const char *hostname; /* or NULL */
        const char *address;  /* or NULL */
        const char *key;      /* WireGuard's public key; NULL while it has no tunnel */
        ClearPorts ports;
        bool is_removed; /* the record stays, so that no machine takes it for lost in a restore */
} PeerRecord;
DECLARE_RECORD(PeerRecord, peer_record)

/* The last part of a peer's key. */
typedef struct PeerName {
        char text[12];
} PeerName;
PeerName peer_name(uint32_t number);

/* The number for such a name; 0 if it is none. */
uint32_t peer_number(const char *name);

/* The `serial` or `since_s` for a record that replaces one with `former`. The clock orders the records
 * of which one was lost in a restore. */
static inline uint64_t network_next_serial(uint64_t former, uint64_t now_s) {
        return now_s > former ? now_s : former + 1;
}

/* The record that takes this peer's machine out of the network. It borrows from `peer`. */
PeerRecord peer_record_removed(const PeerRecord *peer, uint64_t now_s);

/* Is this a key of WireGuard, as wg(8) prints it? */
bool network_key_is_valid(const char *text);

/* tunnel/<machine>: the report of fleet-net. On the machine's lease; written by that machine. */
typedef struct TunnelRecord {
        uint64_t since_s; /* with `stage`: of the plan that it has applied */
        NetworkStage stage;
        const char *fault; /* what keeps it from applying that; or NULL */
        const char *key;   /* these three are for its PeerRecord */
        uint32_t mtu;
        ClearPorts ports;
        StrList routes; /* in a trial: the IPv4 prefixes that it routes, none longer than a range */
        uint32_t n_repairs; /* how often since the boot somebody else has changed fleet's tables */
        bool is_isolated;   /* it has peers, and none has ever answered */

        /* The last survey. The lists have IDs of machines, including those that are away. */
        uint64_t asked;   /* the revision of checkup/ask that it answers; 0 = none */
        StrList silent;   /* they answer no ping */
        StrList unshaken; /* those of `silent` with which there is no handshake either */
        StrList narrow;   /* they answer small pings, but none as large as the MTU */
} TunnelRecord;
DECLARE_RECORD(TunnelRecord, tunnel_record)

/* What a machine knows of the network (machine/network.h). */
typedef struct NetworkPlan {
        NetworkRecord network;
        const char *machine; /* this machine's ID */
        const char *address; /* and its address; or NULL */
        const char *cluster; /* as AgentBootRules.cluster; or NULL */
        uint64_t asked;      /* the revision of checkup/ask that began the last survey; or 0 */
        ClearPorts ports;    /* of its API and its store, according to fleet.conf */
        PeerRecord *peers;   /* owned array, sorted by number; also itself and removed ones */
        size_t n_peers;
        bool lacks_store; /* so nothing says which machines are lost */
} NetworkPlan;
DECLARE_RECORD(NetworkPlan, network_plan)

/* This machine's own entry, or NULL if it has no number. Borrowed. */
const PeerRecord *network_plan_self(const NetworkPlan *plan);

/* Does the peer's address lead to it? Not if it is removed, or a later peer has the same address. */
bool network_plan_reaches(const NetworkPlan *plan, const PeerRecord *peer);

/* The MTU of the tunnels. */
uint32_t network_plan_mtu(const NetworkPlan *plan);

/* Parse a range, and return its first address in host byte order. Returns false unless it is a whole
 * /12 of unicast addresses. */
bool network_range_parse(const char *text, uint32_t *ret_range);

/* Is this an IPv4 address in the range? `address` may be NULL. */
bool network_range_has(uint32_t range, const char *address);

/* An address in the range, in host byte order. */
static inline uint32_t network_address(uint32_t range, uint32_t network, uint32_t machine,
                                       uint32_t host) {
        return range | (network << NETWORK_MACHINE_BITS | machine) << NETWORK_HOST_BITS | host;
}

/* Such an address as text. */
typedef struct NetworkAddressText {
        char text[sizeof("255.255.255.255")];
} NetworkAddressText;
NetworkAddressText network_address_format(uint32_t address);

/* A machine in the answer to GET network. */
typedef struct NetworkMachine {
        const char *id;
        const char *hostname; /* may be NULL, like the next two */
        const char *address;
        const char *key;     /* as the others know it */
        uint32_t number;     /* 0 = it has none */
        uint32_t level;      /* its feature level; 0 while it is away */
        bool is_away;        /* it has a number, but is no member of the cluster now */
        TunnelRecord report; /* without key, MTU and ports; zeroed if there is none */
} NetworkMachine;

/* The answer to GET network. While the network is off, it lists only machines that still have it. */
typedef struct NetworkView {
        NetworkRecord network;
        uint32_t mtu;
        NetworkMachine *machines; /* owned array */
        size_t n_machines;
} NetworkView;
DECLARE_ENTITY(NetworkView, network_view)

/* The machine with this ID, or NULL. Borrowed. */
NetworkMachine *network_view_find(const NetworkView *view, const char *id);

/* The answer to POST network. */
typedef struct NetworkSurvey {
        uint64_t asked; /* a report answers the survey if its `asked` is at least this */
} NetworkSurvey;
DECLARE_ENTITY(NetworkSurvey, network_survey)
