/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The subcommands of fleet-pki about a restore; see fleetd/pki/command.h. */

#include "lib/base/diag.h"

/* `fleetd restore`. It reports its errors itself, and returns the exit status. */
int command_restore(int argc, char **argv, Diag *diag);

/* succession, which fleetd runs: close this machine's store if a restore has replaced it. Returns a
 * SuccessionStatus. */
int command_succession(int argc, char **argv, Diag *diag);
