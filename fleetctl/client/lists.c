/* SPDX-License-Identifier: Apache-2.0 */

/* Reads lists page by page, with a query for each prefix of the scope (docs/reference/api.md). */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/unit-name.h"

enum {
        QUERIES_MAX = 64, /* more prefixes than this are replaced by their common prefix */
        /* Listing states by unit costs the server one read each, also as part of a list of units. If
         * more than this many match, it is cheaper to have it scan all states. */
        STATES_BY_UNIT_MAX = 1000,
};

static const char *const collections[] = {
        [LIST_UNITS] = "units?pages=large",
        [LIST_UNITS_AND_SETS] = "units?pages=large&sets=true",
        [LIST_UNITS_TO_CHANGE] = "units?pages=large&sets=true&generations=true",
        [LIST_STATES] = "state?order=machine&terse=true",
        [LIST_MACHINES] = "machines?pages=large",
        [LIST_MACHINES_AND_FACTS] = "machines?pages=large&facts=true",
};

typedef struct Query {
        Client *client;
        const char *collection; /* with its fixed parameters */
        const char *parameter;  /* "NAME=" of an extra parameter */
        const char *value;      /* that parameter's value; empty = leave it out */
        size_t n_entries_max;   /* stop after the page that reaches this count; 0 = never */
        bool is_stateless;      /* ask for units without their current states */
        bool wants_facts;       /* ask for states with their facts */
        const StrList *hosts;   /* list only the machines with these names; NULL = all */
} Query;

/* --- pages --- */

static int compare_text(const char *a, const char *b) {
        return strcmp(a ?: "", b ?: "");
}

int sort_machines(const void *a, const void *b) {
        const Machine *left = a, *right = b;

        return compare_text(left->id, right->id);
}

int sort_units(const void *a, const void *b) {
        const Unit *left = a, *right = b;

        return compare_text(left->name, right->name);
}

int sort_states(const void *a, const void *b) {
        const UnitState *left = a, *right = b;

        return compare_text(left->name, right->name)
                       ?: compare_text(left->machine_id, right->machine_id);
}

void sort_page(Page *page) {
        ARRAY_SORT(page->machines, page->n_machines, sort_machines);
        ARRAY_SORT(page->units, page->n_units, sort_units);
        ARRAY_SORT(page->states, page->n_states, sort_states);
}

Unit *page_find_unit(const Page *page, const char *name) {
        return ARRAY_SEARCH(&(Unit){ .name = name }, page->units, page->n_units, sort_units);
}

const Machine *page_find_machine(const Page *page, const char *id) {
        const Machine key = { .id = id };

        return id ? ARRAY_SEARCH(&key, page->machines, page->n_machines, sort_machines) : NULL;
}

int sort_states_by_machine(const void *a, const void *b) {
        return compare_text(((const UnitState *)a)->machine_id, ((const UnitState *)b)->machine_id);
}

static void add_parameter(Buf *path, const char *name, const char *value) {
        xbuf_append_string(path, strchr(path->data, '?') ? "&" : "?");
        api_append_parameter(path, name, value);
}

/* Moves `*n_more` items of `size` bytes each to the end of the array that `slot` points to. */
static void array_move(void *slot, size_t *n_items, void *more, size_t *n_more, size_t size) {
        if (*n_more == 0)
                return;
        must(array_reserve(slot, *n_items + *n_more, size));

        memcpy(*(char **)slot + *n_items * size, more, *n_more * size);
        *n_items += *n_more;
        *n_more = 0;
}

/* Moves all entries of `page` to the end of `all`, and its page token as well. */
static void page_append(Page *all, Page *page) {
        array_move(&all->units, &all->n_units, page->units, &page->n_units, sizeof(Unit));
        array_move(&all->states, &all->n_states, page->states, &page->n_states, sizeof(UnitState));
        array_move(&all->machines, &all->n_machines, page->machines, &page->n_machines,
                   sizeof(Machine));

        all->is_limited = page->is_limited;
        free_text(all->next_page_token);
        all->next_page_token = TAKE(page->next_page_token);
}

/* --- a local client: the machine that answers, as it knows itself without the store --- */

/* -ETIME counts too: if the store hangs, fleetd does not answer until it has noticed that. */
bool client_may_lack_store(int error) {
        return error == -EAGAIN || error == -ETIME;
}

