/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Notices that somebody else applies another folder at the same time.
 *
 * Each write names the content that it replaces, so the later of two writes to one unit is refused.
 * Instances are changed one by one, though. So before each further one, those that are done are looked
 * at again: whoever began last continues, and the other one stops at once. */

#include <stddef.h>

#include "fleetctl/apply/order.h"
#include "fleetctl/client/client.h"
#include "lib/base/diag.h"

/* Does the cluster still have what this command wrote to the services that the `n_due` steps belong
 * to? Returns 0, -ESTALE with a message if somebody has changed it, or another negative errno. */
int rivals_check(Client *client, const Order *order, const size_t *due, size_t n_due, Diag *diag);
