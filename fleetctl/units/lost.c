/* SPDX-License-Identifier: Apache-2.0 */

/* A machine's states expire with it, so only the history knows what ran there. And since states are
 * stored by machine, only the history finds a unit's old copies without a read for every machine. */

#include "fleetctl/units/lost.h"

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/machine-name.h"
#include "lib/unit/active-state.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/requirements.h"

enum { RECORDING_MS = 1500 /* the leader writes the history once a second */ };

static const unsigned presence = HISTORY_KIND(EVENT_GONE) | HISTORY_KIND(EVENT_MEMBER);

/* The copies that may still run on lost machines. */
typedef struct Losses {
        const Found *found;
        const LostWatch *watch;
        StrList absent; /* the awaited machines that have left the cluster during the command */
        StrList doubts; /* a sentence for each copy */
        bool is_unconfirmed; /* a copy may still run */
} Losses;

/* What one machine has reported of one unit. Borrows everything. */
typedef struct Trail {
        const Unit *unit;
        const char *machine;
        const Event *const *events; /* at least one; the oldest first */
        size_t n_events;
} Trail;

/* The trails of a command's units, sorted by machine and unit. Owns everything. */
typedef struct Trails {
        HistoryPage page;
        const Event **sorted;
        Trail *items;
        size_t n_items;
} Trails;

static void trails_done(Trails *trails) {
        history_page_done(&trails->page);
        free(trails->sorted);
        free(trails->items);
}

void lost_watch_done(LostWatch *watch) {
        strlist_done(&watch->awaited);
        strlist_done(&watch->unrecorded);
}

static void losses_done(Losses *losses) {
        strlist_done(&losses->absent);
        strlist_done(&losses->doubts);
}

/* Returns the time within which an Exclusive unit stops, or 0 for other units. */
static uint32_t exclusive_stop_s(const Unit *unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        uint32_t stop_s;

        if (!unit->options)
                return 0;
        must(requirements_new(&requirements, unit->options, unit->name));
        return requirements->exclusive && exclusive_stop_time(unit->options, &stop_s, NULL) == 0
                       ? stop_s
                       : 0;
}

static int list_absent(Client *client, const StrList *machines, StrList *ret_absent, Diag *diag) {
        _cleanup_(page_done) Page present = { 0 };
        int r;

        if (machines->n_items == 0)
                return 0;
        r = client_list(client, LIST_MACHINES, (ListScope){ .machines = machines }, &present, diag);
        for (size_t i = 0; r == 0 && i < machines->n_items; i++)
                if (!page_find_machine(&present, machines->items[i]))
                        xstrlist_add(ret_absent, machines->items[i]);
        return r;
}

/* Returns the machine's last event of these kinds, or NULL. */
static const Event *find_last(const HistoryPage *page, const char *machine, unsigned kinds) {
        const Event *last = NULL;

        FOREACH_IN_ARRAY (const Event, event, page->events, page->n_events)
                if (streq_optional(event->machine, machine) && (kinds & HISTORY_KIND(event->kind)))
                        last = event;
        return last;
}

/* A state that has expired with the machine, and is older than the history, may have been any. */
static bool was_running(const Trail *trail, uint64_t until_revision) {
        bool runs = false, is_known = false;

        for (size_t i = 0; i < trail->n_events; i++) {
                const Event *event = trail->events[i];

                if (event->revision >= until_revision)
                        return runs || !is_known;
                runs = !active_state_is_down(event->active);
                is_known = true;
        }
        return runs;
}

/* The machine of an Exclusive unit begins to stop it before its lease expires. A wait for its lock
 * is more exact than this clock. */