int client_go_local(Client *client, Diag *diag) {
        _cleanup_(page_done) Page page = { 0 };
        ClientCall call = { "GET", "local", "units", .reads = { &page_schema, &page } };
        int r = client_call(client, &call, diag);

        if (r == 0 && page.n_machines != 1)
                r = api_not_understood(&(HttpRequest){ "GET", "/fleet/v1/local/units" },
                                       diag_set(diag, -EBADMSG, "it must name one machine"), diag);
        if (r < 0)
                return r;

        for (size_t i = 0; !client->wants_facts && i < page.n_states; i++)
                page.states[i].facts = (UnitFacts){ 0 };
        sort_page(&page);
        client->local = page;
        page = (Page){ 0 };
        return 0;
}

/* Copies a list from `local`. If `unit` is not NULL, only that unit's states are copied. */
static void local_list(const Page *local, ListKind kind, const char *unit, Page *ret_page) {
        if (kind == LIST_MACHINES || kind == LIST_MACHINES_AND_FACTS) {
                must(schema_copy(&machine_schema, local->machines,
                                 XARRAY_APPEND(ret_page->machines, ret_page->n_machines)));
                return;
        }
        for (size_t i = 0; kind == LIST_STATES && i < local->n_states; i++)
                if (!unit || streq_optional(local->states[i].name, unit))
                        must(schema_copy(&unit_state_schema, &local->states[i],
                                         XARRAY_APPEND(ret_page->states, ret_page->n_states)));
        for (size_t i = 0; kind != LIST_STATES && i < local->n_units; i++)
                must(schema_copy(&unit_schema, &local->units[i],
                                 XARRAY_APPEND(ret_page->units, ret_page->n_units)));
}

void local_get_units(const Page *local, const StrList *names, Unit *ret_units) {
        for (size_t i = 0; i < names->n_items; i++) {
                const Unit *unit = page_find_unit(local, names->items[i]);

                if (unit)
                        must(schema_copy(&unit_schema, unit, &ret_units[i]));
        }
}

/* --- paging --- */

/* The pages of one query. Each is decoded while the server prepares the next, if possible. */
typedef struct Paging {
        HttpRequest request;
        Buf held;          /* a page that is not decoded yet */
        const char *token; /* owned; next page's token; NULL at the start and at the end */
        Page *all;         /* borrowed */
        Diag *diag;        /* borrowed */
} Paging;

static void paging_done(Paging *paging) {
        buf_done(&paging->request.reply);
        buf_done(&paging->held);
        free_text(paging->token);
}

static int decode_held(HttpRequest *request) {
        Paging *paging = container_of(request, Paging, request);
        _cleanup_(page_done) Page page = { 0 };
        int r = page_decode(paging->held.data, paging->held.n_bytes, &page, paging->diag);

        buf_done(&paging->held);
        if (r < 0)
                return api_not_understood(request, r, paging->diag);
        page_append(paging->all, &page);
        return 0;
}

static int take_reply(const Query *query, Paging *paging) {
        _cleanup_(freep) const char *asked = TAKE(paging->token);
        int r = 0;

        paging->held = paging->request.reply;
        paging->request.reply = buf_make(0);
        if (query->n_entries_max == 0 && paging->held.data)
                paging->token = page_peek_token(paging->held.data);
        if (!paging->token) {
                r = decode_held(&paging->request);
                paging->token = TAKE(paging->all->next_page_token);
        }
        if (r == 0 && asked && streq_optional(paging->token, asked))
                return diag_set(paging->diag, -ELOOP, "the server repeats the page token %s",
                                asked);
        return r;
}

static int read_next_page(const Query *query, Paging *paging) {
        _cleanup_(buf_done) Buf path = xbuf_make();
        int r;

        xbuf_printf(&path, "/fleet/v1/%s", query->collection);
        if (*query->value)
                add_parameter(&path, query->parameter, query->value);
        for (size_t i = 0; query->hosts && i < query->hosts->n_items; i++)
                add_parameter(&path, "host=", query->hosts->items[i]);
        if (query->is_stateless)
                add_parameter(&path, "states=", "false");
        if (query->wants_facts)
                add_parameter(&path, "facts=", "true");
        if (paging->token)
                add_parameter(&path, "nextPageToken=", paging->token);
        if (path.n_bytes > PATH_MAX_BYTES)
                return -ENOBUFS;

        paging->request = (HttpRequest){ .method = "GET",
                                         .path = path.data,
                                         .meanwhile = paging->held.data ? decode_held : NULL };
        r = http_run(query->client->http, &paging->request, 1, paging->diag);
        query->client->lacks_store = r == 0 && api_refusal(&paging->request).lacks_store;
        return r ?: api_reply_check(&paging->request, paging->diag) ?: take_reply(query, paging);
}

