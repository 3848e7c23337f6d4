/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/order.h"

#include <string.h>

#include "lib/model/entity.h"

static int compare_text(const char *a, const char *b) {
        return strcmp(a ? a : "", b ? b : "");
}

int order_machines(const void *a, const void *b) {
        const Machine *left = a, *right = b;

        return compare_text(left->id, right->id);
}

int order_units(const void *a, const void *b) {
        const Unit *left = a, *right = b;

        return compare_text(left->name, right->name);
}

int order_states(const void *a, const void *b) {
        const UnitState *left = a, *right = b;
        int order = compare_text(left->name, right->name);

        return order ? order : compare_text(left->machine_id, right->machine_id);
}

void order_page(Page *page) {
        if (page->n_machines > 0)
                qsort(page->machines, page->n_machines, sizeof(Machine), order_machines);
        if (page->n_units > 0)
                qsort(page->units, page->n_units, sizeof(Unit), order_units);
        if (page->n_states > 0)
                qsort(page->states, page->n_states, sizeof(UnitState), order_states);
}

int order_states_by_machine(const void *a, const void *b) {
        return order_machines(&(Machine){ .id = ((const UnitState *)a)->machine_id },
                              &(Machine){ .id = ((const UnitState *)b)->machine_id });
}
