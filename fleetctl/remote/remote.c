/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/remote.h"

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/options/flags.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/journals.h"
#include "fleetctl/units/args.h"
#include "fleetctl/units/found.h"
#include "lib/base/macro.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

static void print_heading(const Place *place, bool is_first) {
        _cleanup_(buf_done) Buf label = xbuf_make();

        label_append(&label, place->id, place->address, false);
        (void)printf("%s==> %s <==\n", is_first ? "" : "\n", label.data);
}

int remote_fail_unknown(const Cli *cli, const char *name) {
        service_name_note_miss(cli->client, name);
        return cli_fail("Unit %s %s.", name,
                        cli->options.local ? "is not on that machine" : "does not exist");
}

static int fail_not_there(const Cli *cli, const LogsRequest *logs, const Unit *unit) {
        if (unit_name_is_template(unit->name))
                service_name_note_miss(cli->client, unit->name);
        if (cli->options.machine && machine_word_id_bytes(cli->options.machine) > 0)
                return cli_fail("Unit %s is on no machine whose ID begins with %s.", unit->name,
                                cli->options.machine);
        if (cli->options.machine)
                return cli_fail("Unit %s is not on the machine %s.", unit->name,
                                cli->options.machine);
        (void)cli_fail("Unit %s does not appear to be %s.", unit->name,
                       logs->kind == LOGS_JOURNAL ? "running" : "loaded");
        if (unit->why)
                text_print_line(stderr, "%s", unit->why);
        return EXIT_FAILED;
}

/* systemd shows a container as active even if it has become unhealthy since its start. */
static void print_health(Cli *cli, const Place *place, LogsRequest logs) {
        logs.is_health = true;
        (void)fputs("Last health check: ", stdout);
        (void)fflush(stdout);
        if (way_read(cli, place, &logs) != 0)
                (void)puts("unknown");
}

/* A restart of fleetd ends a journal that is followed through its API. To resume, fleetctl needs each
 * entry's cursor, so it must fetch JSON and format the entries itself. */
static bool needs_cursors(const Cli *cli, const Place *place, const LogsRequest *logs) {
        return logs->follows && entry_format_find(logs->output) && way_is_api(cli, place);
}

static bool needs_filter(const Cli *cli, const LogsRequest *logs, const char *unit) {
        return logs->kind == LOGS_JOURNAL &&
               (logs->grep || (journals_skip_events(cli, unit) && entry_format_find(logs->output)));
}

/* Prints the journal or status from each machine of the unit. Returns the first nonzero exit code. */
static int run_unit(Cli *cli, const LogsRequest *logs, const Unit *unit, bool is_first,
                    Places *places) {
        const StrList names = { .items = &(char *){ (char *)unit->name }, .n_items = 1 };
        LogsRequest own = *logs;
        const bool is_global = found_is_global(unit);
        int code = 0;

        if (places_of_unit(cli, unit, places) < 0)
                return EXIT_FAILED;
        if (places->n_items == 0 || (cli->options.local && logs->kind == LOGS_STATUS &&
                                     streq_optional(unit->current_state, "inactive")))
                return fail_not_there(cli, logs, unit);
        if ((places->n_items > 1 && logs->follows) || needs_filter(cli, logs, unit->name))
                return journals_print(cli, logs, unit, 1, places);

        own.units = &names;
        if (!is_first)
                (void)putchar('\n');
        for (size_t i = 0; i < places->n_items; i++) {
                int r;

                if (is_global)
                        print_heading(&places->items[i], i == 0);
                r = needs_cursors(cli, &places->items[i], logs)
                            ? journals_print(cli, logs, unit, 1, places)
                            : way_read(cli, &places->items[i], &own);
                if (r == 0 && own.kind == LOGS_STATUS && unit->options &&
                    quadlet_checks_health(unit->options))
                        print_health(cli, &places->items[i], own);
                code = code ?: r;
        }
        if (unit->why)
                text_print_line(stdout, "fleet: %s", unit->why);
        return code;
}

