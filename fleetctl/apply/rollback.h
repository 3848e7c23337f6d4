/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the contents that a rollback returns to, and prints where that is. Each function fills in the
 * intent's cluster, and its folder with units that exist. They keep their desired states; their pins of
 * secrets are left to the caller. Each returns 0, or a negative errno with a message. */

#include "fleetctl/apply/intent.h"
#include "fleetctl/units/found.h"

/* For these units, by their versions and --to. */
int rollback_find_units(const Cli *cli, const Found *found, Intent *intent, Diag *diag);

/* For the set of --set, by its releases and --release. Sets `intent->release`, unless the set's last
 * apply has recorded none. With --exact, the folder is the whole release, and `intent->gone` has the
 * set's other units. */
int rollback_find_set(const Cli *cli, Intent *intent, Diag *diag);

/* Warn that later releases and versions may be missing, if the store was restored after `made_s`,
 * the time when the rollback's destination was made. */
void rollback_warn_of_restore(Client *client, uint64_t made_s);

/* Add a unit of the cluster with this content. */
static inline void rollback_want(Intent *intent, const Unit *unit, const UnitFile *file) {
        folder_add(&intent->folder, unit->name, unit->name, file, unit_desired(unit));
}
