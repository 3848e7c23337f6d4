/* SPDX-License-Identifier: Apache-2.0 */

/* A machine's states expire with it, so only the history knows what ran there. */

#include "fleetctl/units/lost.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/machine-name.h"
#include "lib/unit/options/requirements.h"

enum {
        RECENT_S = 3600,
        RECORDING_MS = 1500, /* the leader writes the history once a second */
};

void lost_list_machines(Client *client, const Found *found, StrList *ret_machines) {
        _cleanup_(strlist_done) StrList globals = { 0 };
        _cleanup_(page_done) Page states = { 0 };

        FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                if (found_is_global(unit))
                        xstrlist_add(&globals, unit->name);
                else if (unit->machine_id && !streq_optional(unit->current_state, "inactive"))
                        xstrlist_add_once(ret_machines, unit->machine_id);
        if (globals.n_items > 0)
                (void)client_list(client, LIST_STATES, (ListScope){ .units = &globals }, &states,
                                  &(Diag){ 0 });
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (strlist_has(&globals, state->name))
                        xstrlist_add_once(ret_machines, state->machine_id);
}

static bool is_any_absent(Client *client, const StrList *machines) {
        _cleanup_(page_done) Page present = { 0 };

        if (machines->n_items == 0 ||
            client_list(client, LIST_MACHINES, (ListScope){ .machines = machines }, &present,
                        &(Diag){ 0 }) < 0)
                return false;
        for (size_t i = 0; i < machines->n_items; i++)
                if (!page_find_machine(&present, machines->items[i]))
                        return true;
        return false;
}

static bool is_lasting_loss(const HistoryPage *page, const Event *event) {
        if (!event->machine || !streq_optional(event->change, "lost"))
                return false;
        for (const Event *later = event + 1; later < page->events + page->n_events; later++)
                if (streq_optional(later->machine, event->machine))
                        return false;
        return true;
}

static bool was_running(const HistoryPage *states, const char *unit, const Event *loss) {
        bool runs = false;

        FOREACH_IN_ARRAY (const Event, event, states->events, states->n_events)
                if (streq_optional(event->unit, unit) && event->revision < loss->revision)
                        runs = event->active && !STREQ_ANY(event->active, "inactive", "failed");
        return runs;
}

/* The machine of an Exclusive unit stops it when it cannot renew the lock. */
static bool stops_by_itself(const Unit *unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        if (!unit->options)
                return false;
        must(requirements_new(&requirements, unit->options, unit->name));
        return requirements->exclusive;
}

/* Returns true if it has warned. */
static bool warn_of_machine(Client *client, const Found *found, const Event *loss) {
        _cleanup_(strlist_done) StrList units = { 0 }, machines = { 0 };
        _cleanup_(history_page_done) HistoryPage states = { 0 };
        const HistoryQuery query = {
                .units = &units,
                .machines = &machines,
                .kinds = HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED),
        };
        bool has_warned = false;

        xstrlist_add(&machines, loss->machine);
        FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                if (!stops_by_itself(unit))
                        xstrlist_add(&units, unit->name);
        if (units.n_items > 0)
                (void)client_history(client, &query, &states, &(Diag){ 0 });
        for (size_t i = 0; i < units.n_items; i++) {
                if (!was_running(&states, units.items[i], loss))
                        continue;
                cli_warn(
                        "%s may still run on the lost machine %s, until that returns. Make sure that the machine is off.",
                        units.items[i], machine_name(loss->machine, loss->hostname, false).text);
                has_warned = true;
        }
        return has_warned;
}

bool lost_warn(Client *client, const Found *found, const StrList *awaited) {
        const uint64_t now_s = env_system_wall_s();
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        const HistoryQuery query = {
                .since_ms = now_s > RECENT_S ? (now_s - RECENT_S) * 1000 : 0,
                .kinds = HISTORY_KIND(EVENT_GONE) | HISTORY_KIND(EVENT_MEMBER),
        };
        bool is_new = false;

        if (is_any_absent(client, awaited))
                sleep_ms(RECORDING_MS);
        if (client_history(client, &query, &page, &(Diag){ 0 }) < 0)
                return false;
        FOREACH_IN_ARRAY (const Event, event, page.events, page.n_events)
                if (is_lasting_loss(&page, event) && warn_of_machine(client, found, event))
                        is_new |= strlist_has(awaited, event->machine);
        return is_new;
}
