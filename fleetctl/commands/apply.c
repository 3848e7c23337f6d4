/* SPDX-License-Identifier: Apache-2.0 */

/* plan shows what differs between a folder and the cluster. apply prints the same, and then makes
 * the cluster match the folder. */

#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/plan/changes.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/update/update.h"

#define RESET_FLAG                                                                                  \
        {                                                                                           \
                .name = "reset-var", .metavar = "NAME",                                             \
                .help = "Return a variable that was given a value to its default; may be repeated", \
                FLAG_SETS(reset_vars)                                                               \
        }

/* --- plan --- */

enum { EXIT_CHANGES = 3 }; /* with --exit-code: there is something to do */

static const Flag plan_rows[] = {
        PRUNE_FLAG,
        SET_FLAG,
        TAKE_FROM_FLAG,
        VARIABLE_FLAGS,
        RESET_FLAG,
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

static void print_json(const Cli *cli, const Intent *intent) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        plan_json(&intent->changes, cli->options.show_values, &text);
        (void)fwrite(text.data, 1, text.n_bytes, stdout);
}

/* Adds the remedy after intent_read() has reported a path that does not exist. */
static int fail_unread(const Cli *cli) {
        if (access(cli->args.items[0], F_OK) == 0 || errno != ENOENT)
                return EXIT_FAILED;
        return cli_fail(
                "Give the path of a folder with unit files. 'fleetctl export FOLDER' writes one from the cluster.");
}

static int run_plan(Cli *cli) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
        _cleanup_(intent_done) Intent intent = { 0 };
        Diag diag = { 0 };
        int r = 0;

        if (intent_read(cli, false, &intent) < 0)
                return fail_unread(cli);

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
                "[--prune] [--show-values] [-o json] [--exit-code] [--out=FILE] [--set=NAME] [--take-from=SET] [--var=NAME=VALUE] [--var-file=FILE] [--reset-var=NAME] FOLDER",
        .summary = "Show what apply would change",
        .description = "Compares the unit files in FOLDER with the cluster. Shows a line for\n"
                       "each unit that is new (+), changes (~) or is destroyed (-), what the\n"
                       "change costs, which directives differ, and whether a unit would fit on\n"
                       "no machine. Changes nothing.\n"
                       "\n"
                       "Values are shown only with --show-values, because plans end up in\n"
                       "logs that many can read.\n",
        .examples = { { "See what applying the folder site would change", "site" } },
        .flags = FLAG_TABLE(plan_rows),
        TAKES_ONE(COMMAND_ARGS_PATHS, "Name one folder: fleetctl plan FOLDER", EXIT_FAILED),
        .run = run_plan,
};

/* --- apply --- */

static const Flag apply_rows[] = {
        PRUNE_FLAG,
        SET_FLAG,
        TAKE_FROM_FLAG,
        VARIABLE_FLAGS,
        RESET_FLAG,
        { .name = "canary",
          .metavar = "N",
          .help = "Update only N instances, or machines, of each service, and prune nothing",
          FLAG_SETS(canary) },
        LEAVE_DATA_FLAG,
        UPDATE_FLAGS,
};

static int check_flags(const Options *options, Diag *diag) {
        if (options->canary.is_given && options->canary.value == 0)
                return diag_set(diag, -EINVAL, "--canary must be at least 1");
        return rollout_check_flags(options, diag);
}

static int apply_once(Update *update) {
        Cli *cli = update->cli;
        _cleanup_(intent_done) Intent intent = { 0 };
        Diag diag = { 0 };
        int code;

        if (intent_read(cli, true, &intent) < 0)
                return fail_unread(cli);

        if (cli->options.canary.is_given)
                intent_choose_canaries(cli, &intent);
        if (forecast_check_stops(&intent.changes, &diag) < 0) {
                intent_print(cli, &intent);
                return cli_fail_because("Nothing was changed", -EBUSY, &diag);
        }
        if (data_refuse_folder(cli, &intent) != EXIT_OK)
                return EXIT_FAILED;
        update_name_apply(update, &intent);
        code = intent_confirm_states(cli, &intent) ?: update_begin(update, &intent);
        if (code != EXIT_OK)
                return code;
        intent_print(cli, &intent);
        return update_adopt_description(update, &intent) ?: carry_out_apply(update, &intent);
}

static int run_apply(Cli *cli) {
        return update_run(&(Update){ cli, .record.kind = UPDATE_APPLY }, apply_once);
}

const Command cmd_apply = {
        .name = "apply",
        .usage =
                "[--prune] [--canary=N] [--parallel=N] [--healthy-for=SECONDS] [--block-attempts=N] [--no-revert] [--leave-data=UNIT] [--by=WHO] [--set=NAME] [--take-from=SET] [--var=NAME=VALUE] [--var-file=FILE] [--reset-var=NAME] FOLDER|PLAN",
        .summary = "Make the cluster match a folder of unit files",
        .description = "Creates, changes and starts what differs from the unit files in\n"
                       "FOLDER; 'fleetctl plan FOLDER' shows beforehand what that is. PLAN is\n"
                       "a file of 'fleetctl plan --out': apply then does exactly that, or\n"
                       "nothing if those units have changed meanwhile.\n"
                       "\n"
                       "Running instances of a template are replaced one after the other, each\n"
                       "once the one before has been healthy for 2 seconds. If one fails, all\n"
                       "get their former content back; other services continue, and the exit code\n"
                       "is 1. A job that is new or has changed is run before the units that\n"
                       "are After= it. See docs/guides/updates.md.\n"
                       "\n"
                       "If fleetctl is killed or cut off, the cluster finishes the update; Ctrl-C\n"
                       "pauses it. The same command again joins or finishes it, and otherwise\n"
                       "changes nothing. Each apply that changes a set is one of its releases:\n"
                       "see 'fleetctl history --set' and 'fleetctl rollback --set'.\n",
        .examples = { { "Deploy the unit files in the folder site", "site" },
                      { "Try the change on one instance of each service first", "--canary=1 site" },
                      { "Also destroy the units whose files were deleted", "--prune site" } },
        .flags = FLAG_TABLE(apply_rows),
        TAKES_ONE(COMMAND_ARGS_PATHS, "Name one folder: fleetctl apply FOLDER", EXIT_FAILED),
        .check = check_flags,
        .run = run_apply,
};
