/* SPDX-License-Identifier: Apache-2.0 */

/* exec and run: a command in a service, or in a copy of it. Both go to the API of the unit's machine. A
 * client that cannot reach that has the machine's own fleetctl do so, by SSH. */

#include "fleetctl/client/exec.h"

#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/remote/remote.h"
#include "fleetctl/ssh/argv.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/model/entity/service.h"

/* Does the word name this unit or its template, perhaps without the suffix? */
static bool is_named(const char *word, const char *unit) {
        const char *rest;

        if (!*word || !begins_with(unit, word))
                return streq(service_name(unit).text, word);
        rest = unit + strlen(word);
        return !*rest || rest == strrchr(unit, '.') || *rest == '@' || rest[-1] == '@';
}

/* The first running copy of a service or container that the word names. If none runs and `takes_any`,
 * the first that is loaded. Or NULL. */
static const UnitState *choose(const Places *places, const char *word, bool takes_any) {
        const UnitState *loaded = NULL;

        FOREACH_IN_ARRAY (const UnitState, state, places->states.states, places->states.n_states) {
                if (!is_named(word, state->name) ||
                    !machines_include(&places->wanted, state->machine_id) ||
                    !STREQ_ANY(strrchr(state->name, '.'), ".service", ".container"))
                        continue;
                if (streq_optional(state->sub, "running"))
                        return state;
                if (takes_any && !loaded && state->hash && *state->hash)
                        loaded = state;
        }
        return loaded;
}

static int run_over_ssh(Cli *cli, const Place *place, const ExecOrder *order, Diag *diag) {
        _cleanup_(buf_done) Buf command = xbuf_make();
        SshJob job = { place->address, .has_terminal = order->request.terminal,
                       .probes_host = true };
        int r;

        xbuf_printf(&command,
                    "exec $(test \"$(id -u)\" = 0 || echo sudo) fleetctl "
                    "--endpoint=unix:///run/fleet.sock --tunnel= %s --machine ",
                    cli->command->name);
        must(shell_quote(&command, place->id));
        xbuf_append_string(&command, order->request.shares_data ? " --share-data " : " ");
        must(shell_quote(&command, order->unit));
        xbuf_append_string(&command, " -- ");
        must(shell_quote_all(&command, &order->request.command));
        if (command.n_bytes > SSH_TEXT_MAX_BYTES)
                return cli_fail("The command is too long");
        job.command = command.data;
        r = place_check(place, diag) ?: cli_ssh(cli, diag) ?: ssh_run(cli->ssh, &job, diag);
        return r < 0 ? cli_fail_because("Unable to establish SSH connection", r, diag) : r;
}

static int run_at(Cli *cli, const Place *place, const ExecOrder *order) {
        Options options = cli->options;
        Diag diag = { 0 };
        int r;

        options.endpoint = way_endpoint(&cli->options, place);
        if (!options.endpoint)
                return run_over_ssh(cli, place, order, &diag);
        r = exec_run(&options, place->id, order, &diag);
        if (r == -EHOSTUNREACH && !machine_is_local(place->id)) {
                (void)cli_fail_because("Using SSH instead of the machine's API", r, &diag);
                return run_over_ssh(cli, place, order, &(Diag){ 0 });
        }
        if (r >= 0)
                return r;
        (void)cli_fail_escaped("Error", r, &diag);
        return r == -ECONNRESET ? EXEC_EXIT_LOST : EXIT_FAILED;
}

static ExecRequest make_request(const Cli *cli) {
        static char program[] = "/bin/sh", *shell[] = { program };
        const char *terminal = getenv("TERM");
        ExecRequest request = { .command = { cli->args.items + 1, cli->args.n_items - 1 },
                                .shares_data = cli->options.share_data };

        if (request.command.n_items == 0)
                request.command = (StrList){ shell, ELEMENTSOF(shell) };
        if (isatty(STDIN_FILENO) && isatty(STDOUT_FILENO))
                request.terminal = terminal && *terminal ? terminal : "dumb";
        return request;
}

/* JSON can carry nothing else. */
static bool is_utf8(const StrList *words) {
        for (size_t i = 0; i < words->n_items; i++)
                for (const char *c = words->items[i]; *c; c += utf8_sequence_bytes(c, 4))
                        if (utf8_sequence_bytes(c, 4) == 0)
                                return false;
        return true;
}

