/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit that has just moved may still run on its former machine, which then reports it, too. Lists show
 * such a unit once. */

#include "fleetctl/client/client.h"

/* Of a unit with several states, keep only that of the machine that it is placed on. A global unit keeps
 * all, and so does one that cannot be read. The states are sorted by unit. Returns 0 or -ENOMEM. */
int surplus_drop(Client *client, Page *page);
