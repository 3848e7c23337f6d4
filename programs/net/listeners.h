/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Which of this machine's TCP ports stay outside the tunnel, besides those that do on all machines.
 * Pure functions. */

#include "lib/model/record/network.h"

/* Does the port stay outside on all machines? True for fleet's own, etcd's, and those of the store. */
bool listeners_is_common(const NetworkPlan *plan, uint32_t port);

/* The first and last port of the ranges that are common in every cluster. */
extern const uint16_t listeners_common[3][2];

/* Add the ports of SSH, the API and the store's etcd to the empty list. `sockets` is the output of
 * `ss -Hltnp`, and `activated` has the property Listen of the socket units for SSH. A server that does
 * not run now keeps the ports of the plan's own entry. Returns 0 or -ENOMEM. */
[[nodiscard]] int listeners_choose(const NetworkPlan *plan, const char *sockets,
                                   const char *activated, ClearPorts *ports);
