/* SPDX-License-Identifier: Apache-2.0 */

/* GET local/units and GET local/memory (docs/reference/api.md). They are answered at once and never ask
 * the store, so a store that hangs cannot delay them. */

#include "api/api-private.h"
#include "api/list.h"

static int read_local(const Api *api, ApiLocal *ret_local) {
        return api->options.local ? api->options.local(ret_local, api->options.userdata) : -EAGAIN;
}

static void local_done(ApiLocal *local) {
        free(local->units);
}

static int compare_to_name(const void *name, const void *unit) {
        return strcmp(name, ((const DumpUnit *)unit)->name);
}

bool api_local_is_asked(const HttpExchange *exchange) {
        return list_parameter_is(exchange, "local", "true");
}

int api_local_find_foreign(const Api *api, const StrList *names, bool must_be_loaded,
                           const char **ret_name) {
        _cleanup_(local_done) ApiLocal local = { 0 };
        const int r = read_local(api, &local);

        *ret_name = NULL;
        for (size_t i = 0; r == 0 && i < names->n_items; i++) {
                const DumpUnit *unit = bsearch(names->items[i], local.units, local.n_units,
                                               sizeof(*unit), compare_to_name);

                /* A state without a hash may belong to a unit that fleet did not install. */
                if (!unit ||
                    !((unit->target && !must_be_loaded) || (unit->has_state && *unit->state.hash)))
                        *ret_name = names->items[i];
        }
        return r;
}

int api_local_fail(ApiCall *call, int error) {
        if (error == -EAGAIN)
                return api_call_error(call, 503,
                                      "fleetd is not connected to this machine's systemd");
        return error;
}

/* Adds the unit and its state to the page. Both entries borrow their strings. */
static void add_unit(Page *page, const DumpUnit *unit) {
        const char *machine = page->machines->id;
        const Record record = { { RECORD_STATE, machine, unit->name }, .state = unit->state };
        UnitState *state = &page->states[page->n_states++];

        *state = list_state_of(&record);
        state->hash = unit->state.hash;
        page->units[page->n_units++] = (Unit){
                .name = unit->name,
                .desired_state = unit->target,
                .current_state = job_state_to_string(unit->state.state),
                .machine_id = machine,
                .why = state->why,
        };
}

static int reply_units(ApiCall *call, const ApiLocal *local) {
        _cleanup_(freep) UnitState *states = calloc(local->n_units + 1, sizeof(*states));
        _cleanup_(freep) Unit *units = calloc(local->n_units + 1, sizeof(*units));
        Machine machine = { .id = call->api->options.machine,
                            .primary_ip = local->machine.address,
                            .api = local->machine.api,
                            .version = local->machine.version };
        Page page = { .machines = &machine, .n_machines = 1, .states = states, .units = units };
        int r;

        if (!states || !units || machine_record_facts(&local->machine, &machine.facts) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < local->n_units; i++)
                if (local->units[i].has_state)
                        add_unit(&page, &local->units[i]);
        r = api_call_reply_value(call, &page_schema, &page);
        metadata_done(&machine.facts);
        return r;
}

static int reply_memory(ApiCall *call) {
        _cleanup_(usages_done) Usages usages = { 0 };
        const ApiOptions *options = &call->api->options;
        const int r = options->measure(&usages, options->userdata);

        return r ?: api_call_reply_value(call, &usages_schema, &usages);
}

static int local_start(ApiCall *call) {
        _cleanup_(local_done) ApiLocal local = { 0 };
        int r;

        if (!streq(call->name, "units") && !streq(call->name, "memory"))
                return api_call_error(call, 404, "%s", "");

        r = read_local(call->api, &local);
        if (r == 0)
                r = streq(call->name, "units") ? reply_units(call, &local) : reply_memory(call);
        return r < 0 ? api_local_fail(call, r) : 0;
}

const ApiHandler api_local = { local_start };