/* If this stops early, `page` keeps the next page's token, from which another call continues. */
static int read_pages(const Query *query, Page *page, Diag *diag) {
        _cleanup_(paging_done) Paging paging = { .all = page, .diag = diag };
        int r;

        paging.token = TAKE(page->next_page_token);
        do
                r = read_next_page(query, &paging);
        while (r == 0 && paging.token &&
               (query->n_entries_max == 0 ||
                page->n_states + page->n_units < query->n_entries_max));
        if (r == 0)
                page->next_page_token = TAKE(paging.token);
        return r;
}

int client_get_states(Client *client, const char *unit, Page *ret_page, Diag *diag) {
        const Query query = { .client = client,
                              .collection = "state",
                              .parameter = "unitName=",
                              .value = unit,
                              .wants_facts = client->wants_facts };

        if (!client_is_local(client))
                return read_pages(&query, ret_page, diag);
        local_list(&client->local, LIST_STATES, unit, ret_page);
        return 0;
}

int client_get_copy(Client *client, const char *unit, const char *machine, Page *ret_page,
                    Diag *diag) {
        _cleanup_(buf_done) Buf collection = xbuf_make();
        Query query = { .client = client, .parameter = "unitName=", .value = unit };

        api_append_parameter(&collection, "state?machineID=", machine);
        query.collection = collection.data;
        return read_pages(&query, ret_page, diag);
}

/* --- current states, for units that were listed with states=false (docs/reference/api.md) --- */

static bool lacks_state(const Unit *unit) {
        return unit->machine_id && !unit->current_state;
}

/* Does a placed unit lack its state? */
static bool current_is_missing(const Page *units) {
        for (size_t i = 0; i < units->n_units; i++)
                if (lacks_state(&units->units[i]))
                        return true;
        return false;
}

/* Moves the state into its unit, unless it comes from a machine that the unit is not placed on. */
static int take_state(Page *units, UnitState *state, Diag *diag) {
        Unit *unit = page_find_unit(units, state->name);

        if (!unit || !lacks_state(unit) || !streq_optional(unit->machine_id, state->machine_id))
                return 0;
        if (!state->current)
                return diag_set(
                        diag, -EPROTO,
                        "servers of different versions have answered: give the endpoint of a single machine");

        unit->current_state = TAKE(state->current);
        if (!unit->why)
                unit->why = TAKE(state->why);
        return 0;
}

/* Completes the units as the server would have, and sorts them. Takes strings from `states`. */
static int current_fill_in(Page *units, Page *states, Diag *diag) {
        int r = 0;

        sort_page(units);
        for (size_t i = 0; r == 0 && i < states->n_states; i++)
                r = take_state(units, &states->states[i], diag);

        for (size_t i = 0; r == 0 && i < units->n_units; i++)
                if (lacks_state(&units->units[i]))
                        units->units[i].current_state = xstrdup(
                                job_state_to_string(JOB_STATE_INACTIVE));
        return r;
}

/* --- surplus copies --- */

/* How many states from number `first` on belong to the same unit. */
static size_t count_copies(const Page *page, size_t first) {
        const char *name = page->states[first].name;
        size_t end = first + 1;

        while (name && end < page->n_states && streq_optional(page->states[end].name, name))
                end++;
        return end - first;
}

/* Of a unit with several states, keeps only the one from the machine that it is placed on. `units` has
 * those units, in the order of their states. */
static void keep_placed(Page *page, const Unit *units) {
        size_t n_kept = 0;

        for (size_t i = 0; i < page->n_states;) {
                size_t end = i + count_copies(page, i);
                const char *placed = end - i > 1 ? (units++)->machine_id : NULL;

                for (; i < end; i++)
                        if (!placed || streq_optional(page->states[i].machine_id, placed))
                                page->states[n_kept++] = page->states[i];
                        else
                                unit_state_done(&page->states[i]);
        }
        page->n_states = n_kept;
}

/* A unit that has just moved may still run on its former machine, which then reports it too. Of such a
 * unit, this keeps only the state of the machine that it is placed on. A global unit keeps all its
 * states, and so does a unit that cannot be read. The states must be sorted by unit. */
static void surplus_drop(Client *client, Page *page) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(freep) Unit *units = NULL;

        for (size_t i = 0, n; i < page->n_states; i += n) {
                n = count_copies(page, i);
                if (n > 1)
                        xstrlist_add(&names, page->states[i].name);
        }
        units = xcalloc(names.n_items + 1, sizeof(*units));

        (void)client_get_units(client, &names, units, &(Diag){ 0 });
        keep_placed(page, units);
        for (size_t i = 0; i < names.n_items; i++)
                unit_done(&units[i]);
}

