/* SPDX-License-Identifier: Apache-2.0 */

/* exec: runs a command in the environment of a service, by sending exec.sh to its machine over SSH. */

#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/remote/remote.h"
#include "fleetctl/ssh/argv.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/quadlet.h"

static const char exec_sh[] = {
#embed "exec.sh" suffix(, 0)
};

/* Does the word name this unit or its template, perhaps without the suffix? */
static bool is_named(const char *word, const char *unit) {
        const char *rest;

        if (!*word || !begins_with(unit, word))
                return streq(service_name(unit).text, word);
        rest = unit + strlen(word);
        return !*rest || rest == strrchr(unit, '.') || *rest == '@' || rest[-1] == '@';
}

/* The first running copy of a service or container that the word names, or NULL. */
static const UnitState *choose(const Page *states, const char *word) {
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (is_named(word, state->name) && streq_optional(state->sub, "running") &&
                    STREQ_ANY(strrchr(state->name, '.'), ".service", ".container"))
                        return state;
        return NULL;
}

static int connect_to(Cli *cli, const UnitState *copy, const Place *place, Diag *diag) {
        _cleanup_(buf_done) Buf command = xbuf_make();
        SshJob job = { place->address,
                       .has_terminal = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) };
        QuadletName room;

        xbuf_printf(&command, "exec $(test \"$(id -u)\" = 0 || echo sudo) sh -c ");
        must(shell_quote(&command, exec_sh));
        xbuf_printf(&command, " sh %s ", quadlet_kind(copy->name) ? "container" : "service");
        must(shell_quote(&command, quadlet_service(copy->name, &room)));
        xbuf_append_string(&command, cli->args.n_items > 1 ? " " : " /bin/sh");
        must(shell_quote_all(&command, &(StrList){ cli->args.items + 1, cli->args.n_items - 1 }));
        if (command.n_bytes > SSH_TEXT_MAX_BYTES)
                return diag_set(diag, -E2BIG, "the command is too long");
        job.command = command.data;
        return place_check(place, diag) ?: cli_ssh(cli, diag) ?: ssh_run(cli->ssh, &job, diag);
}

static int run(Cli *cli) {
        _cleanup_(freep) char *prefix = xstrndup(cli->args.items[0],
                                                 strcspn(cli->args.items[0], "@."));
        _cleanup_(places_done) Places places = { 0 };
        const UnitState *copy;
        Diag diag = { 0 };
        Place place;
        int r;

        if (cli_connect(cli) < 0 || places_read(cli, &places) < 0)
                return EXIT_FAILED;
        r = client_list(cli->client, LIST_STATES, (ListScope){ .units = &(StrList){ &prefix, 1 } },
                        &places.states, &diag);
        if (r < 0)
                return cli_fail_because("Error retrieving states", r, &diag);
        copy = choose(&places.states, service_name_drop_star(cli->args.items[0]));
        if (!copy)
                return cli_fail("No service or container %s is running; see: fleetctl list-units",
                                cli->args.items[0]);
        place = places_get(&places, copy->machine_id);
        r = connect_to(cli, copy, &place, &diag);
        return r < 0 ? cli_fail_because("Unable to establish SSH connection", r, &diag) : r;
}

static const Flag rows[] = { SSH_PORT_FLAG };

const Command cmd_exec = {
        .name = "exec",
        .usage = "[--ssh-port=PORT] UNIT [-- COMMAND...]",
        .summary = "Run a command or a shell inside a running service",
        .description = "Runs COMMAND, by default /bin/sh, as the service's user, with its\n"
                       "files, environment, secrets and names. For a template, it takes the\n"
                       "first instance that runs. You need SSH to that machine, as root or\n"
                       "with sudo. The exit code is that of COMMAND.\n",
        .examples = { { "Run a task in an instance of web@.container",
                        "web -- ./manage.py check" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE_OR_MORE(COMMAND_ARGS_UNITS, "Name a service", EXIT_USAGE),
        .run = run,
};
