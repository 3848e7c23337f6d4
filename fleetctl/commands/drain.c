/* SPDX-License-Identifier: Apache-2.0 */

/* drain: has the leader move the units off machines. */

#include <errno.h>

#include "fleetctl/care/moves.h"

static Order order_of(const Care *care, size_t i) {
        return (Order){ ORDER_DRAIN, care->chosen.items[i], care->options->parallel.value };
}

static int await(Care *care, const Order *order, Patience deadline) {
        Moves moves;
        int r;

        if (!care->options->wait)
                return moves_await_answer(care, order);

        r = moves_follow(care, order, deadline, &moves);
        if (r < 0)
                return r;
        if (moves.n_pinned + moves.n_troubled > 0)
                return diag_set(&care->diag, -EBUSY, "not all of its units run elsewhere");
        care_say(stdout, "Machine %s is drained", care_name(care, order->machine));
        return 0;
}

static int run(Cli *cli) {
        _cleanup_(care_done) Care care = { 0 };
        int code = care_begin(&care, cli, "drains");
        Patience deadline;

        if (code != EXIT_OK)
                return code;

        for (size_t i = 0; i < care.chosen.n_items; i++) {
                const Order order = order_of(&care, i);
                int r = orders_give(&care.orders, &order, &care.diag);

                if (r < 0)
                        return care_fail(&care, "draining", order.machine, r);
                care_say(stdout, "Machine %s is being drained", care_name(&care, order.machine));
        }
        deadline = moves_deadline(&care);
        for (size_t i = 0; i < care.chosen.n_items; i++) {
                const Order order = order_of(&care, i);
                int r = await(&care, &order, deadline);

                if (r < 0)
                        code = care_fail(&care, "draining", order.machine, r);
                if (r < 0 && r != -EBUSY && r != -ETIMEDOUT)
                        break;
        }
        return code;
}

static const Flag rows[] = {
        { .name = "wait",
          .help = "Wait until the units have moved",
          .offset = offsetof(Options, wait),
          .kind = FLAG_BOOL },
        { .name = "timeout",
          .metavar = "SECONDS",
          .help = "With --wait, end with 1 after this time; the drain continues",
          .offset = offsetof(Options, timeout_ms),
          .kind = FLAG_SECONDS },
        CARE_PARALLEL_FLAG,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_drain = {
        .name = "drain",
        .usage = "[--wait] [--timeout=SECONDS] [--parallel=N] MACHINE...",
        .summary = "Move the units off machines, and let no new ones come",
        .description = "Each unit stops once its successor runs; an Exclusive unit stops\n"
                       "first. Global units stay. So do units that are pinned or fit\n"
                       "nowhere else: --wait names them, and ends with 1. The machine\n"
                       "stays drained, also across reboots, until undrain.\n"
                       "\n"
                       "MACHINE is a host name, an address, an ID, or a pattern of host\n"
                       "names such as 'web*'.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_MACHINES,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "One or more machines must be named",
        .args_exit = EXIT_USAGE,
        .run = run,
};
