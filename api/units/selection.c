/* SPDX-License-Identifier: Apache-2.0 */

/* GET selection (docs/reference/api.md): some units of a large cluster, at a cost that does not grow
 * with it.
 *
 *   engine/sets, engine/leader --> the ranges of unit/, in-set/ or schedule/ that the request names
 *   --> the records of the set's members --> read.c --> [all machines] --> states
 *
 * All is read at one revision.
 */

#include "api/scope.h"
#include "api/units/read.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-name.h"

enum {
        TERMS_MAX = 256,   /* most values of one parameter */
        UNITS_MAX = 20000, /* most units, assignments, or states in a selection */
};

/* A state to read. */
typedef struct Copy {
        UnitsItem *item;     /* borrowed */
        const char *machine; /* borrowed */
        UnitState state;     /* owned; zeroed if there is none */
} Copy;

typedef struct SelectionCall {
        UnitsCall units;
        StrList prefixes, machines, sets;
        int64_t completed; /* revision at which a leader marked the index of sets complete */
        StrList members;   /* names of the units in `sets` */
        Copy *copies;      /* owned array, in the order of the items */
        size_t n_copies;
} SelectionCall;

static SelectionCall *selection_of(ApiCall *call) {
        return container_of(call, SelectionCall, units.list.call);
}

static void selection_done(ApiCall *call) {
        SelectionCall *selection = selection_of(call);

        for (size_t i = 0; i < selection->n_copies; i++)
                unit_state_done(&selection->copies[i].state);
        free(selection->copies);
        strlist_done(&selection->prefixes);
        strlist_done(&selection->machines);
        strlist_done(&selection->sets);
        strlist_done(&selection->members);
        units_call_done(call);
}

static int selection_fail(ApiCall *call, int status) {
        if (status == -E2BIG)
                return api_call_error(call, 413,
                                      "the selection is too large: list all units instead");
        return api_call_give_up(call, status);
}

static bool is_shown(const UnitsItem *item) {
        return item->file && item->file->file;
}

/* The answer */

/* Collects the states to report. Those on a unit's former machines are left out once its present
 * machine reports the unit; in `copies`, the copy on the present machine comes first. */
static size_t take_states(const SelectionCall *selection, UnitState *states) {
        const UnitsItem *settled = NULL;
        size_t n = 0;

        FOREACH_IN_ARRAY (const Copy, copy, selection->copies, selection->n_copies) {
                if (!copy->state.name || copy->item == settled)
                        continue;
                states[n] = copy->state;
                states[n++].facts = (UnitFacts){ 0 };
                if (copy->machine == copy->item->machine)
                        settled = copy->item;
        }
        return n;
}

static int reply(ApiCall *call) {
        SelectionCall *selection = selection_of(call);
        const UnitsCall *units = &selection->units;
        _cleanup_(freep) Unit *shown = calloc(units->n_items + 1, sizeof(Unit));
        _cleanup_(freep) UnitState *states = calloc(units->n_items + selection->n_copies + 1,
                                                    sizeof(UnitState));
        Page page = { .units = shown, .states = states };
        size_t n_bytes = 0;
        int r = shown && states ? 0 : -ENOMEM;

        if (r == 0)
                page.n_states = take_states(selection, states);
        for (size_t i = 0; r == 0 && i < units->n_items; i++) {
                const UnitsItem *item = &units->items[i];

                if (!is_shown(item))
                        continue;
                if (page.n_units == 0 || !streq(shown[page.n_units - 1].name, item->name)) {
                        n_bytes += units_item_bytes(item);
                        r = n_bytes > SELECTION_MAX_BYTES
                                    ? -E2BIG
                                    : units_item_to_unit(units, item, &shown[page.n_units++]);
                }
                if (r == 0 && units->is_files_only && !shown[page.n_units - 1].machine_id)
                        states[page.n_states++] = (UnitState){ item->name, item->machine };
        }
        if (r < 0)
                return r;
        return api_call_reply_value(call, &page_schema, &page);
}

/* States */

static void state_range(ApiCall *call, size_t i, RegistryRange *range) {
        const SelectionCall *selection = selection_of(call);
        const Copy *copy = &selection->copies[i];

        range->key = (RecordKey){ RECORD_STATE, copy->machine, copy->item->name };
}

