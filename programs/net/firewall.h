/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds out whether this machine's firewall would cut the traffic that moves to the network's
 * interfaces. Pings cannot tell, since firewalls let them pass.
 *
 * It reads no firewall's rules. A tun device with a name like that of a bridge plays a neighbour for
 * a moment, and a datagram is sent in each direction. So it works for any firewall, and no packet
 * leaves the machine. */

#include "lib/base/diag.h"

/* Returns 0 if input, output and forwarding pass. Otherwise a negative errno, and `diag` says what
 * is blocked, with the commands that open it. Blocks for a fraction of a second. */
[[nodiscard]] int firewall_check(Diag *diag);
