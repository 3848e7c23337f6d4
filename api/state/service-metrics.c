/* SPDX-License-Identifier: Apache-2.0 */

/*   none --scrape--> READING --read--> KEPT --time--> none
 *                       |               ^
 *                       +--time--> LATE-+
 */

#include "api/state/service-metrics.h"

#include <sys/param.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/metrics.h"

enum {
        KEEP_FACTOR = 10, /* a slow read is kept this many times as long as it took... */
        WAITING_MAX = 8,
        SERVICES_MAX = 1000,
        TEXT_MAX_BYTES = 2 * SERVICES_MAX * (UNIT_NAME_MAX_BYTES + UNIT_SET_MAX_BYTES + 80),
};
constexpr uint64_t WAIT_US = 3 * US_PER_S; /* then a scrape is answered without the services */
constexpr uint64_t KEEP_US = 2 * US_PER_S;
/* ...and one that no scrape has got, at least this long. */
constexpr uint64_t KEEP_LATE_US = 120 * US_PER_S;

struct ServiceMetrics {
        Api *api;
        enum { METRICS_READING, METRICS_LATE, METRICS_KEPT } state;
        Buf text;
        uint64_t began_us;
        LoopTimer timer;
        HttpExchange *waiting[WAITING_MAX]; /* NULL = a free place */
};

static int append_sample(Buf *out, const char *family, const ServiceEntry *service,
                         uint64_t value) {
        const char *set = service->set && unit_set_is_valid(service->set) ? service->set : "";
        int r = buf_printf(out, "%s{service=\"", family);

        /* Of the characters that a label escapes, only this one occurs in names of units. */
        for (const char *c = service->name; r == 0 && *c; c++)
                r = *c == '\\' ? buf_append_string(out, "\\\\") : buf_append(out, c, 1);
        return r ?: buf_printf(out, "\",set=\"%s\"} %llu\n", set, (unsigned long long)value);
}

/* The services that lack copies come first, so that the limit leaves out only healthy ones. */
static int append_family(Buf *out, const ServiceList *list, bool is_healthy) {
        const char *family = is_healthy ? "fleet_service_healthy_copies"
                                        : "fleet_service_wanted_copies";
        int r = buf_printf(out, "# HELP %s Copies of the service that %s.\n# TYPE %s gauge\n",
                           family, is_healthy ? "are up and have not failed" : "should run",
                           family);
        size_t n = 0;

        for (int is_complete = 0; is_complete < 2; is_complete++)
                FOREACH_IN_ARRAY (const ServiceEntry, service, list->items, list->n_items)
                        if (r == 0 &&
                            (service->count.n_healthy >= service->n_wanted) == is_complete &&
                            n++ < SERVICES_MAX)
                                r = append_sample(out, family, service,
                                                  is_healthy ? service->count.n_healthy
                                                             : service->n_wanted);
        return r;
}

int service_metrics_take(Api *api, const ServiceList *list) {
        Buf *text = &api->service_metrics->text;
        int r;

        if (list->n_items == 0)
                return 0;
        r = append_family(text, list, false) ?: append_family(text, list, true);
        if (r < 0)
                buf_done(text);
        return r;
}

static void answer_waiting(ServiceMetrics *metrics) {
        for (size_t i = 0; i < WAITING_MAX; i++)
                if (metrics->waiting[i])
                        api_send_metrics(metrics->api, TAKE(metrics->waiting[i]), &metrics->text);
}

void service_metrics_end(Api *api) {
        ServiceMetrics *metrics = api->service_metrics;
        Loop *loop = registry_loop(api->registry);
        const uint64_t least_us = metrics->state == METRICS_LATE ? KEEP_LATE_US : KEEP_US;
        const uint64_t keep_us = MAX(least_us,
                                     KEEP_FACTOR * (loop_now_us(loop) - metrics->began_us));

        metrics->state = METRICS_KEPT;
        timer_set_in(loop, &metrics->timer, metrics->text.n_bytes > 0 ? keep_us : KEEP_US);
        answer_waiting(metrics);
}

void service_metrics_free(Api *api) {
        if (!api->service_metrics)
                return;
        timer_clear(&api->service_metrics->timer);
        buf_done(&api->service_metrics->text);
        free(TAKE(api->service_metrics));
}

static void on_timer(LoopTimer *timer) {
        ServiceMetrics *metrics = container_of(timer, ServiceMetrics, timer);

        if (metrics->state == METRICS_KEPT) {
                service_metrics_free(metrics->api);
                return;
        }
        metrics->state = METRICS_LATE;
        answer_waiting(metrics);
}

static void on_client_gone(HttpExchange *, void *userdata) {
        *(HttpExchange **)userdata = NULL;
}

static void begin_reading(Api *api) {
        _cleanup_(freep) ServiceMetrics *metrics = calloc(1, sizeof(*metrics));
        ApiCall *call = metrics ? calloc(1, api_service_metrics.size) : NULL;
        Loop *loop = registry_loop(api->registry);

        if (!call)
                return;
        *metrics = (ServiceMetrics){ api, .text = buf_make(TEXT_MAX_BYTES),
                                     .began_us = loop_now_us(loop), .timer.fn = on_timer };
        timer_set_in(loop, &metrics->timer, WAIT_US);
        api->service_metrics = TAKE(metrics);
        call->api = api;
        call->handler = &api_service_metrics;
        list_append(&api->calls, &call->node);
        api_call_proceed(call, call->handler->start(call));
}

void service_metrics_scrape(Api *api, HttpExchange *exchange) {
        const bool leads = api->is_available && !api->is_closing && api->options.leads &&
                           api->options.leads(api->options.userdata);
        ServiceMetrics *metrics;

        if (leads && !api->service_metrics)
                begin_reading(api);
        metrics = leads ? api->service_metrics : NULL;
        for (size_t i = 0; metrics && metrics->state == METRICS_READING && i < WAITING_MAX; i++)
                if (!metrics->waiting[i]) {
                        metrics->waiting[i] = exchange;
                        http_exchange_set_closed(exchange, on_client_gone,
                                                 (void *)&metrics->waiting[i]);
                        return;
                }
        api_send_metrics(api, exchange, metrics ? &metrics->text : NULL);
}
