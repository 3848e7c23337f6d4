/* SPDX-License-Identifier: Apache-2.0 */

/* stop: stops units but leaves them loaded on their machines. */

#include "fleetctl/units/take-down.h"
#include "fleetctl/units/wait.h"

static int run(Cli *cli) {
        static const TakeDown how = {
                .verb = "stop",
                .done = "stopped",
                .target = "loaded",
                .may_run_anyway = true, /* its timer or socket, or an operator */
                .refuse_inactive = true,
                .unplaced_is_done = true,
        };

        return take_down(cli, &how);
}

const Command cmd_stop = {
        .name = "stop",
        .usage = "[--no-block] [--block-attempts=N] [--strict] UNIT...",
        .summary = "Stop units, leaving them on their machines",
        .description = "Stops the units and leaves them loaded on their machines, so that\n"
                       "a later start is quick. Waits until they have ended. This also\n"
                       "stops a loaded unit that its timer or socket has started.\n",
        .flags = &down_flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No units given",
        .args_exit = EXIT_OK,
        .run = run,
};
