/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies that a command could not stop, because their machines are lost. A machine that is only cut off
 * keeps its units running. */

#include "fleetctl/units/found.h"

/* Before the request: add the machines that report one of the units. Errors are ignored. */
void lost_list_machines(Client *client, const Found *found, StrList *ret_machines);

/* After the wait: warn of each unit that was running on a lost machine which has not returned, and was
 * not evicted or removed. `awaited` is the list from above. Returns 0, also if the cluster keeps no
 * history; or a negative errno with a message: -EHOSTDOWN if it has warned. */
int lost_check(Client *client, const Found *found, const StrList *awaited, Diag *diag);
