/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by submit, load and start: create units that the cluster does not have yet, and set their
 * desired state. */

#include "fleetctl/cli.h"
#include "fleetctl/units/plan.h"

/* How the three commands differ. */
typedef struct BringUp {
        const char *verb;   /* in "Triggered unit X <verb>" */
        const char *error;  /* printed if a request fails, in front of the reason */
        const char *target; /* desired state to set; NULL = only create units, and let --replace
                               change only inactive ones */
} BringUp;

/* The flags --replace and --sign. */
extern const FlagTable submit_flags;

/* The same, with --no-block and --block-attempts; for start also --parallel. */
extern const FlagTable load_flags, start_flags;

/* Run the command. Returns the exit code. */
int bring_up(Cli *cli, const BringUp *how);
