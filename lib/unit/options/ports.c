/* SPDX-License-Identifier: Apache-2.0 */

/* In doubt, a port is left out: a clash that is missed only fails the start, as on a single machine,
 * but a false clash keeps a unit from running at all. */

#include "lib/unit/options/ports.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/sandbox.h"
#include "lib/unit/unit-name.h"

enum {
        RANGES_MAX = 256, /* per unit; the engine compares two units' ranges pairwise */
        IPV4 = 1 << 0,
        IPV6 = 1 << 1,
        TCP = 1 << 0, /* in the order of protocols[] */
        UDP = 1 << 1,
        CONTAINER_NAME = 1 << 3,
        POD_NAME = 1 << 4,
};

static const char protocols[][5] = { "tcp", "udp", "sctp" };
static const uint8_t any_address[16];

/* Parses "80" or "80-89". Returns false for port 0, which stands for a random port. */
static bool parse_numbers(const char *text, PortRange *range) {
        char *end;
        unsigned long first = strtoul(text, &end, 10);
        unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : first;

        range->first = (uint16_t)first;
        range->last = (uint16_t)last;
        return !*end && first > 0 && first <= last && last <= UINT16_MAX;
}

/* "[ADDRESS:]PORTS", where an IPv6 address is in brackets. Changes `text`. */
static bool parse_endpoint(char *text, PortRange *range) {
        char *colon = strrchr(text, ':');

        if (!parse_numbers(colon ? colon + 1 : text, range))
                return false;
        if (!colon || colon == text)
                return true;

        *colon = '\0';
        range->families = *text == '[' && colon[-1] == ']' ? IPV6 : IPV4;
        if (range->families == IPV4)
                return inet_pton(AF_INET, text, range->address) == 1;
        colon[-1] = '\0';
        return inet_pton(AF_INET6, text + 1, range->address) == 1;
}

static bool has_any_address(const PortRange *range) {
        return memcmp(range->address, any_address, sizeof(any_address)) == 0;
}

/* "[[ADDRESS:][PORTS]:]CONTAINER_PORTS[/PROTOCOLS]" */
static bool parse_published(char *value, PortRange *range) {
        char *colon = strrchr(value, ':');
        const char *slash = strchr(value, '/');

        *range = (PortRange){ .families = IPV4, .protocols = slash ? 0 : TCP };
        for (size_t i = 0; slash && i < ELEMENTSOF(protocols); i++)
                if (strstr(slash, protocols[i]))
                        range->protocols |= 1U << i;
        if (!colon)
                return false;
        *colon = '\0';
        return parse_endpoint(value + (*value == '"'), range);
}

static const char *socket_value(const UnitFile *file, const char *name) {
        return unit_file_get_last(file, "Socket", name) ?: "";
}

static bool parse_listened(const UnitFile *file, const char *key, char *value, PortRange *range) {
        const char *only = socket_value(file, "BindIPv6Only");

        *range = (PortRange){ .families = IPV6,
                              .protocols = streq(key, "ListenStream") ? TCP : UDP };
        if (!parse_endpoint(value, range))
                return false;
        if (range->families == IPV6 && has_any_address(range) && !streq(only, "ipv6-only") &&
            boolean_parse(only) <= 0)
                range->families |= IPV4;
        return true;
}

/* Could another socket bind the same ports, because they are shared or isolated? */
static bool socket_shares(const UnitFile *file) {
        const char *device = socket_value(file, "BindToDevice");

        return unit_file_is_true(file, "Socket", "ReusePort") ||
               unit_file_is_true(file, "Socket", "PrivateNetwork") ||
               *socket_value(file, "NetworkNamespacePath") || !STREQ_ANY(device, "", "*") ||
               *socket_value(file, "SocketProtocol");
}

static bool is_published(const UnitOption *option) {
        return streq(option->name, "PublishPort") && STREQ_ANY(option->section, "Container", "Pod");
}

/* podman discards the ports of a container without a network of its own. */
static bool has_own_network(const UnitFile *file) {
        const char *section = unit_file_has_section(file, "Pod") ? "Pod" : "Container";
        const char *network = unit_file_get_last(file, section, "Network") ?: "";

        return !quadlet_says(file, section, "Network", "host") &&
               !quadlet_says(file, section, "Network", "none") &&
               !begins_with(network, "container:") && quadlet_kind(network) != QUADLET_CONTAINER;
}

static int add_range(Ports *ports, const PortRange *range) {
        if (ARRAY_RESERVE(ports->ranges, ports->n_ranges + 1) < 0)
                return -ENOMEM;
        ports->ranges[ports->n_ranges++] = *range;
        return 0;
}

