/* SPDX-License-Identifier: Apache-2.0 */

/* Only a loopback address or the wrong family counts against a socket: any other address may be the
 * target of a NAT. */

#include "agent/units/reach.h"

Reach reach_find(const Host *host, const EndpointPorts *ports, const char *address,
                 const char *own_network, Diag *ret_reason) {
        const int family = strchr(address, ':') ? AF_INET6 : AF_INET;
        HostListening cause = HOST_LISTENING_UNKNOWN;
        const EndpointPort *closed = NULL;
        size_t n_open = 0;

        if (ports->place != ENDPOINT_ON_MACHINE || !*address || begins_with(address, "127.") ||
            streq(address, "::1"))
                return REACH_ALL;
        for (const EndpointPort *port = ports->items; port < ports->items + ports->n_items;
             port++) {
                const HostListening found = host_find_listener(host, family, port->number,
                                                               port->is_udp);

                n_open += found == HOST_LISTENING_OUTSIDE || found == HOST_LISTENING_UNKNOWN;
                if (!closed &&
                    (found == HOST_LISTENING_LOOPBACK || found == HOST_LISTENING_OTHER_FAMILY ||
                     (found == HOST_LISTENING_NOWHERE && own_network))) {
                        closed = port;
                        cause = found;
                }
        }
        if (!closed)
                return n_open == ports->n_items ? REACH_ALL : REACH_PENDING;

        if (cause == HOST_LISTENING_NOWHERE)
                (void)diag_set(
                        ret_reason, 0,
                        "port %u is in a network of its own; remove %s=, or let a socket unit listen for it",
                        closed->number, own_network);
        else
                (void)diag_set(
                        ret_reason, 0,
                        "port %u is open %s only; set ListenStream=, or the program's bind or listen address, to %s or to all addresses",
                        closed->number,
                        cause == HOST_LISTENING_LOOPBACK ? "on the loopback"
                        : family == AF_INET              ? "for IPv6"
                                                         : "for IPv4",
                        address);
        /* Whoever has made a namespace may have forwarded the port into it, too. */
        return n_open > 0 || (cause == HOST_LISTENING_NOWHERE &&
                              streq(own_network, "NetworkNamespacePath"))
                       ? REACH_SOME
                       : REACH_NONE;
}
