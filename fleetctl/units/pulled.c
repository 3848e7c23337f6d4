/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/units/pulled.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/active-state.h"
#include "lib/unit/needs.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/quadlet.h"

enum {
        START_MS = 5000,   /* a slower start has pulled its units in, or waits for something else */
        MACHINES_MAX = 16, /* of more, only those are examined on which a stopped unit runs */
};

/* A unit that shares a machine with a stopped one. */
typedef struct Neighbour {
        const Unit *unit;
        StrList names;     /* its own, and its aliases */
        StrList pulls;     /* by its [Unit] section */
        StrList needs;     /* the units with which systemd stops it */
        StrList pulled_by; /* by its [Install] section */
} Neighbour;

typedef struct Search {
        Page listed;
        Neighbour *neighbours;
        size_t n_neighbours;
        StrList pulled;   /* the stopped units that a launched one pulls in */
        StrList starting; /* such launched units whose machine has not started them yet */
        StrList warned;
} Search;

static void search_done(Search *search) {
        FOREACH_IN_ARRAY (Neighbour, neighbour, search->neighbours, search->n_neighbours) {
                strlist_done(&neighbour->names);
                strlist_done(&neighbour->pulls);
                strlist_done(&neighbour->needs);
                strlist_done(&neighbour->pulled_by);
        }
        free(search->neighbours);
        page_done(&search->listed);
        strlist_done(&search->pulled);
        strlist_done(&search->starting);
        strlist_done(&search->warned);
}

/* Upholds= is left out: as after `systemctl stop`, it would undo a second stop, too. */
static void add_neighbour(Search *search, const Unit *unit) {
        Neighbour added = { .unit = unit };

        xstrlist_add(&added.names, unit->name);
        must(unit_read_words(unit->options, "Install", "Alias", unit->name, &added.names));
        check_oom(quadlet_named(unit->options, unit->name, &added.pulls));
        must(strlist_copy(&added.pulls, &added.needs));
        must(unit_read_named(unit->options, DIRECTIVE_STOPS_WITH, unit->name, &added.needs));
        FOREACH_DIRECTIVE (directive, DIRECTIVE_PULLS) {
                if (directive->effects & DIRECTIVE_UPHOLDS)
                        continue;
                must(unit_read_words(unit->options, "Unit", directive->name, unit->name,
                                     &added.pulls));
                must(unit_read_words(unit->options, "Install", directive->reverse, unit->name,
                                     &added.pulled_by));
        }
        *XARRAY_APPEND(search->neighbours, search->n_neighbours) = added;
}

static bool is_named(const Neighbour *neighbour, const StrList *names) {
        for (size_t i = 0; i < neighbour->names.n_items; i++)
                if (unit_is_among(names, neighbour->names.items[i]))
                        return true;
        return false;
}

/* A global unit has no machine, and may be on any. */
static bool pulls_in(const Neighbour *user, const Neighbour *used) {
        const char *a = user->unit->machine_id, *b = used->unit->machine_id;

        return (!a || !b || streq(a, b)) &&
               (is_named(used, &user->pulls) || is_named(user, &used->pulled_by));
}

static void note_launched(Search *search, const Unit *launched, const char *stopped,
                          bool goes_down) {
        xstrlist_add_once(&search->pulled, stopped);
        if (launched->machine_id && !streq_optional(launched->current_state, "launched"))
                xstrlist_add_once(&search->starting, launched->name);
        /* A job that has run is not started again. */
        if (unit_runs_once(launched->options) || strlist_has(&search->warned, launched->name))
                return;
        xstrlist_add(&search->warned, launched->name);
        if (goes_down)
                cli_warn(
                        "%s goes down with %s, and does not return with it. Afterwards run: fleetctl start %s",
                        launched->name, stopped, launched->name);
        cli_warn(
                "%s stays launched, and starts %s again after a restart, a move or a boot. To prevent that, run: fleetctl stop %s %s",
                launched->name, stopped, launched->name, stopped);
}

/* Notes the launched units that pull this one in, directly or not. */
static void find_launched(Search *search, size_t i_stopped) {
        _cleanup_(freep) size_t *queue = xcalloc(search->n_neighbours, sizeof(*queue));
        _cleanup_(freep) bool *is_seen = xcalloc(search->n_neighbours, sizeof(*is_seen));
        _cleanup_(freep) bool *goes_down = xcalloc(search->n_neighbours, sizeof(*goes_down));
        const Neighbour *all = search->neighbours;
        size_t n_queued = 0;

        queue[n_queued++] = i_stopped;
        is_seen[i_stopped] = goes_down[i_stopped] = true;
        for (size_t next = 0; next < n_queued; next++)
                for (size_t i = 0; i < search->n_neighbours; i++) {
                        if (is_seen[i] || !pulls_in(&all[i], &all[queue[next]]))
                                continue;
                        queue[n_queued++] = i;
                        is_seen[i] = true;
                        goes_down[i] = goes_down[queue[next]] &&
                                       is_named(&all[queue[next]], &all[i].needs);
                        if (streq_optional(all[i].unit->desired_state, "launched"))
                                note_launched(search, all[i].unit, all[i_stopped].unit->name,
                                              goes_down[i]);
                }
}

static bool is_copy_of(const UnitState *state, const StrList *names) {
        return state->name && state->machine_id && strlist_has(names, state->name);
}

