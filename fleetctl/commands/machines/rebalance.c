/* SPDX-License-Identifier: Apache-2.0 */

/* rebalance: has the leader even out the cluster, now or whenever a machine joins. */

#include <errno.h>

#include "fleetctl/maintenance/moves.h"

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
        /* Otherwise a later leader would carry it out unexpectedly. */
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

static int check_flags(const Options *options, Diag *diag) {
        if (!options->automatic)
                return 0;
        if (!streq(options->automatic, "on") && !streq(options->automatic, "off"))
                return diag_set(diag, -EINVAL, "--auto must be on or off");
        return options->dry_run ? diag_set(diag, -EINVAL, "--auto and --dry-run exclude each other")
                                : 0;
}

static int run(Cli *cli) {
        _cleanup_(maintenance_done) Maintenance maintenance = { 0 };
        int code, r = check_flags(&cli->options, &maintenance.diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &maintenance.diag);
        code = maintenance_begin(&maintenance, cli, "drains");
        if (code != EXIT_OK)
                return code;

        r = cli->options.automatic ? set_automatic(&maintenance) : rebalance(&maintenance);
        return r < 0 ? maintenance_fail(&maintenance, "rebalancing", NULL, r) : EXIT_OK;
}

static const Flag rows[] = {
        { .name = "dry-run", .help = "Only show what would move", FLAG_SETS(dry_run) },
        { .name = "auto",
          .metavar = "SETTING",
          .help = "on: the cluster rebalances by itself after a machine has joined or returned; off: it does not",
          FLAG_SETS(automatic) },
        MAINTENANCE_PARALLEL_FLAG,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_rebalance = {
        .name = "rebalance",
        .usage = "[--dry-run] [--parallel=N] [--auto=on|off]",
        .summary = "Even out the units over the machines",
        .description = "Moves units by spread, memory and number, a few at a time, and\n"
                       "waits for that. Each stops once its successor runs. Exclusive and\n"
                       "pinned units never move, nor do jobs, units that are only loaded,\n"
                       "or those that have moved within the last hour. The cluster\n"
                       "continues if the command is interrupted.\n",
        .flags = &flags,
        .args_message = "rebalance takes no arguments",
        .args_exit = EXIT_USAGE,
        .run = run,
};
