/* SPDX-License-Identifier: Apache-2.0 */

/* journal: shows a unit's journal, read on the unit's machine (section 3 of
 * tests/compatibility.md). */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/remote/remote.h"
#include "lib/base/macro.h"

static int run(Cli *cli) {
        const Options *options = &cli->options;
        LogsRequest logs = {
                .kind = LOGS_JOURNAL,
                .lines = options->since ? "all" : "10",
                .since = options->since,
                .output = options->output,
                .follows = options->follow,
        };
        char lines[32];

        if (options->lines.is_given) {
                (void)snprintf(lines, sizeof(lines), "%" PRIu64, options->lines.value);
                logs.lines = lines;
        }
        return remote_run_all(cli, &logs);
}

static const Flag rows[] = {
        { .name = "unit",
          .metavar = "UNIT",
          .help = "The same as the argument UNIT",
          .kind = FLAG_ARGUMENT,
          .letter = 'u' },
        { .name = "lines",
          .metavar = "N",
          .help = "Number of lines from each machine; by default 10, or all with --since",
          FLAG_SETS(lines),
          .letter = 'n' },
        { .name = "since",
          .metavar = "TIME",
          .help = "Begin at this time of the machines, such as -10m, today or 12:30",
          FLAG_SETS(since),
          .letter = 'S' },
        { .name = "follow",
          .help = "Keep showing new lines as they arrive",
          FLAG_SETS(follow),
          .letter = 'f' },
        { .name = "sudo", .help = "Read the journal as root, with sudo", FLAG_SETS(sudo) },
        { .name = "output",
          .metavar = "MODE",
          .fallback = "short",
          .help = "Output format, one of journalctl's",
          FLAG_SETS(output),
          .letter = 'o' },
        MACHINE_FLAG("MACHINE", "Only the journal of this machine, also if the unit has left it"),
        { .name = "previous",
          .help = "Read the machines that the unit was on before",
          FLAG_SETS(previous) },
        LOCAL_FLAG,
        SSH_PORT_FLAG,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_journal = {
        .name = "journal",
        .usage =
                "[-n N] [--since=TIME] [-f] [-o MODE] [--sudo] [--machine=MACHINE] [--previous] [--local] [--ssh-port=PORT] UNIT...",
        .summary = "Show the journal of a unit, wherever it runs",
        .description = "Runs 'journalctl' on the machine of the unit: through that\n"
                       "machine's API if it has api_listen and you have a certificate, and\n"
                       "otherwise locally or over SSH. --sudo and --tunnel never use that API.\n"
                       "\n"
                       "If there are several units, as with 'web@*' or 'web db', their\n"
                       "journals are merged by time, and each line is headed by its unit.\n"
                       "This works with the formats short, short-precise, short-iso,\n"
                       "short-iso-precise, cat and json. The journals of one global unit\n"
                       "are shown machine by machine, or merged with -f. Units are read\n"
                       "where they are when the command starts. Unless there is a\n"
                       "web.service, 'web' stands for the instances of web@.service.\n"
                       "\n"
                       "With --previous, or --machine for a machine that the unit has left,\n"
                       "it shows what was logged while fleet had the unit there, as far as\n"
                       "the history reaches. The unit may have been destroyed.\n"
                       "\n"
                       "While the store is away, only the units of the machine that\n"
                       "answers are found, as with --local.\n"
                       "\n"
                       "The exit code is that of journalctl, 1 for a unit that does not\n"
                       "exist or is on no machine, or 255 if there is no SSH connection.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "One unit file must be provided.",
        .args_exit = EXIT_FAILED,
        .run = run,
};
