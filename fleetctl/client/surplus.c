/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/surplus.h"

#include <errno.h>

/* How many states from number `first` on belong to the same unit. */
static size_t count_copies(const Page *page, size_t first) {
        const char *name = page->states[first].name;
        size_t end = first + 1;

        while (name && end < page->n_states && streq_optional(page->states[end].name, name))
                end++;
        return end - first;
}

/* `units` are those with several states, in their order. */
static void keep_placed(Page *page, const Unit *units) {
        size_t n_kept = 0;

        for (size_t i = 0; i < page->n_states;) {
                size_t end = i + count_copies(page, i);
                const char *placed = end - i > 1 ? (units++)->machine_id : NULL;

                for (; i < end; i++)
                        if (!placed || streq_optional(page->states[i].machine_id, placed))
                                page->states[n_kept++] = page->states[i];
                        else
                                unit_state_done(&page->states[i]);
        }
        page->n_states = n_kept;
}

int surplus_drop(Client *client, Page *page) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(freep) Unit *units = NULL;

        for (size_t i = 0, n; i < page->n_states; i += n) {
                n = count_copies(page, i);
                if (n > 1 && strlist_add(&names, page->states[i].name) < 0)
                        return -ENOMEM;
        }
        units = calloc(names.n_items + 1, sizeof(*units));
        if (!units)
                return -ENOMEM;

        (void)client_get_units(client, &names, units, &(Diag){ 0 });
        keep_placed(page, units);
        for (size_t i = 0; i < names.n_items; i++)
                unit_done(&units[i]);
        return 0;
}
