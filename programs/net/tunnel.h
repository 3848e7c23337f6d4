/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The tunnels of a plan, as a setup. Pure functions. */

#include "programs/net/facts.h"
#include "programs/net/setup.h"

/* Is there a tunnel to this peer, if the machine has its own end? */
bool tunnel_leads_to(const NetworkPlan *plan, const PeerRecord *peer);

/* Add the lines for a plan that is not off. Returns 0 or -ENOMEM. */
[[nodiscard]] int tunnel_generate(const NetworkPlan *plan, const NetFacts *facts, NetSetup *setup);
