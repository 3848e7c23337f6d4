/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader's metrics of services. They come from the store, as for GET services, so a scrape waits
 * for them a moment. They are kept for a few seconds, which limits the load that scrapes can cause. */

#include "api/api-private.h"
#include "lib/model/entity/service.h"

/* Answer a scrape, now or when the services have been read. Consumes the exchange. */
void service_metrics_scrape(Api *api, HttpExchange *exchange);

/* Free what is kept. No call may be left. */
void service_metrics_free(Api *api);

/* services.c: a call without a client. It reads the services other than jobs, passes them to
 * service_metrics_take() if that succeeds, and calls service_metrics_end() in any case. */
extern const ApiHandler api_service_metrics;

/* For that call. The first returns 0 or -ENOMEM. */
[[nodiscard]] int service_metrics_take(Api *api, const ServiceList *list);
void service_metrics_end(Api *api);

/* metrics.c: answer a scrape at once. `services` has further families, or is NULL. */
void api_send_metrics(Api *api, HttpExchange *exchange, const Buf *services);
