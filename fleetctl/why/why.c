/* SPDX-License-Identifier: Apache-2.0 */

/* Reads the evidence. The number of requests and the size of each reply do not grow with the cluster.
 * Errors are ignored in requests that only add detail to the answer. */

#include "fleetctl/why/why.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/client/operations.h"
#include "fleetctl/print/text.h"
#include "fleetctl/why/evidence.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/record/history.h"
#include "lib/unit/activation.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum {
        STATES_MAX = 200, /* the latest events of states that are searched for failures */
        OTHERS_MAX = 20,  /* the latest other events */
        MACHINES_MAX = 8, /* most machines that are read by ID for one answer */
        MACHINE_ID_DIGITS = 32,
};

void why_done(Why *why) {
        strlist_done(&why->lines);
        free(why->journal_unit);
        free(why->journal_machine);
        *why = (Why){ 0 };
}

static void evidence_done(Evidence *evidence) {
        free(evidence->name);
        free(evidence->only);
        history_page_done(&evidence->history);
        page_done(&evidence->machines);
        page_done(&evidence->states);
        unit_done(&evidence->unit);
        unit_versions_done(&evidence->versions);
        releases_record_done(&evidence->releases);
        update_list_done(&evidence->updates);
        page_done(&evidence->instances);
        free(evidence->activator);
        free(evidence->activated);
        page_done(&evidence->activated_states);
        progress_record_done(&evidence->drain);
}

/* --- the history */

/* Adds to the events that were read before. An error is kept in `unread`, to be shown as a line. */
static void read_history(Client *client, const HistoryQuery *query, Evidence *evidence) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        HistoryPage *all = &evidence->history;

        if (*evidence->unread.message ||
            client_history(client, query, &page, &evidence->unread) < 0)
                return;
        if (!all->warning)
                all->warning = TAKE(page.warning);
        for (size_t i = 0; i < page.n_events; i++)
                *XARRAY_APPEND(all->events, all->n_events) = page.events[i];
        page.n_events = 0;
        ARRAY_SORT(all->events, all->n_events, history_event_compare);
}

/* Uses separate queries, so that many state events cannot push the last request past the limit. */
static void read_unit_history(Client *client, Evidence *evidence) {
        _cleanup_(strlist_done) StrList units = { 0 };
        const char *name = evidence->name, *at = strchr(name, '@');
        char *own = evidence->only ?: (char *)evidence->unit.machine_id;
        HistoryQuery query = { .units = &units,
                               .kinds = HISTORY_KIND(EVENT_REQUESTED) |
                                        HISTORY_KIND(EVENT_DESTROYED) |
                                        HISTORY_KIND(EVENT_VERDICT) | HISTORY_KIND(EVENT_PLACED) |
                                        HISTORY_KIND(EVENT_UNPLACED),
                               .limit = OTHERS_MAX };

        if (unit_name_is_template(name))
                xstrlist_addf(&units, "%.*s@*%s", (int)(at - name), name, at + 1);
        else
                xstrlist_add(&units, name);
        read_history(client, &query, evidence);
        if (evidence->activated)
                xstrlist_add(&units, evidence->activated);
        query.machines = evidence->only ? &(StrList){ &evidence->only, 1 } : NULL;
        query.kinds = HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED);
        query.limit = STATES_MAX;
        read_history(client, &query, evidence);
        if (own)
                read_history(client,
                             &(HistoryQuery){ .machines = &(StrList){ &own, 1 },
                                              .kinds = HISTORY_KIND(EVENT_MEMBER),
                                              .limit = OTHERS_MAX },
                             evidence);
}

/* --- a unit */

/* Finds a launched timer, socket or path with the service's name, which would start it. */
static void read_activator(Client *client, Evidence *evidence) {
        static const char *const suffixes[] = { "timer", "socket", "path" };
        _cleanup_(strlist_done) StrList names = { 0 };
        Unit units[ELEMENTSOF(suffixes)] = { 0 };
        QuadletName room;
        const char *service = quadlet_service(evidence->name, &room), *dot = strrchr(service, '.');

        if (!dot || !streq(dot, ".service"))
                return;
        for (size_t i = 0; i < ELEMENTSOF(suffixes); i++)
                xstrlist_addf(&names, "%.*s.%s", (int)(dot - service), service, suffixes[i]);
        (void)client_get_units(client, &names, units, NULL);
        for (size_t i = 0; i < ELEMENTSOF(units); i++) {
                if (!evidence->activator && streq_optional(units[i].desired_state, "launched"))
                        evidence->activator = (char *)TAKE(units[i].name);
                unit_done(&units[i]);
        }
}

static void read_file(Client *client, const char *machine, Evidence *evidence) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        const Unit *unit = &evidence->unit;

        must(requirements_new(&requirements, unit->options, evidence->name));
        evidence->is_global = requirements->global;
        evidence->is_exclusive = requirements->exclusive;
        (void)client_get_versions(client, evidence->name, &evidence->versions, NULL);
        if (evidence->versions.set)
                (void)releases_get(client, evidence->versions.set, 0, &evidence->releases, NULL);
        (void)updates_list(client, &evidence->updates, NULL);
        if (unit_name_is_template(evidence->name))
                return;
        if (machine && evidence->is_global)
                evidence->only = xstrdup(machine);
        must(unit_activates(unit->options, evidence->name, &evidence->activated));
        if (streq_optional(unit->desired_state, "loaded"))
                read_activator(client, evidence);
}

