/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A single unit file with the drop-ins beside it, "web.service.d/" next to
 * "web.service". */

#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* Read the unit `name` from the file at `path`, which is its own or its template's. Instances= is
 * taken out. Returns as source_read_unit(). */
int beside_read_unit(const char *path, const char *name, UnitFile **ret_file, Diag *diag);

/* Add the unit's own drop-ins, from the directory of `path`, to content that comes from elsewhere.
 * `ret_file` is a new file with them, or NULL if there are none, or none that `file` does not have
 * already. Returns 0, or -EBADMSG with what is wrong with them. */
int beside_add_own(const char *path, const char *name, const UnitFile *file, UnitFile **ret_file,
                   Diag *diag);

/* There is no unit file at `path`. If that is because "shop.kube" was completed to
 * "shop.kube.service", and is a Quadlet file that fleet does not take, return -EOPNOTSUPP with a
 * message that names it. Else 0. */
int beside_check_supported(const char *path, Diag *diag);
