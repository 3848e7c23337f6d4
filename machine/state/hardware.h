/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells a clone from its original, by what is not copied with the disk. A member notes its hardware in
 * STATE_HARDWARE: one line with its machine ID, the firmware's UUID and the permanent addresses of its
 * network interfaces, separated by blanks.
 *
 * `root` is the folder that has /sys and /run; "" for this machine. */

#include <stdbool.h>

#include "lib/base/diag.h"

/* Note this hardware as that of `machine`. Without a UUID, an earlier note is removed. Blocks, and
 * returns as state_write(). */
int hardware_note(const char *root, const char *machine, Diag *diag);

/* Was `machine` last a member on other hardware? Then this disk was copied or moved. False if the note
 * is missing, damaged or of another machine ID, or if this hardware has no UUID. */
bool hardware_has_changed(const char *root, const char *machine);
