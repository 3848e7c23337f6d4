/* SPDX-License-Identifier: Apache-2.0 */

/* fleetctl's transport (fleetctl/client/http/http.h) over exchange.h, with the retries and time limits that
 * the header promises. Requests of a batch go one after the other. A daemon that does not run refuses
 * the connection. Nothing here may fail the test: it runs in a fiber. */

#include <errno.h>

#include "fleetctl/client/http/http.h"
#include "tests/sim/ctl.h"

enum { RETRY_US = 200 * US_PER_MS };

struct Http {
        uint64_t timeout_us;
};

typedef enum CallState {
        CALL_SENT,
        CALL_OPEN,
        CALL_COMPLETE,
        CALL_REFUSED,
        CALL_BROKEN,
        CALL_SILENT,
} CallState;

/* One attempt at a request. */
typedef struct Call {
        Ctl *ctl;
        HttpRequest *request;
        bool is_stream;
        ExchangeClient client;
        LoopTimer arrival; /* of the request */
        CallState state;
        Buf unread;
        uint64_t heard_us;    /* the last sign of life */
        uint64_t readable_us; /* when what the daemon has sent arrives; 0 = there is nothing */
} Call;

void http_add_header(Http *, const char *) {
}

int http_new(const Options *options, HttpTunnel *, Http **ret_http, Diag *) {
        *ret_http = malloc(sizeof(Http));
        if (!*ret_http)
                return -ENOMEM;
        (*ret_http)->timeout_us = options->request_timeout_ms * US_PER_MS / 10 * 9;
        return 0;
}

Http *http_free(Http *http) {
        free(http);
        return NULL;
}

bool http_next_endpoint(Http *) {
        return false;
}

static uint64_t now_us(const Ctl *ctl) {
        return ctl->sim->rig.env.now_us;
}

static void call_hear(Call *call) {
        call->heard_us = now_us(call->ctl);
        if (call->readable_us == 0)
                call->readable_us = call->heard_us + call->ctl->latency_us;
        ctl_wake_by(call->ctl, call->readable_us);
}

static void on_bytes(ExchangeClient *client, int status, const char *bytes, size_t n_bytes) {
        Call *call = container_of(client, Call, client);

        call->request->status = status;
        if (buf_append(&call->unread, bytes, n_bytes) < 0)
                abort();
        if (n_bytes > 0 && (call->is_stream || status >= 300))
                ctl_trace(call->ctl, "  < %d %.*s", status,
                          (int)n_bytes - (bytes[n_bytes - 1] == '\n'), bytes);
        call_hear(call);
}

static void on_end(ExchangeClient *client, bool is_complete) {
        Call *call = container_of(client, Call, client);

        call->state = is_complete ? CALL_COMPLETE : CALL_BROKEN;
        call_hear(call);
}

static void on_arrival(LoopTimer *timer) {
        Call *call = container_of(timer, Call, arrival);
        const HttpRequest *request = call->request;
        Ctl *ctl = call->ctl;
        SimMachine *machine = &ctl->sim->machines[ctl->machine];
        _cleanup_(freep) char *body = strndup(request->body ?: "", request->n_body_bytes);

        if (!machine->agent || machine->is_closing) {
                call->state = CALL_REFUSED;
                call_hear(call);
                return;
        }
        if (!streq(request->method, "GET"))
                ctl_trace(ctl, "  > %s %s %s", request->method, request->path, body);
        if (ctl->on_request)
                ctl->on_request(ctl, request->method, request->path, body);
        call->state = CALL_OPEN;
        exchange_open(&machine->server, &call->client, request->method, request->path, body);
}

static bool is_repeatable(const HttpRequest *request) {
        return streq(request->method, "GET") || streq(request->method, "DELETE");
}

static uint64_t call_silent_at_us(const Call *call, const Http *http) {
        const HttpRequest *request = call->request;

        if (call->is_stream && request->status == HTTP_STATUS_OK)
                return call->heard_us + (uint64_t)HTTP_SILENCE_S * US_PER_S;
        if (!call->is_stream && (!is_repeatable(request) || request->is_slow))
                return call->heard_us + (uint64_t)HTTP_CHANGE_S * US_PER_S;
        return call->heard_us + http->timeout_us;
}

