/* SPDX-License-Identifier: Apache-2.0 */

/* Warnings after a rollout, about what only the machines know: local data, and old copies. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/lost.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"
#include "lib/unit/quadlet.h"

static bool may_have_warning(const Change *change) {
        const UnitFile *file = change->file;

        if (!file && change->current)
                file = change->current->options;
        return quadlet_kind(change->name) == QUADLET_CONTAINER ||
               (file && unit_data_is_local(file));
}

void run_warn_of_data(const Run *run) {
        _cleanup_(strlist_done) StrList names = { 0 }, said = { 0 };
        _cleanup_(page_done) Page page = { 0 };

        FOREACH_STEP (step, &run->rollout)
                if (step->state == STEP_DONE && may_have_warning(step->change))
                        xstrlist_add(&names, step->change->name);
        if (names.n_items == 0 || run->rollout.policy->no_block ||
            client_list(run->cli->client, LIST_STATES, (ListScope){ .units = &names }, &page,
                        &(Diag){ 0 }) < 0)
                return;

        FOREACH_IN_ARRAY (const UnitState, state, page.states, page.n_states) {
                /* The instances of a template have one warning. */
                if (!state->name || !state->data_warning || !*state->data_warning ||
                    !strlist_has(&names, state->name) || strlist_has(&said, state->data_warning))
                        continue;
                xstrlist_add(&said, state->data_warning);
                cli_warn("%s: %s", state->name, state->data_warning);
        }
}

/* An old copy stays only beside a successor, so the unit must have had a machine. */
static bool may_have_old_copy(const Change *change) {
        return (change->kind == CHANGE_CONTENT || change_is_restart(change)) &&
               !change->is_global && change->current && change->current->machine_id;
}

void run_warn_of_old_copies(const Run *run) {
        _cleanup_(freep) Unit *units = NULL; /* shallow copies */
        size_t n_units = 0;

        FOREACH_STEP (step, &run->rollout)
                if (step->state == STEP_DONE && may_have_old_copy(step->change))
                        *XARRAY_APPEND(units, n_units) = *step->change->current;
        if (n_units > 0 && !run->rollout.policy->no_block)
                lost_warn_of_old_copies(run->cli->client, &(Found){ units, .n_units = n_units });
}
