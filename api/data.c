/* SPDX-License-Identifier: Apache-2.0 */

/* GET data lists the records of data, and DELETE data/UNIT forgets one (docs/reference/api.md). Neither
 * touches the data itself. */

#include "api/api-private.h"
#include "api/list.h"
#include "api/scope.h"
#include "lib/base/collections/foreach.h"

/* GET */

typedef struct DataListCall {
        ApiCall call;
        DataList list;
} DataListCall;

static DataList *list_of(ApiCall *call) {
        return &container_of(call, DataListCall, call)->list;
}

static void data_list_call_done(ApiCall *call) {
        data_list_done(list_of(call));
}

static int reply(ApiCall *call) {
        return api_call_reply_value(call, &data_list_schema, list_of(call));
}

static void unit_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_UNIT, .unit = list_of(call)->items[i].unit };
}

static int unit_take(ApiCall *call, size_t i, const RegistryPage *page) {
        list_of(call)->items[i].has_unit = page->n_records > 0;
        return 0;
}

static int read_units(ApiCall *call) {
        return api_call_fetch(call, list_of(call)->n_items, unit_range, unit_take, reply);
}

static int take_data(ApiCall *call, const Record *record) {
        DataRecord item = record->data;

        item.unit = record->key.unit;
        if (record->is_bad || !api_call_sees_unit(call, item.unit))
                return 0;
        return data_list_add(list_of(call), &item);
}

static int data_list_call_start(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_DATA, .limit = STORE_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, take_data, read_units });
}

const ApiHandler api_data_list = { data_list_call_start, sizeof(DataListCall),
                                   .done = data_list_call_done };

/* DELETE */

typedef struct ForgetCall {
        ApiCall call;
        bool has_unit;
        uint32_t id; /* of the data that an earlier attempt has tried to forget, or 0 */
} ForgetCall;

/* The record of an existing unit is only marked: the leader would restore it from the placement. */
static int on_data(ApiCall *call, const Record *record) {
        ForgetCall *self = container_of(call, ForgetCall, call);
        Record marked;

        if (!record && call->n_retries == 0)
                return api_call_error(call, 404, "the cluster knows no data of %s", call->name);
        if (!record || (self->id != 0 && self->id != record->data.id))
                return api_call_reply(call, 204, NULL);

        self->id = record->data.id;
        marked = (Record){ record->key, .data = record->data };
        marked.data.is_forgotten = true;
        marked.data.n_left = 0;

        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
        if (self->has_unit && !record->is_bad)
                registry_write_put(&call->write, &marked);
        else
                registry_write_delete(&call->write, record->key);
        if (!self->has_unit) /* the leader's marker (engine/view/cluster-data.h) */
                registry_write_delete(&call->write,
                                      (RecordKey){ RECORD_TRIES, .unit = call->name });
        return api_call_commit(call);
}

static int dismiss_diverged(ApiCall *call, const Record *record) {
        DataCopy left[DATA_LEFT_MAX];
        Record rest;

        if (!record || record->is_bad)
                return api_call_error(call, 404, "the cluster knows no data of %s", call->name);
        rest = (Record){ record->key, .data = record->data };
        rest.data.left = left;
        rest.data.n_left = 0;
        FOREACH_IN_ARRAY (const DataCopy, copy, record->data.left, record->data.n_left)
                if (!copy->is_diverged && rest.data.n_left < ELEMENTSOF(left))
                        left[rest.data.n_left++] = *copy;

        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
        registry_write_put(&call->write, &rest);
        return api_call_commit(call);
}

static int on_unit(ApiCall *call, const Record *record) {
        container_of(call, ForgetCall, call)->has_unit = record;
        return api_call_get(call, (RecordKey){ RECORD_DATA, .unit = call->name }, on_data);
}

static int forget_attempt(ApiCall *call) {
        if (list_parameter_is(call->exchange, "diverged", "true"))
                return api_call_get(call, (RecordKey){ RECORD_DATA, .unit = call->name },
                                    dismiss_diverged);
        return api_call_get(call, (RecordKey){ RECORD_UNIT, .unit = call->name }, on_unit);
}

static int forget_start(ApiCall *call) {
        call->logged = (LogSubject){ .action = "forget-data", .unit = call->name };
        if (!api_call_check_unit(call))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_data_forget = { forget_start, sizeof(ForgetCall), .attempt = forget_attempt,
                                     .is_consistent = true, .fail = api_call_retry_if_compacted };