static int run_units(Cli *cli, const LogsRequest *logs, const Resolved *resolved) {
        const Unit *units = resolved->units;
        _cleanup_(places_done) Places places = { 0 };
        int code = 0;

        for (size_t i = 0; i < resolved->names.n_items; i++) {
                int r;

                if (!units[i].name)
                        r = remote_fail_unknown(cli, resolved->names.items[i]);
                else if (places_read(cli, &places) < 0)
                        return EXIT_FAILED;
                else
                        r = run_unit(cli, logs, &units[i], i == 0, &places);
                code = code ?: r;
                /* Stop if a named unit fails. Codes over 127 mean a signal or no connection. */
                if (r != 0 && (!resolved->is_match[i] || r > SCHAR_MAX))
                        break;
        }
        return code;
}

/* Shows the units that are on a machine, even if others are not. A unit without a machine is an error
 * only if it was named, not if it matched a pattern. */
static int merge_units(Cli *cli, const LogsRequest *logs, const Resolved *resolved) {
        const Unit *units = resolved->units;
        _cleanup_(places_done) Places places = { 0 };
        int code = EXIT_OK, r;

        if (places_read(cli, &places) < 0)
                return EXIT_FAILED;
        for (size_t i = 0; i < resolved->names.n_items; i++) {
                if (!units[i].name)
                        code = remote_fail_unknown(cli, resolved->names.items[i]);
                else if (!resolved->is_match[i] && places_of_unit(cli, &units[i], &places) == 0 &&
                         places.n_items == 0)
                        code = fail_not_there(cli, logs, &units[i]);
        }
        r = journals_print(cli, logs, units, resolved->names.n_items, &places);
        return code ?: r;
}

static bool is_merged(const LogsRequest *logs, size_t n_units) {
        return logs->kind == LOGS_JOURNAL && n_units > 1 &&
               (logs->follows || logs->grep || entry_format_find(logs->output));
}

/* --- machines that the units have left */

/* For formats that cannot be merged. Their lines cannot be reordered, so each stay is shown whole. */
static int print_formers(Cli *cli, const LogsRequest *logs, const Places *places) {
        int code = 0;

        if (cli->options.lines.is_given)
                return cli_fail("For a machine that the unit has left, --lines works only with %s.",
                                entry_format_names);
        for (size_t i = 0; i < places->formers.n_items; i++) {
                Former *former = &places->formers.items[i];
                const Place place = places_get(places, former->machine);
                LogsRequest own = *logs;
                int r;

                own.units = &(StrList){ &former->unit, 1 };
                own.lines = "all";
                former_limit(former, &own);
                if (places->formers.n_items > 1)
                        print_heading(&place, i == 0);
                (void)fflush(stdout);
                r = way_read(cli, &place, &own);
                code = code ?: r;
        }
        return code;
}

/* The list of a limited role lacks the machines that its units have left. */
static int read_former_machines(Client *client, Places *places, Diag *diag) {
        for (size_t i = 0; places->machines.is_limited && i < places->formers.n_items; i++) {
                char *id = (char *)places->formers.items[i].machine;
                _cleanup_(page_done) Page page = { 0 };
                int r;

                if (page_find_machine(&places->machines, id))
                        continue;
                r = client_list(client, LIST_MACHINES_AND_FACTS,
                                (ListScope){ .machines = &(StrList){ &id, 1 } }, &page, diag);
                if (r < 0)
                        return r;
                machines_take(&places->machines, page.machines, page.n_machines);
        }
        return 0;
}

/* Patterns are passed to the history unexpanded, so that they also match destroyed units. */
static int read_formers(Cli *cli, Places *places, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const char *since = cli->options.since;
        uint64_t since_ms = 0;
        int r = unit_args_read(&cli->args, &names, NULL, diag);

        /* As in resolve_words(), a pattern also stands for itself with ".service". */
        for (size_t i = names.n_items; r == 0 && i-- > 0;) {
                _cleanup_(freep) char *service = NULL;

                must(unit_name_mangle(names.items[i], &service));
                xstrlist_add_once(&names, service);
        }
        if (r == 0 && since && time_parse(since, date_now_ms(), &since_ms) < 0)
                return diag_set(diag, -EINVAL, "--since=%s is not a time such as -10m or 12:30",
                                since);
        if (r == 0)
                r = formers_read(cli->client, &names, &places->wanted, since_ms, &places->formers,
                                 diag);
        return r < 0 ? r : read_former_machines(cli->client, places, diag);
}

