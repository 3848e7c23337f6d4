/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/place.h"

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/fan.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/stays.h"

enum { NAMES_CHECKED_MAX = 16 };

/* The events of one unit, and the gaps in the history. Everything is borrowed. */
typedef struct Search {
        Client *client;
        const StrList *machines;
        uint64_t since_ms, first_ms;
        const Event *gaps, *events;
        size_t n_gaps, n_events;
        bool checks_open; /* let close_if_left() ask where the unit is now */
        Formers *formers;
        Diag *diag;
} Search;

static void former_done(Former *former) {
        free(former->unit);
        free(former->machine);
        free(former->hostname);
}

void formers_done(Formers *formers) {
        for (size_t i = 0; i < formers->n_items; i++)
                former_done(&formers->items[i]);
        free(formers->items);
        *formers = (Formers){ 0 };
}

void formers_drop(Formers *formers, const StrList *units) {
        size_t n_kept = 0;

        for (size_t i = 0; i < formers->n_items; i++)
                if (strlist_has(units, formers->items[i].unit))
                        former_done(&formers->items[i]);
                else
                        formers->items[n_kept++] = formers->items[i];
        formers->n_items = n_kept;
}

void former_limit(const Former *former, LogsRequest *logs) {
        logs->from_ms = former->from_ms;
        logs->to_ms = former->to_ms;
        logs->since = logs->after = NULL;
        logs->follows = false;
}

static const char *hostname_of(const Search *search, const char *machine) {
        const Event *last = NULL;

        FOREACH_IN_ARRAY (const Event, event, search->events, search->n_events)
                if (event->hostname && streq_optional(event->machine, machine) &&
                    (!last || event->at_ms > last->at_ms))
                        last = event;
        return last ? last->hostname : NULL;
}

static int add_former(const Search *search, const char *machine, const Stay *stay) {
        Former *former;

        if (stay->to_ms < search->since_ms)
                return 0;
        if (search->formers->n_items == FAN_PARALLEL_MAX)
                return diag_set(
                        search->diag, -E2BIG,
                        "there are more than %d; name fewer units, a machine with --machine, or a time with --since",
                        FAN_PARALLEL_MAX);
        former = XARRAY_APPEND(search->formers->items, search->formers->n_items);
        *former = (Former){ xstrdup(search->events->unit), xstrdup(machine),
                            MAX(stay->from_ms, search->since_ms), stay->to_ms,
                            xstrdup_optional(hostname_of(search, machine)) };
        return 0;
}

/* Ends an open stay if the unit has left the machine; the history lags by up to a second. This costs a
 * request per unit, so it is done only for up to NAMES_CHECKED_MAX named units. */
static int close_if_left(const Search *search, const char *machine, Stay *stay) {
        _cleanup_(unit_done) Unit unit = { 0 };
        int r;

        if (!search->checks_open)
                return 0;
        r = client_get_unit(search->client, search->events->unit, &unit, search->diag);
        /* Only a global unit has no current state. */
        if (r < 0 || (unit.name && !unit.current_state) || streq_optional(unit.machine_id, machine))
                return r == -ENODATA ? 0 : r;
        stay->is_open = false;
        stay->to_ms = date_now_ms() + STAY_MARGIN_MS;
        return 0;
}

static int add_machine(const Search *search, const char *machine) {
        _cleanup_(stays_done) Stays stays = { 0 };
        int r = 0;

        for (size_t i = 0; i < search->n_gaps; i++)
                must(stays_note(&stays, &search->gaps[i], machine));
        for (size_t i = 0; i < search->n_events; i++)
                must(stays_note(&stays, &search->events[i], machine));
        must(stays_find(&stays, search->first_ms));
        for (size_t i = 0; r == 0 && i < stays.n_items; i++) {
                if (stays.items[i].is_open)
                        r = close_if_left(search, machine, &stays.items[i]);
                if (r == 0 && !stays.items[i].is_open)
                        r = add_former(search, machine, &stays.items[i]);
        }
        return r;
}

/* Without --machine, state events are ignored: they would add every machine of a global unit. */
static int add_unit(const Search *search) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        int r = 0;

        FOREACH_IN_ARRAY (const Event, event, search->events, search->n_events) {
                const char *const ids[] = { event->from, event->machine };

                for (size_t k = 0; k < ELEMENTSOF(ids); k++)
                        if (ids[k] && machines_include(search->machines, ids[k]) &&
                            (event->kind != EVENT_STATE || search->machines->n_items > 0))
                                xstrlist_add_once(&machines, ids[k]);
        }
        for (size_t i = 0; r == 0 && i < machines.n_items; i++)
                r = add_machine(search, machines.items[i]);
        return r;
}

static int compare_events(const void *a, const void *b) {
        return strcmp(((const Event *)a)->unit ?: "", ((const Event *)b)->unit ?: "");
}

static int compare_formers(const void *left, const void *right) {
        const Former *a = left, *b = right;

        return strcmp(a->unit, b->unit) ?: (a->from_ms > b->from_ms) - (a->from_ms < b->from_ms);
}

int formers_read(Client *client, const StrList *units, const StrList *machines, uint64_t since_ms,
                 Formers *ret_formers, Diag *diag) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        Search search = { client, machines, since_ms, .formers = ret_formers, .diag = diag };
        int r = client_history(client, &(HistoryQuery){ .units = units, .kinds = STAY_KINDS },
                               &page, diag);

        if (r < 0 || page.n_events == 0)
                return r;
        ARRAY_SORT(page.events, page.n_events, compare_events);
        search.first_ms = page.first_ms;
        search.gaps = page.events;
        while (search.n_gaps < page.n_events && !page.events[search.n_gaps].unit)
                search.n_gaps++;

        for (size_t i = search.n_gaps; r == 0 && i < page.n_events; i += search.n_events) {
                search.events = &page.events[i];
                search.n_events = 1;
                while (i + search.n_events < page.n_events &&
                       compare_events(search.events, search.events + search.n_events) == 0)
                        search.n_events++;
                search.checks_open = units->n_items <= NAMES_CHECKED_MAX &&
                                     strlist_has(units, search.events->unit);
                r = add_unit(&search);
        }
        if (r == 0)
                ARRAY_SORT(ret_formers->items, ret_formers->n_items, compare_formers);
        return r;
}
