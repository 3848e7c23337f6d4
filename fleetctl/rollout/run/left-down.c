/* SPDX-License-Identifier: Apache-2.0 */

/* The reads that keep a rollout's lists of copies that are left down up to date (../left-down.h). */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"

/* A copy on a broken machine looks well until it fails again, and must not pass for the one that is
 * left to serve. */
static void find_unproven(Client *client, const Step *step) {
        _cleanup_(page_done) Page states = { 0 };
        LeftDown *list = step->left_down;

        client_want_facts(client);
        if (client_get_states(client, step->change->name, &states, &(Diag){ 0 }) < 0)
                return;
        strlist_done(&list->unproven);
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (state->machine_id && state->facts.since_s > 0 &&
                    !unit_state_has_lasted(state, step->healthy_ms, env_system_wall_s()))
                        xstrlist_add(&list->unproven, state->machine_id);
}

void run_read_left_down(const Run *run) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page units = { 0 };

        FOREACH_STEP (step, &run->rollout)
                if (step_is_under_way(step) && step->left_down)
                        xstrlist_add_once(&names, step->change->name);
        if (names.n_items == 0 ||
            client_list(run->cli->client, LIST_UNITS_TO_CHANGE, (ListScope){ .units = &names },
                        &units, &(Diag){ 0 }) < 0)
                return;
        FOREACH_STEP (step, &run->rollout) {
                const Unit *record = page_find_unit(&units, step->change->name);

                if (!record || !step->left_down)
                        continue;
                left_down_adopt(step->left_down, &record->left_down);
                if (step_is_under_way(step) && left_down_count(step) > 0)
                        find_unproven(run->cli->client, step);
        }
}
