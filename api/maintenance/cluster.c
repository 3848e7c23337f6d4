/* SPDX-License-Identifier: Apache-2.0 */

/* GET cluster shows the record `cluster`, and PUT cluster/REVISION replaces it if that was its last
 * change (docs/api.md). */

#include "api/maintenance/operation-call.h"

static void on_read(ApiCall *call, const RegistryPage *page) {
        const Record *record = page->n_records > 0 ? page->records : &(Record){ .cluster = { 0 } };
        ClusterRecord shown = record->cluster;

        shown.revision = (uint64_t)record->mod_revision;
        if (record->is_bad)
                api_call_error(call, 500, "the record cluster cannot be read: %s", record->why_bad);
        else
                api_call_reply_value(call, &cluster_record_schema, &shown);
}

static void get_start(ApiCall *call) {
        api_call_read(call, &(RegistryRange){ .key = { RECORD_CLUSTER } }, on_read);
}

const ApiHandler api_cluster_get = { get_start };

static void on_written(ApiCall *call, int status) {
        if (status == 0)
                api_call_reply(call, 204, NULL);
        else
                api_call_error(call, 409, "the record cluster %s changed: read it again",
                               status == REGISTRY_E_CONFLICT ? "has" : "may have");
}

static void put_start(ApiCall *call) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        const RecordKey key = { RECORD_CLUSTER };
        const char *name = call->name;
        size_t n_bytes;

        (void)http_exchange_body(call->exchange, &n_bytes);
        if (strlen(name) > 18 || name[strspn(name, "0123456789")]) {
                api_call_error(call, 400, "this is not a revision");
                return;
        }
        if (n_bytes > CLUSTER_MAX_BYTES) {
                api_call_error(call, 413, "the record is longer than %d bytes", CLUSTER_MAX_BYTES);
                return;
        }
        if (!api_call_decode(call, &cluster_record_schema, &cluster))
                return;

        cluster.revision = 0;
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, key, strtoll(name, NULL, 10));
        registry_write_put(&call->write, &(Record){ key, .cluster = cluster });
        api_call_write(call, on_written);
}

const ApiHandler api_cluster_put = { put_start };
