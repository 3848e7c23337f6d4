/* SPDX-License-Identifier: Apache-2.0 */

/* metrics_listen: /metrics, /healthz and /readyz for anybody, in plain HTTP. All three are answered
 * from what the daemon knows already, except the leader's metrics of services. The server is one of its
 * own, so its clients can neither reach the API nor displace those of the API. */

#include "fleetd/daemon-private.h"

enum { MONITOR_REPLY_MAX_BYTES = 2 * 1024 * 1024 };

const char *daemon_why_unready(const Daemon *daemon) {
        if (daemon->leave.stage != LEAVE_NOT)
                return "fleetd is ending";
        if (!store_is_connected(daemon->store))
                return "the store cannot be reached";
        if (daemon_lease(daemon) == 0)
                return "this machine is not a member of the cluster";
        if (daemon_why_closed(daemon))
                return "the store is closed";
        if (loop_now_us(daemon->loop) - daemon->heartbeat_us > daemon_ttl_us(daemon))
                return "the store has not answered lately";
        if (!host_is_ready(daemon->host) || host_silence_us(daemon->host) > daemon_ttl_us(daemon))
                return "systemd has not answered lately";
        return NULL;
}

static void reply_line(HttpExchange *exchange, int status, const char *text) {
        _cleanup_(buf_done) Buf body = buf_make(MONITOR_REPLY_MAX_BYTES);

        (void)buf_printf(&body, "%s\n", text); /* without memory, the status alone will do */
        http_reply(exchange, status, "text/plain; charset=utf-8", &body);
}

static void on_request(HttpExchange *exchange, void *userdata) {
        const char *path = http_exchange_path(exchange), *why = daemon_why_unready(userdata);
        HttpMethod method = http_exchange_method(exchange);
        Daemon *daemon = userdata;

        if (method != HTTP_GET && method != HTTP_HEAD)
                reply_line(exchange, 405, "only GET and HEAD are served here");
        else if (streq(path, "/metrics"))
                api_reply_metrics(daemon->api, exchange);
        else if (streq(path, "/healthz"))
                reply_line(exchange, 200, "ok");
        else if (streq(path, "/readyz"))
                reply_line(exchange, why ? 503 : 200, why ? why : "ok");
        else
                reply_line(exchange, 404, "only /metrics, /healthz and /readyz are served here");
}

void daemon_start_monitor(Daemon *daemon) {
        static const HttpLimits limits = {
                .max_header_bytes = 8 * 1024,
                .max_body_bytes = 1024,
                .max_connections = MONITOR_CONNECTIONS_MAX,
                .max_output_bytes = MONITOR_REPLY_MAX_BYTES,
                .max_input_bytes = 256 * 1024,
                .idle_timeout_s = 120,
                .request_timeout_s = 10,
                .reply_timeout_s = 10,
        };
        const char *address = daemon->config->metrics_listen;
        int r;

        if (daemon->monitor || !*address)
                return;
        r = http_server_new(&daemon->monitor, daemon->loop, "fleetd", &limits, on_request, daemon);
        r = r ?: listen_at(daemon->monitor, address);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot listen at metrics_listen=%s: %s; a reload tries again",
                         address, strerror(-r));
                daemon->monitor = http_server_free(daemon->monitor);
                return;
        }

        log_line(LOG_NOTICE, "Serving /metrics, /healthz and /readyz at %s, to anybody", address);
}
