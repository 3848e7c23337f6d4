/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How containers reach the resolver, and how other machines are kept from it.
 *
 * Port 53 of a bridge's own address belongs to podman's aardvark-dns. So the resolver has one
 * separate address for all containers, and a local route assigns that address to this machine. A
 * container reaches it by its default route. But a neighbour on the machine's network could send to
 * it too, so the resolver tells the two apart by the interface on which a packet arrives. */

#include <stdint.h>

/* Add or remove the local route to an IPv4 address. Needs CAP_NET_ADMIN. Returns 0, also if there is
 * nothing to do, or a negative errno. */
[[nodiscard]] int bridge_set_route(const char *address, bool is_wanted);

/* Whether an interface is the bridge of a network that spans machines (machine/span.h). */
typedef enum SpanBridgeKind : uint8_t {
        SPAN_BRIDGE_NONE,
        SPAN_BRIDGE_OPEN,
        SPAN_BRIDGE_INTERNAL,
} SpanBridgeKind;

/* An interface, and the number of its network. */
typedef struct SpanBridge {
        SpanBridgeKind kind;
        uint8_t network;
} SpanBridge;

/* Recent results of bridge_admits(). Zero it before the first call. */
typedef struct BridgeCache {
        struct {
                uint64_t until_us;
                int index;
                bool is_admitted;
                SpanBridge span;
        } items[16];
} BridgeCache;

/* Is the interface with this index the loopback, or a bridge with only containers (veth) on it? `fd` is
 * any socket. */
bool bridge_admits(BridgeCache *cache, int fd, int index, uint64_t now_us, SpanBridge *ret_span);
