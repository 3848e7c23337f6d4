/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/maintenance/maintenance.h"

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/health.h"

enum { MS_PER_S = 1000 };

static int list_states(Maintenance *maintenance, const char *machine, Page *ret_states) {
        const StrList ids = { &(char *){ (char *)machine }, 1 };

        return maintenance_list(maintenance, LIST_STATES, (ListScope){ .machines = &ids },
                                ret_states);
}

/* Leaves out `why`, because in the API's states it may only say what a running unit waits for. */
static bool is_up(const UnitState *state, Expectation expectation) {
        const StateRecord record = { .active = state->active,
                                     .sub = state->sub,
                                     .fell = state->fell,
                                     .is_unready = state->is_unready };

        return health_is_up(health_judge(&record, expectation).health);
}

static int list_up(Maintenance *maintenance, const char *machine, Expectation expectation,
                   StrList *names) {
        _cleanup_(page_done) Page page = { 0 };
        const int r = list_states(maintenance, machine, &page);

        FOREACH_IN_ARRAY (const UnitState, state, page.states, page.n_states)
                if (r == 0 && state->name && streq_optional(state->machine_id, machine) &&
                    is_up(state, expectation))
                        xstrlist_add(names, state->name);
        return r;
}

int healthy_list_active(Maintenance *maintenance, const char *machine, StrList *names) {
        return list_up(maintenance, machine, EXPECT_START, names);
}

/* Should the unit run on this machine? A global unit has no machine_id, and counts for any. */
static bool is_meant_for(const Unit *unit, const char *machine) {
        return streq_optional(unit->desired_state, "launched") &&
               (!unit->machine_id || streq(unit->machine_id, machine));
}

/* Returns 1, with a message, if a unit is not running. */
static int check_units(Maintenance *maintenance, const char *machine, const StrList *names) {
        _cleanup_(strlist_done) StrList active = { 0 }, missing = { 0 };
        _cleanup_(page_done) Page page = { 0 };
        int r = list_up(maintenance, machine, EXPECT_RUNNING, &active);

        for (size_t i = 0; r == 0 && i < names->n_items; i++)
                if (!strlist_has(&active, names->items[i]))
                        xstrlist_add(&missing, names->items[i]);
        if (r == 0 && missing.n_items > 0)
                r = maintenance_list(maintenance, LIST_UNITS, (ListScope){ .units = &missing },
                                     &page);
        for (size_t i = 0; r == 0 && i < page.n_units; i++) {
                const Unit *unit = &page.units[i];

                if (unit->name && strlist_has(&missing, unit->name) && is_meant_for(unit, machine))
                        r = diag_set(
                                &maintenance->diag, 1,
                                "it is back, but %s does not run there as before; see: fleetctl status %s",
                                unit->name, unit->name);
        }
        return r;
}

int healthy_await(Maintenance *maintenance, const char *machine, const StrList *names) {
        const Deadline deadline = deadline_begin(maintenance->options->timeout_ms);
        int r;

        if (names->n_items == 0)
                return 0;
        do {
                const Deadline proof = deadline_begin(maintenance->options->healthy_for.value *
                                                      MS_PER_S);

                do
                        r = check_units(maintenance, machine, names);
                while (r == 0 && maintenance_pause(maintenance, &proof));
        } while (r > 0 && maintenance_pause(maintenance, &deadline));
        return r > 0 ? -ETIMEDOUT : r;
}

void remnants_done(Remnants *remnants) {
        strlist_done(&remnants->stopping);
        strlist_done(&remnants->surplus);
        strlist_done(&remnants->unwanted);
}

static bool runs_on(const UnitState *state, const char *machine) {
        return state->name && streq_optional(state->machine_id, machine) && state->active &&
               !STREQ_ANY(state->active, "inactive", "failed");
}