static int add_option(Ports *ports, const UnitFile *file, const UnitOption *option,
                      const char *name) {
        _cleanup_(freep) char *value = NULL;
        PortRange range;
        int r = specifier_expand(option->value, name, &value);

        if (r < 0)
                return r;
        if (streq(option->name, "PublishPort") ? !parse_published(value, &range)
                                               : !parse_listened(file, option->name, value, &range))
                return 0;
        return add_range(ports, &range);
}

/* Adds the ports of Port= that are on the machine. add_bound() has added the published ones. */
static int add_declared(Ports *ports, const UnitFile *file, const char *name) {
        EndpointPorts declared;

        if (endpoint_ports_read(file, name, &declared, NULL) == -ENOMEM)
                return -ENOMEM;
        for (size_t i = 0; declared.place == ENDPOINT_ON_MACHINE && i < declared.n_items; i++) {
                const EndpointPort *port = &declared.items[i];
                const PortRange range = { .families = IPV4 | IPV6,
                                          .protocols = port->is_udp ? UDP : TCP,
                                          .first = port->number,
                                          .last = port->number };

                if (add_range(ports, &range) < 0)
                        return -ENOMEM;
                ports->is_declared = true;
        }
        return 0;
}

static int add_bound(Ports *ports, const UnitFile *file, const char *name) {
        size_t n_read = 0;
        int r = 0;

        /* Read backwards, up to an empty value. Any empty Listen option resets all of them. */
        for (size_t i = file->n_options; r == 0 && i > 0 && n_read < RANGES_MAX; i--) {
                const UnitOption *option = &file->options[i - 1];
                bool listens = streq(option->section, "Socket") &&
                               begins_with(option->name, "Listen");

                if (!listens && !is_published(option))
                        continue;
                if (!*option->value ||
                    (n_read++ == 0 && (listens ? socket_shares(file) : !has_own_network(file))))
                        break;
                if (!listens || STREQ_ANY(option->name, "ListenStream", "ListenDatagram"))
                        r = add_option(ports, file, option, name);
        }
        return r;
}

static int add_name(Ports *ports, const UnitFile *file, const char *unit) {
        const bool is_pod = unit_file_has_section(file, "Pod");
        PortRange range = { .families = IPV4, .protocols = is_pod ? POD_NAME : CONTAINER_NAME };
        _cleanup_(freep) char *pattern = NULL;
        char hash[UNIT_HASH_BYTES];
        QuadletName room;
        int r = is_pod ? quadlet_get(file, "Pod", "PodName", &pattern)
                       : quadlet_get(file, "Container", "ContainerName", &pattern);

        if (r < 0 || !pattern)
                return r;
        free(TAKE(ports->name));
        r = specifier_expand(pattern, unit ? quadlet_service(unit, &room) : NULL, &ports->name);
        if (r < 0 || strpbrk(ports->name, "$%"))
                return r;
        unit_text_hash(ports->name, strlen(ports->name), hash);
        memcpy(range.address, hash, sizeof(range.address));
        return add_range(ports, &range);
}

int ports_read(Ports *ports, const UnitFile *file, const char *name) {
        return add_bound(ports, file, name) ?: add_declared(ports, file, name) ?: add_name(ports, file, name);
}

static bool is_loopback(const PortRange *range) {
        return range->families == IPV4 ? range->address[0] == 127
                                       : memcmp(range->address, &in6addr_loopback, 16) == 0;
}

/* Is the port bound only to the loopback? A container's Port= may name the inner side of a mapping, so
 * for a container a loopback range counts even if it lacks the port's number. */
static bool is_only_on_loopback(const Ports *bound, const EndpointPort *port, bool is_container) {
        bool is_found = false;

        FOREACH_IN_ARRAY (const PortRange, range, bound->ranges, bound->n_ranges) {
                const bool has_port = range->first <= port->number && port->number <= range->last &&
                                      range->protocols & (port->is_udp ? UDP : TCP);

                if (has_port && !is_loopback(range))
                        return false;
                is_found |= (has_port || is_container) && is_loopback(range);
        }
        return is_found;
}

/* The option that gives this port its address. */
static const char *binding_option(const EndpointPorts *declared, const EndpointPort *port) {
        if (declared->place == ENDPOINT_IN_CONTAINER)
                return "PublishPort";
        return port->is_udp ? "ListenDatagram" : "ListenStream";
}

