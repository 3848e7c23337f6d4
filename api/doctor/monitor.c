/* SPDX-License-Identifier: Apache-2.0 */

/* GET and PUT monitor: the record that the two copies of fleet-monitor share. Of two writes with the
 * same serial number only one succeeds, which decides who is on duty. */

#include "api/api-private.h"

typedef struct MonitorCall {
        ApiCall call;
        MonitorRecord record; /* the body of a PUT */
} MonitorCall;

static const RecordKey key = { .kind = RECORD_MONITOR };

static MonitorRecord *body_of(ApiCall *call) {
        return &container_of(call, MonitorCall, call)->record;
}

static void monitor_done(ApiCall *call) {
        monitor_record_done(body_of(call));
}

/* A damaged record counts as empty, so the next write replaces it. */
static int on_record(ApiCall *call, const Record *stored) {
        const MonitorRecord record = stored ? stored->monitor : (MonitorRecord){ 0 };

        if (http_exchange_method(call->exchange) != HTTP_PUT)
                return api_call_reply_value(call, &monitor_record_schema, &record);
        if (body_of(call)->serial != record.serial + 1)
                return api_call_error(
                        call, 409,
                        "the serial must be one above the stored one: read the record again");
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, key, stored ? stored->mod_revision : 0);
        registry_write_put(&call->write, &(Record){ key, .monitor = *body_of(call) });
        return api_call_commit(call);
}

static int monitor_read(ApiCall *call) {
        return api_call_get(call, key, on_record);
}

static int monitor_start(ApiCall *call) {
        if (http_exchange_method(call->exchange) == HTTP_PUT &&
            !api_call_decode_json(call, &monitor_record_schema, body_of(call)))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_monitor = { monitor_start, sizeof(MonitorCall), .attempt = monitor_read,
                                 .done = monitor_done };
