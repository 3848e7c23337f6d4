/* SPDX-License-Identifier: Apache-2.0 */

/* GET state: pages of unit states, ordered by name and machine (sections 4.4 and 4.5 of
 * tests/compatibility.md).
 *
 * States are stored by machine but listed by unit, so the list walks the units: it reads a chunk of
 * names, their placements, and then each unit's state on its machine, a few at a time, all at one
 * revision, until the page is full or the units end. A unit that should be placed but has no
 * placement is a global one: its state is read on every machine. A unit that was destroyed has a
 * placement until it has stopped. The walk looks for one entry more
 * than the page holds, so that a token is returned exactly when something follows.
 *
 * With machineID= the list is a range of that machine's states. With unitName= the walk has a single
 * unit, with unitPrefix= those with that prefix.
 */

#include "api/list.h"
#include "api/scope.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/entity.h"
#include "lib/unit/unit-name.h"

enum { STATES_ROUND = 64 /* states read before checking whether the page is full */ };

/* A unit of the current chunk. Strings owned. */
typedef struct StatesUnit {
        char *name;
        const char *machine; /* the machine that it is placed on, or NULL */
        bool is_placed;      /* it has a placement, with or without a machine */
        bool is_wanted;      /* its desired state is not inactive */
} StatesUnit;

/* A state to read. Strings are borrowed from the chunk and the list of machines. */
typedef struct StatesPair {
        const char *unit;
        const char *machine;
} StatesPair;

typedef struct StatesCall {
        ListCall list;
        char *machine;         /* owned: machineID=, or NULL */
        char *unit;            /* owned: unitName=, or NULL */
        const char *from_unit; /* in the token: unit of the previous page's last entry, or NULL */
        const char *from_machine; /* in the token: machine of that entry */
        size_t n_skip;            /* entries to skip, for a token in the form of fleet 1.0 */
        StatesUnit *units;        /* owned: the current chunk of units */
        size_t n_units;
        bool more_units;
        bool is_resuming;  /* the chunk is the unit at which the previous page ended */
        int64_t chunk;     /* how many units to read for the next chunk */
        char *chunk_after; /* owned: the name after which the chunk begins, or NULL */
        char *chunk_last;  /* owned: the last name in the chunk */
        bool has_machines; /* ApiCall.machines has been read, which happens on demand */
        size_t i_unit;     /* position of the walk: index into `units` */
        size_t i_machine;  /* for a global unit: index into ApiCall.machines */
        StatesPair pairs[STATES_ROUND];
        UnitState round[STATES_ROUND];
        size_t n_pairs;
        UnitState *entries; /* owned: found so far */
        size_t n_entries;
} StatesCall;

static void states_free_units(StatesCall *states) {
        for (size_t i = 0; i < states->n_units; i++) {
                free(states->units[i].name);
                free_text(states->units[i].machine);
        }
        free(TAKE(states->units));
        states->n_units = states->i_unit = states->i_machine = 0;
}

static void states_done(ApiCall *call) {
        StatesCall *states = container_of(call, StatesCall, list.call);

        states_free_units(states);
        for (size_t i = 0; i < STATES_ROUND; i++)
                unit_state_done(&states->round[i]);
        for (size_t i = 0; i < states->n_entries; i++)
                unit_state_done(&states->entries[i]);
        free(states->entries);
        free(states->machine);
        free(states->unit);
        free(states->chunk_after);
        free(states->chunk_last);
        list_call_done(&states->list);
}

/* The answer */

static int states_reply(StatesCall *states) {
        _cleanup_(buf_done) Buf last = buf_make(1024);
        Page page = { .states = states->entries, .n_states = states->n_entries };
        int r = 0;

        if (page.n_states > states->list.call.token_limit) {
                page.n_states = states->list.call.token_limit;
                r = buf_printf(&last, "%s/%s", page.states[page.n_states - 1].name,
                               page.states[page.n_states - 1].machine_id);
        }
        if (r != 0)
                return r;
        return list_reply(&states->list, page, last.data);
}

static int state_copy(const Record *record, UnitState *ret_state) {
        const UnitState borrowed = list_state_of(record);

        return schema_copy(&unit_state_schema, &borrowed, ret_state);
}

static int states_add(StatesCall *states, UnitState *state) {
        if (states->n_skip > 0) {
                states->n_skip--;
                unit_state_done(state);
                return 0;
        }

        if (ARRAY_RESERVE(states->entries, states->n_entries + 1) < 0)
                return -ENOMEM;
        states->entries[states->n_entries++] = *state;
        *state = (UnitState){ 0 };
        return 0;
}

/* The walk */

static int states_next(ApiCall *call);

static void round_range(ApiCall *call, size_t i, RegistryRange *range) {
        StatesCall *states = container_of(call, StatesCall, list.call);

        range->key = (RecordKey){ .kind = RECORD_STATE,
                                  .machine = states->pairs[i].machine,
                                  .unit = states->pairs[i].unit };
}

