/* SPDX-License-Identifier: Apache-2.0 */

/* Warns of units that would leave data behind if they moved. */

#include "lib/unit/data/data.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/maintenance/maintenance.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/undeclared.h"
#include "lib/unit/options/requirements.h"

static bool may_move(const Unit *unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        must(requirements_new(&requirements, unit->options, unit->name));
        return !requirements->global && !requirements->machine_id &&
               !unit_data_is_local(unit->options);
}

static void warn_of_unit(const Unit *unit, const Page *states) {
        _cleanup_(strlist_done) StrList warnings = { 0 };

        must(undeclared_data_find(unit->options, unit->name, &warnings));
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->data_warning && *state->data_warning &&
                    streq_optional(state->name, unit->name))
                        xstrlist_add_once(&warnings, state->data_warning);
        for (size_t i = 0; i < warnings.n_items && may_move(unit); i++)
                cli_warn("%s may move without its data: %s", unit->name, warnings.items[i]);
}

void maintenance_warn_of_data(Maintenance *maintenance) {
        _cleanup_(page_done) Page states = { 0 }, units = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        const StrList *chosen = &maintenance->chosen;
        Client *client = maintenance->operations.client;
        Diag ignored = { 0 };

        if (client_list(client, LIST_STATES, (ListScope){ .machines = chosen }, &states, &ignored) <
                    0 ||
            states.n_states == 0)
                return;
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (state->name && state->machine_id && strlist_has(chosen, state->machine_id))
                        xstrlist_add(&names, state->name);
        if (client_list(client, LIST_UNITS, (ListScope){ .units = &names }, &units, &ignored) < 0)
                return;
        FOREACH_IN_ARRAY (const Unit, unit, units.units, units.n_units)
                if (unit->name && unit->options && unit->machine_id &&
                    (chosen->n_items == 0 || strlist_has(chosen, unit->machine_id)))
                        warn_of_unit(unit, &states);
}
