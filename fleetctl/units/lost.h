/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies that a command could not stop, because their machines are lost. A machine that is only cut off
 * keeps its units running. */

#include "fleetctl/units/found.h"

/* Before the request: add the machines that report one of the units, except Exclusive ones, also
 * as an old copy on a machine that leaves. Errors are ignored. */
void lost_list_machines(Client *client, const Found *found, StrList *ret_machines);

/* After the wait: warn of each unit that may still run on a lost machine which has not returned, and
 * was not evicted or removed. `awaited` is the list from above. Errors are ignored. */
void lost_warn(Client *client, const Found *found, const StrList *awaited);

/* The same, but returns 0, or a negative errno with a message: -EHOSTDOWN if a unit may still run on
 * one of the `awaited` machines. */
int lost_confirm_stop(Client *client, const Found *found, const StrList *awaited, Diag *diag);