static int round_take(ApiCall *call, size_t i, const RegistryPage *page) {
        StatesCall *states = container_of(call, StatesCall, list.call);

        if (page->n_records == 0 || page->records->is_bad)
                return 0;
        return state_copy(page->records, &states->round[i]);
}

static int on_round(ApiCall *call) {
        StatesCall *states = container_of(call, StatesCall, list.call);

        for (size_t i = 0; i < states->n_pairs; i++)
                if (states->round[i].name && states_add(states, &states->round[i]) < 0)
                        return -ENOMEM;
        return states_next(call);
}

static void round_add(StatesCall *states, const char *unit, const char *machine) {
        bool is_before = states->is_resuming && strcmp(machine, states->from_machine) <= 0;

        if (!is_before && api_call_sees_unit(&states->list.call, unit) &&
            begins_with(machine, states->list.machine_prefix))
                states->pairs[states->n_pairs++] = (StatesPair){ .unit = unit, .machine = machine };
}

/* Add the current unit's states to this round. Returns true if the list of machines must be read
 * first. */
static bool round_add_unit(StatesCall *states) {
        const StatesUnit *unit = &states->units[states->i_unit];
        const StrList *machines = &states->list.call.machines;

        if (unit->machine) {
                round_add(states, unit->name, unit->machine);
        } else if (unit->is_wanted && !unit->is_placed) {
                if (!states->has_machines)
                        return true;
                while (states->i_machine < machines->n_items && states->n_pairs < STATES_ROUND)
                        round_add(states, unit->name, machines->items[states->i_machine++]);
                if (states->i_machine < machines->n_items)
                        return false;
        }
        states->i_unit++;
        states->i_machine = 0;
        return false;
}

static int states_read_chunk(StatesCall *states);

static int states_next(ApiCall *call) {
        StatesCall *states = container_of(call, StatesCall, list.call);
        bool needs_machines = false;

        states->n_pairs = 0;
        if (states->n_entries > states->list.call.token_limit)
                return states_reply(states);

        while (!needs_machines && states->n_pairs < STATES_ROUND &&
               states->i_unit < states->n_units)
                needs_machines = round_add_unit(states);

        if (states->n_pairs > 0)
                return api_call_fetch(call, states->n_pairs, round_range, round_take, on_round);
        if (needs_machines) {
                states->has_machines = true;
                return api_call_read_machines(call, states_next);
        }
        if (states->more_units)
                return states_read_chunk(states);
        return states_reply(states);
}

/* Chunks of units */

/* Merges a placement into units[i]. If that is not the placement's unit, the unit was destroyed; it is
 * then inserted at `i`, but only while it is still on a machine. */
static int states_take_placement(StatesCall *states, const Record *record, size_t i) {
        const char *machine = record->is_bad ? NULL : list_machine_of(&record->placement);
        StatesUnit *unit;

        if (i < states->n_units && streq(states->units[i].name, record->key.unit)) {
                states->units[i].is_placed = true;
                return text_copy(machine, &states->units[i].machine);
        }
        if (!machine)
                return 0;

        unit = ARRAY_INSERT(states->units, states->n_units, i);
        if (!unit)
                return -ENOMEM;
        *unit = (StatesUnit){ strdup(record->key.unit), strdup(machine), .is_placed = true };
        return unit->name && unit->machine ? 0 : -ENOMEM;
}

static int on_placements(ApiCall *call, const RegistryPage *page) {
        StatesCall *states = container_of(call, StatesCall, list.call);
        size_t i = 0;

        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records) {
                while (i < states->n_units && strcmp(states->units[i].name, record->key.unit) < 0)
                        i++;
                if (states_take_placement(states, record, i) < 0)
                        return -ENOMEM;
        }
        return states_next(call);
}

static int states_take_units(StatesCall *states, const RegistryPage *page) {
        states_free_units(states);
        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records) {
                StatesUnit *unit = ARRAY_APPEND(states->units, states->n_units);

                if (!unit || !(unit->name = strdup(record->key.unit)))
                        return -ENOMEM;
                unit->is_wanted = !record->is_bad && record->unit.desired != JOB_STATE_INACTIVE;
        }
        free(states->chunk_last);
        states->chunk_last = strdup(
                page->n_records > 0 ? page->records[page->n_records - 1].key.unit : "");
        return states->chunk_last ? 0 : -ENOMEM;
}

static int on_chunk(ApiCall *call, const RegistryPage *page) {
        StatesCall *states = container_of(call, StatesCall, list.call);
        RegistryRange range = { .key = { .kind = RECORD_PLACEMENT } };
        const char *single = states->unit;

        if (!single && states->is_resuming)
                single = states->from_unit;
        states->more_units = page->more || (states->is_resuming && !states->unit);
        if (states_take_units(states, page) < 0)
                return -ENOMEM;

        range.key.unit = single;
        if (!single) {
                range.prefix = states->list.unit_prefix;
                range.after = states->chunk_after;
                range.until = states->more_units ? states->chunk_last : NULL;
        }
        return api_call_read(call, &range, on_placements);
}

