/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps what a wait knows of its units up to date, by following records.
 *
 * A narrow wait, for few units, follows each unit's record and placement, and its state on the
 * machine that the placement names (for a leaving unit, on the machine that the client named). A
 * wide wait follows all units, placements and states, and picks out its own. That is less work for
 * many units, and the only way for units that may be on any machine.
 *
 * Each kind of record has its own watch, so a state may arrive before the placement that names its
 * machine. Hence states are stored by machine.
 */

#include "api/wait/wait.h"
#include "lib/base/collections/array.h"

enum { NARROW_MACHINES_MAX = 10 /* machines on which one unit's state is followed */ };

static void state_done(WaitState *state) {
        free(state->machine);
        state_record_done(&state->record);
}

static void unit_clear_states(WaitUnit *unit) {
        for (size_t i = 0; i < unit->n_states; i++)
                state_done(&unit->states[i]);
        free(TAKE(unit->states));
        unit->n_states = 0;
}

static int take_unit(WaitUnit *unit, const Record *record) {
        unit->exists = !record->is_deleted;
        unit->is_bad = unit->exists && record->is_bad;
        if (!unit->exists || unit->is_bad)
                return 0;
        if (record->unit.scope != UNIT_SCOPE_UNKNOWN)
                unit->kind = record->unit.scope == UNIT_SCOPE_GLOBAL ? WAIT_KIND_GLOBAL
                                                                     : WAIT_KIND_PLAIN;
        else if (!streq(unit->record.file, record->unit.file))
                unit->kind = WAIT_KIND_UNKNOWN;
        unit_record_done(&unit->record);
        return unit_record_copy_request(&record->unit, &unit->record);
}

static int take_placement(WaitUnit *unit, const Record *record) {
        const WaitMachine *known;

        placement_record_done(&unit->placement);
        if (record->is_deleted || record->is_bad)
                return 0;
        if (placement_record_copy(&record->placement, &unit->placement) < 0)
                return -ENOMEM;
        if (!unit->placement.machine)
                return 0;

        known = wait_machine(unit->wait, unit->placement.machine);
        if (known && !known->is_present)
                wait_reread_machine(unit->wait, unit->placement.machine);
        wait_want_machine(unit->wait, unit->placement.machine);
        return 0;
}

static void unit_drop_state(WaitUnit *unit, const char *machine) {
        for (size_t i = 0; i < unit->n_states; i++) {
                if (!streq(unit->states[i].machine, machine))
                        continue;
                state_done(&unit->states[i]);
                unit->states[i] = unit->states[--unit->n_states];
                return;
        }
}

static int take_state(WaitUnit *unit, const Record *record) {
        StateRecord borrowed = record->state; /* zeroed if it is bad */
        WaitState *state;

        /* Content that differs from a restored store does not delay a request, which replaces it. */
        if (borrowed.is_differing)
                borrowed.waits = NULL;

        unit_drop_state(unit, record->key.machine);
        if (record->is_deleted && wait_misses_machine(unit))
                wait_reread_machine(unit->wait, record->key.machine);
        if (record->is_deleted)
                return 0;

        state = ARRAY_APPEND(unit->states, unit->n_states);
        if (!state)
                return -ENOMEM;
        state->machine = strdup(record->key.machine);
        if (!state->machine) {
                unit->n_states--;
                return -ENOMEM;
        }
        return state_record_copy(&borrowed, &state->record);
}

/* Forgets the unit's record, its placement, its lock and its assignments. */
static void unit_clear_records(WaitUnit *unit) {
        unit->exists = unit->is_bad = unit->is_locked = false;
        placement_record_done(&unit->placement);
        for (size_t i = 0; i < unit->n_assignments; i++)
                free(unit->assignments[i].machine);
        free(TAKE(unit->assignments));
        unit->n_assignments = 0;
        unit->is_hint_present = false;
}

static void drop_assignment(WaitUnit *unit, const char *machine) {
        for (size_t i = 0; i < unit->n_assignments; i++) {
                if (!streq(unit->assignments[i].machine, machine))
                        continue;
                free(unit->assignments[i].machine);
                unit->assignments[i] = unit->assignments[--unit->n_assignments];
                return;
        }
}

static int wait_take_assignment(WaitUnit *unit, const Record *record) {
        WaitAssignment assignment = { .generation = record->schedule.generation,
                                      .desired = record->schedule.desired,
                                      .is_outgoing = record->schedule.is_outgoing,
                                      .shares_hostname = record->schedule.shares_hostname };

        drop_assignment(unit, record->key.machine);
        if (record->is_deleted || record->is_bad)
                return 0;

        if (ARRAY_RESERVE(unit->assignments, unit->n_assignments + 1) < 0)
                return -ENOMEM;
        assignment.machine = strdup(record->key.machine);
        if (!assignment.machine)
                return -ENOMEM;
        unit->assignments[unit->n_assignments++] = assignment;
        return 0;
}

