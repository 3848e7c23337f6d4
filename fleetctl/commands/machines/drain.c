/* SPDX-License-Identifier: Apache-2.0 */

/* drain has the leader move the units off machines; undrain cancels that. */

#include <errno.h>

#include "fleetctl/maintenance/moves.h"

static OperationSpec drain_of(const Maintenance *maintenance, size_t i) {
        return (OperationSpec){ OPERATION_DRAIN, maintenance->chosen.items[i],
                                maintenance->options->parallel.value };
}

static int await(Maintenance *maintenance, const OperationSpec *operation, Deadline deadline) {
        MoveTally moves;
        int r;

        if (!maintenance->options->wait)
                return moves_await_answer(maintenance, operation);

        r = moves_follow(maintenance, operation, deadline, &moves);
        if (r < 0)
                return r;
        if (moves.n_pinned + moves.n_troubled > 0)
                return diag_set(&maintenance->diag, -EBUSY, "not all of its units run elsewhere");
        text_print_line(stdout, "Machine %s is drained",
                        maintenance_name(maintenance, operation->machine).text);
        return 0;
}

static int run(Cli *cli) {
        _cleanup_(maintenance_done) Maintenance maintenance = { 0 };
        int code = maintenance_begin(&maintenance, cli, "drains");
        Deadline deadline;

        if (code != EXIT_OK)
                return code;

        for (size_t i = 0; i < maintenance.chosen.n_items; i++) {
                const OperationSpec operation = drain_of(&maintenance, i);
                int r = operations_request(&maintenance.operations, &operation, &maintenance.diag);

                if (r < 0)
                        return maintenance_fail(&maintenance, "draining", operation.machine, r);
                text_print_line(stdout, "Machine %s is being drained",
                                maintenance_name(&maintenance, operation.machine).text);
        }
        deadline = moves_deadline(&maintenance);
        for (size_t i = 0; i < maintenance.chosen.n_items; i++) {
                const OperationSpec operation = drain_of(&maintenance, i);
                int r = await(&maintenance, &operation, deadline);

                if (r < 0)
                        code = maintenance_fail(&maintenance, "draining", operation.machine, r);
                if (r < 0 && r != -EBUSY && r != -ETIMEDOUT)
                        break;
        }
        return code;
}

static const Flag rows[] = {
        { .name = "wait", .help = "Wait until the units have moved", FLAG_SETS(wait) },
        { .name = "timeout",
          .metavar = "SECONDS",
          .help = "With --wait, exit with 1 after this time; the drain continues",
          FLAG_SETS(timeout_ms) },
        MAINTENANCE_PARALLEL_FLAG,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_drain = {
        .name = "drain",
        .usage = "[--wait] [--timeout=SECONDS] [--parallel=N] MACHINE...",
        .summary = "Move the units off machines, and keep new ones away",
        .description = "Each unit stops once its successor runs; an Exclusive unit stops\n"
                       "first. Global units stay. So do units that are pinned or fit\n"
                       "nowhere else: --wait names them, and exits with 1. The machine\n"
                       "stays drained, also across reboots, until undrain.\n"
                       "\n"
                       "MACHINE is a host name, an address, an ID, or a pattern of host\n"
                       "names such as 'web*'.\n",
        .flags = &flags,
        TAKES_MACHINES,
        .run = run,
};

static int run_undrain(Cli *cli) {
        _cleanup_(maintenance_done) Maintenance maintenance = { 0 };
        int code = maintenance_begin(&maintenance, cli, "drains");

        for (size_t i = 0; code == EXIT_OK && i < maintenance.chosen.n_items; i++) {
                const OperationSpec operation = { OPERATION_DRAIN, maintenance.chosen.items[i] };
                int r = operations_cancel(&maintenance.operations, &operation, &maintenance.diag);

                if (r < 0)
                        return maintenance_fail(&maintenance, "undraining", operation.machine, r);
                text_print_line(stdout, "Machine %s takes units",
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
        TAKES_MACHINES,
        .run = run_undrain,
};
