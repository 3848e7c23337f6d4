/* SPDX-License-Identifier: Apache-2.0 */

/* Machines get no second address. Their own addresses are routed through the tunnel by a table, and
 * rules say which packets consult it. Each peer also has an `unreachable` route there, which applies
 * if the tunnel is gone: so nothing falls back to clear text.
 *
 * With rp_filter, the kernel drops a packet unless its answer would leave where it has arrived. So both
 * ends must take the same view of a connection: what one exempts by its destination port, the other
 * exempts by its source port, from the same record.
 *
 * systemd-networkd deletes rules and routes that are not its own, unless their protocol is `kernel`. */

#include "programs/net/tunnel.h"

#include "lib/base/collections/foreach.h"
#include "programs/net/listeners.h"

/* The rules, by priority. Those with the same one can be added in any order. */
enum {
        RULE_PEER_IN_RANGE = NET_RULE_FIRST, /* a machine's address is not a container's */
        RULE_LOCAL_RANGE,                    /* the bridges of this machine */
        RULE_RANGE,
        RULE_EXEMPT,
        RULE_MAYBE_EXEMPT, /* few packets have to pass the rules that grow with the cluster */
        RULE_NOT_EXEMPT,
        RULE_EXEMPT_PEER,
        RULE_PAST_PEERS,
        RULE_FROM_CONTAINER,
        RULE_STORE_ANSWERS, /* also those of an etcd in a container */
        RULE_FROM_LOCAL,
        RULE_FROM_OTHER, /* the peer would drop what comes from another address of this machine */
        RULE_TUNNEL,
        RULE_END = NET_RULE_LAST, /* the machine's own rules follow */
};

/* On the answers of a container that has a common port behind another, published one. */
#define MARK "0x1000000"

typedef struct Generator {
        const NetworkPlan *plan;
        const NetFacts *facts;
        NetSetup *setup;
        NetPart family; /* of the lines that are being added */
        uint32_t range; /* 0 unless the network is on */
} Generator;

#define ADD(g, ...) net_setup_add((g)->setup, (g)->family, __VA_ARGS__)
#define RULE(g, priority, format, ...) \
        ADD(g, "rule pref %d " format " protocol kernel", priority __VA_OPT__(, ) __VA_ARGS__)
#define SKIP(g, priority, target, format, ...) \
        RULE(g, priority, format "goto %d", __VA_ARGS__ __VA_OPT__(, ) target)

static NetPart family_of(const char *address) {
        return strchr(address, ':') ? NET_IPV6 : NET_IPV4;
}

static int length_of(const char *address) {
        return family_of(address) == NET_IPV6 ? 128 : 32;
}

static bool is_other(const NetworkPlan *plan, const PeerRecord *peer) {
        return network_plan_reaches(plan, peer) && !streq(peer->machine, plan->machine) &&
               !streq_optional(peer->address, plan->address);
}

bool tunnel_leads_to(const NetworkPlan *plan, const PeerRecord *peer) {
        return peer->key && plan->address && is_other(plan, peer) &&
               family_of(peer->address) == family_of(plan->address);
}

static bool is_routed(const Generator *g, const PeerRecord *peer) {
        return is_other(g->plan, peer) && family_of(peer->address) == g->family;
}

static bool is_own_family(const Generator *g) {
        return g->plan->address && family_of(g->plan->address) == g->family;
}

/* ---- routes */

static void add_routes_to(const Generator *g, const char *destination, bool has_tunnel) {
        const char *local = g->facts->local;

        ADD(g, "route unreachable %s table %d metric 2000 protocol kernel", destination,
            NET_ROUTE_TABLE);
        if (!has_tunnel || !g->facts->has_tunnel || !*local)
                return;
        ADD(g, "route %s dev " NETWORK_LINK " table %d metric 1000 protocol kernel%s%s",
            destination, NET_ROUTE_TABLE, is_own_family(g) ? " src " : "",
            is_own_family(g) ? local : "");
}

static void add_routes(const Generator *g) {
        const NetworkPlan *plan = g->plan;
        const char *local = g->facts->local;

        /* A masquerade takes the address of the interface by which a packet leaves. */
        if (g->facts->has_tunnel && *local && is_own_family(g))
                ADD(g, "address %s/%d dev " NETWORK_LINK "%s", local, length_of(local),
                    g->family == NET_IPV6 ? " nodad noprefixroute" : "");
        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (is_routed(g, peer))
                        add_routes_to(g, peer->address, tunnel_leads_to(plan, peer));
        if (g->range && g->family == NET_IPV4)
                add_routes_to(g, plan->network.range, true);
}

