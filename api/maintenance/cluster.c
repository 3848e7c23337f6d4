/* SPDX-License-Identifier: Apache-2.0 */

/* GET cluster shows the record `cluster`. PUT cluster/REVISION replaces the record if it was last
 * changed at REVISION (docs/reference/api.md). */

#include "api/api-private.h"

static int on_read(ApiCall *call, const Record *record) {
        ClusterRecord shown = record ? record->cluster : (ClusterRecord){ 0 };

        shown.revision = record ? (uint64_t)record->mod_revision : 0;
        if (record && record->is_bad)
                return api_call_error(call, 500, "the record cluster cannot be read: %s",
                                      record->why_bad);
        return api_call_reply_value(call, &cluster_record_schema, &shown);
}

static int get_start(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_CLUSTER }, on_read);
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
