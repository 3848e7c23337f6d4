/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The way back of a unit: its last version that passed. A version is a content with the values of its
 * secrets, so this serves the revert of both. */

#include "fleetctl/client/client.h"

/* The newest version from index `first` on that has neither failed nor been left untried, or NULL. */
const UnitVersion *passed_find(const UnitVersions *versions, size_t first);

/* Is `unit`, as it was listed, still waiting for the first verdict on its content? */
bool passed_is_open(const UnitVersions *versions, const Unit *unit);

/* The content to which `unit` returns if the newest of `versions` is rejected; borrowed from these, or
 * NULL. It keeps the unit's values of secrets, unless `may_rotate` and these have not passed. */
UnitFile *passed_content(Client *client, const UnitVersions *versions, const Unit *unit,
                         bool may_rotate);