/* ---- rules */

static void add_range_rules(const Generator *g) {
        const NetworkPlan *plan = g->plan;
        const char *range = plan->network.range;

        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (is_routed(g, peer) && network_range_has(g->range, peer->address))
                        SKIP(g, RULE_PEER_IN_RANGE, RULE_EXEMPT, "to %s ", peer->address);
        RULE(g, RULE_LOCAL_RANGE, "to %s lookup main suppress_prefixlength %d", range,
             NETWORK_RANGE_BITS);
        RULE(g, RULE_RANGE, "to %s lookup %d", range, NET_ROUTE_TABLE);
        if (!network_range_has(g->range, g->facts->local))
                SKIP(g, RULE_FROM_CONTAINER, RULE_TUNNEL, "from %s ", range);
}

static void for_common_ports(const Generator *g,
                             void (*add)(const Generator *g, uint32_t first, uint32_t last)) {
        const NetworkPlan none = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(listeners_common); i++)
                add(g, listeners_common[i][0], listeners_common[i][1]);
        FOREACH_IN_ARRAY (const PortRecord, port, g->plan->ports.items, g->plan->ports.n_items)
                if (listeners_is_common(g->plan, port->number) &&
                    !listeners_is_common(&none, port->number) && port->number < UINT16_MAX)
                        add(g, port->number, port->number);
}

static void add_common_ports(const Generator *g, uint32_t first, uint32_t last) {
        SKIP(g, RULE_EXEMPT, RULE_END, "ipproto tcp dport %u-%u ", first, last);
        SKIP(g, RULE_STORE_ANSWERS, RULE_END, "ipproto tcp sport %u-%u ", first, last);
}

static void add_peer_ports(const Generator *g) {
        const NetworkPlan *plan = g->plan;
        uint8_t is_seen[(UINT16_MAX + 1) / 8] = { 0 };

        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers) {
                if (!is_routed(g, peer))
                        continue;
                FOREACH_IN_ARRAY (const PortRecord, port, peer->ports.items, peer->ports.n_items) {
                        const uint32_t n = port->number;

                        if (n == UINT16_MAX)
                                continue;
                        SKIP(g, RULE_EXEMPT_PEER, RULE_END, "to %s ipproto tcp dport %u ",
                             peer->address, n);
                        if (!(is_seen[n / 8] & 1 << n % 8))
                                SKIP(g, RULE_MAYBE_EXEMPT, RULE_EXEMPT_PEER,
                                     "ipproto tcp dport %u ", n);
                        is_seen[n / 8] |= (uint8_t)(1 << n % 8);
                }
        }
}

/* The kernel refuses a rule for port 65535. */
static void add_exemptions(const Generator *g) {
        const PeerRecord *self = network_plan_self(g->plan);
        const ClearPorts *own = self && self->ports.n_items > 0 ? &self->ports : &g->facts->ports;

        SKIP(g, RULE_EXEMPT, RULE_END, "iif lo ipproto udp sport %d ", NETWORK_PORT);
        for_common_ports(g, add_common_ports);
        /* Only for the machine's own servers: a container may have port 22 behind any published one. */
        FOREACH_IN_ARRAY (const PortRecord, port, own->items, own->n_items)
                if (port->number < UINT16_MAX)
                        SKIP(g, RULE_EXEMPT, RULE_END, "iif lo ipproto tcp sport %u ",
                             port->number);
        add_peer_ports(g);
        SKIP(g, RULE_FROM_CONTAINER, RULE_TUNNEL, "fwmark " MARK "/" MARK " ");
        RULE(g, RULE_PAST_PEERS, "nop");
        SKIP(g, RULE_NOT_EXEMPT, RULE_PAST_PEERS, "");
}

/* A socket that has yet to get its source address counts as having the right one. */
static void add_source_rules(const Generator *g) {
        SKIP(g, RULE_FROM_LOCAL, RULE_TUNNEL, "from %s iif lo ",
             *g->facts->local ? g->facts->local : g->plan->address);
        if (g->family == NET_IPV4) {
                SKIP(g, RULE_FROM_LOCAL, RULE_TUNNEL, "from 0.0.0.0/32 iif lo ");
                SKIP(g, RULE_FROM_OTHER, RULE_END, "iif lo ");
        } else {
                SKIP(g, RULE_FROM_OTHER, RULE_END, "from ::/1 iif lo ");
                SKIP(g, RULE_FROM_OTHER, RULE_END, "from 8000::/1 iif lo ");
        }
}

