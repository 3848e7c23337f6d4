/* SPDX-License-Identifier: Apache-2.0 */

/* Chooses this machine's address. The interface of the default route is only a guess: behind the NAT of
 * a virtual machine every machine has the same address there, and an isolated network has no default
 * route. But every machine reaches the store, so the others can reach this one by the address that it
 * uses towards the store.
 *
 * All queries ask the kernel which source address it would choose, which never blocks. getifaddrs(3)
 * would wait while the network configuration is being changed, which takes minutes if a driver hangs.
 */

#include "machine/address.h"

#include <limits.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <net/route.h>
#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/store-server/serve.h"

enum {
        ROUTES_MAX_BYTES = 1024 * 1024, /* about 8,000 routes */
        ANY_PORT = 9,                   /* for connect(2) only: no datagram is sent */
};

/* ---- the choice */

static OwnAddress make_address(const char *text, AddressOrigin origin) {
        OwnAddress address = { .origin = origin };

        (void)snprintf(address.text, sizeof(address.text), "%s", text);
        return address;
}

/* Is the known address still the one towards the store? While the store's network is down, the default
 * route seems to lead there. So a known address that equals the default route's is given up as soon as
 * another address leads to the store. */
static bool is_still_good(const AddressFacts *facts) {
        bool is_default = streq(facts->known.text, facts->default_route);
        bool has_other = *facts->to_store && !streq(facts->to_store, facts->default_route);

        return facts->known.origin == ADDRESS_STORE && facts->has_known &&
               !(is_default && has_other);
}

OwnAddress address_choose(const AddressFacts *facts) {
        if (*facts->configured)
                return make_address(facts->configured, ADDRESS_CONFIGURED);
        if (is_still_good(facts))
                return facts->known;
        if (*facts->to_store)
                return make_address(facts->to_store, ADDRESS_STORE);
        if (*facts->default_route && facts->known.origin != ADDRESS_STORE)
                return make_address(facts->default_route, ADDRESS_DEFAULT_ROUTE);
        return facts->known;
}

/* ---- queries to the kernel */

/* Finds the address from which this machine would send to the peer, through the given interface or,
 * with NULL, through the one that the kernel chooses. For IPv4 the kernel never picks a secondary
 * address of a network. So `tries_peer` first tries to bind to the peer's address, in case it is
 * one of this machine's. */
static bool find_source(const char *peer, const char *interface, bool tries_peer,
                        char ret_address[static ADDRESS_BYTES]) {
        const AddressList list = address_list_parse(peer, ANY_PORT);
        const Address *to = &list.items[0];
        Address from = { 0 };
        socklen_t size = sizeof(from);
        int fd;

        *ret_address = '\0';
        if (list.n_items == 0)
                return false;
        fd = address_socket(to->any.sa_family, SOCK_DGRAM);
        if (fd < 0)
                return false;

        if (tries_peer && to->any.sa_family == AF_INET)
                (void)bind(fd, &(Address){ .v4 = { AF_INET, 0, to->v4.sin_addr } }.any,
                           sizeof(to->v4));
        if ((!interface || setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, interface,
                                      (socklen_t)strlen(interface) + 1) == 0) &&
            connect(fd, &to->any, address_size(to)) == 0 &&
            getsockname(fd, &from.any, &size) == 0 && address_format(&from.any, ret_address) &&
            !address_is_reachable(ret_address))
                *ret_address = '\0';
        (void)close(fd);
        return *ret_address;
}

bool address_towards(const char *peer, char ret_address[static ADDRESS_BYTES]) {
        return find_source(peer, NULL, false, ret_address);
}

/* The kernel chooses the destination as the source only if it is one of this machine's addresses. */
bool address_is_here(const char *text) {
        char source[ADDRESS_BYTES];

        return find_source(text, NULL, true, source) && streq(source, text);
}

bool address_is_elsewhere(const char *text) {
        return address_is_reachable(text) && !address_is_here(text);
}

int address_watch(void) {
        const struct sockaddr_nl groups = { .nl_family = AF_NETLINK,
                                            .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR };
        int r, fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);

        if (fd >= 0 && bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) == 0)
                return fd;
        r = -errno;
        fd_closep(&fd);
        return r;
}

/* ---- the default route */

typedef struct Route {
        char interface[IF_NAMESIZE];
        unsigned flags, metric;
} Route;

/* This function and the next return false unless the line is a default route. The columns here:
 * Iface Destination Gateway Flags RefCnt Use Metric Mask ...; the heading line does not parse. */
static bool parse_route(const char *line, Route *ret_route) {
        unsigned destination, mask;

        return sscanf(line, "%15s %x %*x %x %*d %*d %u %x", ret_route->interface, &destination,
                      &ret_route->flags, &ret_route->metric, &mask) == 5 &&
               destination == 0 && mask == 0;
}

/* The columns: Destination Length Source Length Gateway Metric RefCnt Use Flags Iface */
static bool parse_route_v6(const char *line, Route *ret_route) {
        unsigned length, source_length;

        return sscanf(line, "%*32s %x %*32s %x %*32s %x %*x %*x %x %15s", &length, &source_length,
                      &ret_route->metric, &ret_route->flags, ret_route->interface) == 5 &&
               length == 0 && source_length == 0;
}

char *default_route_interface(char *routes, int family) {
        bool (*const parse)(const char *, Route *) = family == AF_INET ? parse_route
                                                                       : parse_route_v6;
        char *best = NULL, *position = NULL;
        unsigned best_metric = UINT_MAX;

        for (char *line = strtok_r(routes, "\n", &position); line;
             line = strtok_r(NULL, "\n", &position)) {
                Route route;

                if (!parse(line, &route) || !(route.flags & RTF_UP) || (route.flags & RTF_REJECT) ||
                    route.metric >= best_metric)
                        continue;

                free(best);
                best = strdup(route.interface);
                best_metric = route.metric;
        }
        return best;
}

bool address_of_default_route(char ret_address[static ADDRESS_BYTES]) {
        static const struct {
                const char *path;
                int family;
                /* A documentation address (RFC 5737, 3849): only the default route matches. */
                const char *far;
        } tables[] = {
                { "/proc/net/route", AF_INET, "192.0.2.1" },
                { "/proc/net/ipv6_route", AF_INET6, "2001:db8::1" },
        };

        *ret_address = '\0';
        for (size_t i = 0; i < ELEMENTSOF(tables) && !*ret_address; i++) {
                _cleanup_(freep) char *routes = NULL, *interface = NULL;

                if (file_read(tables[i].path, ROUTES_MAX_BYTES, &routes, NULL) == 0)
                        interface = default_route_interface(routes, tables[i].family);
                if (interface)
                        (void)find_source(tables[i].far, interface, false, ret_address);
        }
        return *ret_address;
}

int address_listen_at(const char *listen) {
        ServeAddress parsed;
        AddressList list;

        if (serve_address_parse(listen, &parsed, NULL) < 0)
                return -EINVAL;

        list = address_list_parse(parsed.host, parsed.port);
        return address_listen(&list.items[0], true);
}

bool address_api_url(const char *listen, const char *own, char ret_url[static API_URL_BYTES]) {
        ServeAddress parsed;
        const char *host;

        if (!*listen || serve_address_parse(listen, &parsed, NULL) < 0 || parsed.is_loopback)
                return false;
        host = address_is_reachable(parsed.host) ? parsed.host : own;
        return host && snprintf(ret_url, API_URL_BYTES, "https://%s",
                                address_join_port(host, parsed.port).text) < API_URL_BYTES;
}
