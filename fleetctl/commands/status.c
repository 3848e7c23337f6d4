/* SPDX-License-Identifier: Apache-2.0 */

/* status: shows what systemd reports about units, on their machines (section 3 of
 * docs/compatibility.md). */

#include "fleetctl/commands/status-json.h"
#include "fleetctl/remote/remote.h"
#include "lib/base/macro.h"

static int run(Cli *cli) {
        static const LogsRequest logs = { .kind = LOGS_STATUS };

        return cli->options.is_json ? status_print_json(cli) : remote_run_all(cli, &logs);
}

static const Flag rows[] = {
        MACHINE_FLAG("MACHINE", "For global units, only this machine"),
        LOCAL_FLAG,
        SSH_PORT_FLAG,
        OUTPUT_FLAG("table for systemctl's own, or json for what the "
                    "cluster knows, without asking systemctl"),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_status = {
        .name = "status",
        .usage = "[--machine=MACHINE] [--local] [--ssh-port=PORT] [-o json] UNIT...",
        .summary = "Show what systemd reports about units, wherever they run",
        .description = "Runs 'systemctl status -l' on the machine of each unit: through\n"
                       "its API, locally or over SSH, as 'fleetctl journal' does. For a\n"
                       "global unit it runs on every machine that has the unit, and the\n"
                       "machine is printed before each output. For a unit that is on no\n"
                       "machine, the reason is shown. For a running container with a\n"
                       "health check, the last result follows.\n"
                       "\n"
                       "While the store is away, only the units of the machine that\n"
                       "answers are found, as with --local.\n"
                       "\n"
                       "The exit code is that of systemctl (3 for a unit that is not\n"
                       "active), 1 for a unit that does not exist or is on no machine, or\n"
                       "255 if there is no SSH connection.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .max_args = COMMAND_ARGS_ANY,
        .run = run,
};
