/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tests the tunnels with pings, which the peer's kernel answers even if nothing of fleet runs there. */

#include "programs/net/facts.h"

/* Ping each peer, and fill the empty lists `silent`, `unshaken` and `narrow`. That takes two seconds if
 * one does not answer. Returns how many have answered, or a negative errno. */
[[nodiscard]] int net_probe(const NetworkPlan *plan, const NetFacts *facts, TunnelRecord *survey);
