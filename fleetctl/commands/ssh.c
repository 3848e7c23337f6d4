/* SPDX-License-Identifier: Apache-2.0 */

/* ssh: opens a shell or runs a command on a machine of the cluster, chosen by name or by a unit
 * on it (section 3 of tests/compatibility.md). */

#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/remote/fan.h"
#include "fleetctl/remote/place.h"
#include "fleetctl/remote/remote.h"
#include "fleetctl/ssh/argv.h"
#include "fleetctl/units/filter.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/unit-name.h"

static bool is_for_all(const Cli *cli) {
        return cli->options.all || cli->options.metadata;
}

/* Connects to the machine. The arguments after the first `n_skipped` are the command to run. */
static int connect_to(Cli *cli, const Place *place, size_t n_skipped) {
        const size_t n_words = cli->args.n_items - n_skipped;
        const StrList words = { n_words > 0 ? cli->args.items + n_skipped : NULL, n_words };
        _cleanup_(freep) char *command = must_have(strlist_join(&words, " "));
        SshJob job = {
                .address = place->address,
                .command = n_words > 0 ? command : NULL,
                .has_terminal = isatty(STDIN_FILENO) && (n_words == 0 || isatty(STDOUT_FILENO)),
                .leaves_stdin = is_for_all(cli),
        };
        bool may_be_wrong_user = false;
        Diag diag = { 0 };
        int r = place_check(place, &diag);

        if (r == 0 && strlen(command) > SSH_TEXT_MAX_BYTES)
                r = diag_set(&diag, -E2BIG, "the command is longer than %d bytes",
                             SSH_TEXT_MAX_BYTES);
        if (r == 0)
                r = cli_ssh(cli, &diag);
        if (r == 0) {
                r = ssh_run(cli->ssh, &job, &diag);
                may_be_wrong_user = r == -EHOSTUNREACH && !cli->options.ssh_username;
        }
        if (r >= 0)
                return r;
        (void)cli_fail_because("Unable to establish SSH connection", r, &diag);
        if (may_be_wrong_user)
                (void)cli_fail("If the login was refused, name the user with --ssh-username=NAME.");
        return is_for_all(cli) ? EXIT_NO_SSH : EXIT_FAILED;
}

/* ---- ssh --all: a command on many machines, in parallel. */

typedef struct Target {
        Place place;
        MachineName label;
        int code;
} Target;

typedef struct All {
        Fan fan;
        Cli *cli;
        Filter filter;
        Places places;
        Target *targets; /* owned: one for each job */
} All;

static void all_done(All *all) {
        free(all->targets);
        places_done(&all->places);
        filter_done(&all->filter);
}

static int run_target(Fan *fan, size_t job) {
        All *all = container_of(fan, All, fan);

        return connect_to(all->cli, &all->targets[job].place, 0);
}

static int on_out(Fan *fan, size_t job, const Buf *line) {
        fan_print(stdout, container_of(fan, All, fan)->targets[job].label.text, line);
        return 0;
}

static int on_err(Fan *fan, size_t job, const Buf *line) {
        fan_print(stderr, container_of(fan, All, fan)->targets[job].label.text, line);
        return 0;
}

static void on_end(Fan *fan, size_t job, int code) {
        container_of(fan, All, fan)->targets[job].code = code;
}

static int on_tick(Fan *) {
        return fflush(stdout) == 0 ? 0 : -errno;
}

static int compare_targets(const void *a, const void *b) {
        const Target *x = a, *y = b;

        return x->code != y->code ? x->code - y->code : strverscmp(x->label.text, y->label.text);
}

static int choose_targets(All *all, Diag *diag) {
        const Page *machines = &all->places.machines;

        FOREACH_IN_ARRAY (const Machine, machine, machines->machines, machines->n_machines) {
                Target *target;

                if (!filter_keeps_machine(&all->filter, machine))
                        continue;
                target = XARRAY_APPEND(all->targets, all->fan.n_jobs);
                target->place = places_get(&all->places, machine->id);
                target->label = place_heading(&target->place);
        }
        ARRAY_SORT(all->targets, all->fan.n_jobs, compare_targets);
        return all->fan.n_jobs > 0 ? 0 : diag_set(diag, -ENOENT, "no machine matches");
}

