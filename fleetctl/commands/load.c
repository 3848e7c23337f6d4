/* SPDX-License-Identifier: Apache-2.0 */

/* load: places units on machines and gives them to systemd without starting them. This stops a unit
 * that is running. */

#include "fleetctl/commands/bring-up.h"

static int run(Cli *cli) {
        static const BringUp how = {
                .verb = "load",
                .error = "Error loading units",
                .target = "loaded",
        };

        return bring_up(cli, &how);
}

const Command cmd_load = {
        .name = "load",
        .usage = "[--no-block] [--block-attempts=N] [--replace] UNIT...",
        .summary = "Place units on machines, without starting them",
        .description = "Units that are not in the cluster yet are submitted first\n"
                       "('fleetctl help submit'). Then fleet finds a machine for each, and\n"
                       "gives the unit file to systemd there. A unit that was launched is\n"
                       "stopped, and stays on its machine. One that is loaded already and\n"
                       "has not changed is left alone, even if its timer has started it.\n"
                       "\n"
                       "Waits until that is done, or reports why it cannot be.\n",
        .flags = &load_flags,
        .args = COMMAND_ARGS_FILES,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No units given",
        .args_exit = EXIT_OK,
        .run = run,
};
