/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"

/* A store that hangs leaves a request unanswered until fleetd has noticed. */
bool client_may_lack_store(int error, const Diag *diag) {
        (void)diag;
        return error == -EAGAIN || error == -ETIME;
}

int client_go_local(Client *client, Diag *diag) {
        _cleanup_(page_done) Page page = { 0 };
        ClientCall call = { "GET", "local", "units", .reads = { &page_schema, &page } };
        int r = client_call(client, &call, diag);

        if (call.status == HTTP_STATUS_NOT_FOUND)
                return diag_set(
                        diag, -EOPNOTSUPP,
                        "--local needs fleetd 2.1.0 or later on the machine; use systemctl and journalctl there");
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

/* The server sends no other members. */
static void copy_unit(const Unit *unit, Unit *ret_copy) {
        ret_copy->name = xstrdup_optional(unit->name);
        ret_copy->desired_state = xstrdup_optional(unit->desired_state);
        ret_copy->current_state = xstrdup_optional(unit->current_state);
        ret_copy->machine_id = xstrdup_optional(unit->machine_id);
        ret_copy->why = xstrdup_optional(unit->why);
}

void local_list(const Page *local, ListKind kind, const char *unit, Page *ret_page) {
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
                copy_unit(&local->units[i], XARRAY_APPEND(ret_page->units, ret_page->n_units));
}

void local_get_units(const Page *local, const StrList *names, Unit *ret_units) {
        for (size_t i = 0; local->n_units > 0 && i < names->n_items; i++) {
                const Unit *unit = bsearch(&(Unit){ .name = names->items[i] }, local->units,
                                           local->n_units, sizeof(*unit), sort_units);

                if (unit)
                        copy_unit(unit, &ret_units[i]);
        }
}