static void note_copy(Losses *losses, const Unit *unit, const Event *loss, bool is_given_up) {
        const uint64_t now_s = env_system_wall_s(), lost_s = (loss->at_ms - RECORDING_MS) / 1000;
        const uint64_t passed_s = now_s > lost_s ? now_s - lost_s : 0;
        const uint32_t stop_s = exclusive_stop_s(unit);

        if (stop_s > passed_s) {
                const uint32_t left_s = stop_s - (uint32_t)passed_s;

                losses->is_unconfirmed |= !losses->watch->awaits_locks;
                xstrlist_addf(&losses->doubts,
                              "%s may still run on the lost machine %s, for at most %u s",
                              unit->name, machine_name(loss->machine, loss->hostname, false).text,
                              left_s);
        } else if (stop_s == 0 && !is_given_up) {
                losses->is_unconfirmed = true;
                xstrlist_addf(
                        &losses->doubts,
                        "%s may still run on the lost machine %s, until that returns. If it is off for good, run: fleetctl remove %s",
                        unit->name, machine_name(loss->machine, loss->hostname, false).text,
                        loss->machine);
        }
}

static int compare_copies(const Event *a, const Event *b) {
        return strcmp(a->machine, b->machine) ?: strcmp(a->unit, b->unit);
}

/* The events of one copy keep their order. */
static int compare_reports(const void *a, const void *b) {
        const Event *x = *(const Event *const *)a, *y = *(const Event *const *)b;

        return compare_copies(x, y) ?: (x > y) - (x < y);
}

static void split_trails(const Found *found, Trails *trails) {
        const Event **sorted = xcalloc(trails->page.n_events + 1, sizeof(const Event *));
        size_t n = 0;

        trails->sorted = sorted;
        FOREACH_IN_ARRAY (const Event, event, trails->page.events, trails->page.n_events)
                if (event->unit && event->machine)
                        sorted[n++] = event;
        ARRAY_SORT(sorted, n, compare_reports);
        for (size_t i = 0, end = 0; i < n; i = end) {
                while (end < n && compare_copies(sorted[i], sorted[end]) == 0)
                        end++;
                FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                        if (streq(unit->name, sorted[i]->unit))
                                *XARRAY_APPEND(trails->items, trails->n_items) =
                                        (Trail){ unit, sorted[i]->machine, sorted + i, end - i };
        }
}

/* With more names than a query takes, the events of all units would be read. A pattern for their common
 * beginning selects fewer. */
static void shorten_names(StrList *names) {
        _cleanup_(buf_done) Buf pattern = xbuf_make();
        size_t n;

        if (names->n_items <= HISTORY_QUERY_VALUES_MAX)
                return;
        n = strcspn(names->items[0], "\\");
        for (size_t i = 1; i < names->n_items; i++)
                while (strncmp(names->items[0], names->items[i], n) != 0)
                        n--;
        xbuf_printf(&pattern, "%.*s*", (int)n, names->items[0]);
        strlist_done(names);
        xstrlist_add(names, pattern.data);
}

/* Reads the trails on these machines. With NULL it reads those on any machine, but not for the sake of
 * global units, whose wait covers all machines. */
static int read_trails(Client *client, const Found *found, const StrList *machines,
                       Trails *ret_trails, Diag *diag) {
        _cleanup_(strlist_done) StrList units = { 0 };
        const HistoryQuery query = {
                .units = &units,
                .machines = machines,
                .kinds = HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED),
        };
        int r;

        FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                if (machines || !found_is_global(unit))
                        xstrlist_add(&units, unit->name);
        if (units.n_items == 0 || (machines && machines->n_items == 0))
                return 0;
        shorten_names(&units);
        r = client_history(client, &query, &ret_trails->page, diag);
        if (r == 0)
                split_trails(found, ret_trails);
        return r;
}

/* Returns 1 if the machine reports the copy as running now, 0 if not, or a negative errno. */
static int check_running(Client *client, const Trail *trail, Diag *diag) {
        _cleanup_(page_done) Page page = { 0 };
        const int r = client_get_copy(client, trail->unit->name, trail->machine, &page, diag);

        return r ?: page.n_states > 0 && !active_state_is_down(page.states[0].active);
}

static MachineName machine_of(const Trail *trail) {
        return machine_name(trail->machine, trail->events[trail->n_events - 1]->hostname, false);
}

