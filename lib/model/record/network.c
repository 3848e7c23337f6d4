/* SPDX-License-Identifier: Apache-2.0 */

/* Addresses, keys and ranges end up in commands that run as root, so the decoders check them. */

#include "lib/model/record/network.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "lib/base/address.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/model/json/fields.h"

enum {
        KEY_BYTES = 44,
        /* Larger frames may pass between two machines, but hardly between two providers. */
        LINK_MTU_MAX = 1500,
        LINK_MTU_MIN = 1280,
        TUNNEL_OVERHEAD_BYTES = 80, /* IPv6, UDP and WireGuard */
};

constexpr uint32_t RANGE_MASK = UINT32_MAX << (32 - NETWORK_RANGE_BITS);

/* ---- addresses and keys */

bool network_range_parse(const char *text, uint32_t *ret_range) {
        const size_t n = strcspn(text, "/");
        NetworkAddressText first = { 0 };
        struct in_addr address;
        uint32_t range;

        if (n >= sizeof(first.text) || !streq(text + n, "/12"))
                return false;
        memcpy(first.text, text, n);
        if (inet_pton(AF_INET, first.text, &address) != 1)
                return false;
        range = ntohl(address.s_addr);
        if (range & ~RANGE_MASK || range >> 24 == 0 || range >> 24 == IN_LOOPBACKNET ||
            range >= INADDR_UNSPEC_GROUP || network_range_has(range, "169.254.0.0"))
                return false;
        *ret_range = range;
        return true;
}

bool network_range_has(uint32_t range, const char *address) {
        struct in_addr parsed;

        return address && inet_pton(AF_INET, address, &parsed) == 1 &&
               (ntohl(parsed.s_addr) & RANGE_MASK) == range;
}

NetworkAddressText network_address_format(uint32_t address) {
        NetworkAddressText text;

        (void)inet_ntop(AF_INET, &(struct in_addr){ htonl(address) }, text.text, sizeof(text.text));
        return text;
}

bool network_key_is_valid(const char *text) {
        static const char digits[] =
                "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

        /* The last digit has only four bits of the key. */
        return strspn(text, digits) == KEY_BYTES - 1 && streq(text + KEY_BYTES - 1, "=") &&
               (strchr(digits, text[KEY_BYTES - 2]) - digits) % 4 == 0;
}

static int check_address(const char *address, Diag *diag) {
        if (address && !address_is_reachable(address))
                return diag_set(diag, -EBADMSG, "\"address\" must be the IP address of a machine");
        return 0;
}

static int check_key(const char *key, Diag *diag) {
        if (key && !network_key_is_valid(key))
                return diag_set(diag, -EBADMSG, "\"key\" must be a key of WireGuard");
        return 0;
}

/* ---- ports */

bool clear_ports_has(const ClearPorts *ports, uint32_t number) {
        FOREACH_IN_ARRAY (const PortRecord, port, ports->items, ports->n_items)
                if (port->number == number)
                        return true;
        return false;
}

int clear_ports_add(ClearPorts *ports, const char *name, uint32_t number) {
        if (ports->n_items == NETWORK_PORTS_MAX || clear_ports_has(ports, number))
                return 0;
        return schema_add_copy(&port_record_schema, &(PortRecord){ .name = name, .number = number },
                               &ports->items, &ports->n_items);
}

void clear_ports_done(ClearPorts *ports) {
        for (size_t i = 0; i < ports->n_items; i++)
                schema_done(&port_record_schema, &ports->items[i]);
        free(ports->items);
        *ports = (ClearPorts){ 0 };
}

static int check_ports(const ClearPorts *ports, Diag *diag) {
        FOREACH_IN_ARRAY (const PortRecord, port, ports->items, ports->n_items)
                if (!port->name || port->number == 0 || port->number > UINT16_MAX)
                        return diag_set(diag, -EBADMSG,
                                        "a port must have a name, and a number from 1 to 65535");
        return 0;
}

/* ---- network */

static const FieldWord stages[_NETWORK_STAGE_MAX] = {
        [NETWORK_OFF] = "off",
        [NETWORK_TRIAL] = "trial",
        [NETWORK_ON] = "on",
};
static const FieldWords stage_words = { stages, _NETWORK_STAGE_MAX, "must be off, trial or on" };

static int network_finish(void *value, Diag *diag) {
        const NetworkRecord *record = value;

        if (!network_is_on(record))
                return record->range ? diag_set(diag, -EBADMSG, "only \"on\" has a \"range\"") : 0;
        if (!record->range || !network_range_parse(record->range, &(uint32_t){ 0 }))
                return diag_set(diag, -EBADMSG, "\"range\" must be a /12, such as 10.32.0.0/12");
        return 0;
}

