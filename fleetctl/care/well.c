/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/care/well.h"

#include <errno.h>

#include "fleetctl/client/order.h"
#include "fleetctl/client/patience.h"
#include "lib/model/health.h"

enum { MS_PER_S = 1000 };

static int read_list(Care *care, ListKind kind, ListScope scope, Page *page) {
        const Patience patience = patience_begin(care->orders.patience_ms);
        int r;

        do {
                page_done(page);
                r = client_list(care->orders.client, kind, scope, page, &care->diag);
        } while (patience_retries(&patience, r));
        return r;
}

/* Without `why`: in GET state, that may just say what a unit that is up waits for. */
static bool is_up(const UnitState *state, Expectation expectation) {
        const StateRecord record = { .active = state->active,
                                     .sub = state->sub,
                                     .fell = state->fell };

        return health_is_up(health_judge(&record, expectation).health);
}

static int list_up(Care *care, const char *machine, Expectation expectation, StrList *names) {
        _cleanup_(strlist_done) StrList ids = { 0 };
        _cleanup_(page_done) Page page = { 0 };
        int r = strlist_add(&ids, machine);

        if (r == 0)
                r = read_list(care, LIST_STATES, (ListScope){ .machines = &ids }, &page);
        for (size_t i = 0; r == 0 && i < page.n_states; i++) {
                const UnitState *state = &page.states[i];

                if (state->name && streq_optional(state->machine_id, machine) &&
                    is_up(state, expectation))
                        r = strlist_add(names, state->name);
        }
        return r;
}

int well_list_active(Care *care, const char *machine, StrList *names) {
        return list_up(care, machine, EXPECT_START, names);
}

/* A global unit names no machine. */
static bool is_meant_for(const Unit *unit, const char *machine) {
        return streq_optional(unit->desired_state, "launched") &&
               (!unit->machine_id || streq(unit->machine_id, machine));
}

/* Returns 1, with a message, if a unit is amiss. */
static int look(Care *care, const char *machine, const StrList *names) {
        _cleanup_(strlist_done) StrList active = { 0 }, amiss = { 0 };
        _cleanup_(page_done) Page page = { 0 };
        int r = list_up(care, machine, EXPECT_RUNNING, &active);

        for (size_t i = 0; r == 0 && i < names->n_items; i++)
                if (!strlist_has(&active, names->items[i]))
                        r = strlist_add(&amiss, names->items[i]);
        if (r == 0 && amiss.n_items > 0)
                r = read_list(care, LIST_UNITS, (ListScope){ .units = &amiss }, &page);
        for (size_t i = 0; r == 0 && i < page.n_units; i++) {
                const Unit *unit = &page.units[i];

                if (unit->name && strlist_has(&amiss, unit->name) && is_meant_for(unit, machine))
                        r = diag_set(&care->diag, 1,
                                     "it is back, but %s does not run there as before; see: "
                                     "fleetctl status %s",
                                     unit->name, unit->name);
        }
        return r;
}

int well_await(Care *care, const char *machine, const StrList *names) {
        const Patience patience = patience_begin(care->options->timeout_ms);
        int r;

        if (names->n_items == 0)
                return 0;
        do {
                const Patience proof = patience_begin(care->options->healthy_for.value * MS_PER_S);

                do
                        r = look(care, machine, names);
                while (r == 0 && care_pause(care, &proof));
        } while (r > 0 && care_pause(care, &patience));
        return r > 0 ? -ETIMEDOUT : r;
}

static int list_surplus(Care *care, const char *machine, StrList *names) {
        _cleanup_(strlist_done) StrList active = { 0 };
        _cleanup_(page_done) Page page = { 0 };
        int r = well_list_active(care, machine, &active);

        if (r == 0 && active.n_items > 0)
                r = read_list(care, LIST_UNITS, (ListScope){ .units = &active }, &page);
        for (size_t i = 0; r == 0 && page.n_units > 0 && i < active.n_items; i++) {
                const Unit key = { .name = active.items[i] };
                const Unit *unit = bsearch(&key, page.units, page.n_units, sizeof(key),
                                           order_units);

                if (unit && unit->machine_id && !streq(unit->machine_id, machine))
                        r = strlist_add(names, key.name);
        }
        return r;
}

int well_await_surplus(Care *care, const char *machine, StrList *names) {
        const Patience patience = patience_begin(care->answer_ms);
        int r;

        do {
                strlist_done(names);
                r = list_surplus(care, machine, names);
        } while (r == 0 && names->n_items > 0 && care_pause(care, &patience));
        return r;
}