static int state_take(ApiCall *call, size_t i, const RegistryPage *page) {
        Copy *copy = &selection_of(call)->copies[i];
        UnitsItem *item = copy->item;
        UnitState borrowed;

        if (page->n_records == 0 || page->records->is_bad)
                return 0;

        borrowed = list_state_of(page->records);
        if (copy->machine == item->machine) {
                item->current = page->records->state.state;
                if (!item->why && text_copy(borrowed.why, &item->why) < 0)
                        return -ENOMEM;
        }
        return schema_copy(&unit_state_schema, &borrowed, &copy->state);
}

static int add_copy(SelectionCall *selection, UnitsItem *item, const char *machine) {
        Copy *copy;

        if (selection->n_copies == UNITS_MAX)
                return -E2BIG;
        copy = ARRAY_APPEND(selection->copies, selection->n_copies);
        if (!copy)
                return -ENOMEM;
        *copy = (Copy){ item, machine };
        return 0;
}

static int add_copies(SelectionCall *selection, UnitsItem *item) {
        const StrList *others = &item->formers;
        Unit unit;
        int r = units_item_to_unit(&selection->units, item, &unit);

        /* Only global units have no current state. */
        if (r == 0 && !unit.current_state)
                others = &selection->units.list.call.machines;
        else if (r == 0 && item->machine)
                r = add_copy(selection, item, item->machine);
        for (size_t i = 0; r == 0 && i < others->n_items && !unit_name_is_template(item->name); i++)
                r = add_copy(selection, item, others->items[i]);
        return r;
}

static int read_states(ApiCall *call) {
        SelectionCall *selection = selection_of(call);
        int r = 0;

        for (size_t i = 0; r == 0 && i < selection->units.n_items; i++)
                if (is_shown(&selection->units.items[i]))
                        r = add_copies(selection, &selection->units.items[i]);
        if (r < 0)
                return r;
        return api_call_fetch(call, selection->n_copies, state_range, state_take, reply);
}

static int read_machines(ApiCall *call) {
        return api_call_read_machines(call, read_states);
}

/* Units */

static int add_item(UnitsCall *units, const Record *record) {
        Record assigned = { .unit = { .desired = record->schedule.desired } };
        UnitsItem *item;

        if (record->is_bad)
                return 0;
        if (units->n_items == UNITS_MAX)
                return -E2BIG;
        item = ARRAY_APPEND(units->items, units->n_items);
        if (!item)
                return -ENOMEM;
        item->name = strdup(record->key.unit);
        if (!item->name || text_copy(record->key.machine, &item->machine) < 0)
                return -ENOMEM;
        if (record->key.kind == RECORD_UNIT)
                return units_take_record(units, item, record);
        memcpy(assigned.unit.file, record->schedule.file, UNIT_HASH_BYTES);
        return units_take_record(units, item, &assigned);
}

static int range_take(ApiCall *call, size_t, const RegistryPage *page) {
        SelectionCall *selection = selection_of(call);
        int r = page->more || selection->members.n_items > UNITS_MAX ? -E2BIG : 0;

        for (size_t n = 0; r == 0 && n < page->n_records; n++) {
                const Record *record = &page->records[n];

                r = record->key.kind == RECORD_IN_SET
                            ? strlist_add(&selection->members, record->key.unit)
                            : add_item(&selection->units, record);
        }
        return r;
}

static int compare_items(const void *a, const void *b) {
        const UnitsItem *x = a, *y = b;

        return strcmp(x->name, y->name) ?: strcmp(x->machine ?: "", y->machine ?: "");
}

static void sort_items(UnitsCall *units) {
        ARRAY_SORT(units->items, units->n_items, compare_items);
}

static int on_members(ApiCall *call) {
        sort_items(&selection_of(call)->units);
        return units_complete(call);
}

static void member_range(ApiCall *call, size_t i, RegistryRange *range) {
        const SelectionCall *selection = selection_of(call);

        range->key = (RecordKey){ RECORD_UNIT, .unit = selection->members.items[i] };
}

/* Reads the records of those members of the set that the prefixes have not covered already. */
static int read_members(ApiCall *call) {
        SelectionCall *selection = selection_of(call);
        UnitsCall *units = &selection->units;
        StrList *members = &selection->members;
        size_t n = 0;

        sort_items(units);
        for (size_t i = 0; i < members->n_items; i++)
                if (ARRAY_SEARCH(&(UnitsItem){ members->items[i] }, units->items, units->n_items,
                                 compare_items))
                        free(members->items[i]);
                else
                        members->items[n++] = members->items[i];
        members->n_items = n;
        return api_call_fetch(call, n, member_range, range_take, on_members);
}

