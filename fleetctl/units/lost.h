/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies that a command could not stop, because their machines are lost. A machine that is only cut off
 * keeps its units running. */

#include "fleetctl/units/found.h"

/* Before the request: add the machines that report one of the units. Errors are ignored. */
void lost_list_machines(Client *client, const Found *found, StrList *ret_machines);

/* After the wait: warn of each unit that was running on a machine which was lost within the last hour,
 * and has not returned. Returns true if such a machine is in `awaited`, the list from above. Errors are
 * ignored, since a cluster need not keep a history. */
bool lost_warn(Client *client, const Found *found, const StrList *awaited);