static int run_command(Cli *cli) {
        const char *word = service_name_drop_star(cli->args.items[0]);
        _cleanup_(freep) char *prefix = xstrndup(word, strcspn(word, "@."));
        _cleanup_(places_done) Places places = { 0 };
        ExecOrder order = { make_request(cli), .is_copy = cli->command == &cmd_run };
        const UnitState *copy;
        Diag diag = { 0 };
        Place place;
        int r;

        if (order.is_copy && cli->args.n_items == 1) {
                diag_set(
                        &diag, 0,
                        "Name a command, as in: fleetctl run %s -- /bin/sh. To start the unit, use 'fleetctl start'.",
                        word);
                return cli_fail_usage(cli, -EINVAL, &diag);
        }
        if (!is_utf8(&order.request.command))
                return cli_fail("The command is not valid UTF-8");
        if (cli_connect(cli) < 0 || places_read(cli, &places) < 0)
                return EXIT_FAILED;
        r = client_list(cli->client, LIST_STATES, (ListScope){ .units = &(StrList){ &prefix, 1 } },
                        &places.states, &diag);
        if (r < 0)
                return cli_fail_because("Error retrieving states", r, &diag);
        copy = choose(&places, word, order.is_copy);
        if (!copy && !order.is_copy && choose(&places, word, true))
                return cli_fail(
                        "%s is not running; for a command in a copy of it: fleetctl run %s -- /bin/sh",
                        word, word);
        if (!copy)
                return cli_fail("No service or container %s is %s; see: fleetctl list-units", word,
                                order.is_copy ? "loaded on a machine" : "running");
        order.unit = copy->name;
        place = places_get(&places, copy->machine_id);
        return run_at(cli, &place, &order);
}

#define COMMON_FLAGS MACHINE_FLAG("MACHINE", "Take the copy on this machine"), SSH_PORT_FLAG

static const Flag exec_rows[] = { COMMON_FLAGS };

const Command cmd_exec = {
        .name = "exec",
        .usage = "[--machine=MACHINE] [--ssh-port=PORT] UNIT [-- COMMAND...]",
        .summary = "Run a command or a shell inside a running service",
        .description = "Runs COMMAND, by default /bin/sh, as the service's user, with its\n"
                       "sandbox, environment, secrets and names. For a template, it takes the\n"
                       "first instance that runs. It has a terminal if standard input and\n"
                       "output are one. It goes through the API of the unit's machine; without\n"
                       "a login, or with --tunnel, by SSH to that machine, as root or with sudo.\n"
                       "\n"
                       "The exit code is that of COMMAND, or 255 if the connection is lost,\n"
                       "which ends COMMAND.\n",
        .examples = { { "Run a task in an instance of web@.container", "web -- ./manage.py check" },
                      { "Open a session of the database", "db -- psql" } },
        .flags = FLAG_TABLE(exec_rows),
        TAKES_ONE_OR_MORE(COMMAND_ARGS_UNITS, "Name a service", EXIT_USAGE),
        .run = run_command,
};

static const Flag run_rows[] = {
        { .name = "share-data",
          .help = "Use the unit's local data even while it or a command does",
          FLAG_SETS(share_data) },
        COMMON_FLAGS,
};

const Command cmd_run = {
        .name = "run",
        .usage = "[--share-data] [--machine=MACHINE] [--ssh-port=PORT] UNIT -- COMMAND...",
        .summary = "Run a command in a temporary copy of a service",
        .description = "Like exec, but in a copy of the service or container on the unit's\n"
                       "machine, so the unit may be stopped or crashing. The copy has the\n"
                       "unit's image, user, environment, secrets, files and names, but no\n"
                       "ports or health check, and COMMAND replaces the image's entry point.\n"
                       "A unit with local data must be stopped; a start then waits until\n"
                       "COMMAND has ended.\n",
        .examples = { { "Run a task with the image of web@.container",
                        "web -- ./manage.py createsuperuser" } },
        .flags = FLAG_TABLE(run_rows),
        TAKES_ONE_OR_MORE(COMMAND_ARGS_UNITS, "Name a service", EXIT_USAGE),
        .run = run_command,
};
