/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes the units of one set, or those of none, as a folder. A set's name is "" for none. */

#include "fleetctl/export/unit.h"
#include "fleetctl/rollout/snapshot.h"

/* The set whose folder has this unit. NULL for an instance that `scale` has made of a template in a
 * set: a folder of that set would adopt it. */
const char *export_set_of(const Snapshot *cluster, const Unit *unit);

/* Write the units into the directory `folder`, which is empty or does not exist, and count them.
 * Returns 0, or a negative errno with a message. */
int export_set(Export *export, const Snapshot *cluster, const char *set, const char *folder,
               size_t *ret_n_units, Diag *diag);
