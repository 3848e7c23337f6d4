/* SPDX-License-Identifier: Apache-2.0 */

/* GET units and GET units/NAME: finds the units that a request means. These are a range of unit/, or
 * with machinePrefix= the units that a range of schedule/ names. read.c does the rest. */

#include <errno.h>

#include "api/units/read.h"

static int add_item(UnitsCall *units, const Record *record) {
        UnitsItem *item = &units->items[units->n_items++];

        item->name = strdup(record->key.unit);
        if (!item->name)
                return -ENOMEM;
        if (record->key.kind == RECORD_UNIT)
                return units_take_record(units, item, record);
        item->scheduled = strdup(record->key.machine);
        return item->scheduled ? 0 : -ENOMEM;
}

/* A file may have a megabyte, so even a large page has no more different ones than any other. */
static int add_items(UnitsCall *units, const RegistryPage *page) {
        size_t n = 0;
        int r = 0;

        units->items = calloc(page->n_records, sizeof(*units->items));
        if (!units->items)
                return -ENOMEM;

        do {
                const Record *record = &page->records[n++];

                if (!record->is_bad && begins_with(record->key.unit, units->list.unit_prefix))
                        r = add_item(units, record);
        } while (r == 0 && n < page->n_records &&
                 units->files.n_nodes < units->list.call.token_limit);
        units->more = page->more || n < page->n_records;
        units->last = api_key_text(&page->records[n - 1].key);
        return units->last ? r : -ENOMEM;
}

static void record_range(ApiCall *call, size_t i, RegistryRange *range) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        range->key = (RecordKey){ .kind = RECORD_UNIT, .unit = units->items[i].name };
}

static int record_take(ApiCall *call, size_t i, const RegistryPage *page) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        if (page->n_records == 0 || page->records->is_bad)
                return 0;
        return units_take_record(units, &units->items[i], page->records);
}

static void on_names(ApiCall *call, const RegistryPage *page) {
        UnitsCall *units = container_of(call, UnitsCall, list.call);
        int r = add_items(units, page);

        if (r < 0)
                api_call_fail(call, r);
        else if (units->list.kind == RECORD_SCHEDULE)
                api_call_fetch(call, units->n_items, record_range, record_take, units_complete);
        else
                units_complete(call);
}

static void on_unit(ApiCall *call, const RegistryPage *page) {
        if (page->n_records == 0)
                api_call_error(call, 404, "unit does not exist");
        else if (page->records->is_bad)
                api_call_error(call, 500,
                               "the record of unit %s is damaged (%s): submit or destroy the unit",
                               call->name, page->records->why_bad);
        else
                on_names(call, page);
}

static void units_start(ApiCall *call) {
        const RegistryRange one = { .key = { .kind = RECORD_UNIT, .unit = call->name } };
        UnitsCall *units = container_of(call, UnitsCall, list.call);

        units->wants_sets = list_parameter_is(call->exchange, "sets", "true");
        units->wants_generations = list_parameter_is(call->exchange, "generations", "true");
        if (call->name) {
                if (api_call_check_unit(call))
                        api_call_read(call, &one, on_unit);
        } else if (list_call_begin(&units->list)) {
                /* Assignments do not show how many different files their units have. */
                units->list.is_large &= !units->list.machine_prefix;
                list_read(&units->list, units->list.machine_prefix ? RECORD_SCHEDULE : RECORD_UNIT,
                          on_names);
        }
}

const ApiHandler api_units_get = { units_start, sizeof(UnitsCall), .done = units_call_done,
                                   .is_consistent = true };
