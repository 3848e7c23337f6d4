/* SPDX-License-Identifier: Apache-2.0 */

/* Prints what the machines have found out about the data of the units that a rollout has brought up.
 * Only a machine has the image and the folders, so none of this is known beforehand. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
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
