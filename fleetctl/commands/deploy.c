/* SPDX-License-Identifier: Apache-2.0 */

/* deploy: asks the leader to give a set other values of its deployable variables, and shows how that
 * goes. The server makes all checks. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/login.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/tail.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"

static const Flag rows[] = { SET_NAME_FLAG("The set to deploy") };

static int check_flags(const Options *options, Diag *diag) {
        return options->set ? set_name_check(options->set, diag)
                            : diag_set(diag, -EINVAL, "Name the set with --set=NAME");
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
        int r;

        record->set = xstrdup(cli->options.set);
        record->by = xstrdup(client_author(cli->client));
        must(strlist_copy(&cli->args, &record->values));
        r = updates_begin(cli->client, record, &diag);
        if (r < 0)
                return cli_fail_escaped("Nothing was changed", r, &diag);
        r = update_await(update, &diag);
        if (r < 0)
                return cli_fail_because("Cannot tell how the deployment has ended", r, &diag);

        FOREACH_IN_ARRAY (char *, failure, record->failures.items, record->failures.n_items) {
                char *machine = *failure;
                const char *unit = strsep(&machine, " ");

                if (machine)
                        (void)tail_print_failure(cli, unit, machine, began_us, NULL, NULL);
        }
        if (record->state == UPDATE_FAILED)
                cli_warn(
                        "services that did not fail may run with the new values. To take those back, deploy the former ones; see: fleetctl history --set=%s",
                        cli->options.set);
        return update_report(update);
}

static int run(Cli *cli) {
        Update update = { cli, .record.kind = UPDATE_DEPLOY };
        int code;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        warn_of_expiry(cli->options.login);
        code = deploy(&update);
        update_record_done(&update.record);
        return code;
}

const Command cmd_deploy = {
        .name = "deploy",
        .usage = "--set=NAME VARIABLE=VALUE...",
        .summary = "Roll out another version of a set, without its folder",
        .description =
                "Gives new values to variables that the set's fleet.set names in\n"
                "Deploy=. The cluster rolls them out as apply would, and reverts a\n"
                "version that fails, even if this command is killed. The exit code is\n"
                "0 once the launched units run the new version. See docs/guides/deploy.md.\n",
        .examples = { { "Run the images with the tag 1.4 in the set shop", "--set=shop TAG=1.4" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE_OR_MORE(COMMAND_ARGS_NONE, "Give a value, such as TAG=1.4", EXIT_USAGE),
        .check = check_flags,
        .run = run,
};
