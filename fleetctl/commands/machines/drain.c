/* SPDX-License-Identifier: Apache-2.0 */

/* The commands that have the leader move units. drain moves them off machines, and undrain cancels
 * that. rebalance evens out the cluster, now or whenever a machine joins. */

#include "fleetctl/maintenance/maintenance.h"
#include "fleetctl/transfer/transfer.h"

static OperationSpec drain_of(const Maintenance *maintenance, size_t i) {
        return (OperationSpec){ OPERATION_DRAIN, maintenance->chosen.items[i],
                                maintenance->options->parallel.value };
}

static int await(Maintenance *maintenance, const OperationSpec *operation, Deadline deadline) {
        MoveTally moves;
        int r;

        if (!maintenance->options->wait && !maintenance->options->with_data)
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

/* The second request makes the leader look again at the units that their data had pinned. */
static int move_data(const Cli *cli, Maintenance *maintenance) {
        int code = EXIT_OK;

        for (size_t i = 0; i < maintenance->chosen.n_items; i++) {
                const OperationSpec operation = drain_of(maintenance, i);
                int r = transfer_move_all(cli, operation.machine, &maintenance->diag);

                r = r
                            ?: operations_request(&maintenance->operations, &operation,
                                                  &maintenance->diag);
                if (r < 0)
                        code = maintenance_fail(maintenance, "draining", operation.machine, r);
        }
        return code;
}

static int run_drain(Cli *cli) {
        _cleanup_(maintenance_done) Maintenance maintenance = { 0 };
        int code = maintenance_begin(&maintenance, cli, "drains");
        Deadline deadline;

        if (code != EXIT_OK)
                return code;

        if (maintenance_check_newer(&maintenance) < 0)
                return maintenance_fail(&maintenance, "draining", NULL, -ESTALE);
        maintenance_warn_of_data(&maintenance);
        for (size_t i = 0; i < maintenance.chosen.n_items; i++) {
                const OperationSpec operation = drain_of(&maintenance, i);
                int r = operations_request(&maintenance.operations, &operation, &maintenance.diag);

                if (r < 0)
                        return maintenance_fail(&maintenance, "draining", operation.machine, r);
                text_print_line(stdout, "Machine %s is being drained",
                                maintenance_name(&maintenance, operation.machine).text);
        }
        if (cli->options.with_data && move_data(cli, &maintenance) != EXIT_OK)
                return EXIT_FAILED;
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

static const Flag drain_rows[] = {
        { .name = "wait", .help = "Wait until the units have moved", FLAG_SETS(wait) },
        { .name = "with-data",
          .help = "Also move the units with local data, as 'data move' does; implies --wait",
          FLAG_SETS(with_data) },
        TIMEOUT_FLAG(NULL, "With --wait, exit with 1 after this time; the drain continues"),
        MAINTENANCE_PARALLEL_FLAG,
};

const Command cmd_drain = {
        .name = "drain",
        .usage = "[--wait] [--with-data] [--timeout=SECONDS] [--parallel=N] MACHINE...",
        .summary = "Move the units off machines, and keep new ones away",
        .description = "Each unit stops once its successor runs; an Exclusive unit stops\n"
                       "first. Global units stay. So do units that are pinned or fit\n"
                       "nowhere else: --wait names them, and exits with 1. The machine\n"
                       "stays drained, also across reboots, until undrain.\n"
                       "\n"
                       "MACHINE is a host name, an address, an ID, or a pattern of host\n"
                       "names such as 'web*'.\n",
        .examples = { { "Move the units off the machine m2, and wait for that", "--wait m2" } },
        .flags = FLAG_TABLE(drain_rows),
        TAKES_MACHINES,
        .run = run_drain,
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
        .examples = { { "Let the machine m2 take units again", "m2" } },
        TAKES_MACHINES,
        .run = run_undrain,
};

/* --- rebalance --- */

static int set_automatic(Maintenance *maintenance) {
        const OperationSpec operation = { OPERATION_AUTO,
                                          .n_parallel = maintenance->options->parallel.value };
        int r = streq(maintenance->options->automatic, "on")
                        ? operations_request(&maintenance->operations, &operation,
                                             &maintenance->diag)
                        : operations_cancel(&maintenance->operations, &operation,
                                            &maintenance->diag);

        if (r == 0)
                text_print_line(stdout, "Automatic rebalancing is %s",
                                maintenance->options->automatic);
        return r;
}

static int rebalance(Maintenance *maintenance) {
        const OperationSpec operation = { maintenance->options->dry_run ? OPERATION_PREVIEW
                                                                        : OPERATION_REBALANCE,
                                          .n_parallel = maintenance->options->parallel.value };
        MoveTally moves = { 0 };
        int r = operations_request(&maintenance->operations, &operation, &maintenance->diag);

        if (r == 0)
                r = moves_follow(maintenance, &operation, moves_deadline(maintenance), &moves);
        /* No leader answered. Cancel, or a later leader would act on the request unexpectedly. */
        if (r == -ENOMSG)
                (void)operations_cancel(&maintenance->operations, &operation, &(Diag){ 0 });
        if (r < 0)
                return r;

        if (moves.n_troubled > 0)
                return diag_set(&maintenance->diag, -EBUSY,
                                "not all units run where they were to go");
        if (moves.n_printed == 0)
                text_print_line(stdout, "Nothing is left to move");
        return 0;
}

static int check_rebalance(const Options *options, Diag *diag) {
        if (!options->automatic)
                return 0;
        if (!streq(options->automatic, "on") && !streq(options->automatic, "off"))
                return diag_set(diag, -EINVAL, "--auto must be on or off");
        return options->dry_run ? diag_set(diag, -EINVAL, "--auto and --dry-run exclude each other")
                                : 0;
}

static int run_rebalance(Cli *cli) {
        _cleanup_(maintenance_done) Maintenance maintenance = { 0 };
        int r, code = maintenance_begin(&maintenance, cli, "drains");

        if (code != EXIT_OK)
                return code;

        if (!streq_optional(cli->options.automatic, "off") &&
            maintenance_check_newer(&maintenance) < 0)
                return maintenance_fail(&maintenance, "rebalancing", NULL, -ESTALE);
        maintenance_warn_of_data(&maintenance);
        r = cli->options.automatic ? set_automatic(&maintenance) : rebalance(&maintenance);
        return r < 0 ? maintenance_fail(&maintenance, "rebalancing", NULL, r) : EXIT_OK;
}

static const Flag rebalance_rows[] = {
        { .name = "dry-run", .help = "Only show what would move", FLAG_SETS(dry_run) },
        { .name = "auto",
          .metavar = "SETTING",
          .help = "on: the cluster rebalances by itself after a machine has joined or returned; off: it does not",
          FLAG_SETS(automatic) },
        MAINTENANCE_PARALLEL_FLAG,
};

const Command cmd_rebalance = {
        .name = "rebalance",
        .usage = "[--dry-run] [--parallel=N] [--auto=on|off]",
        .summary = "Even out the units over the machines",
        .description = "Moves units by spread, memory and number, a few at a time, and\n"
                       "waits for that. Each stops once its successor runs. Exclusive and\n"
                       "pinned units never move, nor do jobs, or units that are only loaded.\n"
                       "The cluster continues if the command is interrupted.\n",
        .examples = { { "See which units would move", "--dry-run" } },
        .flags = FLAG_TABLE(rebalance_rows),
        TAKES_NONE("rebalance takes no arguments"),
        .check = check_rebalance,
        .run = run_rebalance,
};