static int states_read_chunk(StatesCall *states) {
        RegistryRange range = { .key = { .kind = RECORD_UNIT } };

        if (states->chunk_last) {
                free(states->chunk_after);
                states->chunk_after = states->is_resuming ? strdup(states->from_unit)
                                                          : TAKE(states->chunk_last);
                states->is_resuming = false;
                if (!states->chunk_after)
                        return -ENOMEM;
        }

        if (states->unit || states->is_resuming) {
                range.key.unit = states->unit ? states->unit : states->from_unit;
        } else {
                range.prefix = states->list.unit_prefix;
                range.after = states->chunk_after;
                range.limit = states->chunk;
                states->chunk = 4 * states->chunk < STORE_PAGE_KEYS ? 4 * states->chunk
                                                                    : STORE_PAGE_KEYS;
        }
        return api_call_read(&states->list.call, &range, on_chunk);
}

/* One machine's states */

static int on_machine_states(ApiCall *call, const RegistryPage *page) {
        StatesCall *states = container_of(call, StatesCall, list.call);

        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records) {
                _cleanup_(unit_state_done) UnitState state = { 0 };

                if (!record->is_bad && api_call_sees_unit(call, record->key.unit) &&
                    (state_copy(record, &state) < 0 || states_add(states, &state) < 0))
                        return -ENOMEM;
        }
        return states_reply(states);
}

static int states_read_machine(StatesCall *states) {
        RegistryRange range = {
                .key = { .kind = RECORD_STATE, .machine = states->machine, .unit = states->unit },
                .prefix = states->list.unit_prefix,
                .after = states->unit ? NULL : states->from_unit,
                .limit = (int64_t)states->list.call.token_limit + 1 + (int64_t)states->n_skip,
        };

        /* Any number of the states may be left out. */
        if (api_call_is_confined(&states->list.call))
                range.limit = 0;
        return api_call_read(&states->list.call, &range, on_machine_states);
}

/* GET state?order=machine: the states in the order in which they are stored, so that a page takes a
 * single read. Unlike the list by unit, it also has copies on machines that a unit is no longer placed
 * on. */

static int on_machine_order(ApiCall *call, const RegistryPage *page) {
        ListCall *list = container_of(call, ListCall, call);
        size_t n_records = list_cut(list, page), n_states = 0;
        bool more = page->more || n_records < page->n_records;
        _cleanup_(freep) UnitState *states = calloc(n_records + 1, sizeof(*states));
        _cleanup_(freep) char *last = more ? api_key_text(&page->records[n_records - 1].key) : NULL;

        if (!states || (more && !last))
                return -ENOMEM;
        FOREACH_IN_ARRAY (const Record, record, page->records, n_records) {
                if (record->is_bad || !begins_with(record->key.unit, list->unit_prefix))
                        continue;
                states[n_states] = list_state_of(record);
                if (list->wants_current)
                        states[n_states].current = job_state_to_string(record->state.state);
                n_states++;
        }
        return list_reply(list, (Page){ .states = states, .n_states = n_states },
                          more || !*list->until ? last : list->until);
}

static int list_states_by_machine(StatesCall *states) {
        ListCall *list = &states->list;

        list->is_large = true;
        list_bound_states(list->machine_prefix ? NULL : list->token.after, list->until);
        if (states->unit || states->machine)
                return api_call_error(
                        &list->call, 400,
                        "order=machine takes unitPrefix and machinePrefix, not unitName or machineID");
        return list_read(list, RECORD_STATE, on_machine_order);
}

/* Requests */

/* Splits the token's key, "UNIT/MACHINE", in place. Returns whether it has that form. */
static bool states_resume(StatesCall *states, char *key) {
        states->from_unit = strsep(&key, "/");
        states->from_machine = key;
        states->is_resuming = true;
        return key && *key && unit_name_check(states->from_unit, NULL) == 0;
}

static int list_states_by_unit(StatesCall *states) {
        const PageToken *token = &states->list.token;

        states->chunk = states->list.call.token_limit + 1;
        if (token->page > 1)
                states->n_skip = (size_t)(token->page - 1) * states->list.call.token_limit;
        if (token->after && !states_resume(states, token->after))
                return api_call_error(&states->list.call, 400, "invalid page token");
        if ((states->machine && !record_machine_id_is_valid(states->machine)) ||
            (states->unit && unit_name_check(states->unit, NULL) < 0))
                return states_reply(states);
        if (states->machine)
                return states_read_machine(states);
        return states_read_chunk(states);
}

static int states_start(ApiCall *call) {
        StatesCall *states = container_of(call, StatesCall, list.call);

        if (!list_call_begin(&states->list))
                return 0;
        states->machine = list_parameter(call->exchange, "machineID");
        states->unit = list_parameter(call->exchange, "unitName");
        if (list_parameter_is(call->exchange, "order", "machine"))
                return list_states_by_machine(states);
        return list_states_by_unit(states);
}

const ApiHandler api_states_list = { states_start, sizeof(StatesCall), .done = states_done,
                                     .is_consistent = true };