/* --- prefixes --- */

static size_t common_bytes(const char *a, const char *b) {
        size_t n = 0;

        while (n < UNIT_NAME_MAX_BYTES && a[n] && a[n] == b[n])
                n++;
        return n;
}

/* The prefixes to ask for, at least one. None begins with another, so no entry comes twice. */
static void choose_prefixes(const StrList *wanted, StrList *ret_chosen) {
        _cleanup_(strlist_done) StrList sorted = { 0 };
        size_t n = wanted ? wanted->n_items : 0;

        if (n == 0) {
                xstrlist_add(ret_chosen, "");
                return;
        }
        must(strlist_copy(wanted, &sorted));

        strlist_sort(&sorted);
        if (n > QUERIES_MAX) {
                xstrlist_add_bytes(ret_chosen, sorted.items[0],
                                   common_bytes(sorted.items[0], sorted.items[n - 1]));
                return;
        }
        for (size_t i = 0; i < n; i++)
                if (i == 0 ||
                    !begins_with(sorted.items[i], ret_chosen->items[ret_chosen->n_items - 1]))
                        xstrlist_add_bytes(ret_chosen, sorted.items[i],
                                           strnlen(sorted.items[i], UNIT_NAME_MAX_BYTES));
}

static int read_states_of_units(const Query *query, Page *ret_page, Diag *diag) {
        Query by_unit = *query;
        int r;

        by_unit.collection = "state";
        by_unit.n_entries_max = STATES_BY_UNIT_MAX;
        r = read_pages(&by_unit, ret_page, diag);
        if (r < 0 || !ret_page->next_page_token)
                return r;
        page_done(ret_page);
        return read_pages(query, ret_page, diag);
}

/* Reads units with their states. If the list turns out to be long, the rest is read without states, and
 * the states are then listed by machine, which is cheaper for the server. */
static int read_units(const Query *query, Page *ret_page, Diag *diag) {
        _cleanup_(page_done) Page states = { 0 };
        Query first = *query, rest = *query, by_machine = *query;
        int r;

        first.n_entries_max = STATES_BY_UNIT_MAX;
        r = read_pages(&first, ret_page, diag);
        if (r < 0 || !ret_page->next_page_token)
                return r;

        rest.is_stateless = true;
        r = read_pages(&rest, ret_page, diag);
        if (r < 0 || !current_is_missing(ret_page))
                return r;

        by_machine.collection = "state?order=machine&terse=true&current=true";
        r = read_pages(&by_machine, &states, diag);
        return r < 0 ? r : current_fill_in(ret_page, &states, diag);
}

/* Are the host names few and short enough to fit into a request? */
static bool are_few(const StrList *hosts) {
        for (size_t i = 0; hosts && i < hosts->n_items; i++)
                if (i == LIST_HOSTS_MAX || strlen(hosts->items[i]) > MACHINE_HOSTNAME_MAX)
                        return false;
        return true;
}

int client_list(Client *client, ListKind kind, ListScope scope, Page *ret_page, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        bool is_by_machine = scope.machines && scope.machines->n_items > 0;
        Query query = { .client = client,
                        .collection = collections[kind],
                        .wants_facts = client->wants_facts && kind == LIST_STATES,
                        .hosts = are_few(scope.hosts) ? scope.hosts : NULL,
                        .parameter = is_by_machine ? "machinePrefix=" : "unitPrefix=" };
        int r = 0;

        if (client_is_local(client)) {
                local_list(&client->local, kind, NULL, ret_page);
                return 0;
        }
        choose_prefixes(is_by_machine ? scope.machines : scope.units, &prefixes);
        for (size_t i = 0; r == 0 && i < prefixes.n_items; i++) {
                _cleanup_(page_done) Page part = { 0 };

                query.value = prefixes.items[i];
                if (kind == LIST_STATES && !is_by_machine && *query.value)
                        r = read_states_of_units(&query, &part, diag);
                else if ((kind == LIST_UNITS || kind == LIST_UNITS_AND_SETS ||
                          kind == LIST_UNITS_TO_CHANGE) &&
                         !is_by_machine)
                        r = read_units(&query, &part, diag);
                else
                        r = read_pages(&query, &part, diag);
                if (r == 0)
                        page_append(ret_page, &part);
        }
        if (r < 0)
                return r;
        sort_page(ret_page);
        surplus_drop(client, ret_page);
        return 0;
}
