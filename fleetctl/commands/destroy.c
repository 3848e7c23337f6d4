/* SPDX-License-Identifier: Apache-2.0 */

/* destroy: stops units and removes them from the cluster. */

#include "fleetctl/units/found.h"
#include "fleetctl/units/remove.h"
#include "fleetctl/units/wait.h"

static int run(Cli *cli) {
        _cleanup_(found_done) Found found = { 0 };

        if (found_look_up_even_damaged(cli, &found) < 0)
                return EXIT_FAILED;
        return found.n_units > 0 ? remove_units(cli, found.units, found.n_units, 0)
                                 : found_fail_empty();
}

const Command cmd_destroy = {
        .name = "destroy",
        .usage = "[--no-block] [--block-attempts=N] [--strict] UNIT...",
        .summary = "Stop units, and remove them from the cluster",
        .description = "Stops the units, then removes their files from the machines and\n"
                       "their content from the cluster. Waits until they have ended and\n"
                       "their ExecStop= commands have run. This cannot be undone;\n"
                       "'fleetctl cat UNIT' shows what would be lost.\n",
        .flags = &down_flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No units given",
        .args_exit = EXIT_OK,
        .run = run,
};
