/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells a clone from its original, by what is not copied with the disk. A member notes its hardware in
 * STATE_HARDWARE: one line with its machine ID, the firmware's UUID and the permanent addresses of its
 * network interfaces, separated by blanks.
 *
 * `root` is the folder that has /sys and /run; "" for this machine. */

#include "lib/base/diag.h"

/* Was this disk last a member on other hardware? Then it was copied or moved. */
typedef enum HardwareChange {
        HARDWARE_SAME, /* or unknown: the note is missing or damaged, or this hardware has no UUID */
        HARDWARE_OTHER,
        HARDWARE_OTHER_NEW_ID, /* yes, and under another machine ID */
} HardwareChange;

/* Returns the UUID or serial number, which the caller frees; NULL if there is none. */
char *hardware_uuid(const char *root);

/* Note this hardware as that of `machine`. Without a UUID, an earlier note is removed. Blocks, and
 * returns as state_write(). */
[[nodiscard]] int hardware_note(const char *root, const char *machine, Diag *diag);

/* Compare this hardware, and the ID `machine`, with the note. */
HardwareChange hardware_compare(const char *root, const char *machine);