static const Field network_fields[] = {
        { "range", MEMBER(NetworkRecord, range) },
        { "since", MEMBER(NetworkRecord, since_s) },
        { "stage", MEMBER_WORD(NetworkRecord, stage), FIELD_ALWAYS },
};
const Schema network_record_schema = { SCHEMA(NetworkRecord, network_fields),
                                       .finish = network_finish,
                                       LINKS({ "stage", .words = &stage_words }) };

/* ---- peer/ */

PeerName peer_name(uint32_t number) {
        PeerName name;

        (void)snprintf(name.text, sizeof(name.text), "%u", number);
        return name;
}

uint32_t peer_number(const char *name) {
        const uint64_t number = number_parse(name);

        return number <= NETWORK_MACHINES_MAX ? (uint32_t)number : 0;
}

PeerRecord peer_record_removed(const PeerRecord *peer, uint64_t now_s) {
        return (PeerRecord){ .number = peer->number,
                             .since_s = peer->since_s,
                             .serial = network_next_serial(peer->serial, now_s),
                             .machine = peer->machine,
                             .is_removed = true };
}

static int peer_finish(void *value, Diag *diag) {
        const PeerRecord *record = value;

        if (record->number == 0 || record->number > NETWORK_MACHINES_MAX)
                return diag_set(diag, -EBADMSG, "\"number\" must be from 1 to %d",
                                NETWORK_MACHINES_MAX);
        return check_address(record->address, diag) ?: check_key(record->key, diag)
                       ?: check_ports(&record->ports, diag);
}

static const Field peer_fields[] = {
        { "address", MEMBER(PeerRecord, address) },
        { "hostname", MEMBER(PeerRecord, hostname) },
        { "key", MEMBER(PeerRecord, key) },
        { "machine", MEMBER(PeerRecord, machine), FIELD_REQUIRED },
        { "mtu", MEMBER(PeerRecord, mtu) },
        { "number", MEMBER(PeerRecord, number) },
        { "ports", MEMBER_ARRAY(PeerRecord, ports.items, ports.n_items), .max = NETWORK_PORTS_MAX },
        { "removed", MEMBER(PeerRecord, is_removed) },
        { "serial", MEMBER(PeerRecord, serial) },
        { "since", MEMBER(PeerRecord, since_s) },
};
const Schema peer_record_schema = { SCHEMA(PeerRecord, peer_fields), "a peer", peer_finish,
                                    LINKS({ "ports", .element = &port_record_schema }) };

/* ---- tunnel/ */

static int tunnel_finish(void *value, Diag *diag) {
        const TunnelRecord *record = value;

        return check_key(record->key, diag) ?: check_ports(&record->ports, diag);
}

static const Field tunnel_fields[] = {
        { "asked", MEMBER(TunnelRecord, asked) },
        { "fault", MEMBER(TunnelRecord, fault) },
        { "isolated", MEMBER(TunnelRecord, is_isolated) },
        { "key", MEMBER(TunnelRecord, key) },
        { "mtu", MEMBER(TunnelRecord, mtu) },
        { "narrow", MEMBER(TunnelRecord, narrow) },
        { "ports", MEMBER_ARRAY(TunnelRecord, ports.items, ports.n_items),
          .max = NETWORK_PORTS_MAX },
        { "repaired", MEMBER(TunnelRecord, n_repairs) },
        { "routes", MEMBER(TunnelRecord, routes) },
        { "silent", MEMBER(TunnelRecord, silent) },
        { "since", MEMBER(TunnelRecord, since_s) },
        { "stage", MEMBER_WORD(TunnelRecord, stage), FIELD_ALWAYS },
        { "unshaken", MEMBER(TunnelRecord, unshaken) },
};
const Schema tunnel_record_schema = { SCHEMA(TunnelRecord, tunnel_fields), .finish = tunnel_finish,
                                      LINKS({ "ports", .element = &port_record_schema },
                                            { "stage", .words = &stage_words }) };

/* ---- the plan */

static int plan_finish(void *value, Diag *diag) {
        NetworkPlan *plan = value;

        for (size_t i = 1; i < plan->n_peers; i++)
                if (plan->peers[i].number <= plan->peers[i - 1].number)
                        return diag_set(diag, -EBADMSG, "\"peers\" must be sorted by number");
        return network_finish(&plan->network, diag) ?: check_address(plan->address, diag)
                       ?: check_ports(&plan->ports, diag);
}

