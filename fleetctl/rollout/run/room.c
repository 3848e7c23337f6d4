/* SPDX-License-Identifier: Apache-2.0 */

/* Makes room for a revert. Suppose that an update makes unit A give up a port or memory, and starts a
 * new unit B that takes it. If A's new content fails, its former content must run again, so B is
 * unloaded. predict_placement() finds the units that are in the way, as it does for pruned units. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/predict/predict.h"
#include "fleetctl/rollout/run/private.h"

static bool is_newly_placed(const Step *step) {
        const Change *change = step->change;

        return (step_is_accepted(step) || change->is_begun) && !step->gave_way_to &&
               change->predecessors.n_items == 0 && (change->is_placed || change_places(change));
}

/* The first item is the unit to revert, and gets the result. The others may be unloaded for it. */
static int predict(Client *client, Prediction *items, size_t n_items) {
        _cleanup_(snapshot_done) Snapshot cluster = { 0 };
        _cleanup_(page_done) Page machines = { 0 };
        Diag diag = { 0 };
        int r = snapshot_read(client, NULL, &cluster, &diag);

        r = r ?: machines_read_all(client, &machines, &diag);
        return r
                       ?: predict_placement(&cluster.units, &cluster.states, &machines, NULL, items,
                                            n_items);
}

void run_make_room(Run *run, const Step *step) {
        _cleanup_(freep) Prediction *items = NULL;
        const Change *change = step->change;
        size_t n_items = 0;

        if (!step->former || step->revert == REVERT_CONTENT ||
            !unit_file_may_move(change->file, step->former))
                return;
        items = xcalloc(run->rollout.n_steps + 1, sizeof(*items));
        items[n_items++] = (Prediction){ change->name, step->former,
                                         unit_desired(change->current) };
        FOREACH_STEP (other, &run->rollout)
                if (other != step && is_newly_placed(other))
                        items[n_items++] = (Prediction){ other->change->name };

        if (n_items > 1 && predict(run->cli->client, items, n_items) == 0)
                for (size_t i = 0; i < items->predecessors.n_items; i++)
                        rollout_find_step(&run->rollout, items->predecessors.items[i])
                                ->gave_way_to = step;
        for (size_t i = 0; i < n_items; i++)
                prediction_done(&items[i]);
}
