/* SPDX-License-Identifier: Apache-2.0 */

/* journal: shows a unit's journal, read on the unit's machine (section 3 of
 * docs/compatibility.md). */

#include <errno.h>
#include <stdio.h>

#include "fleetctl/units/remote.h"
#include "lib/base/macro.h"

/* Adds "FLAG=VALUE" as one word, because a name or a format may begin with a dash. */
static int add_with(StrList *words, const char *flag, const char *value) {
        _cleanup_(freep) char *word = NULL;

        if (asprintf(&word, "%s=%s", flag, value) < 0) {
                word = NULL;
                return -ENOMEM;
        }
        return strlist_add(words, word);
}

static int words(const Options *options, const char *unit, StrList *words) {
        char lines[32];
        int r = options->sudo ? strlist_add(words, "sudo") : 0;

        (void)snprintf(lines, sizeof(lines), "%llu", (unsigned long long)options->lines.value);
        if (r == 0)
                r = strlist_add(words, "journalctl");
        if (r == 0)
                r = add_with(words, "--unit", unit);
        if (r == 0)
                r = strlist_add(words, "--no-pager");
        if (r == 0)
                r = add_with(words, "--lines", lines);
        if (r == 0)
                r = add_with(words, "--output", options->output);
        if (r == 0 && options->follow)
                r = strlist_add(words, "--follow");
        return r;
}

static int run(Cli *cli) {
        static const RemoteCommand command = {
                .words = words,
                .not_there = "running",
        };

        return remote_run_all(cli, &command);
}

static const Flag rows[] = {
        { .name = "lines",
          .metavar = "N",
          .fallback = "10",
          .help = "Number of journal lines to show",
          .offset = offsetof(Options, lines),
          .kind = FLAG_COUNT,
          .letter = 'n' },
        { .name = "follow",
          .help = "Keep showing new lines as they arrive",
          .offset = offsetof(Options, follow),
          .kind = FLAG_BOOL,
          .letter = 'f' },
        { .name = "sudo",
          .help = "Read the journal as root, with sudo",
          .offset = offsetof(Options, sudo),
          .kind = FLAG_BOOL },
        { .name = "output",
          .metavar = "MODE",
          .fallback = "short",
          .help = "Output format, one of journalctl's",
          .offset = offsetof(Options, output),
          .kind = FLAG_STRING,
          .letter = 'o' },
        { .name = "machine",
          .metavar = "ID",
          .help = "For a global unit, only the machine whose ID begins with this",
          .offset = offsetof(Options, machine),
          .kind = FLAG_STRING },
        SSH_PORT_FLAG,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_journal = {
        .name = "journal",
        .usage = "[-n N] [-f] [-o MODE] [--sudo] [--machine=ID] [--ssh-port=PORT] UNIT",
        .summary = "Show the journal of a unit, wherever it runs",
        .description = "Runs 'journalctl' on the machine of the unit: locally or over SSH.\n"
                       "For a global unit it runs on every machine that has the unit, and\n"
                       "the machine is printed before each journal; with -f, choose one\n"
                       "machine with --machine.\n"
                       "\n"
                       "The exit code is that of journalctl, 1 for a unit that does not\n"
                       "exist or is on no machine, or 255 if there is no SSH connection.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = 1,
        .args_message = "One unit file must be provided.",
        .args_exit = EXIT_FAILED,
        .run = run,
};
