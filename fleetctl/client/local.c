/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "fleetctl/client/api.h"
#include "lib/base/collections/array.h"

/* A store that hangs leaves a request unanswered until fleetd has noticed. Only the text tells that
 * from a machine that is not there. */
bool client_may_lack_store(int error, const Diag *diag) {
        return error == -EAGAIN ||
               (error == -EHOSTUNREACH && strstr(diag->message, "request and did not answer"));
}

int client_go_local(Client *client, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", "local", "units" };
        _cleanup_(page_done) Page page = { 0 };
        int r = client_call_run(client, &call, diag);

        if (call.request.status == HTTP_STATUS_NOT_FOUND)
                return diag_set(diag, -EOPNOTSUPP,
                                "--local needs fleetd 2.1.0 or later on the machine; use systemctl "
                                "and journalctl there");
        if (r == 0)
                r = API_DECODE(page_decode, &call.request, &page, diag);
        if (r == 0 && page.n_machines != 1)
                r = api_not_understood(&call.request,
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
static int copy_unit(const Unit *unit, Unit *ret_copy) {
        const char *const from[] = { unit->name, unit->desired_state, unit->current_state,
                                     unit->machine_id, unit->why };
        const char **const to[] = { &ret_copy->name, &ret_copy->desired_state,
                                    &ret_copy->current_state, &ret_copy->machine_id,
                                    &ret_copy->why };

        for (size_t i = 0; i < ELEMENTSOF(from); i++) {
                *to[i] = from[i] ? strdup(from[i]) : NULL;
                if (from[i] && !*to[i])
                        return -ENOMEM;
        }
        return 0;
}

int local_list(const Page *local, ListKind kind, const char *unit, Page *ret_page) {
        const bool wants_machines = kind == LIST_MACHINES || kind == LIST_MACHINES_AND_FACTS;
        int r = 0;

        if (wants_machines) {
                Machine *copy = ARRAY_APPEND(ret_page->machines, ret_page->n_machines);

                return copy ? schema_copy(&machine_schema, local->machines, copy) : -ENOMEM;
        }
        for (size_t i = 0; r == 0 && kind == LIST_STATES && i < local->n_states; i++) {
                UnitState *copy;

                if (unit && !streq_optional(local->states[i].name, unit))
                        continue;
                copy = ARRAY_APPEND(ret_page->states, ret_page->n_states);
                r = copy ? schema_copy(&unit_state_schema, &local->states[i], copy) : -ENOMEM;
        }
        for (size_t i = 0; r == 0 && kind != LIST_STATES && i < local->n_units; i++) {
                Unit *copy = ARRAY_APPEND(ret_page->units, ret_page->n_units);

                r = copy ? copy_unit(&local->units[i], copy) : -ENOMEM;
        }
        return r;
}

int local_get_units(const Page *local, const StrList *names, Unit *ret_units) {
        int r = 0;

        for (size_t i = 0; r == 0 && local->n_units > 0 && i < names->n_items; i++) {
                const Unit *unit = bsearch(&(Unit){ .name = names->items[i] }, local->units,
                                           local->n_units, sizeof(*unit), sort_units);

                r = unit ? copy_unit(unit, &ret_units[i]) : 0;
        }
        return r;
}