/* Prints a line for each exit code, and names the machines that failed. */
static int summarize(Target *targets, size_t n_targets) {
        int code = 0;

        ARRAY_SORT(targets, n_targets, compare_targets);
        for (size_t first = 0, end = 0; first < n_targets; first = end) {
                code = targets[first].code;
                while (end < n_targets && targets[end].code == code)
                        end++;
                (void)fprintf(stderr, "Exit code %d%s on %zu of %zu machines%s", code,
                              code == EXIT_NO_SSH ? " or no connection" : "", end - first,
                              n_targets, code ? ":" : "");
                for (size_t i = first; code && i < end; i++)
                        (void)fprintf(stderr, " %s", targets[i].label.text);
                (void)fputc('\n', stderr);
        }
        return code ? EXIT_FAILED : EXIT_OK;
}

static int check_usage(All *all, Diag *diag) {
        const Options *options = &all->cli->options;

        if (options->machine || options->unit)
                return diag_set(diag, -EINVAL,
                                "--all and --metadata do not go with --machine or --unit");
        if (all->cli->args.n_items == 0)
                return diag_set(diag, -EINVAL, "--all and --metadata need a command");
        if (options->parallel.value < 1 || options->parallel.value > FAN_PARALLEL_MAX)
                return diag_set(diag, -EINVAL, "--parallel must be from 1 to %d", FAN_PARALLEL_MAX);
        return filter_init_machines(&all->filter, options, &(StrList){ 0 }, diag);
}

/* Runs the command on each machine that --metadata selects. Prints their
 * output under their names, and a summary. Returns EXIT_OK if all succeeded. */