/* Lists the units that are on the --machine now. Their normal journal includes their past stays. */
static int find_present(Cli *cli, const Resolved *resolved, Places *places, StrList *present) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < resolved->names.n_items; i++) {
                if (!resolved->units[i].name)
                        continue;
                r = places_of_unit(cli, &resolved->units[i], places);
                if (r == 0 && places->n_items > 0)
                        xstrlist_add(present, resolved->units[i].name);
        }
        return r;
}

static int run_previous(Cli *cli, const LogsRequest *logs) {
        _cleanup_(places_done) Places places = { 0 };
        Diag diag = { 0 };
        int r;

        if (logs->follows || cli->options.local) {
                (void)cli_fail("--previous cannot be combined with --follow or --local.");
                return EXIT_USAGE;
        }
        if (places_read(cli, &places) < 0)
                return EXIT_FAILED;
        (void)service_name_expand(cli->client, SERVICE_NAME_PAST, &cli->args);
        r = read_formers(cli, &places, &diag);
        if (r < 0)
                return cli_fail_because("Error finding the former machines", r, &diag);
        if (places.formers.n_items == 0)
                return cli_fail("The history does not show that %s has left %s%s.",
                                cli->args.items[0], cli->options.machine ?: "a machine",
                                logs->since ? " since then" : "");
        return logs->grep || entry_format_find(logs->output)
                       ? journals_print(cli, logs, NULL, 0, &places)
                       : print_formers(cli, logs, &places);
}

/* Returns the exit code, or -ENOENT if no unit is known to have left the machine of --machine. */
static int run_left(Cli *cli, const LogsRequest *logs, const Resolved *resolved) {
        _cleanup_(places_done) Places places = { 0 };
        _cleanup_(strlist_done) StrList present = { 0 };

        if (places_read(cli, &places) < 0 || find_present(cli, resolved, &places, &present) < 0)
                return EXIT_FAILED;
        if ((present.n_items == 1 && resolved->names.n_items == 1 && !resolved->is_match[0]) ||
            read_formers(cli, &places, &(Diag){ 0 }) < 0)
                return -ENOENT;
        formers_drop(&places.formers, &present);
        if (places.formers.n_items == 0)
                return -ENOENT;
        if (logs->grep || entry_format_find(logs->output))
                return journals_print(cli, logs, resolved->units, resolved->names.n_items, &places);
        return present.n_items > 0 ? -ENOENT : print_formers(cli, logs, &places);
}

/* --- the units that the arguments mean */

/* Drops the templates that 'web@*' matched. If nothing else matched, they stay to be reported. */
static void drop_templates(Resolved *resolved) {
        for (size_t i = 0; i < resolved->names.n_items; i++)
                if (!unit_name_is_template(resolved->names.items[i])) {
                        resolved_drop_matches(resolved, unit_name_is_template);
                        return;
                }
}

static int read_units(Cli *cli, bool wants_templates, Resolved *ret_resolved, Diag *diag) {
        const int r = resolve_words(cli->client, &cli->args, ret_resolved, diag);

        if (r == 0 && !wants_templates)
                drop_templates(ret_resolved);
        return r < 0 ? r : resolved_read_units(ret_resolved, cli->client, diag);
}

