/* SPDX-License-Identifier: Apache-2.0 */

/* undrain: withdraws the order to drain. */

#include "fleetctl/care/care.h"

static int run(Cli *cli) {
        _cleanup_(care_done) Care care = { 0 };
        int code = care_begin(&care, cli, "drains");

        for (size_t i = 0; code == EXIT_OK && i < care.chosen.n_items; i++) {
                const Order order = { ORDER_DRAIN, care.chosen.items[i] };
                int r = orders_withdraw(&care.orders, &order, &care.diag);

                if (r < 0)
                        return care_fail(&care, "undraining", order.machine, r);
                care_say(stdout, "Machine %s takes units", care_name(&care, order.machine));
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
