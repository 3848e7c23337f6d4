/* SPDX-License-Identifier: Apache-2.0 */

/* resume-update: continues an update that the leader has taken over (engine/failure/takeover.h). */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/update/update.h"
#include "lib/base/text.h"

/* Wraps stdout or stderr, and copies each line into the log in a deployment's record. */
typedef struct Tee {
        FILE *stream;
        UpdateRecord *record;
} Tee;

static ssize_t on_output(void *cookie, const char *bytes, size_t n_bytes) {
        const Tee *tee = cookie;
        StrList *log = &tee->record->log;
        _cleanup_(freep) char *text = xstrndup(bytes, n_bytes);

        for (char *rest = text; rest && *rest; tee->record->n_lines++) {
                if (log->n_items == UPDATE_LOG_LINES) {
                        free(log->items[0]);
                        ARRAY_REMOVE(log->items, log->n_items, 0);
                }
                xstrlist_addf(log, "%.500s", strsep(&rest, "\n"));
        }
        (void)fwrite(bytes, 1, n_bytes, tee->stream);
        return (ssize_t)n_bytes;
}

static FILE *tee_open(Tee *tee) {
        FILE *stream = must_have(
                fopencookie(tee, "w", (cookie_io_functions_t){ .write = on_output }));

        (void)setvbuf(stream, NULL, _IOLBF, 0);
        return stream;
}

/* Copies all output into the update's record, since the client of a deployment sees nothing else. */
static int deploy(Update *update) {
        Tee out = { stdout, &update->record }, err = { stderr, &update->record };
        int code;

        stdout = tee_open(&out);
        stderr = tee_open(&err);
        code = carry_out_deployment(update);
        (void)fclose(stdout);
        (void)fclose(stderr);
        stdout = out.stream;
        stderr = err.stream;
        return code;
}

static int carry_out(Update *update, Intent *intent) {
        if (update->record.kind == UPDATE_DEPLOY)
                return deploy(update);
        if (update->description.secret)
                return carry_out_secret(update, update->description.secret);
        if (update->record.kind == UPDATE_ROLLBACK)
                return carry_out_rollback(update, intent);
        return carry_out_apply(update, intent);
}

static int run(Cli *cli) {
        const uint64_t number = number_parse(cli->args.items[0]);
        const uint64_t term = number_parse(cli->args.items[1]);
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
        /* A result without an error pauses it. */
        if (r == -E2BIG) {
                if (!update.record.is_overruled)
                        update.result.why = diag;
                must(strlist_copy(&update.record.services, &update.result.unfinished));
                return update_end(&update,
                                  cli_fail_because("Cannot continue the update", r, &diag));
        }
        /* With number 0, update_end() leaves the stored update alone, so the leader tries again. */
        update.record.number = 0;
        return update_end(&update, cli_fail_because("Cannot continue the update", r, &diag));
}

const Command cmd_resume_update = {
        .name = "resume-update",
        .usage = "NUMBER TERM",
        .summary = "Continue an update for the leader",
        .description = "The leader's fleetd runs this when the fleetctl of an apply, a rollback\n"
                       "or a secret set is gone, and for each deploy. To continue an update\n"
                       "yourself, repeat its command.\n",
        .examples = { { "Continue update 7, which the leader has taken over", "7 2" } },
        TAKES(COMMAND_ARGS_NONE, 2, 2, "Name the update and its term", EXIT_USAGE),
        .run = run,
};
