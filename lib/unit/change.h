/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides what a running unit needs when its file changes: nothing, a reload or a restart. */

#include "lib/unit/unit-file.h"

/* The smallest effect that applies the change; each includes those before it. */
typedef enum UnitChange {
        UNIT_CHANGE_NOTHING, /* nothing changes for the running unit */
        UNIT_CHANGE_RELOAD,  /* systemd must read the file: it then applies new limits by itself */
        UNIT_CHANGE_RELOAD_UNIT, /* also reload the unit itself, for the files in ReloadOn= */
        UNIT_CHANGE_RESTART,     /* the unit must be stopped and started */
} UnitChange;

/* Compare the file of a running unit with a new one. ReloadOn= is taken from the new file. */
UnitChange unit_file_change(const UnitFile *old_file, const UnitFile *new_file);

/* Do the files differ in their placement options? If so, the unit moves, and thus restarts, when its
 * machine no longer fits. */
bool unit_file_may_move(const UnitFile *old_file, const UnitFile *new_file);