static void wait_take(WaitCall *wait, const Record *record) {
        HashNode *node = record->key.unit ? hash_map_get(&wait->by_name, record->key.unit) : NULL;
        WaitUnit *unit = container_of_optional(node, WaitUnit, node);
        int r = 0;

        if (!unit || unit->is_done)
                return;
        if (record->key.kind == RECORD_UNIT)
                r = take_unit(unit, record);
        else if (record->key.kind == RECORD_PLACEMENT)
                r = take_placement(unit, record);
        else if (record->key.kind == RECORD_STATE)
                r = take_state(unit, record);
        else if (record->key.kind == RECORD_SCHEDULE)
                r = wait_take_assignment(unit, record);
        else if (record->key.kind == RECORD_LOCK)
                unit->is_locked = !record->is_deleted;

        if (r < 0)
                wait_abort(wait, r);
        else
                wait_mark(unit);
}

static void unit_synced(WaitUnit *unit) {
        if (!unit->has_generation) {
                unit->has_generation = true;
                unit->generation = unit->exists && !unit->is_bad ? unit->record.generation : 0;
                unit->hint_generation =
                        unit->hint ? unit_record_generation_on(&unit->record, unit->hint) : 0;
        }
        wait_mark(unit);
}

/* Wide */

static void on_wide_reset(RegistryFollow *follow) {
        WaitCall *wait = container_of(follow, WaitCall, wide);

        for (size_t i = 0; i < wait->n_units; i++) {
                unit_clear_records(&wait->units[i]);
                unit_clear_states(&wait->units[i]);
        }
}

static void on_wide_record(RegistryFollow *follow, const Record *record) {
        wait_take(container_of(follow, WaitCall, wide), record);
}

static void on_wide_synced(RegistryFollow *follow) {
        WaitCall *wait = container_of(follow, WaitCall, wide);

        for (size_t i = 0; i < wait->n_units; i++)
                unit_synced(&wait->units[i]);
}

static bool wide_wants(RegistryFollow *follow, const char *name) {
        return hash_map_get(&container_of(follow, WaitCall, wide)->by_name, name);
}

static const RegistryFollowFns wide_fns = { .wants = wide_wants,
                                            .on_reset = on_wide_reset,
                                            .on_record = on_wide_record,
                                            .on_synced = on_wide_synced };

/* Narrow */

static void on_unit_reset(RegistryFollow *follow) {
        unit_clear_records(container_of(follow, WaitNarrow, unit)->owner);
}

static void on_unit_record(RegistryFollow *follow, const Record *record) {
        WaitUnit *unit = container_of(follow, WaitNarrow, unit)->owner;

        if (record->key.kind == RECORD_MACHINE) {
                unit->is_hint_present = !record->is_deleted;
                if (wait_misses_machine(unit))
                        wait_reread_machine(unit->wait, unit->hint);
                wait_mark(unit);
        } else
                wait_take(unit->wait, record);
}

static void on_unit_synced(RegistryFollow *follow) {
        unit_synced(container_of(follow, WaitNarrow, unit)->owner);
}

/* Filters by name, because this watch may cover the assignments of all units (narrow_start()). */
static bool unit_wants(RegistryFollow *follow, const char *name) {
        const WaitUnit *unit = container_of(follow, WaitNarrow, unit)->owner;

        return streq(name, unit->name) || streq_optional(name, unit->hint);
}

static const RegistryFollowFns unit_fns = { .wants = unit_wants,
                                            .on_reset = on_unit_reset,
                                            .on_record = on_unit_record,
                                            .on_synced = on_unit_synced };

static void on_state_reset(RegistryFollow *follow) {
        unit_clear_states(container_of(follow, WaitNarrow, state)->owner);
}

static void on_state_record(RegistryFollow *follow, const Record *record) {
        wait_take(container_of(follow, WaitNarrow, state)->owner->wait, record);
}

static void on_state_synced(RegistryFollow *follow) {
        wait_mark(container_of(follow, WaitNarrow, state)->owner);
}

static const RegistryFollowFns state_fns = { .on_reset = on_state_reset,
                                             .on_record = on_state_record,
                                             .on_synced = on_state_synced };

/* Adds a machine on which the unit's state is followed. Returns 1 if it was not in the list yet,
 * else 0; or -ENOMEM. */
static int narrow_add_machine(WaitNarrow *narrow, const char *machine) {
        if (strlist_has(&narrow->machines, machine))
                return 0;
        if (narrow->machines.n_items == NARROW_MACHINES_MAX)
                strlist_done(&narrow->machines);
        return strlist_add(&narrow->machines, machine) < 0 ? -ENOMEM : 1;
}

/* Adds the machine that the unit is on, or, for a leaving unit, was on; and those that it has left
 * and may still be running on. Returns as narrow_add_machine() does. */
