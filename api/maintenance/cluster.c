/* SPDX-License-Identifier: Apache-2.0 */

/* GET cluster shows the record `cluster`; with writable=true, only if the store takes writes; with
 * current=true, only if no report of a machine is held up by refused writes or an outage; and with
 * awaited=true, along with the machines that are not back since a restore. PUT cluster/REVISION
 * replaces the record if it was last changed at REVISION (docs/reference/api.md). */

#include "api/api-private.h"
#include "api/list.h"
#include "api/scope.h"
#include "lib/model/machine-name.h"
#include "lib/store/load.h"
#include "lib/store/space.h"

enum { AWAITED_MAX = 100 }; /* names in an answer */

typedef struct ClusterCall {
        ApiCall call;
        StrList awaited;
        MachineName following; /* one that is back, but has not followed yet; or empty */
} ClusterCall;

static StrList *awaited_of(ApiCall *call) {
        return &container_of(call, ClusterCall, call)->awaited;
}

static void get_done(ApiCall *call) {
        strlist_done(awaited_of(call));
}

static int reply_behind(ApiCall *call) {
        return api_call_error(
                call, 409,
                "the store has just refused writes or been away, so the states of units may be out of date");
}

static int on_read(ApiCall *call, const Record *record) {
        ClusterRecord shown = record ? record->cluster : (ClusterRecord){ 0 };

        /* Only now, since the connection may have returned during this call. */
        if (list_parameter_is(call->exchange, "current", "true") &&
            store_has_just_resumed(registry_store(call->api->registry)))
                return reply_behind(call);
        shown.revision = record ? (uint64_t)record->mod_revision : 0;
        shown.awaited = *awaited_of(call);
        if (record && record->is_bad)
                return api_call_error(call, 500, "the record cluster cannot be read: %s",
                                      record->why_bad);
        return api_call_reply_value(call, &cluster_record_schema, &shown);
}

static int read_record(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_CLUSTER }, on_read);
}

static int add_awaited(ApiCall *call, const char *machine, const char *hostname) {
        if (awaited_of(call)->n_items == AWAITED_MAX)
                return 0;
        return strlist_add(awaited_of(call), machine_name(machine, hostname, false).text);
}

static int take_key(ApiCall *call, const Record *record) {
        const KeyRecord *key = &record->public_key;

        if (record->is_bad || key->kind != HOLDER_MACHINE || key->revoked_s > 0 || !key->name ||
            strlist_has(&call->machines, key->name))
                return 0;
        return add_awaited(call, key->name, key->hostname);
}

static int read_keys(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_KEY, .limit = STORE_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, take_key, read_record });
}

/* Machines do not follow `fleetd store restore`, so each member that is away counts. One that is off
 * has a record until the lease of the backup has expired. */
static int on_restored(ApiCall *call, const Record *record) {
        if (!record || record->is_bad || awaited_of(call)->n_items > 0 ||
            record->cluster.restored_s + CLUSTER_RESTORE_RECENT_S < api_call_wall_s(call))
                return on_read(call, record);
        if (!store_has_outlasted_leases(registry_store(call->api->registry)))
                return api_call_error(call, 409, "it is not known yet which machines are back");
        return read_keys(call);
}

/* A machine that is back follows within seconds, so the client should wait for that. */
static int read_restored(ApiCall *call) {
        const char *following = container_of(call, ClusterCall, call)->following.text;

        if (*following && awaited_of(call)->n_items == 0)
                return api_call_error(
                        call, 409, "machine %s is back, but has not finished following the restore",
                        api_call_hides_machines(call) ? "(hidden)" : following);
        return api_call_get(call, (RecordKey){ RECORD_CLUSTER }, on_restored);
}

static int take_awaited(ApiCall *call, const Record *record) {
        const char *machine = record->key.machine, *hostname = record->awaited.hostname;

        if (!strlist_has(&call->machines, machine))
                return add_awaited(call, machine, hostname);
        container_of(call, ClusterCall, call)->following = machine_name(machine, hostname, false);
        return 0;
}

static int read_awaited(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_AWAITED, .limit = STORE_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, take_awaited, read_restored });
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

/* The built-in store knows when it last refused a write, and a machine with a report to make keeps
 * trying. etcd does not know, so each daemon asks for its status from time to time
 * (fleetd/status/status.c). */
static int on_current(ApiCall *call, int status, const StoreReply *reply) {
        const Store *store = registry_store(call->api->registry);
        const bool is_builtin = status == 0 && !*reply->status.version;

        if (!is_builtin && store_space(store).is_full)
                return reply_full(call, "is full");
        return is_builtin && reply->status.was_full ? reply_behind(call) : read_record(call);
}

/* Only the daemons whose writes were refused know by themselves that the store is full. */
static int get_start(ApiCall *call) {
        Store *store = registry_store(call->api->registry);
        int r;

        if (list_parameter_is(call->exchange, "awaited", "true"))
                return api_call_read_machines(call, read_awaited);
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

const ApiHandler api_cluster_get = { get_start, sizeof(ClusterCall), .done = get_done };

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
        strlist_done(&cluster.awaited);
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, key, strtoll(name, NULL, 10));
        registry_write_put(&call->write, &(Record){ key, .cluster = cluster });
        return api_call_write(call, on_written);
}

const ApiHandler api_cluster_put = { put_start };