/* The history may lag or have gaps, so it only says where to look. */
static int await_copy(Client *client, const Trail *trail, WaitSpec spec, LostWatch *watch,
                      Diag *diag) {
        const Unit copy = { .name = trail->unit->name, .machine_id = trail->machine };
        int r = check_running(client, trail, diag);

        if (r == 0)
                xstrlist_add_once(&watch->unrecorded, trail->machine);
        if (r <= 0)
                return r;
        xstrlist_add_once(&watch->awaited, trail->machine);
        /* A unit that is damaged or was inactive does not become loaded. */
        if (streq(trail->unit->desired_state ?: "inactive", "inactive"))
                spec.state = "inactive";
        spec.voice = WAIT_SAYS_FAILURES;
        r = wait_for_units(client, &spec, &copy, 1, diag);
        if (r != 0)
                return r;

        r = check_running(client, trail, diag);
        if (r <= 0)
                return r;
        return diag_set(diag, -EBUSY,
                        "%s may still run on machine %s, which has not reported its stop yet",
                        copy.name, machine_of(trail).text);
}

/* A cluster without a history has no trails. */
static int read_all_trails(Client *client, const Found *found, Trails *ret_trails, Diag *diag) {
        Diag cause = { 0 };
        const int r = read_trails(client, found, NULL, ret_trails, &cause);

        if (!is_transient(r))
                return 0;
        return diag_set(diag, r, "cannot check whether old copies still run: %s",
                        diag_cause(&cause, r));
}

static bool may_be_old_copy(const Trail *trail) {
        return !streq_optional(trail->machine, trail->unit->machine_id) &&
               was_running(trail, UINT64_MAX) && !found_is_global(trail->unit);
}

int lost_await_old_copies(Client *client, const Found *found, const WaitSpec *spec,
                          LostWatch *watch, Diag *diag) {
        _cleanup_(trails_done) Trails trails = { 0 };
        int r = read_all_trails(client, found, &trails, diag);

        FOREACH_IN_ARRAY (const Trail, trail, trails.items, trails.n_items)
                if (r == 0 && may_be_old_copy(trail))
                        r = await_copy(client, trail, *spec, watch, diag);
        return r;
}

/* The command may have moved the unit to that machine. */
static bool is_placed_there(Client *client, const Trail *trail) {
        _cleanup_(unit_done) Unit unit = { 0 };

        (void)client_get_unit(client, trail->unit->name, &unit, &(Diag){ 0 });
        return streq_optional(unit.machine_id, trail->machine);
}

void lost_warn_of_old_copies(Client *client, const Found *found) {
        _cleanup_(trails_done) Trails trails = { 0 };
        Diag diag = { 0 };

        if (read_all_trails(client, found, &trails, &diag) < 0)
                cli_warn("%s", diag.message);
        FOREACH_IN_ARRAY (const Trail, trail, trails.items, trails.n_items)
                if (may_be_old_copy(trail) && !is_placed_there(client, trail) &&
                    check_running(client, trail, &(Diag){ 0 }) > 0)
                        cli_warn(
                                "an old copy of %s has not stopped yet on machine %s, and runs unchanged. To see why, run: fleetctl doctor",
                                trail->unit->name, machine_of(trail).text);
}

void lost_list_machines(Client *client, const Found *found, LostWatch *watch) {
        _cleanup_(strlist_done) StrList globals = { 0 };
        _cleanup_(page_done) Page states = { 0 };

        FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                if (found_is_global(unit))
                        xstrlist_add(&globals, unit->name);
                else if (unit->machine_id && !streq_optional(unit->current_state, "inactive") &&
                         (!watch->awaits_locks || exclusive_stop_s(unit) == 0))
                        xstrlist_add_once(&watch->awaited, unit->machine_id);
        if (globals.n_items > 0)
                (void)client_list(client, LIST_STATES, (ListScope){ .units = &globals }, &states,
                                  &(Diag){ 0 });
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (strlist_has(&globals, state->name))
                        xstrlist_add_once(&watch->awaited, state->machine_id);
}

/* Machines that have "left" count, too: the history says so of each one that had begun to leave. Only
 * their last states show whether they have stopped their units. */
