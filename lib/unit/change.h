/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What it takes to apply the changed file of a unit that runs. */

#include "lib/unit/unit-file.h"

/* The smallest effect that applies the change; each includes those before it. */
typedef enum UnitChange {
        UNIT_CHANGE_NOTHING, /* nothing changes for the running unit */
        UNIT_CHANGE_RELOAD,  /* systemd must read the file: it then applies new limits by itself */
        UNIT_CHANGE_RELOAD_UNIT, /* the unit must be reloaded, too, for files of ReloadOn= */
        UNIT_CHANGE_RESTART,     /* the unit must be stopped and started */
} UnitChange;

/* Compare the file of a running unit with a new one, whose ReloadOn= counts. */
UnitChange unit_file_change(const UnitFile *old_file, const UnitFile *new_file);

/* Do the files differ in what they ask of machines? Then the unit moves if its machine does not fit
 * any more, which includes a restart. */
bool unit_file_may_move(const UnitFile *old_file, const UnitFile *new_file);
