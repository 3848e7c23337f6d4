/* SPDX-License-Identifier: Apache-2.0 */

/* GET cluster shows the record `cluster`; with writable=true, only if the store takes writes, and with
 * current=true, only if no report of a machine is held up by refused writes. PUT cluster/REVISION
 * replaces the record if it was last changed at REVISION (docs/reference/api.md). */

#include "api/api-private.h"
#include "api/list.h"
#include "lib/store/load.h"
#include "lib/store/space.h"

static int on_read(ApiCall *call, const Record *record) {
        ClusterRecord shown = record ? record->cluster : (ClusterRecord){ 0 };

        shown.revision = record ? (uint64_t)record->mod_revision : 0;
        if (record && record->is_bad)
                return api_call_error(call, 500, "the record cluster cannot be read: %s",
                                      record->why_bad);
        return api_call_reply_value(call, &cluster_record_schema, &shown);
}

static int read_record(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_CLUSTER }, on_read);
}

static int reply_full(ApiCall *call, const char *trouble) {
        return api_call_error(
                call, 412,
                "the store %s, so the states of units may be out of date; see: fleetctl doctor",
                trouble);
}

/* The built-in store, which has no version, reports only troubles that keep it from writing. If etcd
 * denies the status, a refused write may still have shown that it is full. */
static int on_writable(ApiCall *call, int status, const StoreReply *reply) {
        if (status == 0 && !*reply->status.version && *reply->status.troubles)
                return reply_full(call, "accepts no more writes");
        if (store_space(registry_store(call->api->registry)).is_full)
                return reply_full(call, "is full");
        return read_record(call);
}

/* The built-in store counts as full until a write succeeds, but it knows when it last refused one. A
 * machine with a report to make keeps trying. Of etcd, only this daemon's own experience is known. */
static int on_current(ApiCall *call, int status, const StoreReply *reply) {
        const Store *store = registry_store(call->api->registry);
        const bool is_builtin = status == 0 && !*reply->status.version;

        if (!is_builtin && store_space(store).is_full)
                return reply_full(call, "is full");
        if (is_builtin ? reply->status.was_full : store_was_full(store))
                return api_call_error(
                        call, 409,
                        "the store has just refused writes, so the states of units may be out of date");
        return read_record(call);
}

/* Only the daemons whose writes were refused know by themselves that the store is full. */
static int get_start(ApiCall *call) {
        Store *store = registry_store(call->api->registry);
        int r;

        if (list_parameter_is(call->exchange, "writable", "true"))
                call->request_then = on_writable;
        else if (list_parameter_is(call->exchange, "current", "true"))
                call->request_then = on_current;
        else
                return read_record(call);
        r = store_status(store, &call->request, store_timeout_us(store, STORE_CALL_TIMEOUT_US),
                         api_call_on_request);
        return r < 0 ? call->request_then(call, r, NULL) : 0;
}

const ApiHandler api_cluster_get = { get_start };

static int on_written(ApiCall *call, int status) {
        if (status == 0)
                return api_call_reply(call, 204, NULL);
        return api_call_error(call, 409, "the record cluster %s changed: read it again",
                              status == REGISTRY_E_CONFLICT ? "has" : "may have");
}

static int put_start(ApiCall *call) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        const RecordKey key = { RECORD_CLUSTER };
        const char *name = call->name;

        if (strlen(name) > 18 || name[strspn(name, "0123456789")])
                return api_call_error(call, 400, "this is not a revision");
        if (api_call_body_bytes(call) > CLUSTER_MAX_BYTES)
                return api_call_error(call, 413, "the record is longer than %d bytes",
                                      CLUSTER_MAX_BYTES);
        if (!api_call_decode(call, &cluster_record_schema, &cluster))
                return 0;

        cluster.revision = 0;
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, key, strtoll(name, NULL, 10));
        registry_write_put(&call->write, &(Record){ key, .cluster = cluster });
        return api_call_write(call, on_written);
}

const ApiHandler api_cluster_put = { put_start };