bool ports_find_unreachable(const UnitFile *file, const char *name, Diag *ret_hint) {
        _cleanup_(ports_done) Ports bound = { 0 };
        EndpointPorts declared;

        if (endpoint_ports_read(file, name, &declared, NULL) < 0 || declared.n_items == 0 ||
            declared.place == ENDPOINT_PUBLISHED ||
            add_bound(&bound, file, unit_name_is_template(name) ? NULL : name) < 0)
                return false;
        FOREACH_IN_ARRAY (const EndpointPort, port, declared.items, declared.n_items)
                if (is_only_on_loopback(&bound, port, declared.place == ENDPOINT_IN_CONTAINER))
                        return diag_set(
                                       ret_hint, -EINVAL,
                                       "other machines cannot reach Port=%u: take the loopback address out of %s=",
                                       port->number, binding_option(&declared, port)) < 0;
        if (sandbox_own_network(file) && !unit_file_get_last(file, "Service", "Sockets"))
                return diag_set(
                               ret_hint, -EINVAL,
                               "other machines cannot reach Port=: remove %s=, or put Port= into a socket unit that listens for the service",
                               sandbox_own_network(file)) < 0;
        return sandbox_denies_network(file) &&
               diag_set(
                       ret_hint, -EINVAL,
                       "other machines cannot reach Port=: add their addresses to IPAddressAllow=") <
                       0;
}

/* Parses a PublishPort= into the host's side and the container's. False for a loopback address. */
static bool parse_mapping(char *value, PortRange *ret_outer, PortRange *ret_inner) {
        char *inner = strrchr(value, ':');

        if (!parse_published(value, ret_outer) || is_loopback(ret_outer))
                return false;
        inner[1 + strcspn(inner + 1, "/\"")] = '\0';
        return parse_numbers(inner + 1, ret_inner) &&
               ret_inner->last - ret_inner->first == ret_outer->last - ret_outer->first;
}

static int find_mapping(const UnitFile *file, const char *name, bool by_inner, EndpointPort *port,
                        char ret_address[INET6_ADDRSTRLEN]) {
        for (size_t i = file->n_options, n_read = 0; i > 0 && n_read < RANGES_MAX; i--) {
                const UnitOption *option = &file->options[i - 1];
                _cleanup_(freep) char *value = NULL;
                PortRange outer, inner;
                const PortRange *side = by_inner ? &inner : &outer;

                if (!is_published(option))
                        continue;
                if (!*option->value)
                        break;
                n_read++;
                if (specifier_expand(option->value, name, &value) < 0)
                        return -ENOMEM;
                if (!parse_mapping(value, &outer, &inner) ||
                    !(outer.protocols & (port->is_udp ? UDP : TCP)) || port->number < side->first ||
                    port->number > side->last)
                        continue;

                port->inner = (uint16_t)(inner.first + port->number - side->first);
                port->number = (uint16_t)(outer.first + port->number - side->first);
                if (!has_any_address(&outer))
                        (void)inet_ntop(outer.families == IPV4 ? AF_INET : AF_INET6, outer.address,
                                        ret_address, INET6_ADDRSTRLEN);
                return 1;
        }
        return 0;
}

int ports_find_published(const UnitFile *file, const char *name, EndpointPort *port,
                         char ret_address[INET6_ADDRSTRLEN]) {
        if (!has_own_network(file))
                return 0;
        return find_mapping(file, name, true, port, ret_address)
                       ?: find_mapping(file, name, false, port, ret_address);
}

void ports_done(Ports *ports) {
        free(ports->ranges);
        free(ports->name);
        *ports = (Ports){ 0 };
}

bool ports_need_option(const UnitOption *option) {
        return streq(option->section, "Socket") || is_published(option) ||
               unit_option_is(option, "Container", "ContainerName") ||
               unit_option_is(option, "Pod", "PodName");
}

bool ports_come_from_socket(const Ports *ports, const char *name, const char *activated) {
        return ports->is_declared && activated && quadlet_is_same_service(name, activated);
}

static bool ranges_clash(const PortRange *a, const PortRange *b) {
        return a->first <= b->last && b->first <= a->last && a->protocols & b->protocols &&
               a->families & b->families &&
               (has_any_address(a) || has_any_address(b) ||
                memcmp(a->address, b->address, sizeof(a->address)) == 0);
}

bool ports_clash(const Ports *a, const Ports *b, char *ret_text) {
        FOREACH_IN_ARRAY (const PortRange, x, a->ranges, a->n_ranges)
                FOREACH_IN_ARRAY (const PortRange, y, b->ranges, b->n_ranges) {
                        if (!ranges_clash(x, y))
                                continue;
                        if (ret_text && x->protocols >= CONTAINER_NAME)
                                (void)snprintf(ret_text, PORTS_TEXT_BYTES, "%sName=%s",
                                               x->protocols == POD_NAME ? "Pod" : "Container",
                                               a->name);
                        else if (ret_text)
                                (void)snprintf(
                                        ret_text, PORTS_TEXT_BYTES, "port %u/%.4s",
                                        x->first > y->first ? x->first : y->first,
                                        protocols[__builtin_ctz(x->protocols & y->protocols)]);
                        return true;
                }
        return false;
}
