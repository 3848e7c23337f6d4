/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The subcommands of fleet-admin about a restore; see programs/admin/pki/command.h. */

#include "lib/base/diag.h"

/* `fleetd restore`. It reports its errors itself, and returns the exit status. */
int command_restore(int argc, char **argv, Diag *diag);

/* succession, which fleetd runs: close this machine's store if a restore has replaced it. Returns a
 * SuccessionStatus. */
int command_succession(int argc, char **argv, Diag *diag);

/* The exit status of `fleet-admin succession`; any other one is a failure. */
typedef enum SuccessionStatus {
        SUCCESSION_EXIT_NONE = 0,    /* no machine has a store of a higher epoch */
        SUCCESSION_EXIT_SILENT = 10, /* none that answers, and one that is no member does not */
        SUCCESSION_EXIT_CLOSED = 11, /* one has, and the store of this machine is closed now */
        SUCCESSION_EXIT_UNSURE = 12, /* one may have: the store of this machine does not answer */
} SuccessionStatus;
