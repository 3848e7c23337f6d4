/* SPDX-License-Identifier: Apache-2.0 */

/* deploy: asks the leader to give a set other values of its deployable variables, and shows how that
 * goes. The server makes all checks. */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/login/login.h"
#include "fleetctl/print/text.h"
#include "fleetctl/release/report.h"
#include "fleetctl/update/update.h"
#include "lib/base/env.h"

static const Flag rows[] = {
        SET_NAME_FLAG("The set to deploy"),
        { .name = "rollback",
          .help = "Instead of naming values: return to the previous ones, and run no job",
          FLAG_SETS(rollback) },
        UPDATE_PARALLEL_FLAG,
};

static int check_flags(const Options *options, Diag *diag) {
        if (!options->set)
                return diag_set(diag, -EINVAL, "Name the set with --set=NAME");
        return set_name_check(options->set, diag) ?: rollout_check_flags(options, diag);
}

static int check_values(const Cli *cli, Diag *diag) {
        if (cli->options.rollback && cli->args.n_items > 0)
                return diag_set(diag, -EINVAL,
                                "--rollback already determines the values: leave them out");
        if (!cli->options.rollback && cli->args.n_items == 0)
                return diag_set(diag, -EINVAL, "Give a value, such as TAG=1.4");
        return 0;
}

static void warn_of_expiry(const Login *login) {
        char date[DATE_BYTES];

        if (login && !login->directory &&
            login->certificate.expires_s < env_system_wall_s() + KEY_WARNING_S)
                cli_warn("the login in FLEETCTL_LOGIN expires on %s: ask an admin for a new one",
                         date_format(login->certificate.expires_s, date));
}

static int deploy(Update *update) {
        const uint64_t began_us = env_system_us();
        UpdateRecord *record = &update->record;
        Cli *cli = update->cli;
        Diag diag = { 0 };
        int r, code;

        record->set = xstrdup(cli->options.set);
        record->is_rollback = cli->options.rollback;
        record->n_parallel = (uint32_t)MIN(cli->options.parallel.value, UINT32_MAX);
        record->by = xstrdup(client_author(cli->client));
        must(strlist_copy(&cli->args, &record->values));
        r = updates_begin(cli->client, record, &diag);
        if (r < 0)
                return cli_fail_escaped("Nothing was changed", r, &diag);
        r = update_await(update, &diag);
        if (r < 0)
                return cli_fail_because("Cannot tell how the deployment has ended", r, &diag);

        report_journals(cli, record, began_us);
        if (record->state == UPDATE_COMPLETE && cli->args.n_items > 0 &&
            record->progress.release == 0)
                (void)puts(
                        "The set has these values already. fleet compares tags, not images, so it does not pull a tag that was pushed again: give each build its own tag, or add @sha256:DIGEST.");
        code = update_report(update);
        report_running(cli, record);
        return code;
}

static int run(Cli *cli) {
        Update update = { cli, .record.kind = UPDATE_DEPLOY };
        Diag diag = { 0 };
        int code;

        if (check_values(cli, &diag) < 0)
                return cli_fail_usage(cli, -EINVAL, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        warn_of_expiry(cli->options.login);
        code = deploy(&update);
        update_record_done(&update.record);
        return code;
}

const Command cmd_deploy = {
        .name = "deploy",
        .usage = "[--parallel=N] --set=NAME VARIABLE=VALUE...|--rollback",
        .summary = "Roll out another version of a set, without its folder",
        .description = "Gives new values to variables that the set's fleet.set names in\n"
                       "Deploy=. The cluster rolls them out as apply would, even if this\n"
                       "command is killed. The exit code is 0 once the changed jobs have run,\n"
                       "and all units have the new values. If a unit fails, all return to the\n"
                       "former values, except a service that no longer starts with them. See\n"
                       "docs/guides/deploy.md.\n",
        .examples = { { "Run the images with the tag 1.4 in the set shop", "--set=shop TAG=1.4" },
                      { "Return to the tag before that", "--set=shop --rollback" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_NONE),
        .check = check_flags,
        .run = run,
};
