/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/apply/forecast.h"

#include <errno.h>
#include <stdlib.h>

#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/predict/predict.h"

/* May the unit need another machine than it has? */
static bool needs_machine(const Change *change) {
        if (change->kind <= CHANGE_SET || change->desired == JOB_STATE_INACTIVE)
                return false;
        return change->may_move || !change->has_state;
}

static int predict(const Page *machines, Changes *changes, const Snapshot *cluster) {
        _cleanup_(freep) Prediction *items = calloc(changes->n_items, sizeof(*items));
        size_t n_items = 0;
        int r;

        if (!items)
                return -ENOMEM;
        for (const Change *change = changes->items; change < changes->items + changes->n_items;
             change++)
                if (change->kind > CHANGE_SET && change->kind != CHANGE_RESTART)
                        items[n_items++] = (Prediction){ change->name, change->file,
                                                         change->desired };

        r = predict_placement(&cluster->units, &cluster->states, machines, items, n_items);
        for (size_t i = 0; r == 0 && i < n_items; i++) {
                Change *change = changes_get(changes, items[i].name);

                change->why_unplaced = items[i].why;
                change->predecessors = items[i].predecessors;
        }
        return r;
}

static int add_swapped_out(const Changes *changes, Change *successor) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < changes->n_items; i++)
                if (change_is_swapped_out(&changes->items[i]))
                        r = strlist_add(&successor->predecessors, changes->items[i].name);
        return r;
}

/* After an interrupted swap the successors fit, so the prediction does not find them. They are the units that lack
 * their verdict, or else those that have not been requested yet. */
static int resume_swaps(Changes *changes) {
        Change *const end = changes->items + changes->n_items;
        bool are_requested = false;
        int r = 0;

        for (const Change *change = changes->items; change < end; change++)
                are_requested |= change->is_unconfirmed && change->kind != CHANGE_PRUNE;
        for (Change *change = changes->items; r == 0 && change < end; change++)
                if (change->kind > CHANGE_SET && change->kind != CHANGE_PRUNE &&
                    change->predecessors.n_items == 0 &&
                    (are_requested ? change->is_unconfirmed : needs_machine(change)))
                        r = add_swapped_out(changes, change);
        return r;
}

void forecast_placement(Client *client, Changes *changes, const Snapshot *cluster) {
        _cleanup_(page_done) Page machines = { 0 };
        bool is_needed = false;
        Diag diag = { 0 };
        int r;

        for (size_t i = 0; i < changes->n_items; i++)
                is_needed |= needs_machine(&changes->items[i]);
        r = is_needed ? client_list(client, LIST_MACHINES_AND_FACTS, (ListScope){ 0 }, &machines,
                                    &diag)
                      : 0;
        if (r == 0 && is_needed)
                r = machines_add_missing(client, &machines, &diag);
        if (r == 0 && is_needed)
                r = predict(&machines, changes, cluster);
        if (r == 0)
                r = resume_swaps(changes);
        if (r < 0)
                (void)cli_fail("Cannot tell whether the units fit on the machines: %s",
                               diag.message[0] ? diag.message : strerror(-r));
}