/* Returns whether a stopped unit runs. */
static bool choose_machines(const Page *page, const StrList *stopped, StrList *ret_machines) {
        _cleanup_(strlist_done) StrList all = { 0 };
        bool runs;

        FOREACH_IN_ARRAY (const UnitState, state, page->states, page->n_states) {
                if (!is_copy_of(state, stopped))
                        continue;
                if (all.n_items <= MACHINES_MAX)
                        xstrlist_add_once(&all, state->machine_id);
                if (!active_state_is_down(state->active))
                        xstrlist_add_once(ret_machines, state->machine_id);
        }
        runs = ret_machines->n_items > 0;
        for (size_t i = 0; all.n_items <= MACHINES_MAX && i < all.n_items; i++)
                xstrlist_add_once(ret_machines, all.items[i]);
        return runs;
}

/* A unit has no state while it waits for its failover, but is still placed on the lost machine. */
static void add_lost_machines(Client *client, const Page *states, const StrList *stopped,
                              StrList *machines) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page page = { 0 };

        for (size_t i = 0; i < stopped->n_items; i++)
                if (!states_find(states, stopped->items[i], NULL))
                        xstrlist_add(&names, stopped->items[i]);
        if (names.n_items == 0)
                return;
        page.units = xcalloc(names.n_items, sizeof(Unit));
        page.n_units = names.n_items;
        (void)client_get_units(client, &names, page.units, &(Diag){ 0 });
        FOREACH_IN_ARRAY (const Unit, unit, page.units, page.n_units)
                if (unit->machine_id)
                        xstrlist_add_once(machines, unit->machine_id);
}

/* A list by machine is cheap, but lacks the global units. */
static int read_units(Client *client, const StrList *machines, bool wants_globals, Page *ret_page,
                      Diag *diag) {
        _cleanup_(page_done) Page states = { 0 };
        int r;

        if (!wants_globals)
                return client_list(client, LIST_UNITS, (ListScope){ .machines = machines },
                                   ret_page, diag);
        r = client_select(client, (Selection){ .machines = machines }, ret_page, &states, diag);
        if (r != SELECTION_E_WHOLE)
                return r;
        page_done(ret_page);
        return client_list(client, LIST_UNITS, (ListScope){ 0 }, ret_page, diag);
}

static int read_neighbours(Client *client, const StrList *stopped, Search *search, Diag *diag) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        int r = client_list(client, LIST_STATES, (ListScope){ .units = stopped }, &states, diag);
        const bool runs = choose_machines(&states, stopped, &machines);

        if (r == 0)
                add_lost_machines(client, &states, stopped, &machines);
        if (r != 0 || machines.n_items == 0)
                return r;
        r = read_units(client, &machines, runs, &search->listed, diag);
        FOREACH_IN_ARRAY (const Unit, unit, search->listed.units, search->listed.n_units)
                if (unit->name && unit->options &&
                    (unit->machine_id ? strlist_has(&machines, unit->machine_id)
                                      : found_is_global(unit)))
                        add_neighbour(search, unit);
        return r;
}

/* Has its machine given a reason for not starting it yet? WaitFor= may wait for ever. */
static bool is_held_up(const WaitItem *item) {
        return item->end == WAIT_END_NONE && item->printed && !item->has_waited;
}

/* How the starts end does not matter here, so that is not printed. */
static int await_starts(Client *client, const StrList *names, Diag *diag) {
        const WaitSpec spec = { .state = "launched",
                                .done = "launched",
                                .timeout_ms = START_MS,
                                .block_attempts.is_given = true };
        const size_t n = names->n_items < WAIT_MAX_UNITS ? names->n_items : WAIT_MAX_UNITS;
        _cleanup_(freep) WaitItem *items = xcalloc(n + 1, sizeof(*items));
        _cleanup_(freep) WaitItem **list = xcalloc(n + 1, sizeof(WaitItem *));
        int r;

        for (size_t i = 0; i < n; i++) {
                items[i] = (WaitItem){ .unit.name = names->items[i],
                                       .voice = WAIT_SAYS_TIMEOUTS,
                                       .outlasts_wait = true };
                list[i] = &items[i];
        }
        r = n > 0 ? wait_for_items(client, &spec, list, n, diag) : 0;
        for (size_t i = 0; i < n; i++) {
                if (r == 0 && is_held_up(&items[i]))
                        r = diag_set(diag, -EINPROGRESS,
                                     "%s has yet to start, and would undo the stop; stop it, too",
                                     names->items[i]);
                free(items[i].printed);
        }
        return r;
}

int pulled_find_running(Client *client, const StrList *stopped, StrList *ret_running, Diag *diag) {
        _cleanup_(search_done) Search search = { 0 };
        _cleanup_(page_done) Page page = { 0 };
        int r = stopped->n_items > 0 ? read_neighbours(client, stopped, &search, diag) : 0;

        for (size_t i = 0; r == 0 && i < search.n_neighbours; i++) {
                const Unit *unit = search.neighbours[i].unit;

                if (streq_optional(unit->desired_state, "loaded") &&
                    strlist_has(stopped, unit->name))
                        find_launched(&search, i);
        }
        if (search.pulled.n_items == 0)
                return r;

        r = await_starts(client, &search.starting, diag)
                    ?: client_list(client, LIST_STATES, (ListScope){ .units = &search.pulled },
                                   &page, diag);
        FOREACH_IN_ARRAY (const UnitState, state, page.states, page.n_states)
                if (is_copy_of(state, &search.pulled) && !active_state_is_down(state->active))
                        xstrlist_add_once(ret_running, state->name);
        return r;
}