static int read_states(Client *client, Evidence *evidence, Diag *diag) {
        const char *machine = evidence->only ?: evidence->unit.machine_id;
        int r = client_get_state_on(client, evidence->name, machine, &evidence->states, diag);

        if (r == 0 && unit_name_is_template(evidence->name))
                r = client_get_first_instances(client, evidence->name, &evidence->instances, diag);
        evidence->has_more = evidence->states.next_page_token ||
                             evidence->instances.next_page_token;
        if (r == 0 && machine && evidence->activated && !unit_name_is_template(evidence->activated))
                r = client_get_state_on(client, evidence->activated, machine,
                                        &evidence->activated_states, diag);
        return r;
}

static void want_machine(StrList *ids, const char *id) {
        if (id && ids->n_items < MACHINES_MAX)
                xstrlist_add_once(ids, id);
}

/* Reads the machines that the answer is likely to name, or whose journal it may show. */
static int read_machines(Client *client, Evidence *evidence, Diag *diag) {
        const Event *last = evidence_last(
                evidence, HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED), evidence->name);
        const char *own = evidence->only ?: evidence->unit.machine_id;
        _cleanup_(strlist_done) StrList ids = { 0 };
        int r = 0;

        want_machine(&ids, own);
        want_machine(&ids, last ? last->machine : NULL);
        FOREACH_IN_ARRAY (const UnitState, state, evidence->states.states,
                          evidence->states.n_states)
                if (state->why || state->fell || !streq_optional(state->active, "active"))
                        want_machine(&ids, state->machine_id);
        if (ids.n_items > 0)
                r = client_list(client, LIST_MACHINES_AND_FACTS, (ListScope){ .machines = &ids },
                                &evidence->machines, diag);
        return r == 0 && own && !page_find_machine(&evidence->machines, own)
                       ? machines_add_missing(client, &evidence->machines, diag)
                       : r;
}

int why_unit(Cli *cli, const char *name, const char *machine, Why *ret_why, Diag *diag) {
        _cleanup_(evidence_done)
                Evidence evidence = { .now_ms = date_now_ms(), .name = xstrdup(name) };
        Client *client = cli->client;
        int r = unit_name_check(name, diag);

        if (r == 0)
                r = client_get_unit(client, name, &evidence.unit, diag);
        if (r == -ENODATA)
                r = 0;
        if (r == 0 && evidence.unit.options)
                read_file(client, machine, &evidence);
        if (r == 0)
                r = read_states(client, &evidence, diag);
        if (r < 0)
                return r;
        read_unit_history(client, &evidence);
        if (!evidence.unit.name && evidence.states.n_states + evidence.instances.n_units == 0 &&
            !evidence_last(&evidence, ~HISTORY_KIND(EVENT_GAP), NULL))
                return diag_set(diag, -ENOENT, "neither the cluster nor its history has a unit %s",
                                name);
        r = read_machines(client, &evidence, diag);
        if (r == 0)
                why_describe_unit(&evidence, ret_why);
        return r;
}

/* --- a machine */

static int find_listed(Client *client, const char *word, Evidence *evidence, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const size_t n_id_bytes = machine_word_id_bytes(word);
        const StrList words = { &(char *){ (char *)word }, 1 };
        ListScope scope = machines_scope_of(&words);
        const Machine *found = NULL;
        int r;

        if (n_id_bytes == LABEL_ID_SHORT || n_id_bytes == MACHINE_ID_DIGITS)
                xstrlist_add_bytes(&prefixes, word, n_id_bytes);
        scope.machines = &prefixes;
        r = machines_read(client, scope, &evidence->machines, diag);
        if (r == 0)
                r = machines_find_one(&evidence->machines, word, 1, &found, diag);
        if (found)
                evidence->name = xstrdup_optional(found->id);
        return r == -ENXIO ? 0 : r;
}

static int read_machine(Client *client, Evidence *evidence, Diag *diag) {
        const Machine *machine = page_find_machine(&evidence->machines, evidence->name);
        const StrList ids = { &evidence->name, 1 };
        HistoryQuery query = { .machines = &ids, .kinds = WHY_MACHINE_KINDS, .limit = OTHERS_MAX };

        read_history(client, &query, evidence);
        query.kinds = HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_PLACED);
        query.limit = STATES_MAX;
        read_history(client, &query, evidence);
        if (!machine || machine->missing_since_s > 0)
                return 0;
        if (machine->is_drained)
                (void)operations_progress(&(OperationsClient){ client, 1 },
                                          &(OperationSpec){ OPERATION_DRAIN, machine->id },
                                          &evidence->drain, &(Diag){ 0 });
        client_want_facts(client);
        return client_list(client, LIST_STATES, (ListScope){ .machines = &ids }, &evidence->states,
                           diag);
}

int why_machine(Cli *cli, const char *word, Why *ret_why, Diag *diag) {
        _cleanup_(evidence_done) Evidence evidence = { .now_ms = date_now_ms() };
        int r = find_listed(cli->client, word, &evidence, diag);

        if (r < 0)
                return r;
        if (!evidence.name)
                evidence.name = machines_find_former(cli->client, word);
        if (!evidence.name)
                return diag_set(diag, -ENOENT,
                                "neither the cluster nor its history has a machine %.100s", word);
        r = read_machine(cli->client, &evidence, diag);
        if (r == 0)
                why_describe_machine(&evidence, ret_why);
        return r;
}
