/* SPDX-License-Identifier: Apache-2.0 */

/* plan: shows what apply would change. It changes nothing. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/apply/release.h"
#include "fleetctl/apply/show.h"
#include "fleetctl/client/sets.h"

enum { EXIT_CHANGES = 3 }; /* with --exit-code: there is something to do */

static const Flag rows[] = {
        PRUNE_FLAG,
        SET_FLAG,
        TAKE_FROM_FLAG,
        { .name = "show-values",
          .help = "Show the old and new values of what differs; they may be secret",
          FLAG_SETS(show_values) },
        { .name = "exit-code",
          .help = "Exit with 3 if there is something to do",
          FLAG_SETS(exit_code) },
        { .name = "out",
          .metavar = "FILE",
          .help = "Save the plan in this file, for 'fleetctl apply FILE'; it includes the values",
          FLAG_SETS(out) },
        OUTPUT_FLAG(OUTPUT_HELP),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

static void print_json(const Cli *cli, const Intent *intent) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        plan_json(&intent->changes, cli->options.show_values, &text);
        (void)fwrite(text.data, 1, text.n_bytes, stdout);
}

static int run(Cli *cli) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
        _cleanup_(intent_done) Intent intent = { 0 };
        Diag diag = { 0 };
        int r = 0;

        if (intent_read(cli, false, &intent) < 0)
                return EXIT_FAILED;

        if (cli->options.is_json)
                print_json(cli, &intent);
        else
                intent_print(cli, &intent);
        if (cli->options.out)
                r = plan_file_write(&intent, cli->options.out, &diag);
        if (r < 0)
                return cli_fail_because("Error planning", r, &diag);
        if (*intent.set && releases_get(cli->client, intent.set, 0, &releases, &diag) == 0)
                release_note_unfinished(&releases, intent.set);
        return cli->options.exit_code && !changes_are_none(&intent.changes) ? EXIT_CHANGES
                                                                            : EXIT_OK;
}

const Command cmd_plan = {
        .name = "plan",
        .usage =
                "[--prune] [--show-values] [-o json] [--exit-code] [--out=FILE] [--set=NAME] [--take-from=SET] FOLDER",
        .summary = "Show what apply would change",
        .description = "Compares the unit files in FOLDER with the cluster. Shows a line for\n"
                       "each unit that is new (+), changes (~) or is destroyed (-), what the\n"
                       "change costs, which directives differ, and whether a unit would fit on\n"
                       "no machine. Changes nothing.\n"
                       "\n"
                       "Values are shown only with --show-values, because plans end up in\n"
                       "logs that many can read.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_PATHS,
        .min_args = 1,
        .max_args = 1,
        .args_message = "Name one folder: fleetctl plan FOLDER",
        .args_exit = EXIT_FAILED,
        .run = run,
};