static const Field plan_fields[] = {
        { "address", MEMBER(NetworkPlan, address) },
        { "asked", MEMBER(NetworkPlan, asked) },
        { "cluster", MEMBER(NetworkPlan, cluster) },
        { "lacksStore", MEMBER(NetworkPlan, lacks_store) },
        { "machine", MEMBER(NetworkPlan, machine), FIELD_REQUIRED },
        { "peers", MEMBER_ARRAY(NetworkPlan, peers, n_peers), .max = NETWORK_MACHINES_MAX },
        { "ports", MEMBER_ARRAY(NetworkPlan, ports.items, ports.n_items),
          .max = NETWORK_PORTS_MAX },
        { "range", MEMBER(NetworkPlan, network.range) },
        { "since", MEMBER(NetworkPlan, network.since_s) },
        { "stage", MEMBER_WORD(NetworkPlan, network.stage), FIELD_ALWAYS },
};
const Schema network_plan_schema = { SCHEMA(NetworkPlan, plan_fields), .finish = plan_finish,
                                     LINKS({ "peers", .element = &peer_record_schema },
                                           { "ports", .element = &port_record_schema },
                                           { "stage", .words = &stage_words }) };

/* After a restore, a machine may have two entries for a moment. */
const PeerRecord *network_plan_self(const NetworkPlan *plan) {
        const PeerRecord *self = NULL;

        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (!peer->is_removed && streq(peer->machine, plan->machine) &&
                    (!self || peer->serial > self->serial))
                        self = peer;
        return self;
}

bool network_plan_reaches(const NetworkPlan *plan, const PeerRecord *peer) {
        if (peer->is_removed || !peer->address)
                return false;
        FOREACH_IN_ARRAY (const PeerRecord, other, plan->peers, plan->n_peers)
                if ((other->serial > peer->serial ||
                     (other->serial == peer->serial && other->number < peer->number)) &&
                    streq_optional(other->address, peer->address))
                        return false;
        return true;
}

uint32_t network_plan_mtu(const NetworkPlan *plan) {
        uint32_t mtu = LINK_MTU_MAX, least = LINK_MTU_MIN;

        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers) {
                if (peer->mtu > 0 && peer->mtu < mtu)
                        mtu = peer->mtu;
                /* The kernel takes IPv6 off an interface with less. */
                if (peer->address && strchr(peer->address, ':'))
                        least = LINK_MTU_MIN + TUNNEL_OVERHEAD_BYTES;
        }
        return (mtu > least ? mtu : least) - TUNNEL_OVERHEAD_BYTES;
}

/* ---- the API */

static const Field machine_fields[] = {
        { "address", MEMBER(NetworkMachine, address) },
        { "asked", MEMBER(NetworkMachine, report.asked) },
        { "away", MEMBER(NetworkMachine, is_away) },
        { "fault", MEMBER(NetworkMachine, report.fault) },
        { "hostname", MEMBER(NetworkMachine, hostname) },
        { "isolated", MEMBER(NetworkMachine, report.is_isolated) },
        { "key", MEMBER(NetworkMachine, key) },
        { "level", MEMBER(NetworkMachine, level) },
        { "machineID", MEMBER(NetworkMachine, id), FIELD_REQUIRED },
        { "narrow", MEMBER(NetworkMachine, report.narrow) },
        { "number", MEMBER(NetworkMachine, number) },
        { "repaired", MEMBER(NetworkMachine, report.n_repairs) },
        { "routes", MEMBER(NetworkMachine, report.routes) },
        { "silent", MEMBER(NetworkMachine, report.silent) },
        { "since", MEMBER(NetworkMachine, report.since_s) },
        { "stage", MEMBER_WORD(NetworkMachine, report.stage), FIELD_ALWAYS },
        { "unshaken", MEMBER(NetworkMachine, report.unshaken) },
};
static const Schema machine_entry_schema = { SCHEMA(NetworkMachine, machine_fields), "a machine",
                                             LINKS({ "stage", .words = &stage_words }) };

static const Field view_fields[] = {
        { "machines", MEMBER_ARRAY(NetworkView, machines, n_machines), FIELD_ALWAYS },
        { "mtu", MEMBER(NetworkView, mtu) },
        { "range", MEMBER(NetworkView, network.range) },
        { "since", MEMBER(NetworkView, network.since_s) },
        { "stage", MEMBER_WORD(NetworkView, network.stage), FIELD_ALWAYS },
};
const Schema network_view_schema = { SCHEMA(NetworkView, view_fields),
                                     LINKS({ "machines", .element = &machine_entry_schema },
                                           { "stage", .words = &stage_words }) };

NetworkMachine *network_view_find(const NetworkView *view, const char *id) {
        FOREACH_IN_ARRAY (NetworkMachine, machine, view->machines, view->n_machines)
                if (streq(machine->id, id))
                        return machine;
        return NULL;
}

static const Field survey_fields[] = { { "asked", MEMBER(NetworkSurvey, asked), FIELD_ALWAYS } };
const Schema network_survey_schema = { SCHEMA(NetworkSurvey, survey_fields) };
