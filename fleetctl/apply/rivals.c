/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/apply/rivals.h"

#include <errno.h>
#include <stdlib.h>

/* Finds what this command has changed of the services of which another instance is due. */
static int find_done(const Order *order, const size_t *due, size_t n_due, StrList *ret_names,
                     size_t *ret_steps) {
        _cleanup_(freep) bool *is_due = calloc(order->turns.n_services + 1, sizeof(bool));
        int r = 0;

        if (!is_due)
                return -ENOMEM;
        for (size_t i = 0; i < n_due; i++)
                is_due[order->steps[due[i]].service - order->turns.services] = true;
        for (size_t i = 0; r == 0 && i < order->n_steps; i++) {
                const Step *step = &order->steps[i];

                if (step->state != STEP_DONE || !change_brings_content(step->change) ||
                    !is_due[step->service - order->turns.services])
                        continue;
                ret_steps[ret_names->n_items] = i;
                r = strlist_add(ret_names, step->change->name);
        }
        return r;
}

static int check_unit(const Change *change, const Unit *unit, Diag *diag) {
        char hash[UNIT_HASH_BYTES] = "none";
        int r = unit->options ? unit_file_hash(unit->options, hash) : 0;

        if (r < 0 || streq(hash, change->becomes))
                return r;
        return diag_set(diag, -ESTALE,
                        "somebody else has changed %s meanwhile, and goes on with its service",
                        change->name);
}

int rivals_check(Client *client, const Order *order, const size_t *due, size_t n_due, Diag *diag) {
        _cleanup_(freep) size_t *steps = calloc(order->n_steps + 1, sizeof(*steps));
        _cleanup_(freep) Unit *units = calloc(order->n_steps + 1, sizeof(*units));
        _cleanup_(strlist_done) StrList names = { 0 };
        int r;

        if (!steps || !units)
                return -ENOMEM;
        r = find_done(order, due, n_due, &names, steps);
        if (r == 0)
                r = client_get_units(client, &names, units, diag);
        for (size_t i = 0; i < names.n_items; i++) {
                if (r == 0)
                        r = check_unit(order->steps[steps[i]].change, &units[i], diag);
                unit_done(&units[i]);
        }
        return r;
}
