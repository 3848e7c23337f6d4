/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Whether a unit keeps data on its machine: Data= in [X-Fleet], and the volumes of a container or a
 * pod (fleet.unit(5)). */

#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* Would the unit lose its data if it moved? Data= decides. Without a valid Data=, it would if it has a
 * named volume, may write to a folder of the machine that survives a reboot, or mounts anything by
 * PodmanArgs=. */
bool unit_data_is_local(const UnitFile *file);

/* Check the value of Data=. Returns 0, or -EINVAL with a message. */
int unit_data_check(const UnitFile *file, Diag *diag);