static int narrow_add_machines(WaitUnit *unit) {
        WaitNarrow *narrow = unit->narrow;
        int r = 0, news = 0;

        if (unit->placement.machine)
                r = narrow_add_machine(narrow, unit->placement.machine);
        else if (unit->hint && narrow->machines.n_items == 0)
                r = narrow_add_machine(narrow, unit->hint);
        if (r >= 0 && unit->placement.from && unit->wait->target == JOB_STATE_LOADED) {
                news = r;
                r = narrow_add_machine(narrow, unit->placement.from);
        }
        for (size_t i = 0; r >= 0 && i < unit->placement.left.n_items; i++) {
                news |= r;
                r = narrow_add_machine(narrow, unit->placement.left.items[i]);
        }
        return r < 0 ? r : news | r;
}

void wait_watch_follow_machines(WaitUnit *unit) {
        WaitNarrow *narrow = unit->narrow;
        RegistryFollowKey keys[NARROW_MACHINES_MAX] = { 0 };
        int r;

        r = narrow ? narrow_add_machines(unit) : 0;
        if (r == 0)
                return;
        if (r < 0) {
                wait_abort(unit->wait, r);
                return;
        }

        registry_follow_stop(&narrow->state);
        unit_clear_states(unit);
        for (size_t i = 0; i < narrow->machines.n_items; i++)
                keys[i] = (RegistryFollowKey){ { RECORD_STATE, narrow->machines.items[i],
                                                 unit->name } };
        narrow->state = (RegistryFollow){ 0 };
        r = registry_follow_start(unit->wait->call.api->registry, &narrow->state, keys,
                                  narrow->machines.n_items, &state_fns);
        if (r < 0)
                wait_abort(unit->wait, r);
}

static int narrow_start(WaitUnit *unit) {
        RegistryFollowKey keys[5] = {
                { .key = { .kind = RECORD_UNIT, .unit = unit->name } },
                { .key = { .kind = RECORD_PLACEMENT, .unit = unit->name } },
        };
        size_t n_keys = 2;

        unit->narrow = calloc(1, sizeof(WaitNarrow));
        if (!unit->narrow)
                return -ENOMEM;

        unit->narrow->owner = unit;
        wait_watch_follow_machines(unit);
        if (unit->wait->target == JOB_STATE_LOADED)
                keys[n_keys++].key = (RecordKey){ .kind = RECORD_LOCK, .unit = unit->name };
        /* For a global unit, the assignments matter too. Their keys begin with the machine, so a
         * watch of all machines cannot be limited to one unit. */
        if (wait_is_for_arrival(unit->wait) && unit->hint) {
                keys[n_keys++].key = (RecordKey){ RECORD_MACHINE, unit->hint };
                keys[n_keys++].key = (RecordKey){ RECORD_SCHEDULE, unit->hint, unit->name };
        } else if (wait_is_for_arrival(unit->wait) && unit->wait->wants_machines)
                keys[n_keys++].key = (RecordKey){ RECORD_SCHEDULE };
        return registry_follow_start(unit->wait->call.api->registry, &unit->narrow->unit, keys,
                                     n_keys, &unit_fns);
}

/* Public */

int wait_watch_start(WaitCall *wait) {
        RegistryFollowKey keys[5] = {
                { .key = { .kind = RECORD_UNIT } },
                { .key = { .kind = RECORD_PLACEMENT } },
                { .key = { .kind = RECORD_STATE } },
        };
        size_t n_keys = 3;
        int r = 0;

        if (wait->wants_machines)
                keys[n_keys++].key.kind = RECORD_SCHEDULE;
        if (wait->target == JOB_STATE_LOADED)
                keys[n_keys++].key.kind = RECORD_LOCK;
        if (wait->is_wide)
                return registry_follow_start(wait->call.api->registry, &wait->wide, keys, n_keys,
                                             &wide_fns);

        for (size_t i = 0; i < wait->n_units && r == 0; i++)
                r = narrow_start(&wait->units[i]);
        return r;
}

static void narrow_stop(WaitUnit *unit) {
        if (!unit->narrow)
                return;
        registry_follow_stop(&unit->narrow->unit);
        registry_follow_stop(&unit->narrow->state);
        strlist_done(&unit->narrow->machines);
        free(TAKE(unit->narrow));
}

void wait_watch_stop(WaitCall *wait) {
        registry_follow_stop(&wait->wide);
        for (size_t i = 0; i < wait->n_units; i++) {
                narrow_stop(&wait->units[i]);
                unit_clear_records(&wait->units[i]);
                unit_clear_states(&wait->units[i]);
        }
}

bool wait_watch_is_synced(const WaitUnit *unit) {
        const WaitNarrow *narrow = unit->narrow;

        if (unit->wait->is_wide)
                return registry_follow_is_synced(&unit->wait->wide);
        return narrow && registry_follow_is_synced(&narrow->unit) &&
               (narrow->machines.n_items == 0 || registry_follow_is_synced(&narrow->state));
}
