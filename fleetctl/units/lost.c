/* SPDX-License-Identifier: Apache-2.0 */

/* A machine's states expire with it, so only the history knows what ran there. */

#include "fleetctl/units/lost.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/machine-name.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/requirements.h"

enum {
        RECORDING_MS = 1500, /* the leader writes the history once a second */
        LEAVE_S = 3600,      /* how far back to look for the beginning of a leave */
};

static const unsigned presence = HISTORY_KIND(EVENT_GONE) | HISTORY_KIND(EVENT_MEMBER);

/* The copies that may still run on lost machines. */
typedef struct Losses {
        const Found *found;
        StrList absent; /* the awaited machines that have left the cluster during the command */
        bool is_unconfirmed; /* one of those has a copy that may never stop */
} Losses;

static void losses_done(Losses *losses) {
        strlist_done(&losses->absent);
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

static void list_absent(Client *client, const StrList *machines, StrList *ret_absent) {
        _cleanup_(page_done) Page present = { 0 };

        if (machines->n_items == 0 ||
            client_list(client, LIST_MACHINES, (ListScope){ .machines = machines }, &present,
                        &(Diag){ 0 }) < 0)
                return;
        for (size_t i = 0; i < machines->n_items; i++)
                if (!page_find_machine(&present, machines->items[i]))
                        xstrlist_add(ret_absent, machines->items[i]);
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
static bool was_running(const HistoryPage *states, const char *unit, const char *machine,
                        uint64_t until_revision) {
        bool runs = false, is_known = false;

        FOREACH_IN_ARRAY (const Event, event, states->events, states->n_events) {
                if (!streq_optional(event->unit, unit) || !streq_optional(event->machine, machine))
                        continue;
                if (event->revision >= until_revision)
                        return runs || !is_known;
                runs = event->active && !STREQ_ANY(event->active, "inactive", "failed");
                is_known = true;
        }
        return runs;
}

/* The machine of an Exclusive unit begins to stop it before its lease expires. This clock
 * decides only on a warning: the wait for a stop follows the lock. */
static void note_copy(Losses *losses, const Unit *unit, const Event *loss, bool is_given_up) {
        const uint64_t now_s = env_system_wall_s(), lost_s = (loss->at_ms - RECORDING_MS) / 1000;
        const uint64_t passed_s = now_s > lost_s ? now_s - lost_s : 0;
        const uint32_t stop_s = exclusive_stop_s(unit);

        if (stop_s > passed_s) {
                const uint32_t left_s = stop_s - (uint32_t)passed_s;

                cli_warn("%s may still run on the lost machine %s, for at most %u s", unit->name,
                         machine_name(loss->machine, loss->hostname, false).text, left_s);
        } else if (stop_s == 0 && !is_given_up) {
                losses->is_unconfirmed |= strlist_has(&losses->absent, loss->machine);
                cli_warn(
                        "%s may still run on the lost machine %s, until that returns. If it is off for good, run: fleetctl remove %s",
                        unit->name, machine_name(loss->machine, loss->hostname, false).text,
                        loss->machine);
        }
}

/* Reads the states of the units on the machines whose last event in `page` is of this kind, and lists
 * these machines. */
static int read_states(Client *client, const Found *found, const HistoryPage *page, EventKind kind,
                       StrList *ret_machines, HistoryPage *ret_states, Diag *diag) {
        _cleanup_(strlist_done) StrList units = { 0 };
        const HistoryQuery query = {
                .units = &units,
                .machines = ret_machines,
                .kinds = HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED),
        };

        FOREACH_IN_ARRAY (const Event, event, page->events, page->n_events)
                if (event->kind == kind && event->machine &&
                    find_last(page, event->machine, presence | HISTORY_KIND(kind)) == event)
                        xstrlist_add(ret_machines, event->machine);
        if (ret_machines->n_items == 0)
                return 0;
        FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                xstrlist_add(&units, unit->name);
        return client_history(client, &query, ret_states, diag);
}

/* Adds the leaving machines that still run one of the units. No list shows such an old copy. */
static void list_leaving(Client *client, const Found *found, StrList *machines) {
        const uint64_t now_s = env_system_wall_s();
        const HistoryQuery query = { .kinds = presence | HISTORY_KIND(EVENT_LEAVING),
                                     .since_ms = now_s > LEAVE_S ? (now_s - LEAVE_S) * 1000 : 0 };
        _cleanup_(history_page_done) HistoryPage page = { 0 }, states = { 0 };
        _cleanup_(strlist_done) StrList leaving = { 0 };
        Diag diag = { 0 };

        if (client_history(client, &query, &page, &diag) < 0 ||
            read_states(client, found, &page, EVENT_LEAVING, &leaving, &states, &diag) < 0)
                return;
        for (size_t i = 0; i < leaving.n_items; i++)
                FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                        if (was_running(&states, unit->name, leaving.items[i], UINT64_MAX) &&
                            exclusive_stop_s(unit) == 0)
                                xstrlist_add_once(machines, leaving.items[i]);
}

void lost_list_machines(Client *client, const Found *found, StrList *ret_machines) {
        _cleanup_(strlist_done) StrList globals = { 0 };
        _cleanup_(page_done) Page states = { 0 };

        FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                if (found_is_global(unit))
                        xstrlist_add(&globals, unit->name);
                else if (unit->machine_id && !streq_optional(unit->current_state, "inactive") &&
                         exclusive_stop_s(unit) == 0)
                        xstrlist_add_once(ret_machines, unit->machine_id);
        if (globals.n_items > 0)
                (void)client_list(client, LIST_STATES, (ListScope){ .units = &globals }, &states,
                                  &(Diag){ 0 });
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (strlist_has(&globals, state->name))
                        xstrlist_add_once(ret_machines, state->machine_id);
        list_leaving(client, found, ret_machines);
}

/* Machines that have "left" count, too: the history says so of each one that had begun to leave. Only
 * their last states show whether they have stopped their units. */
static int check_gone(Client *client, const HistoryPage *page, Losses *losses, Diag *diag) {
        _cleanup_(history_page_done) HistoryPage states = { 0 };
        _cleanup_(strlist_done) StrList gone = { 0 };
        const Found *found = losses->found;
        const int r = read_states(client, found, page, EVENT_GONE, &gone, &states, diag);

        for (size_t i = 0; i < gone.n_items; i++) {
                const Event *loss = find_last(page, gone.items[i], presence);
                const bool is_given_up = find_last(page, gone.items[i],
                                                   presence | HISTORY_KIND(EVENT_EVICTED)) != loss;

                FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                        if (was_running(&states, unit->name, loss->machine, loss->revision))
                                note_copy(losses, unit, loss, is_given_up);
        }
        return r;
}

/* Fills in `losses`, and prints the warnings. Fails only if a stop depends on the missing answer. */
static int find_losses(Client *client, const StrList *awaited, Losses *losses, Diag *diag) {
        const HistoryQuery query = { .kinds = presence | HISTORY_KIND(EVENT_EVICTED) };
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        bool is_needed;
        int r;

        list_absent(client, awaited, &losses->absent);
        is_needed = losses->absent.n_items > 0;
        if (is_needed)
                sleep_ms(RECORDING_MS);
        r = client_history(client, &query, &page, diag) ?: check_gone(client, &page, losses, diag);

        /* A cluster need not keep a history. Then nothing shows that the machine was shut down. */
        for (size_t i = 0; i < losses->absent.n_items; i++) {
                const Event *last = find_last(&page, losses->absent.items[i], presence);

                if (last && last->kind == EVENT_GONE)
                        continue;
                losses->is_unconfirmed = true;
                cli_warn("units may still run on the lost machine %s, until that returns",
                         losses->absent.items[i]);
        }
        return is_needed && is_transient(r) ? r : 0;
}

void lost_warn(Client *client, const Found *found, const StrList *awaited) {
        _cleanup_(losses_done) Losses losses = { .found = found };

        (void)find_losses(client, awaited, &losses, &(Diag){ 0 });
}

int lost_confirm_stop(Client *client, const Found *found, const StrList *awaited, Diag *diag) {
        _cleanup_(losses_done) Losses losses = { .found = found };
        const int r = find_losses(client, awaited, &losses, diag);

        if (losses.is_unconfirmed)
                return diag_set(diag, -EHOSTDOWN,
                                "a machine was lost before it confirmed the stop");
        return r;
}
