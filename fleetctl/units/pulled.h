/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stopped units that launched ones pull in. A move, a failover or a boot starts every launched unit,
 * and systemd then starts what that requires or wants. This can undo a stop while the command waits. */

#include "fleetctl/client/client.h"

/* After the wait for a stop of the units `stopped`: warn of launched units that pull one in, and give
 * those that are being started a few seconds. Adds the pulled-in units that run then to `ret_running`.
 * Returns 0, or a negative errno with a message: -EINPROGRESS if such a start is still to come. */
[[nodiscard]] int pulled_find_running(Client *client, const StrList *stopped, StrList *ret_running,
                                      Diag *diag);
