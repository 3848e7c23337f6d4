/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit with local data that has no machine yet is placed by the record of its data. This keeps a
 * command from placing it where that record is missing or in doubt, unless the user names a machine. */

#include "fleetctl/rollout/change.h"

/* Returns 0, perhaps after warnings; -ESTALE with a message if the user has to choose the data; or as
 * client_call(). */
int unplaced_check(Client *client, const Changes *changes, const Snapshot *snapshot, Diag *diag);
