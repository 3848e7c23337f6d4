/* SPDX-License-Identifier: Apache-2.0 */

/* GET, PUT and DELETE sets/NAME: the record of a set's last apply.
 *
 * The last writer wins. A write still compares the revision that it has read, so that a copy which
 * arrives late cannot replace a newer record. */

#include "api/api-private.h"

typedef struct SetCall {
        ApiCall call;
        HttpMethod method;
        SetRecord record; /* the body of a PUT */
} SetCall;

static SetCall *set_of(ApiCall *call) {
        return container_of(call, SetCall, call);
}

static RecordKey key_of(const SetCall *set) {
        return (RecordKey){ .kind = RECORD_SET, .unit = set->call.name };
}

static void set_done(ApiCall *call) {
        set_record_done(&set_of(call)->record);
}

static int set_write(SetCall *set, const Record *stored) {
        RegistryWrite *txn = &set->call.write;

        api_call_begin_write(&set->call);
        registry_write_if_modified_at(txn, key_of(set), stored ? stored->mod_revision : 0);
        if (set->method == HTTP_PUT)
                registry_write_put(txn, &(Record){ key_of(set), .set = set->record });
        else if (stored)
                registry_write_delete(txn, key_of(set));

        return api_call_commit(&set->call);
}

static int on_record(ApiCall *call, const Record *stored) {
        SetCall *set = set_of(call);

        if (set->method != HTTP_GET)
                return set_write(set, stored);
        if (!stored)
                return api_call_error(call, 404, "no apply of set %s is recorded", call->name);
        if (stored->is_bad)
                return api_call_error(
                        call, 500,
                        "the record of set %s is damaged (%s): the next apply that changes the set replaces it",
                        call->name, stored->why_bad);
        return api_call_reply_json(call, stored->text, stored->n_text_bytes);
}

static int set_read(ApiCall *call) {
        return api_call_get(call, key_of(set_of(call)), on_record);
}

static int set_put(SetCall *set) {
        ApiCall *call = &set->call;

        if (api_call_body_bytes(call) > SET_RECORD_MAX_BYTES)
                return api_call_error(call, 413, "the record of a set may have %d bytes at most",
                                      SET_RECORD_MAX_BYTES);
        if (!api_call_decode(call, &set_record_schema, &set->record))
                return 0;

        set->record.at_s = api_call_wall_s(call);
        if (api_call_name_author(call, &set->record.by) < 0)
                return -ENOMEM;
        return api_call_attempt(call);
}

static int set_on_request(ApiCall *call) {
        SetCall *set = set_of(call);

        set->method = http_exchange_method(call->exchange);
        if ((set->method == HTTP_PUT && !api_call_check_type(call)) || !api_call_check_set(call))
                return 0;

        call->logged.action = set->method == HTTP_PUT ? "set-record" : "set-delete";
        if (set->method == HTTP_PUT)
                return set_put(set);
        return api_call_attempt(call);
}

const ApiHandler api_set = { set_on_request, sizeof(SetCall), .attempt = set_read,
                             .done = set_done };