/* More may arrive while a callback makes requests of its own. */
static int call_read(Call *call) {
        _cleanup_(buf_done) Buf bytes = call->unread;

        call->unread = buf_make(HTTP_REPLY_MAX_BYTES);
        call->readable_us = 0;
        if (bytes.n_bytes == 0)
                return 0;
        if (call->is_stream && call->request->status == HTTP_STATUS_OK)
                return call->request->on_bytes(call->request->userdata, bytes.data, bytes.n_bytes);
        return buf_append(&call->request->reply, bytes.data, bytes.n_bytes);
}

/* Returns 0 when the attempt has ended, or what ends it early. */
static int call_await(Call *call, const Http *http) {
        Ctl *ctl = call->ctl;
        int r = call->request->meanwhile ? TAKE(call->request->meanwhile)(call->request) : 0;

        if (r == 0 && !call->is_stream && call->request->on_tick)
                r = call->request->on_tick(call->request->userdata);
        while (r == 0 && !ctl->is_killed) {
                uint64_t until_us = call_silent_at_us(call, http);

                if (call->readable_us > 0 && call->readable_us <= now_us(ctl)) {
                        r = call_read(call);
                        continue;
                }
                if (call->readable_us == 0 && call->state == CALL_OPEN && until_us <= now_us(ctl))
                        call->state = CALL_SILENT;
                if (call->readable_us == 0 && call->state > CALL_OPEN)
                        return 0;

                if (call->is_stream)
                        until_us = now_us(ctl) + (uint64_t)HTTP_TICK_MS * US_PER_MS;
                ctl_pause_until(call->readable_us ?: until_us);
                if (call->is_stream && call->readable_us == 0 && !ctl->is_killed)
                        r = call->request->on_tick(call->request->userdata);
        }
        return r != 0 ? r : -EREMOTEIO;
}

static int call_try(Call *call, const Http *http) {
        HttpRequest *request = call->request;
        int r;

        buf_done(&request->reply);
        request->reply = call->unread = buf_make(HTTP_REPLY_MAX_BYTES);
        request->status = 0;
        call->state = CALL_SENT;
        call->heard_us = now_us(call->ctl);
        timer_set_in(call->ctl->sim->rig.loop, &call->arrival, call->ctl->latency_us);

        r = call_await(call, http);
        timer_clear(&call->arrival);
        exchange_hang_up(&call->client);
        buf_done(&call->unread);
        request->was_turned_away = request->status == HTTP_STATUS_UNAVAILABLE &&
                                   call->client.has_retry_after;
        return r;
}

static bool call_may_retry(const Call *call) {
        const HttpRequest *request = call->request;

        if (call->is_stream)
                return false;
        if (call->state == CALL_COMPLETE)
                return request->status == HTTP_STATUS_UNAVAILABLE &&
                       (is_repeatable(request) || request->was_turned_away);
        return call->state == CALL_REFUSED ||
               (call->state == CALL_BROKEN && is_repeatable(request));
}

static int run_one(Http *http, HttpRequest *request, Diag *diag) {
        Call call = { .ctl = ctl_current(),
                      .request = request,
                      .is_stream = request->on_bytes != NULL,
                      .client = { on_bytes, on_end },
                      .arrival.fn = on_arrival };
        const uint64_t last_us = now_us(call.ctl) + http->timeout_us;
        bool is_in_doubt;
        int r;

        request->reply = buf_make(HTTP_REPLY_MAX_BYTES);
        while ((r = call_try(&call, http)) == 0 && call_may_retry(&call) &&
               now_us(call.ctl) + RETRY_US <= last_us)
                ctl_pause_until(now_us(call.ctl) + RETRY_US);
        if (r != 0 || call.state == CALL_COMPLETE)
                return r;

        is_in_doubt = call.state != CALL_REFUSED && !call.is_stream &&
                      !streq(request->method, "GET");
        return diag_set(diag, -EHOSTUNREACH, "no answer from fleet on machine %zu%s%s",
                        call.ctl->machine, is_in_doubt ? "; " : "",
                        is_in_doubt ? http_in_doubt : "");
}

int http_run(Http *http, HttpRequest *requests, size_t n_requests, Diag *diag) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_requests; i++)
                r = run_one(http, &requests[i], diag);
        return r;
}

/* The simulated machines run no commands. */
int http_connect(Http *, Diag *) {
        return -EOPNOTSUPP;
}

int http_send(Http *, const void *, size_t) {
        return -ECONNRESET;
}

int http_receive(Http *, void *, size_t) {
        return -ECONNRESET;
}
