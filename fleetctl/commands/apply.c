/* SPDX-License-Identifier: Apache-2.0 */

/* apply: makes the cluster match a folder. What it will do is printed first, as plan does. */

#include <errno.h>

#include "fleetctl/apply/release.h"

static const Flag rows[] = {
        PRUNE_FLAG,
        SET_FLAG,
        TAKE_FROM_FLAG,
        { .name = "canary",
          .metavar = "N",
          .help = "Update only N instances, or machines, of each service, and prune nothing",
          FLAG_SETS(canary) },
        UPDATE_FLAGS,
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

static int check_flags(const Options *options, Diag *diag) {
        if (options->canary.is_given && options->canary.value == 0)
                return diag_set(diag, -EINVAL, "--canary must be at least 1");
        return rollout_check_flags(options, diag);
}

static int carry_out(const Cli *cli, const Intent *intent) {
        _cleanup_(release_log_done) ReleaseLog release = { cli, intent->set, intent };
        _cleanup_(rollout_result_done) RolloutResult result = { .has_passed = true };
        _cleanup_(set_log_done) SetLog log = { 0 };
        RolloutPolicy policy = rollout_policy(&cli->options);
        int code = EXIT_OK;

        policy.source = intent->name;
        policy.set = intent->set;
        policy.n_canaries = cli->options.canary.value;

        set_log_read(&log, cli, intent->set, &intent->changes);
        release_log_apply(&release, &log.former);
        set_log_begin(&log, release.number);
        if (!changes_are_none(&intent->changes))
                code = rollout_run(cli, &intent->changes, &intent->cluster, &policy, &result);
        set_log_end(&log, &result, code == EXIT_OK && policy.n_canaries == 0);
        release_log_end(&release, &result);
        return code;
}

static int run(Cli *cli) {
        _cleanup_(intent_done) Intent intent = { 0 };
        Diag diag = { 0 };
        int r;

        r = check_flags(&cli->options, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (intent_read(cli, true, &intent) < 0)
                return EXIT_FAILED;

        if (cli->options.canary.is_given)
                canaries_choose(&intent.changes, cli->options.canary.value);
        intent_print(cli, &intent);
        return carry_out(cli, &intent);
}

const Command cmd_apply = {
        .name = "apply",
        .usage =
                "[--prune] [--canary=N] [--parallel=N] [--healthy-for=SECONDS] [--block-attempts=N] [--no-revert] [--by=WHO] [--set=NAME] [--take-from=SET] FOLDER|PLAN",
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
                       "are After= it. See docs/updates.md.\n"
                       "\n"
                       "The same command again finishes what was interrupted, and otherwise\n"
                       "changes nothing. Each apply that changes a set is one of its releases:\n"
                       "see 'fleetctl history --set' and 'fleetctl rollback --set'.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_PATHS,
        .min_args = 1,
        .max_args = 1,
        .args_message = "Name one folder: fleetctl apply FOLDER",
        .args_exit = EXIT_FAILED,
        .run = run,
};
