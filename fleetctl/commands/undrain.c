/* SPDX-License-Identifier: Apache-2.0 */

/* undrain: cancels the drain of machines. */

#include "fleetctl/maintenance/maintenance.h"

static int run(Cli *cli) {
        _cleanup_(maintenance_done) Maintenance maintenance = { 0 };
        int code = maintenance_begin(&maintenance, cli, "drains");

        for (size_t i = 0; code == EXIT_OK && i < maintenance.chosen.n_items; i++) {
                const OperationSpec operation = { OPERATION_DRAIN, maintenance.chosen.items[i] };
                int r = operations_cancel(&maintenance.operations, &operation, &maintenance.diag);

                if (r < 0)
                        return maintenance_fail(&maintenance, "undraining", operation.machine, r);
                maintenance_print(stdout, "Machine %s takes units",
                                  maintenance_name(&maintenance, operation.machine).text);
        }
        return code;
}

const Command cmd_undrain = {
        .name = "undrain",
        .usage = "MACHINE...",
        .summary = "Let drained machines take units again",
        .description = "Units that have moved away do not return by themselves: see\n"
                       "rebalance. MACHINE is as for drain, and may be switched off.\n",
        .args = COMMAND_ARGS_MACHINES,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "One or more machines must be named",
        .args_exit = EXIT_USAGE,
        .run = run,
};
