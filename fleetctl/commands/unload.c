/* SPDX-License-Identifier: Apache-2.0 */

/* unload: stops units and removes them from their machines. They stay in the cluster. */

#include "fleetctl/units/take-down.h"
#include "fleetctl/units/wait.h"

static int run(Cli *cli) {
        static const TakeDown how = {
                .verb = "unload",
                .done = "unloaded",
                .target = "inactive",
                .wait_for_globals = true,
        };

        return take_down(cli, &how);
}

const Command cmd_unload = {
        .name = "unload",
        .usage = "[--no-block] [--block-attempts=N] [--strict] UNIT...",
        .summary = "Stop units, and remove them from their machines",
        .description = "Stops the units and removes their files from the machines. They\n"
                       "stay in the cluster. Waits until they have ended and their\n"
                       "ExecStop= commands have run.\n",
        .flags = &down_flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No units given",
        .args_exit = EXIT_OK,
        .run = run,
};
