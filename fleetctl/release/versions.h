/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The earlier versions of a unit. */

#include "fleetctl/client/client.h"
#include "lib/base/diag.h"
#include "lib/model/entity/versions.h"

/* Read the versions of the unit that `word` of the command line means. The first is the present one.
 * Returns 0, or a negative errno with a message, also if there is no such unit. The caller calls
 * unit_versions_done(). */
[[nodiscard]] int versions_read(Client *client, const char *word, UnitVersions *ret_versions,
                                Diag *diag);

/* Find a former version by its number in 'fleetctl history'. Returns its content, which the versions
 * own, or NULL with a message if the cluster does not have it. */
UnitFile *versions_get(const UnitVersions *versions, size_t number, Diag *diag);

/* The flag table entry for --to. */
#define TO_FLAG(help_text) \
        { .name = "to", .metavar = "N", .fallback = "1", .help = (help_text), FLAG_SETS(to) }