/* The protocols are named, since rp_filter also checks ARP, which has none. TCP needs a port: the
 * kernel has none when it looks for the route of an ICMP error, and a connection outside the tunnel
 * would never learn the MTU of its path. */
static void add_rules(const Generator *g) {
        RULE(g, RULE_END, "nop");
        if (is_own_family(g))
                add_source_rules(g);
        RULE(g, RULE_TUNNEL, "ipproto %d lookup %d",
             g->family == NET_IPV4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, NET_ROUTE_TABLE);
        if (!network_is_on(&g->plan->network))
                return;
        add_exemptions(g);
        RULE(g, RULE_TUNNEL, "ipproto udp lookup %d", NET_ROUTE_TABLE);
        RULE(g, RULE_TUNNEL, "ipproto tcp dport 1-65534 lookup %d", NET_ROUTE_TABLE);
        RULE(g, RULE_TUNNEL, "ipproto tcp sport 1-65534 lookup %d", NET_ROUTE_TABLE);
        if (g->family == NET_IPV4)
                add_range_rules(g);
}

static bool is_in_use(const Generator *g) {
        if (g->family == NET_IPV6 && g->facts->lacks_ipv6)
                return false;
        FOREACH_IN_ARRAY (const PeerRecord, peer, g->plan->peers, g->plan->n_peers)
                if (is_routed(g, peer))
                        return true;
        return is_own_family(g) || (g->range && g->family == NET_IPV4);
}

/* ---- WireGuard and nftables */

static void add_peer(const Generator *g, const PeerRecord *peer) {
        const NetworkAddressText block = network_address_format(
                network_address(g->range, 0, peer->number, 0));

        net_setup_add(g->setup, NET_PEERS, "%s %s %s/%d%s%s", peer->key,
                      address_join_port(peer->address, NETWORK_PORT).text, peer->address,
                      length_of(peer->address), g->range ? " " : "", g->range ? block.text : "");
}

static void add_mark(const Generator *g, uint32_t first, uint32_t last) {
        ADD(g,
            "ct direction reply tcp sport %u-%u ct original proto-dst != %u-%u meta mark set meta mark | " MARK,
            first, last, first, last);
}

static void add_table(const Generator *g) {
        const char *local = g->facts->local, *public = g->plan->address;
        const char *ip = family_of(local) == NET_IPV6 ? "ip6" : "ip";

        ADD(g, "chain arrive {");
        ADD(g, "type filter hook prerouting priority raw");
        /* Inside the tunnel, do what the provider's NAT does outside. */
        if (g->facts->is_behind_nat)
                ADD(g, "iifname " NETWORK_LINK " %s daddr %s %s daddr set %s", ip, public, ip,
                    local);
        ADD(g, "}");

        ADD(g, "chain answer {");
        ADD(g, "type filter hook prerouting priority mangle");
        for_common_ports(g, add_mark);
        ADD(g, "}");

        ADD(g, "chain leave {");
        ADD(g, "type filter hook postrouting priority srcnat + 1");
        if (g->facts->is_behind_nat)
                ADD(g, "oifname " NETWORK_LINK " %s saddr %s %s saddr set %s", ip, local, ip,
                    public);
        /* No rule can match these ports. With `ct`, the kernel reassembles fragments before it routes
         * them: they have no ports, so rp_filter would drop those of the tunnel. */
        ADD(g, "tcp sport 65535 tcp dport 65535 ct state new oifname != { lo, " NETWORK_LINK
               " } drop");
        ADD(g, "}");
}

int tunnel_generate(const NetworkPlan *plan, const NetFacts *facts, NetSetup *setup) {
        Generator g = { plan, facts, setup, NET_IPV4 };

        if (network_is_on(&plan->network))
                (void)network_range_parse(plan->network.range, &g.range);
        if (facts->has_tunnel)
                ADD(&g, "link " NETWORK_LINK " mtu %u up", network_plan_mtu(plan));
        for (g.family = NET_IPV4; g.family <= NET_IPV6; g.family++) {
                if (!is_in_use(&g))
                        continue;
                add_routes(&g);
                add_rules(&g);
        }
        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (facts->has_tunnel && tunnel_leads_to(plan, peer))
                        add_peer(&g, peer);
        g.family = NET_TABLE;
        add_table(&g);
        return setup->error;
}
