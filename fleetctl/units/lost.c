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

enum { RECORDING_MS = 1500 }; /* the leader writes the history once a second */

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

/* A state that has expired with the machine, and is older than the history, may have been any. */
static bool was_running(const HistoryPage *states, const char *unit, const Event *loss) {
        bool runs = false, is_known = false;

        FOREACH_IN_ARRAY (const Event, event, states->events, states->n_events) {
                if (!streq_optional(event->unit, unit))
                        continue;
                if (event->revision >= loss->revision)
                        return runs || !is_known;
                runs = event->active && !STREQ_ANY(event->active, "inactive", "failed");
                is_known = true;
        }
        return runs;
}

/* The machine of an Exclusive unit begins to stop it before its lease expires. */
static bool has_stopped_by_itself(const Unit *unit, const Event *loss) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        uint32_t stop_s;

        if (!unit->options)
                return false;
        must(requirements_new(&requirements, unit->options, unit->name));
        return requirements->exclusive && exclusive_stop_time(unit->options, &stop_s, NULL) == 0 &&
               env_system_wall_s() > loss->at_ms / 1000 + stop_s;
}

static int check_machine(Client *client, const Found *found, const Event *loss, StrList *warnings,
                         Diag *diag) {
        _cleanup_(strlist_done) StrList units = { 0 }, machines = { 0 };
        _cleanup_(history_page_done) HistoryPage states = { 0 };
        const HistoryQuery query = {
                .units = &units,
                .machines = &machines,
                .kinds = HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED),
        };
        int r;

        xstrlist_add(&machines, loss->machine);
        FOREACH_IN_ARRAY (const Unit, unit, found->units, found->n_units)
                if (!has_stopped_by_itself(unit, loss))
                        xstrlist_add(&units, unit->name);
        r = units.n_items > 0 ? client_history(client, &query, &states, diag) : 0;
        for (size_t i = 0; i < units.n_items; i++)
                if (was_running(&states, units.items[i], loss))
                        xstrlist_addf(
                                warnings,
                                "%s may still run on the lost machine %s, until that returns. If it is off for good, run: fleetctl remove %s",
                                units.items[i],
                                machine_name(loss->machine, loss->hostname, false).text,
                                loss->machine);
        return r;
}

static int find_warnings(Client *client, const Found *found, StrList *warnings, Diag *diag) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        const HistoryQuery query = {
                .kinds = HISTORY_KIND(EVENT_GONE) | HISTORY_KIND(EVENT_MEMBER) |
                         HISTORY_KIND(EVENT_EVICTED),
        };
        int r = client_history(client, &query, &page, diag);

        strlist_done(warnings);
        FOREACH_IN_ARRAY (const Event, event, page.events, page.n_events)
                if (r == 0 && is_lasting_loss(&page, event))
                        r = check_machine(client, found, event, warnings, diag);
        /* A cluster need not keep a history. */
        return is_transient(r) ? r : 0;
}

int lost_check(Client *client, const Found *found, const StrList *awaited, Diag *diag) {
        _cleanup_(strlist_done) StrList warnings = { 0 };
        int r = find_warnings(client, found, &warnings, diag);

        /* The history may still lack a loss, a return or a removal. */
        if (r < 0 || warnings.n_items > 0 || is_any_absent(client, awaited)) {
                sleep_ms(RECORDING_MS);
                r = find_warnings(client, found, &warnings, diag);
        }
        for (size_t i = 0; i < warnings.n_items; i++)
                cli_warn("%s", warnings.items[i]);
        if (warnings.n_items == 0)
                return r;
        return diag_set(diag, -EHOSTDOWN,
                        "a lost machine has not confirmed the stop; all others have");
}
