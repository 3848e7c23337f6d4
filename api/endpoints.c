/* SPDX-License-Identifier: Apache-2.0 */

/* GET endpoints (docs/reference/api.md). The answer has no pages, because Prometheus asks only once;
 * the records are read in pages of one revision. */

#include "api/api-private.h"
#include "api/list.h"
#include "api/scope.h"
#include "lib/base/system/ip-route.h"
#include "lib/model/entity/endpoint.h"
#include "lib/unit/options/endpoint.h"

typedef struct EndpointsCall {
        ApiCall call;
        EndpointList list;
        char name[ENDPOINT_LABEL_BYTES]; /* the parameter "name", or empty */
        char port[ENDPOINT_LABEL_BYTES]; /* the parameter "port", or empty */
        bool is_for_prometheus;
} EndpointsCall;

static EndpointsCall *endpoints_of(ApiCall *call) {
        return container_of(call, EndpointsCall, call);
}

static void endpoints_done(ApiCall *call) {
        endpoint_list_done(&endpoints_of(call)->list);
}

static int reply(ApiCall *call) {
        const EndpointsCall *endpoints = endpoints_of(call);
        _cleanup_(buf_done) Buf body = buf_make(API_REPLY_MAX_BYTES);
        const char *port = *endpoints->port ? endpoints->port : NULL;
        int r = endpoints->is_for_prometheus
                        ? endpoint_list_encode_targets(&endpoints->list, port, &body)
                        : endpoint_list_encode(&endpoints->list, &body);

        if (r != 0)
                return r;
        return api_call_reply(call, 200, &body);
}

static bool has_port(const EndpointRecord *record, const char *name) {
        for (size_t i = 0; i < record->n_ports; i++)
                if (streq_optional(record->ports[i].name, name))
                        return true;
        return !*name;
}

static int take_endpoint(ApiCall *call, const Record *record) {
        EndpointsCall *endpoints = endpoints_of(call);

        if (!api_call_sees_unit(call, record->key.unit))
                return 0;
        if (endpoints->is_for_prometheus && !record->is_bad &&
            endpoint_record_is_local(&record->endpoint) &&
            !streq_optional(record->key.machine, call->api->options.machine) &&
            ip_route_ends_here(record->endpoint.local_address))
                return 0;
        return !record->is_bad && has_port(&record->endpoint, endpoints->port)
                       ? endpoint_list_add(&endpoints->list, record)
                       : 0;
}

static bool read_label(const ApiCall *call, const char *parameter,
                       char ret_label[ENDPOINT_LABEL_BYTES]) {
        _cleanup_(freep) char *value = list_parameter(call->exchange, parameter);

        return !value || (!strchr(value, '.') && endpoint_label(value, strlen(value), ret_label));
}

static int endpoints_start(ApiCall *call) {
        _cleanup_(freep) char *format = list_parameter(call->exchange, "format");
        EndpointsCall *endpoints = endpoints_of(call);
        RegistryRange range = { .key.kind = RECORD_ENDPOINT, .limit = STORE_PAGE_KEYS };

        endpoints->is_for_prometheus = format;
        if (format && !streq(format, "prometheus"))
                return api_call_error(call, 400, "format must be prometheus, or left out");
        if (!read_label(call, "name", endpoints->name) ||
            !read_label(call, "port", endpoints->port))
                return api_call_error(call, 400,
                                      "name and port must be DNS labels, as in name=web&port=http");
        range.key.dns_name = *endpoints->name ? endpoints->name : NULL;
        return api_call_scan(call, (ApiScan){ range, take_endpoint, reply });
}

const ApiHandler api_endpoints = { endpoints_start, sizeof(EndpointsCall), .done = endpoints_done,
                                   .is_consistent = true };