static int ssh_all(Cli *cli) {
        _cleanup_(all_done) All all = {
                .fan = { 0, cli->options.parallel.value, run_target, on_out, on_err, on_end,
                         .on_tick = on_tick },
                .cli = cli,
        };
        Diag diag = { 0 };
        int r;

        r = check_usage(&all, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (places_read(cli, &all.places) < 0)
                return EXIT_FAILED;

        r = choose_targets(&all, &diag);
        if (r == 0)
                r = fan_run(&all.fan, cli, &diag);
        return r < 0 ? cli_fail_because("Unable to proceed", r, &diag)
                     : summarize(all.targets, all.fan.n_jobs);
}

/* ---- the command */

static int fail_to_proceed(const char *cause) {
        return cli_fail("Unable to proceed: %s", cause);
}

/* Reports that no machine or unit was named, or that the name is unknown. */
static int fail_to_find(const char *cause) {
        (void)fail_to_proceed(cause);
        return cli_fail(
                "Name a machine from 'fleetctl list-machines', or a unit from 'fleetctl list-units'.");
}

/* Reads the first instance of `template` that has a machine. */
static int read_instance(Cli *cli, const char *template, Unit *ret_unit, Diag *diag) {
        _cleanup_(freep) char *prefix = xstrndup(template, unit_name_family_bytes(template));
        _cleanup_(page_done) Page page = { 0 };
        const int r = client_list(cli->client, LIST_UNITS,
                                  (ListScope){ .units = &(StrList){ &prefix, 1 } }, &page, diag);

        FOREACH_IN_ARRAY (const Unit, unit, page.units, page.n_units)
                if (unit->name && unit->machine_id && *unit->machine_id &&
                    streq(service_name(unit->name).text, template))
                        return client_get_unit(cli->client, unit->name, ret_unit, diag);
        return r;
}

/* Reads the unit that `word` names; "web@*" names any instance. `ret_unit` may stay zeroed. */
static int read_unit(Cli *cli, const char *word, Unit *ret_unit) {
        _cleanup_(freep) char *plain = service_name_drop_star(xstrdup(word)), *name = NULL;
        Diag diag = { 0 };
        int r;

        must(unit_name_mangle(plain, &name));
        if (unit_name_check(name, NULL) < 0)
                return 0;
        r = streq(plain, word) ? client_get_unit(cli->client, name, ret_unit, &diag)
                               : read_instance(cli, name, ret_unit, &diag);
        if (r < 0)
                (void)cli_fail_because("Error retrieving units", r, &diag);
        return r;
}

static int choose_by_unit(Cli *cli, const Unit *unit, Places *places, Place *ret_place) {
        if (found_is_global(unit))
                return fail_to_proceed("global units unsupported, name a machine");
        if (places_of_unit(cli, unit, places) < 0)
                return EXIT_FAILED;
        if (places->n_items == 0) {
                (void)cli_fail("Unit %s does not appear to be loaded.", unit->name);
                return unit->why ? cli_fail("%s", unit->why) : EXIT_FAILED;
        }
        *ret_place = places->items[0];
        return EXIT_OK;
}

/* `if_unknown` is the message for a word that names no machine. */
static int choose_machine(const Places *places, const char *word, const char *if_unknown,
                          Place *ret_place) {
        const Machine *machine;
        const int r = machines_find_one(&places->machines, word, 1, &machine, NULL);

        if (r == -ENXIO)
                return fail_to_find(if_unknown);
        if (r < 0)
                return fail_to_proceed("found more than one machine");
        *ret_place = places_get(places, machine->id);
        return EXIT_OK;
}

static bool begins_an_id(const Places *places, const char *word) {
        for (size_t i = 0; i < places->machines.n_machines; i++)
                if (begins_with(places->machines.machines[i].id, word))
                        return true;
        return false;
}

/* Chooses the machine. `*ret_n_taken` is the number of arguments used for that. */
static int choose(Cli *cli, Places *places, Place *ret_place, size_t *ret_n_taken) {
        const char *by_unit = cli->options.unit, *by_machine = TAKE(cli->options.machine);
        const char *word = by_unit;
        _cleanup_(unit_done) Unit unit = { 0 };

        if (!word && cli->args.n_items > 0)
                word = cli->args.items[0];
        *ret_n_taken = by_unit || by_machine ? 0 : 1;
        if (by_unit && by_machine)
                return cli_fail("Both machine and unit flags provided, please specify only one.");
        if (!word && !by_machine)
                return fail_to_find("one machine or unit must be provided");
        if (places_read(cli, places) < 0)
                return EXIT_FAILED;
        if (by_machine)
                return choose_machine(places, by_machine, "machine does not exist", ret_place);

        /* A unit takes precedence over a host name, because fleet 1.0 had no host names. */
        if (read_unit(cli, word, &unit) < 0)
                return EXIT_FAILED;
        if (!unit.name && by_unit)
                return fail_to_find("unit does not exist");
        if (!unit.name)
                return choose_machine(places, word, "could not find matching unit or machine",
                                      ret_place);
        if (!by_unit && begins_an_id(places, word))
                return fail_to_proceed(
                        "ambiguous argument, both machine and unit found; say which with --machine or --unit");
        return choose_by_unit(cli, &unit, places, ret_place);
}

static int run(Cli *cli) {
        _cleanup_(places_done) Places places = { 0 };
        Place place = { 0 };
        size_t n_taken;
        int code;

        if (is_for_all(cli))
                return ssh_all(cli);
        code = choose(cli, &places, &place, &n_taken);
        if (code != EXIT_OK)
                return code;
        if (!place.address)
                return cli_fail("Could not determine address of machine.");
        return connect_to(cli, &place, n_taken);
}

static const Flag rows[] = {
        MACHINE_FLAG("MACHINE", "Connect to this machine"),
        { .name = "unit",
          .metavar = "NAME",
          .help = "Connect to the machine that this unit is on",
          FLAG_SETS(unit) },
        { .name = "all", .help = "Run the command on all machines", FLAG_SETS(all) },
        { .name = "metadata",
          .metavar = "LIST",
          .help = "Run it on all machines with this metadata: KEY=VALUE, separated by commas",
          FLAG_SETS(metadata) },
        PARALLEL_FLAG("32", "Run it on N machines at a time"),
        { .name = "forward-agent",
          .help = "Let the machine use your SSH agent",
          FLAG_SETS(forward_agent),
          .letter = 'A' },
        SSH_PORT_FLAG,
};

const Command cmd_ssh = {
        .name = "ssh",
        .usage = "[-A] [--ssh-port=PORT] "
                 "[MACHINE|UNIT|--machine=MACHINE|--unit=NAME|--all|--metadata=LIST] [COMMAND...]",
        .summary = "Open a shell or run a command on a machine of the cluster",
        .description = "MACHINE is a host name, an address or an ID; UNIT selects the\n"
                       "machine that the unit is on. The words of COMMAND are joined by\n"
                       "blanks and run by the shell there. If COMMAND has options, put --\n"
                       "before it, as in 'fleetctl ssh 0c1f -- ls -l', or quote it as one\n"
                       "word.\n"
                       "\n"
                       "The exit code is that of COMMAND, 0 after a shell, or 1 if there\n"
                       "is no connection.\n"
                       "\n"
                       "With --all or --metadata, COMMAND runs on the machines side by\n"
                       "side, without input. Each line is headed by its machine, and a\n"
                       "summary of the exit codes follows on stderr. The exit code is 1\n"
                       "unless COMMAND succeeded everywhere.\n",
        .examples = { { "Log in to the machine that web@1.service is on", "web@1" },
                      { "Run a command on every machine, as the user admin",
                        "--ssh-username=admin --all -- df -h" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_PLACES),
        .run = run,
};
