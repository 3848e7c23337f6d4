/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/remote.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fleetctl/client/local.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/label.h"
#include "fleetctl/remote/entry-format.h"
#include "fleetctl/remote/journals.h"
#include "fleetctl/remote/way.h"
#include "fleetctl/units/found.h"
#include "lib/base/macro.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

static void print_heading(const Place *place, bool is_first) {
        _cleanup_(buf_done) Buf label = buf_make(1024);

        if (label_append(&label, place->id, place->address, false) == 0)
                (void)printf("%s==> %s <==\n", is_first ? "" : "\n", label.data);
}

int remote_fail_unknown(const Cli *cli, const char *name) {
        return cli_fail("Unit %s %s.", name,
                        cli->options.local ? "is not on that machine" : "does not exist");
}

static int fail_not_there(const Cli *cli, const LogsRequest *logs, const Unit *unit) {
        if (cli->options.machine && machine_word_id_bytes(cli->options.machine) > 0)
                return cli_fail("Unit %s is on no machine whose ID begins with %s.", unit->name,
                                cli->options.machine);
        if (cli->options.machine)
                return cli_fail("Unit %s is not on the machine %s.", unit->name,
                                cli->options.machine);
        (void)cli_fail("Unit %s does not appear to be %s.", unit->name,
                       logs->kind == LOGS_JOURNAL ? "running" : "loaded");
        if (unit->why)
                (void)cli_fail("%s", unit->why);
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

/* A restart of fleetd ends what is read through it. To continue, entries must come with their
 * cursors, and be formatted here. */
static bool needs_cursors(const Cli *cli, const Place *place, const LogsRequest *logs) {
        return logs->follows && entry_format_find(logs->output) && way_is_api(cli, place);
}

/* Prints the journal or status from each place of the unit. Returns the first exit code that is not
 * 0. */
static int run_unit(Cli *cli, const LogsRequest *logs, const Unit *unit, bool is_first,
                    Places *places) {
        const StrList names = { .items = &(char *){ (char *)unit->name }, .n_items = 1 };
        LogsRequest own = *logs;
        bool is_global;
        int code = 0;

        if (places_of_unit(cli, unit, places) < 0 || found_is_global(unit, &is_global) < 0)
                return EXIT_FAILED;
        if (places->n_items == 0 || (cli->options.local && logs->kind == LOGS_STATUS &&
                                     streq_optional(unit->current_state, "inactive")))
                return fail_not_there(cli, logs, unit);
        if (places->n_items > 1 && logs->follows)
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
                code = code ? code : r;
        }
        if (unit->why)
                (void)printf("fleet: %s\n", unit->why);
        return code;
}

static int run_units(Cli *cli, const LogsRequest *logs, const Resolved *resolved,
                     const Unit *units) {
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
                code = code ? code : r;
                /* Higher codes mean a signal, or no connection. */
                if (r != 0 && (!resolved->is_match[i] || r > SCHAR_MAX))
                        break;
        }
        return code;
}

/* The units that are on a machine are shown even if others are not. Only a unit that was named has to
 * be there. */
static int merge_units(Cli *cli, const LogsRequest *logs, const Resolved *resolved,
                       const Unit *units) {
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
        return code ? code : r;
}

static bool is_merged(const LogsRequest *logs, size_t n_units) {
        return logs->kind == LOGS_JOURNAL && n_units > 1 &&
               (logs->follows || entry_format_find(logs->output));
}

/* 'web@*' means the instances. If there are none, the template stays, to be reported as not there. */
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

static void report_local(const Machine *machine, const Diag *cause) {
        _cleanup_(buf_done) Buf label = buf_make(1024);

        if (label_append(&label, machine->id, machine->primary_ip, false) == 0)
                (void)cli_fail(
                        "Looking only at the machine %s, since the cluster cannot be read: %s",
                        label.data, cause->message);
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
        if (!cli->options.local && client_may_lack_store(r, &diag) &&
            client_go_local(cli->client, &(Diag){ 0 }) == 0) {
                report_local(cli->client->local.machines, &diag);
                cli->options.local = true;
                diag = (Diag){ 0 };
                resolved_done(ret_resolved);
                r = read_units(cli, wants_templates, ret_resolved, &diag);
        }
        if (r < 0)
                (void)cli_fail_because("Error retrieving units", r, &diag);
        return r;
}

int remote_run_all(Cli *cli, const LogsRequest *logs) {
        _cleanup_(resolved_done) Resolved resolved = { 0 };
        int r, code;

        if (remote_resolve(cli, false, &resolved) < 0)
                return EXIT_FAILED;

        code = is_merged(logs, resolved.names.n_items)
                       ? merge_units(cli, logs, &resolved, resolved.units)
                       : run_units(cli, logs, &resolved, resolved.units);
        for (size_t i = 0; i < resolved.unmatched.n_items; i++) {
                r = cli_fail("No unit matches %s", resolved.unmatched.items[i]);
                code = code ? code : r;
        }
        return code;
}
