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
                if (change->kind > CHANGE_SET)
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

void forecast_placement(Client *client, Changes *changes, const Snapshot *cluster) {
        _cleanup_(page_done) Page machines = { 0 };
        bool is_needed = false;
        Diag diag = { 0 };
        int r;

        for (size_t i = 0; i < changes->n_items; i++)
                is_needed |= needs_machine(&changes->items[i]);
        if (!is_needed)
                return;

        r = client_list(client, LIST_MACHINES_AND_FACTS, (ListScope){ 0 }, &machines, &diag);
        if (r == 0)
                r = machines_add_missing(client, &machines, &diag);
        if (r == 0)
                r = predict(&machines, changes, cluster);
        if (r < 0)
                (void)cli_fail("Cannot tell whether the units fit on the machines: %s",
                               diag.message[0] ? diag.message : strerror(-r));
}
