/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Where a machine keeps what outlasts a boot. */

#include <limits.h>
#include <stdbool.h>

/* The folder, in `room`. `list` is like $STATE_DIRECTORY, of which the first entry counts; NULL = that
 * variable. Without either it is /var/lib/fleet. */
const char *state_directory(const char *list, char room[static PATH_MAX]);

/* Is this one of the keys and certificates that `fleetd init` and `fleetd join` manage? Takes NULL. */
bool state_directory_is_pki_file(const char *path);