static void term_range(ApiCall *call, size_t i, RegistryRange *range) {
        const SelectionCall *selection = selection_of(call);

        if (selection->machines.n_items > 0)
                range->key = (RecordKey){ RECORD_SCHEDULE, selection->machines.items[i] };
        else if (i < selection->prefixes.n_items)
                *range = (RegistryRange){ { RECORD_UNIT }, .prefix = selection->prefixes.items[i] };
        else
                range->key = (RecordKey){ RECORD_IN_SET, selection->sets.items[0] };
        range->limit = UNITS_MAX;
}

/* Trust the index only if the current leader has marked it complete (engine/set-index.h). */
static int on_leader(ApiCall *call, const Record *record) {
        const SelectionCall *selection = selection_of(call);

        if (!record || record->create_revision > selection->completed)
                return api_call_reply(call, 204, NULL);
        return api_call_fetch(call,
                              selection->prefixes.n_items + selection->machines.n_items +
                                      selection->sets.n_items,
                              term_range, range_take, read_members);
}

static int on_index(ApiCall *call, const Record *index) {
        SelectionCall *selection = selection_of(call);

        call->api->has_set_index = index;
        if (!index || index->n_text_bytes != strlen(SET_INDEX_COMPLETE) ||
            memcmp(index->text, SET_INDEX_COMPLETE, index->n_text_bytes) != 0)
                return api_call_reply(call, 204, NULL);
        selection->completed = index->mod_revision;
        return api_call_get(call, (RecordKey){ RECORD_LEADER }, on_leader);
}

/* The request */

static bool is_prefix(const char *text) {
        return *text && list_can_begin_a_name(text);
}

/* Reads all values of a parameter. Drops those that another one covers, so no unit is read twice. */
static int read_terms(const HttpExchange *exchange, const char *name,
                      bool (*is_valid)(const char *), StrList *terms) {
        size_t n = 0;

        for (unsigned i = 0;; i++) {
                _cleanup_(freep) char *value = http_exchange_parameter(exchange, name, i);

                /* Do not skip a value: the client would take an incomplete answer for complete. */
                if (!value && http_query_has(http_exchange_query(exchange), name, i, NULL))
                        return -ENOMEM;
                if (!value)
                        break;
                if (i == TERMS_MAX || !is_valid(value))
                        return -EINVAL;
                if (strlist_add_once(terms, value) < 0)
                        return -ENOMEM;
        }
        strlist_sort(terms);
        for (size_t i = 0; i < terms->n_items; i++)
                if (is_valid == is_prefix && n > 0 &&
                    begins_with(terms->items[i], terms->items[n - 1]))
                        free(terms->items[i]);
                else
                        terms->items[n++] = terms->items[i];
        terms->n_items = n;
        return 0;
}

static int selection_start(ApiCall *call) {
        SelectionCall *selection = selection_of(call);
        const HttpExchange *exchange = call->exchange;
        UnitsCall *units = &selection->units;
        int r;

        r = read_terms(exchange, "unitPrefix", is_prefix, &selection->prefixes);
        if (r == 0)
                r = read_terms(exchange, "set", unit_set_is_valid, &selection->sets);
        if (r == 0)
                r = read_terms(exchange, "machineID", record_machine_id_is_valid,
                               &selection->machines);
        units->is_files_only = units->list.is_stateless = selection->machines.n_items > 0;
        units->wants_sets = units->wants_generations = !units->is_files_only;
        if (units->is_files_only)
                units->then = reply;
        else if (list_parameter_is(exchange, "globals", "true"))
                units->then = read_machines;
        else
                units->then = read_states;
        if (r == -EINVAL || selection->sets.n_items > 1 ||
            (units->is_files_only && selection->prefixes.n_items + selection->sets.n_items > 0))
                return api_call_error(
                        call, 400,
                        "a selection takes up to %d valid values of either machineID, or unitPrefix and one set",
                        TERMS_MAX);
        if (r < 0)
                return r;
        if (api_call_is_confined(call)) /* the lists have only its own units anyway */
                return api_call_reply(call, 204, NULL);
        return api_call_get(call, (RecordKey){ RECORD_SET_INDEX }, on_index);
}

const ApiHandler api_selection = { selection_start, sizeof(SelectionCall), .done = selection_done,
                                   .fail = selection_fail, .is_consistent = true };
