/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/part.h"

#include <errno.h>

#include "fleetctl/client/api.h"
#include "lib/unit/unit-name.h"

/* A prefix also selects the template itself and instances of other types, and the 2.0.0 preview ignores
 * it. */
static bool is_meant(const char *wanted, const char *name) {
        _cleanup_(freep) char *template = NULL;

        if (!name || !unit_name_is_template(wanted))
                return streq_optional(wanted, name);
        return unit_name_template(name, &template) == 0 && streq(template, wanted);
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
        _cleanup_(client_call_done) ClientCall call = { "GET", route };
        _cleanup_(buf_done) Buf query = buf_make(PATH_MAX_BYTES);
        _cleanup_(freep) char *prefix = strndup(unit, strcspn(unit, "@") + 1);
        int r;

        if (!prefix)
                return -ENOMEM;
        r = unit_name_is_template(unit) ? api_append_parameter(&query, "?unitPrefix=", prefix)
                                        : api_append_parameter(&query, "?unitName=", unit);
        if (r == 0 && machine)
                r = api_append_parameter(&query, "&machineID=", machine);
        if (r == 0 && streq(route, "state"))
                r = buf_append_string(&query, "&facts=true");
        call.query = query.data;
        if (r == 0)
                r = client_call_run(client, &call, diag);
        if (r == 0)
                r = API_DECODE(page_decode, &call.request, ret_page, diag);
        if (r == 0)
                keep_meant(ret_page, unit, machine);
        return r;
}

int client_get_state_on(Client *client, const char *unit, const char *machine, Page *ret_page,
                        Diag *diag) {
        return read_part(client, "state", unit, machine, ret_page, diag);
}

int client_get_first_states(Client *client, const char *unit, Page *ret_page, Diag *diag) {
        return read_part(client, "state", unit, NULL, ret_page, diag);
}

int client_get_first_instances(Client *client, const char *template, Page *ret_page, Diag *diag) {
        return read_part(client, "units", template, NULL, ret_page, diag);
}
