/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What this machine has. */

#include "lib/base/address.h"
#include "lib/model/record/network.h"

/* The facts that a setup depends on. */
typedef struct NetFacts {
        /* The address from which it sends. Behind NAT, that is not the plan's. Empty if it has none. */
        char local[ADDRESS_BYTES];
        bool is_behind_nat;
        bool lacks_ipv6;  /* the kernel does */
        uint32_t mtu;     /* of the interface with `local`; 0 = not known */
        bool has_tunnel;  /* NETWORK_LINK exists, and can be configured */
        ClearPorts ports; /* borrowed: its own, for as long as the plan has no entry for it */
} NetFacts;

/* Find the first four members. Returns 0 or a negative errno. */
[[nodiscard]] int net_facts_find(const NetworkPlan *plan, NetFacts *facts);

/* Does NETWORK_LINK have this MTU, and this address unless it is empty? */
bool net_link_has(uint32_t mtu, const char *address);

/* Add this machine's ports of SSH, the API and the store to the empty list (listeners.h). Returns 0 or
 * a negative errno, with a message. */
[[nodiscard]] int net_ports_find(const NetworkPlan *plan, ClearPorts *ports, Diag *diag);
