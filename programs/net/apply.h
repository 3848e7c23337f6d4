/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Gives setups to the kernel. The functions return 0, or a negative errno with a message. */

#include "programs/net/key.h"
#include "programs/net/setup.h"

/* Create NETWORK_LINK, unless it exists; then it returns 1. */
[[nodiscard]] int net_apply_link(Diag *diag);

/* Make rp_filter loose on NETWORK_LINK, where that is allowed. udev may have set it. */
void net_apply_loose_filter(void);

/* Each applies its part of `next`, where `former` is what was applied before. */
[[nodiscard]] int net_apply_table(const NetSetup *next, Diag *diag);
[[nodiscard]] int net_apply_peers(const NetSetup *former, const NetSetup *next, NetScope scope,
                                  const NetKeys *keys, Diag *diag);
[[nodiscard]] int net_apply_routes(const NetSetup *former, const NetSetup *next, NetScope scope,
                                   Diag *diag);

/* Remove all that these may have added. */
[[nodiscard]] int net_apply_nothing(Diag *diag);
