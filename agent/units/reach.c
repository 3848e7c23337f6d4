/* SPDX-License-Identifier: Apache-2.0 */

/* Only a loopback address counts against a socket: any other may be the target of a NAT. */

#include "agent/units/reach.h"

Reach reach_find(const Host *host, const EndpointPorts *ports, const char *address,
                 const char *own_network, Diag *ret_reason) {
        const EndpointPort *closed = NULL;
        size_t n_open = 0;
        bool is_inside = false;

        if (ports->place != ENDPOINT_ON_MACHINE || begins_with(address, "127.") ||
            streq(address, "::1"))
                return REACH_ALL;
        for (const EndpointPort *port = ports->items; port < ports->items + ports->n_items;
             port++) {
                const HostListening found = host_find_listener(host, port->number, port->is_udp);

                n_open += found == HOST_LISTENING_OUTSIDE || found == HOST_LISTENING_UNKNOWN;
                if (!closed && (found == HOST_LISTENING_LOOPBACK ||
                                (found == HOST_LISTENING_NOWHERE && own_network))) {
                        closed = port;
                        is_inside = found == HOST_LISTENING_NOWHERE;
                }
        }
        if (!closed)
                return n_open == ports->n_items ? REACH_ALL : REACH_PENDING;

        if (is_inside)
                (void)diag_set(ret_reason, 0,
                               "port %u is in a network of its own; remove %s=, or let a socket "
                               "unit listen for it",
                               closed->number, own_network);
        else
                (void)diag_set(ret_reason, 0,
                               "port %u is open on the loopback only; set ListenStream=, or the "
                               "program's bind or listen address, to %s or to all addresses",
                               closed->number, address);
        /* Whoever has made a namespace may have forwarded the port into it, too. */
        return n_open > 0 || (is_inside && streq(own_network, "NetworkNamespacePath")) ? REACH_SOME
                                                                                       : REACH_NONE;
}