/* `unit` is NULL if it was destroyed. */
static void add_remnant(Remnants *remnants, const UnitState *state, const Unit *unit) {
        if (streq(state->active, "deactivating") && !state->is_stale)
                xstrlist_add(&remnants->stopping, state->name);
        else if (!unit || streq_optional(unit->desired_state, "inactive"))
                xstrlist_add(&remnants->unwanted, state->name);
        else if (unit->machine_id && !streq(unit->machine_id, state->machine_id))
                xstrlist_add(&remnants->surplus, state->name);
        /* The unit is on no machine. Global units are, too, but they lack a current_state. */
        else if (!unit->machine_id && unit->current_state)
                xstrlist_add(&remnants->unwanted, state->name);
}

/* Reads the machine's states, and the units that run there. */
static int read_running(Maintenance *maintenance, const char *machine, Page *ret_states,
                        Page *ret_units) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const int r = list_states(maintenance, machine, ret_states);

        for (size_t i = 0; r == 0 && i < ret_states->n_states; i++)
                if (runs_on(&ret_states->states[i], machine))
                        xstrlist_add(&names, ret_states->states[i].name);
        return names.n_items == 0 ? r
                                  : maintenance_list(maintenance, LIST_UNITS,
                                                     (ListScope){ .units = &names }, ret_units);
}

static int list_remnants(Maintenance *maintenance, const char *machine, Remnants *remnants) {
        _cleanup_(page_done) Page states = { 0 }, units = { 0 };
        const int r = read_running(maintenance, machine, &states, &units);

        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (r == 0 && runs_on(state, machine))
                        add_remnant(remnants, state, page_find_unit(&units, state->name));
        return r;
}

int healthy_await_remnants(Maintenance *maintenance, const char *machine, Deadline end,
                           Remnants *remnants) {
        Deadline deadline = deadline_begin(maintenance->answer_ms);
        size_t n_left;
        int r;

        do {
                remnants_done(remnants);
                r = list_remnants(maintenance, machine, remnants);
                /* Restart the short deadline: the other units may be waiting for these to stop. */
                if (remnants->stopping.n_items > 0)
                        deadline = deadline_begin(maintenance->answer_ms);
                n_left = remnants->stopping.n_items + remnants->surplus.n_items +
                         remnants->unwanted.n_items;
        } while (r == 0 && n_left > 0 && !deadline_has_passed(&end) &&
                 maintenance_pause(maintenance, &deadline));
        return r;
}

/* `unit` is NULL if it was destroyed. */
static bool is_run(const UnitState *state, const Unit *unit) {
        if (!unit || !unit->options)
                return false;
        return unit_runs_once(unit->options) || (!streq_optional(unit->desired_state, "launched") &&
                                                 !unit_remains_after_exit(unit->options) &&
                                                 unit_relations_have_trigger(&state->relations));
}

/* Returns 1, with a message, if there is a run. Names those that are not in `named` yet. */
static int check_runs(Maintenance *maintenance, const char *machine, StrList *named) {
        _cleanup_(page_done) Page states = { 0 }, units = { 0 };
        int r = read_running(maintenance, machine, &states, &units);

        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states) {
                if (r < 0 || !runs_on(state, machine) ||
                    !is_run(state, page_find_unit(&units, state->name)))
                        continue;
                if (!strlist_has(named, state->name))
                        text_print_line(stdout, "Waiting for %s to end its run", state->name);
                xstrlist_add_once(named, state->name);
                r = diag_set(
                        &maintenance->diag, 1,
                        "%s has not ended its run; repeat the command later, or end the run with --force",
                        state->name);
        }
        return r;
}

int healthy_await_runs(Maintenance *maintenance, const char *machine, Deadline end) {
        _cleanup_(strlist_done) StrList named = { 0 };
        int r;

        do
                r = check_runs(maintenance, machine, &named);
        while (r > 0 && maintenance_pause(maintenance, &end));
        return r > 0 ? -ETIMEDOUT : r;
}