static int check_gone(Client *client, const HistoryPage *page, Losses *losses, Diag *diag) {
        _cleanup_(trails_done) Trails trails = { 0 };
        _cleanup_(strlist_done) StrList gone = { 0 };
        int r;

        FOREACH_IN_ARRAY (const Event, event, page->events, page->n_events)
                if (event->kind == EVENT_GONE && event->machine &&
                    find_last(page, event->machine, presence) == event)
                        xstrlist_add(&gone, event->machine);
        r = read_trails(client, losses->found, &gone, &trails, diag);

        FOREACH_IN_ARRAY (const Trail, trail, trails.items, trails.n_items) {
                const Event *loss = find_last(page, trail->machine, presence);
                const bool is_given_up = find_last(page, trail->machine,
                                                   presence | HISTORY_KIND(EVENT_EVICTED)) != loss;

                if (loss && loss->kind == EVENT_GONE && was_running(trail, loss->revision))
                        note_copy(losses, trail->unit, loss, is_given_up);
        }
        return r;
}

/* Fills in what the history says now. */
static int read_losses(Client *client, Losses *losses, Diag *diag) {
        const HistoryQuery query = { .kinds = presence | HISTORY_KIND(EVENT_EVICTED) };
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        int r;

        strlist_done(&losses->doubts);
        losses->is_unconfirmed = false;
        r = client_history(client, &query, &page, diag) ?: check_gone(client, &page, losses, diag);

        /* A cluster need not keep a history. Then nothing shows that the machine was shut down. */
        for (size_t i = 0; i < losses->absent.n_items; i++) {
                const Event *last = find_last(&page, losses->absent.items[i], presence);

                if (last && last->kind == EVENT_GONE)
                        continue;
                losses->is_unconfirmed = true;
                xstrlist_addf(&losses->doubts,
                              "units may still run on the lost machine %s, until that returns",
                              losses->absent.items[i]);
        }
        return is_transient(r) ? r : 0;
}

/* The history lags. So it is read again if a machine has just gone, and before it fails a command: the
 * machine may just have returned, or been removed. */
static int find_losses(Client *client, Losses *losses, Diag *diag) {
        _cleanup_(strlist_done) StrList just_gone = { 0 };
        Diag cause = { 0 };
        const int listed = list_absent(client, &losses->watch->awaited, &losses->absent, &cause)
                                   ?: list_absent(client, &losses->watch->unrecorded, &just_gone,
                                                  &cause);
        int r = read_losses(client, losses, diag);

        if (losses->is_unconfirmed || losses->absent.n_items > 0 || just_gone.n_items > 0) {
                sleep_ms(RECORDING_MS);
                r = read_losses(client, losses, diag);
        }
        if (listed < 0)
                return diag_set(diag, listed,
                                "cannot find out whether a machine was lost meanwhile: %s",
                                diag_cause(&cause, listed));
        return r;
}

int lost_confirm_stop(Client *client, const Found *found, const LostWatch *watch, Diag *diag) {
        _cleanup_(losses_done) Losses losses = { .found = found, .watch = watch };
        const int r = find_losses(client, &losses, diag);

        for (size_t i = 0; i < losses.doubts.n_items; i++)
                cli_warn("%s", losses.doubts.items[i]);
        if (losses.is_unconfirmed)
                return diag_set(
                        diag, -EHOSTDOWN,
                        "the request stands, but a lost machine has not confirmed the stop");
        return r;
}

/* Appends the machines that have gone, and were not evicted or removed. */
static void list_gone(const HistoryPage *page, StrList *gone) {
        FOREACH_IN_ARRAY (const Event, event, page->events, page->n_events)
                if (event->kind == EVENT_GONE && event->machine &&
                    find_last(page, event->machine, presence | HISTORY_KIND(EVENT_EVICTED)) ==
                            event)
                        xstrlist_add(gone, event->machine);
}

