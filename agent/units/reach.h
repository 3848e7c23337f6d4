/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Can other machines reach the ports that a unit has on its machine? For announce.c. */

#include "lib/host/host.h"
#include "lib/unit/options/endpoint.h"

/* The answer. A port that nothing listens on yet counts as reachable. */
typedef enum Reach {
        REACH_ALL,     /* or it cannot be known */
        REACH_PENDING, /* some port is not open yet */
        REACH_SOME,
        REACH_NONE,
} Reach;

/* Look at the sockets of the machine. `address` is the one to announce; `own_network` is that of
 * sandbox_own_network(). With REACH_SOME and REACH_NONE, `ret_reason` says what to change. */
Reach reach_find(const Host *host, const EndpointPorts *ports, const char *address,
                 const char *own_network, Diag *ret_reason);
