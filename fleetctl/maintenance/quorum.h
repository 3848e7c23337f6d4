/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How reboot and remove wait for the members of a replicated store. The API decides by the same rule when
 * it gets the request (lib/model/quorum.h); asking before spares a drain that would be in vain. The
 * functions return 0, or a negative errno with a message. */

#include "fleetctl/maintenance/maintenance.h"

/* Wait until the action is safe: up to --timeout for members that are expected back, and briefly for one
 * that is down. Fails at once with -EDOM if there are too few members. Returns 1 instead of 0 if the
 * machine is a member. */
int quorum_await_safe(Maintenance *maintenance, const char *id, QuorumAction action);

/* Wait up to --timeout until the member on this machine, if there is one, has caught up. */
int quorum_await_caught_up(Maintenance *maintenance, const char *id);