int remote_resolve(Cli *cli, bool wants_templates, Resolved *ret_resolved) {
        Diag diag = { 0 };
        int r = cli_connect(cli);

        if (r < 0)
                return r;
        if (cli->options.local)
                r = client_go_local(cli->client, &diag);
        if (r == 0)
                r = read_units(cli, wants_templates, ret_resolved, &diag);
        if (!cli->options.local && client_may_lack_store(r) &&
            client_go_local(cli->client, &(Diag){ 0 }) == 0) {
                const Machine *machine = cli->client->local.machines;

                (void)cli_fail(
                        "Looking only at the machine %s, since the cluster cannot be read: %s",
                        machine_name_among(machine, 1, machine->id).text, diag.message);
                cli->options.local = true;
                diag = (Diag){ 0 };
                resolved_done(ret_resolved);
                r = read_units(cli, wants_templates, ret_resolved, &diag);
        }
        if (r < 0)
                (void)cli_fail_because("Error retrieving units", r, &diag);
        return r;
}

/* Retries words that found no unit, or a template, as service names. Returns as remote_resolve(). */
static int resolve_services(Cli *cli, Resolved *resolved) {
        bool has_miss = false;
        Diag diag = { 0 };
        int r;

        for (size_t i = 0; i < resolved->names.n_items; i++)
                has_miss |= !resolved->units[i].name ||
                            unit_name_is_template(resolved->names.items[i]);
        if (!has_miss || service_name_expand(cli->client, SERVICE_NAME_PRESENT, &cli->args) == 0)
                return 0;

        resolved_done(resolved);
        r = read_units(cli, false, resolved, &diag);
        if (r < 0)
                (void)cli_fail_because("Error retrieving units", r, &diag);
        return r;
}

/* An instance that was added later has no set, and follows its template. */
static bool is_in_set(const Page *units, const Unit *unit, const char *set) {
        const Unit *model = unit->set ? unit : page_find_unit(units, service_name(unit->name).text);

        return model && streq_optional(model->set, set);
}

/* Adds the units of --set to the arguments, and to `added`. Returns 0, or prints an error. */
static int add_set(Cli *cli, StrList *added) {
        _cleanup_(page_done) Page page = { 0 };
        Diag diag = { 0 };
        int r = cli_connect(cli);

        if (r < 0)
                return r;
        r = client_list(cli->client, LIST_UNITS_AND_SETS, (ListScope){ 0 }, &page, &diag);
        if (r < 0)
                return cli_fail_because("Error retrieving units", r, &diag);
        for (size_t i = 0; i < page.n_units; i++) {
                const Unit *unit = &page.units[i];

                if (unit_name_is_template(unit->name) || !is_in_set(&page, unit, cli->options.set))
                        continue;
                xstrlist_add(added, unit->name);
                xstrlist_add_once(&cli->args, unit->name);
        }
        if (added->n_items == 0)
                return cli_fail("The set %s has no units; see: fleetctl list-services",
                                cli->options.set);
        return 0;
}

int remote_run_all(Cli *cli, const LogsRequest *logs) {
        _cleanup_(strlist_done) StrList of_set = { 0 };
        _cleanup_(resolved_done) Resolved resolved = { 0 };
        int r, code;

        if (logs->kind == LOGS_JOURNAL && cli->options.set && add_set(cli, &of_set) != 0)
                return EXIT_FAILED;
        if (cli->options.previous)
                return run_previous(cli, logs);
        if (remote_resolve(cli, false, &resolved) < 0 ||
            (logs->kind == LOGS_JOURNAL && resolve_services(cli, &resolved) < 0))
                return EXIT_FAILED;
        /* As with a pattern, it is no error if some of them are on no machine. */
        for (size_t i = 0; i < resolved.names.n_items; i++)
                resolved.is_match[i] |= strlist_has(&of_set, resolved.names.items[i]);
        if (logs->kind == LOGS_JOURNAL && cli->options.machine && *cli->options.machine &&
            !cli->options.local) {
                code = run_left(cli, logs, &resolved);
                if (code >= 0)
                        return code;
        }

        code = is_merged(logs, resolved.names.n_items) ? merge_units(cli, logs, &resolved)
                                                       : run_units(cli, logs, &resolved);
        for (size_t i = 0; i < resolved.unmatched.n_items; i++) {
                r = cli_fail("No unit matches %s", resolved.unmatched.items[i]);
                code = code ?: r;
        }
        return code;
}