/* Reads what those machines have reported. */
static int read_lost_reports(Client *client, HistoryPage *ret_page, Diag *diag) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        _cleanup_(strlist_done) StrList gone = { 0 };
        const HistoryQuery machines = { .kinds = presence | HISTORY_KIND(EVENT_EVICTED) };
        const HistoryQuery reports = {
                .machines = &gone,
                .kinds = HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED),
        };
        const int r = client_history(client, &machines, &page, diag);

        list_gone(&page, &gone);
        return r < 0 || gone.n_items == 0 ? r : client_history(client, &reports, ret_page, diag);
}

static uint64_t last_revision(const HistoryPage *page, const char *name, EventKind kind) {
        uint64_t revision = 0;

        FOREACH_IN_ARRAY (const Event, event, page->events, page->n_events)
                if (event->kind == kind && streq_optional(event->unit, name))
                        revision = event->revision;
        return revision;
}

/* Adds the unit if it is destroyed, or if its stop is later than the reports. An earlier stop has been
 * carried out, whatever has started the unit afterwards. */
static int add_if_taken_down(Client *client, char *name, const HistoryPage *reports, Found *found,
                             Diag *diag) {
        const HistoryQuery query = { .units = &(StrList){ &name, 1 },
                                     .kinds = HISTORY_KIND(EVENT_REQUESTED) };
        _cleanup_(history_page_done) HistoryPage requests = { 0 };
        _cleanup_(unit_done) Unit unit = { 0 };
        int r = client_get_unit(client, name, &unit, diag);

        if (r < 0 || streq_optional(unit.desired_state, "launched"))
                return r;
        if (unit.name) {
                r = client_history(client, &query, &requests, diag);
                if (r < 0 || last_revision(&requests, name, EVENT_REQUESTED) <=
                                     last_revision(reports, name, EVENT_STATE))
                        return r;
        } else
                unit.name = xstrdup(name);
        *XARRAY_APPEND(found->units, found->n_units) = unit;
        unit = (Unit){ 0 };
        return 0;
}

int lost_confirm_earlier(Client *client, LostFilter filter, void *userdata) {
        _cleanup_(history_page_done) HistoryPage reports = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(found_done) Found found = { 0 };
        Diag diag = { 0 };
        int r = read_lost_reports(client, &reports, &diag);

        if (r < 0 && !is_transient(r)) /* a cluster need not keep a history */
                return EXIT_OK;
        FOREACH_IN_ARRAY (const Event, event, reports.events, reports.n_events)
                if (event->unit && filter(event->unit, userdata))
                        xstrlist_add_once(&names, event->unit);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                r = add_if_taken_down(client, names.items[i], &reports, &found, &diag);
        (void)fflush(stdout);
        if (r == 0 && found.n_units > 0)
                r = lost_confirm_stop(client, &found, &(LostWatch){ 0 }, &diag);
        return r == 0 ? EXIT_OK : cli_fail("Error stopping units: %s", diag_cause(&diag, r));
}

static int read_lost(Client *client, const HistoryQuery *query, HistoryPage *ret_page,
                     StrList *ret_ids, Diag *diag) {
        _cleanup_(strlist_done) StrList gone = { 0 };
        const int r = client_history(client, query, ret_page, diag);

        if (r < 0)
                return r;
        list_gone(ret_page, &gone);
        return list_absent(client, &gone, ret_ids, diag); /* the history may lag */
}

int lost_list_ids(Client *client, StrList *ret_ids, Diag *diag) {
        const HistoryQuery query = { .kinds = presence | HISTORY_KIND(EVENT_EVICTED) };
        _cleanup_(history_page_done) HistoryPage page = { 0 };

        return read_lost(client, &query, &page, ret_ids, diag);
}

int lost_list_names(Client *client, StrList *ret_names, Diag *diag) {
        const HistoryQuery query = { .kinds = presence | HISTORY_KIND(EVENT_EVICTED) };
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        _cleanup_(strlist_done) StrList absent = { 0 };
        const int r = read_lost(client, &query, &page, &absent, diag);

        FOREACH_IN_ARRAY (char *const, id, absent.items, absent.n_items)
                must(strlist_addf(
                        ret_names, "%s (%s)",
                        machine_name(*id, find_last(&page, *id, query.kinds)->hostname, false).text,
                        *id));
        return r;
}
