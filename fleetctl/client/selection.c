/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"
#include "fleetctl/client/client.h"
#include "lib/base/collections/array.h"
#include "lib/model/entity/service.h"
#include "lib/unit/unit-name.h"

enum {
        TERMS_MAX = 256, /* prefixes or IDs per request (docs/reference/api.md) */
        QUERY_BYTES = PATH_MAX_BYTES - 2 * 1024, /* a query this long gets no more terms */
};

/* Moves the entries of `page` that `units` and `states` lack into those lists, and sorts them. */
static void take_page(Page *page, Page *units, Page *states) {
        const size_t n_units = units->n_units, n_states = states->n_states;

        must(ARRAY_RESERVE(units->units, n_units + page->n_units + 1));
        must(ARRAY_RESERVE(states->states, n_states + page->n_states + 1));
        for (size_t i = 0; i < page->n_units; i++) {
                if (!page->units[i].name ||
                    ARRAY_SEARCH(&page->units[i], units->units, n_units, sort_units))
                        continue;
                units->units[units->n_units++] = page->units[i];
                page->units[i] = (Unit){ 0 };
        }
        for (size_t i = 0; i < page->n_states; i++) {
                if (ARRAY_SEARCH(&page->states[i], states->states, n_states, sort_states))
                        continue;
                states->states[states->n_states++] = page->states[i];
                page->states[i] = (UnitState){ 0 };
        }
        sort_page(units);
        sort_page(states);
}

static int ask(Client *client, const char *query, Page *units, Page *states, Diag *diag) {
        _cleanup_(page_done) Page page = { 0 };
        ClientCall call = { "GET", "selection", .query = query, .reads_only_200 = true,
                            .reads = { &page_schema, &page } };
        int r = client_call(client, &call, diag);

        if ((r == 0 || r == -EREMOTEIO) && call.status != HTTP_STATUS_OK)
                return api_tolerate(SELECTION_E_WHOLE, diag);
        if (r == 0)
                take_page(&page, units, states);
        return r;
}

int client_select(Client *client, Selection selection, Page *units, Page *states, Diag *diag) {
        const StrList *terms = selection.machines ?: selection.prefixes;
        const size_t n_terms = terms ? terms->n_items : 0;
        const char *parameter = selection.machines ? "&machineID=" : "&unitPrefix=";
        int r = client_is_local(client) ? SELECTION_E_WHOLE : 0;

        for (size_t i = 0; r == 0 && (i < n_terms || selection.set); selection.set = NULL) {
                _cleanup_(buf_done) Buf query = xbuf_make();

                xbuf_append_string(&query, selection.wants_globals ? "&globals=true" : "");
                if (selection.set)
                        api_append_parameter(&query, "&set=", selection.set);
                for (size_t n = 0; i < n_terms && n < TERMS_MAX && query.n_bytes < QUERY_BYTES; n++)
                        api_append_parameter(&query, parameter, terms->items[i++]);
                query.data[0] = '?';
                r = ask(client, query.data, units, states, diag);
        }
        return r;
}

/* Is `name` the wanted unit, or an instance of the wanted template? The server sends more: a prefix
 * also selects the template and instances of other types. */
static bool is_meant(const char *wanted, const char *name) {
        if (!name || !unit_name_is_template(wanted))
                return streq_optional(wanted, name);
        return unit_name_is_instance(name) && streq(service_name(name).text, wanted);
}

static void keep_meant(Page *page, const char *unit, const char *machine) {
        size_t n_units = 0, n_states = 0;

        for (size_t i = 0; i < page->n_units; i++)
                if (is_meant(unit, page->units[i].name))
                        page->units[n_units++] = page->units[i];
                else
                        unit_done(&page->units[i]);
        for (size_t i = 0; i < page->n_states; i++)
                if (is_meant(unit, page->states[i].name) && page->states[i].machine_id &&
                    (!machine || streq(machine, page->states[i].machine_id)))
                        page->states[n_states++] = page->states[i];
                else
                        unit_state_done(&page->states[i]);
        page->n_units = n_units;
        page->n_states = n_states;
}

static int read_part(Client *client, const char *route, const char *unit, const char *machine,
                     Page *ret_page, Diag *diag) {
        ClientCall call = { "GET", route, .reads = { &page_schema, ret_page } };
        _cleanup_(freep) char *prefix = xstrndup(unit, unit_name_family_bytes(unit));
        _cleanup_(buf_done) Buf query = xbuf_make();
        int r;

        if (unit_name_is_template(unit))
                api_append_parameter(&query, "?unitPrefix=", prefix);
        else
                api_append_parameter(&query, "?unitName=", unit);
        if (machine)
                api_append_parameter(&query, "&machineID=", machine);
        if (streq(route, "state"))
                xbuf_append_string(&query, "&facts=true");
        call.query = query.data;
        r = client_call(client, &call, diag);
        if (r == 0)
                keep_meant(ret_page, unit, machine);
        return r;
}

int client_get_state_on(Client *client, const char *unit, const char *machine, Page *ret_page,
                        Diag *diag) {
        return read_part(client, "state", unit, machine, ret_page, diag);
}

int client_get_first_instances(Client *client, const char *template, Page *ret_page, Diag *diag) {
        return read_part(client, "units", template, NULL, ret_page, diag);
}
