/* SPDX-License-Identifier: Apache-2.0 */

/* GET /metrics (section 9 of tests/compatibility.md; docs/reference/metrics.md): the API's answers, the
 * store's requests, and whatever the daemon adds.
 */

#include <stdio.h>

#include "api/state/service-metrics.h"
#include "lib/base/metrics.h"
#include "lib/store/space.h"

enum { METRICS_MAX_BYTES = 2 * 1024 * 1024 };
constexpr uint64_t METRICS_SPACE_AGE_US = 5 * US_PER_S;

static int append_requests(Buf *out, const Api *api) {
        static const char classes[_API_CLASS_MAX][12] = {
                [API_CLASS_OTHER] = "other",         [API_CLASS_DISCOVERY] = "discovery",
                [API_CLASS_DOCTOR] = "doctor",       [API_CLASS_EVICTIONS] = "evictions",
                [API_CLASS_FILES] = "files",         [API_CLASS_MACHINES] = "machines",
                [API_CLASS_METRICS] = "metrics",     [API_CLASS_STATE] = "state",
                [API_CLASS_STATES] = "states",       [API_CLASS_UNIT] = "unit",
                [API_CLASS_UNITS] = "units",         [API_CLASS_VERSIONS] = "versions",
                [API_CLASS_WAIT] = "wait",           [API_CLASS_EVENTS] = "events",
                [API_CLASS_LOGS] = "readout",        [API_CLASS_OPERATIONS] = "orders",
                [API_CLASS_SECRETS] = "secrets",     [API_CLASS_SETS] = "sets",
                [API_CLASS_ENDPOINTS] = "endpoints", [API_CLASS_ACCESS] = "access",
        };
        MetricsSample sample = {
                .family = "fleet_http_requests_total",
                .kind = "counter",
                .help = "Requests answered, by the class of the status and by what was asked for."
        };
        int r = 0;

        for (size_t class = 0; class < _API_CLASS_MAX; class ++)
                for (size_t i = 0; i < API_STATUS_CLASSES && r == 0; i++) {
                        char labels[64];

                        (void)snprintf(labels, sizeof(labels), "{code=\"%zuxx\",route=\"%.11s\"}",
                                       i + 2, classes[class]);
                        sample.labels = labels;
                        sample.value = (double)api->n_replies[class][i];
                        r = metrics_append(out, &sample, 1);
                        sample.kind = NULL;
                }
        return r;
}

/* Labels of the store's metrics, by kind of request. */
static const char *const kinds[_STORE_KIND_MAX] = {
        [STORE_KIND_RANGE] = "type=\"range\"",
        [STORE_KIND_TXN] = "type=\"txn\"",
        [STORE_KIND_LEASE_GRANT] = "type=\"lease_grant\"",
        [STORE_KIND_LEASE_KEEP_ALIVE] = "type=\"lease_keep_alive\"",
        [STORE_KIND_LEASE_REVOKE] = "type=\"lease_revoke\"",
        [STORE_KIND_LEASE_QUERY] = "type=\"lease_look\"",
        [STORE_KIND_STATUS] = "type=\"status\"",
        [STORE_KIND_COMPACT] = "type=\"compact\"",
};

static int append_by_kind(Buf *out, const char *family, const char *help,
                          const uint64_t numbers[static _STORE_KIND_MAX]) {
        MetricsSample sample = { .family = family, .kind = "counter", .help = help };
        int r = 0;

        for (size_t i = 0; i < _STORE_KIND_MAX && r == 0; i++) {
                char labels[64];

                (void)snprintf(labels, sizeof(labels), "{%s}", kinds[i]);
                sample.labels = labels;
                sample.value = (double)numbers[i];
                r = metrics_append(out, &sample, 1);
                sample.kind = NULL;
        }
        return r;
}

static int append_store(Buf *out, const Api *api) {
        StoreStats stats = store_stats(registry_store(api->registry));
        StoreSpace space = store_space(registry_store(api->registry));
        const MetricsSample samples[] = {
                { "fleet_store_size_bytes", "", "gauge", "Size of the store; 0 if unknown.",
                  (double)space.size_bytes },
                { "fleet_store_quota_bytes", "", "gauge",
                  "Size at which etcd refuses writes; 0 if unknown, or with the built-in store.",
                  (double)space.quota_bytes },
                { "fleet_store_full", "", "gauge",
                  "1 while the store refuses writes for lack of space.", space.is_full },
                { "fleet_store_pending_requests", "", "gauge", "Requests to the store in flight.",
                  (double)stats.n_pending },
                { "fleet_store_watches", "", "gauge", "Watches on the store.",
                  (double)stats.n_watches },
                { "fleet_store_connections_total", "", "counter", "Connections made to the store.",
                  (double)stats.n_connections },
                { "fleet_http_waits", "", "gauge", "Clients that wait for units.", api->n_waits },
        };
        int r;

        r = append_by_kind(out, "fleet_registry_operation_count_total", "Requests to the store.",
                           stats.n_started);
        if (r == 0)
                r = append_by_kind(out, "fleet_registry_operation_failed_count_total",
                                   "Requests to the store that failed.", stats.n_failed);
        for (size_t i = 0; i < _STORE_KIND_MAX && r == 0; i++)
                r = metrics_append_histogram(
                        out, "fleet_registry_operation_duration_second", kinds[i],
                        i == 0 ? "How long requests to the store took, in seconds." : NULL,
                        &stats.durations[i]);
        if (r == 0)
                r = metrics_append(out, samples, ELEMENTSOF(samples));
        return r;
}

void api_send_metrics(Api *api, HttpExchange *exchange, const Buf *services) {
        _cleanup_(buf_done) Buf body = buf_make(METRICS_MAX_BYTES);
        int r = append_requests(&body, api);

        http_exchange_set_tag(exchange, API_CLASS_METRICS);
        if (r == 0)
                r = append_store(&body, api);
        if (r == 0 && api->options.metrics)
                r = api->options.metrics(&body, api->options.userdata);
        if (r == 0 && services && services->n_bytes > 0)
                r = buf_append(&body, services->data, services->n_bytes);
        if (r == 0)
                api_reply_bytes(api, exchange, 200, "text/plain; version=0.0.4; charset=utf-8",
                                &body);
        else
                api_reply_failure(api, exchange, r);
}

void api_reply_metrics(Api *api, HttpExchange *exchange) {
        service_metrics_scrape(api, exchange);
}

void api_metrics(Api *api, HttpExchange *exchange) {
        api_reply_metrics(api, exchange);
        /* Refresh the store's size for the next scrape: this scrape must not wait for the store. */
        store_space_refresh(registry_store(api->registry), METRICS_SPACE_AGE_US);
}
