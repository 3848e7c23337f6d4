/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/release/report.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/values.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/tail.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/active-state.h"

static char *name_version(const ReleasesRecord *releases, const char *unit, const UnitFile *file) {
        _cleanup_(strlist_done) StrList values = { 0 };

        values_of_content(releases, unit, file, &values);
        return values.n_items > 0 ? must_have(strlist_join(&values, " ")) : NULL;
}

char *report_name_version(Client *client, const char *set, const char *unit, const UnitFile *file) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };

        if (releases_get(client, set, 0, &releases, &(Diag){ 0 }) < 0)
                return NULL;
        return name_version(&releases, unit, file);
}

/* --- journals --- */

static void print_job(const Cli *cli, char *job, uint64_t began_us) {
        _cleanup_(page_done) Page states = { 0 };

        (void)client_list(cli->client, LIST_STATES, (ListScope){ .units = &(StrList){ &job, 1 } },
                          &states, &(Diag){ 0 });
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (streq(state->name, job)) {
                        (void)tail_print_failure(cli, job, state->machine_id, began_us, NULL, NULL);
                        return;
                }
}

void report_journals(const Cli *cli, const UpdateRecord *deployment, uint64_t began_us) {
        FOREACH_IN_ARRAY (char *, job, deployment->ran.items, deployment->ran.n_items)
                print_job(cli, *job, began_us);
        FOREACH_IN_ARRAY (char *, failure, deployment->failures.items,
                          deployment->failures.n_items) {
                _cleanup_(freep) char *unit = xstrndup(*failure, strcspn(*failure, " "));
                const char *blank = strchr(*failure, ' ');

                if (blank)
                        (void)tail_print_failure(cli, unit, blank + 1, began_us, NULL, NULL);
        }
}

/* --- what runs --- */

/* The deployment's services in the cluster. */
typedef struct Present {
        ReleasesRecord releases;
        Page units, states;
} Present;

static void present_done(Present *present) {
        releases_record_done(&present->releases);
        page_done(&present->units);
        page_done(&present->states);
}

static int present_read(Client *client, const UpdateRecord *deployment, Present *ret_present,
                        Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const ListScope scope = { .units = &prefixes };

        FOREACH_IN_ARRAY (char *, service, deployment->services.items, deployment->services.n_items)
                xstrlist_add_bytes(&prefixes, *service, unit_name_family_bytes(*service));
        return releases_get(client, deployment->set, 0, &ret_present->releases, diag)
                ?: client_list(client, LIST_UNITS, scope, &ret_present->units, diag)
                ?: client_list(client, LIST_STATES, scope, &ret_present->states, diag);
}

/* Adds a phrase for each copy of the unit. */
static void describe_copies(const Present *present, const Unit *unit, StrList *phrases) {
        _cleanup_(freep) char *values = name_version(&present->releases, unit->name, unit->options);
        const bool is_launched = unit_desired(unit) == JOB_STATE_LAUNCHED;
        const size_t n_before = phrases->n_items;
        char hash[UNIT_HASH_BYTES];

        /* The content of a migration does not tell which schema the database has. */
        if (!values || (is_launched && unit_runs_once(unit->options)))
                return;
        must(unit_file_hash(unit->options, hash));
        FOREACH_IN_ARRAY (const UnitState, state, present->states.states,
                          present->states.n_states) {
                const char *what = is_launched || streq_optional(state->active, "failed") ? "down"
                                                                                          : "idle";

                if (!streq(state->name, unit->name))
                        continue;
                if (state->active && active_state_is_up(state->active))
                        what = "running";
                xstrlist_addf(phrases, "%s with %s", what,
                              streq_optional(state->hash, hash) ? values : "another version");
        }
        if (phrases->n_items == n_before)
                xstrlist_add(phrases, "on no machine");
}

/* Appends "  web@.container: 1 down with TAG=2, 2 running with TAG=2". */
static void describe_service(const Present *present, const char *service, StrList *lines) {
        _cleanup_(strlist_done) StrList phrases = { 0 };
        _cleanup_(buf_done) Buf text = xbuf_make();

        FOREACH_IN_ARRAY (const Unit, unit, present->units.units, present->units.n_units)
                if (unit->options && !unit_name_is_template(unit->name) &&
                    streq(service_name(unit->name).text, service))
                        describe_copies(present, unit, &phrases);
        strlist_sort(&phrases);
        for (size_t first = 0, end = 0; first < phrases.n_items; first = end) {
                while (end < phrases.n_items && streq(phrases.items[end], phrases.items[first]))
                        end++;
                xbuf_printf(&text, "%s%zu %s", first > 0 ? ", " : "", end - first,
                            phrases.items[first]);
        }
        if (text.data)
                xstrlist_addf(lines, "  %s: %s", service, text.data);
}

void report_running(const Cli *cli, const UpdateRecord *deployment) {
        _cleanup_(present_done) Present present = { 0 };
        _cleanup_(strlist_done) StrList lines = { 0 };
        Diag diag = { 0 };
        const int r = present_read(cli->client, deployment, &present, &diag);

        if (r < 0) {
                cli_warn("cannot tell what runs now: %s", diag_cause(&diag, r));
                return;
        }
        FOREACH_IN_ARRAY (char *, service, deployment->services.items, deployment->services.n_items)
                describe_service(&present, *service, &lines);
        if (lines.n_items > 0)
                text_print_line(stdout, "Now in %s:", deployment->set);
        FOREACH_IN_ARRAY (char *, line, lines.items, lines.n_items)
                text_print_line(stdout, "%s", *line);
}
