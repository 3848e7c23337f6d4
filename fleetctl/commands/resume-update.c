/* SPDX-License-Identifier: Apache-2.0 */

/* resume-update: continues a stored update for the leader (engine/failure/takeover.h). */

#include "fleetctl/apply/update.h"
#include "lib/unit/options/secret.h"

static int carry_out(Update *update, Intent *intent) {
        if (update->description.secret)
                return carry_out_secret(update, update->description.secret);
        if (update->record.kind == UPDATE_ROLLBACK)
                return carry_out_rollback(update, intent);
        return carry_out_apply(update, intent);
}

static int run(Cli *cli) {
        const uint64_t number = secret_version_parse(cli->args.items[0]);
        const uint64_t term = secret_version_parse(cli->args.items[1]);
        _cleanup_(intent_done) Intent intent = { 0 };
        Update update = { cli };
        Diag diag = { 0 };
        int r;

        if (number == 0 || number > UINT32_MAX || term == 0)
                return cli_fail_usage(
                        cli, diag_set(&diag, -EINVAL, "NUMBER and TERM must be numbers"), &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = update_load(&update, (uint32_t)number, term, &intent, &diag);
        if (r == 0)
                return update_end(&update, carry_out(&update, &intent));
        /* The update stays as it is, so that the leader tries again. */
        update.record.number = 0;
        return update_end(&update, cli_fail_because("Cannot continue the update", r, &diag));
}

const Command cmd_resume_update = {
        .name = "resume-update",
        .usage = "NUMBER TERM",
        .summary = "Continue an update for the leader",
        .description = "The leader's fleetd runs this when the fleetctl of an apply, a rollback\n"
                       "or a secret set is gone. To continue an update yourself, repeat its\n"
                       "command.\n",
        .examples = { { "Continue update 7, which the leader has taken over", "7 2" } },
        TAKES(COMMAND_ARGS_NONE, 2, 2, "Name the update and its term", EXIT_USAGE),
        .run = run,
};
