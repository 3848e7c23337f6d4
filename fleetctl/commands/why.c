/* SPDX-License-Identifier: Apache-2.0 */

/* why: explains the state of a unit or a machine (docs/guides/history.md). */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/remote.h"
#include "fleetctl/remote/tail.h"
#include "fleetctl/units/found.h"
#include "fleetctl/why/why.h"
#include "lib/unit/unit-name.h"

enum { LINES_DEFAULT = 5, LINES_MAX = 1000 };

static void print_block(const char *text) {
        const char *label = "Journal:";

        for (size_t n; *text; text += n + (text[n] == '\n'), label = "") {
                _cleanup_(buf_done) Buf line = xbuf_make();

                n = strcspn(text, "\n");
                text_append(&line, text, n, "\t");
                (void)printf("%*s %s\n", WHY_LABEL_WIDTH, label, line.data ?: "");
        }
}

/* Comes last and cannot fail the command, because the unit's machine may be the problem. */
static void print_journal(Cli *cli, const Why *why) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        const uint64_t n_lines = cli->options.lines.is_given ? cli->options.lines.value
                                                             : LINES_DEFAULT;
        Diag diag = { 0 };

        if (!why->journal_unit || why->is_unprepared || n_lines == 0)
                return;
        cli->options.machine = NULL;
        if (tail_read_own(cli, why->journal_unit, why->journal_machine,
                          n_lines < LINES_MAX ? (unsigned)n_lines : LINES_MAX,
                          cli->options.request_timeout_ms, &text, &diag) < 0)
                print_block(diag.message);
        else
                print_block(text.data ?: "");
}

static int explain_copy(Cli *cli, const char *name, Why *why, Diag *diag) {
        _cleanup_(page_done) Page machines = { 0 };
        const StrList words = { &(char *){ (char *)cli->options.machine }, 1 };
        const Machine *machine;
        int r = machines_read(cli->client, machines_scope_of(&words), &machines, diag);

        if (r < 0)
                return r;
        r = machines_find_one(&machines, cli->options.machine, 1, &machine, NULL);
        if (r < 0)
                return diag_set(
                        diag, r,
                        "%.100s does not name exactly one machine; see: fleetctl list-machines",
                        cli->options.machine);
        return why_unit(cli, name, machine->id, why, diag);
}

static int explain_service(Cli *cli, const char *word, Why *why, Diag *diag) {
        _cleanup_(freep) char *name = service_name_quadlet(cli->client, word)
                                              ?: service_name_template(cli->client, word, NULL);

        return name ? why_unit(cli, name, NULL, why, diag) : -ENOENT;
}

/* Tries the argument as a unit first, then as a machine, and then as a container or a template. */
static int explain(Cli *cli, Why *why, Diag *diag) {
        const char *machine = cli->options.machine, *word, *advice = "";
        _cleanup_(freep) char *name = NULL;
        int r;

        if (cli->args.n_items == 0)
                return why_machine(cli, machine, why, diag);
        word = service_name_drop_star(cli->args.items[0]);
        must(unit_name_mangle(word, &name));
        if (machine && *machine)
                return explain_copy(cli, name, why, diag);

        r = unit_name_check(name, NULL) < 0 ? -ENOENT : why_unit(cli, name, NULL, why, diag);
        if (r == -ENOENT && !strchr(word, '@'))
                r = why_machine(cli, word, why, diag);
        if (r == -ENOENT)
                r = explain_service(cli, word, why, diag);
        if (r == -ENOENT && strpbrk(word, "*?[{"))
                return diag_set(
                        diag, r,
                        "name one unit or machine, or a template such as web@ for its instances");
        if (r != -ENOENT)
                return r;
        if (service_name_is_set(cli->client, word))
                advice = "; for the set, run: fleetctl list-services --set=";
        return diag_set(diag, r,
                        "neither the cluster nor its history has a unit or a machine %.300s%s%s",
                        word, advice, *advice ? word : "");
}

static int run(Cli *cli) {
        _cleanup_(why_done) Why why = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli->args.n_items == 0 && !(cli->options.machine && *cli->options.machine))
                return cli_fail_arguments(&cmd_why);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = explain(cli, &why, &diag);
        if (r < 0)
                return cli_fail_because("Error", r, &diag);

        for (size_t i = 0; i < why.lines.n_items; i++)
                (void)puts(why.lines.items[i]);
        (void)fflush(stdout);
        print_journal(cli, &why);
        return EXIT_OK;
}

static const Flag rows[] = {
        { .name = "lines",
          .metavar = "N",
          .help = "Number of lines from the journal, up to 1000; by default 5",
          FLAG_SETS(lines),
          .letter = 'n' },
        MACHINE_FLAG("MACHINE", "Explain this machine, or a global unit's copy on it"),
        SSH_PORT_FLAG,
};

const Command cmd_why = {
        .name = "why",
        .usage = "[-n N] [--machine=MACHINE] [--ssh-port=PORT] [UNIT|MACHINE]",
        .summary = "Explain the state of a unit or a machine",
        .description = "Shows the state and since when, who asked for it, why the unit is on\n"
                       "its machine or on none, what it waits for, its last failures, what to\n"
                       "try, and the last lines of its program. A template, web@ or just web,\n"
                       "stands for its instances. A destroyed unit or a missing machine is\n"
                       "explained as long as the history has it.\n"
                       "\n"
                       "The journal comes last, and is waited for no longer than\n"
                       "--request-timeout. The output is for people, and may change.\n",
        .examples = { { "Find out why an instance of web does not run", "web@1" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE_OR_NONE(COMMAND_ARGS_PLACES, "Name one unit or machine: fleetctl why UNIT",
                          EXIT_FAILED),
        .run = run,
};
