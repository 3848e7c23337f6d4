/* SPDX-License-Identifier: Apache-2.0 */

/* Waits over the HTTP API: one request, whose reply has a line of JSON for each outcome
 * (docs/reference/api.md).
 *
 * A wait may last for hours, longer than a connection or a daemon. Waiting changes nothing, so if the
 * reply breaks off, another request asks for the units without a final outcome. This is repeated for
 * `resume_ms`, because a daemon that restarts or has lost its store is usually back within seconds.
 * That time is reset once a final outcome arrives or a reply has lasted longer than `resume_ms`. If
 * the reply had outcomes that are not final, which every reply repeats, a tenth of `resume_ms` is
 * enough. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"
#include "lib/base/env.h"

enum {
        BODY_MAX_BYTES = 64 * 1024 * 1024, /* of one request; the server's limit is lower */
        LINE_MAX_BYTES = 1024 * 1024,      /* of the reply */
        RESUME_PAUSE_MS = 300,             /* between two requests */
};

/* A wait, across all its requests. */
typedef struct ApiWait {
        Client *client;             /* borrowed */
        const WaitRequest *request; /* borrowed */
        ClientWaiter *waiter;       /* borrowed */
        Unit *open; /* owned; the units without a final outcome, as shallow copies */
        size_t n_open;
        Buf line;           /* the part of the current line received so far */
        uint64_t begin_us;  /* start of the wait */
        uint64_t asked_us;  /* when the current request was sent */
        uint64_t broken_us; /* when replies began to break off; 0 = no trouble */
        bool has_heard;     /* the current reply has had an outcome */
        Diag *diag;         /* borrowed */
} ApiWait;

static bool outcome_is_final(const char *outcome) {
        return STREQ_ANY(outcome, "reached", "failed", "timeout", "unknown-unit");
}

/* The same unit may be waited for on several machines. */
static bool is_about(const WaitResult *result, const Unit *unit) {
        return streq(unit->name, result->name) && (!unit->machine_id || !result->machine_id ||
                                                   streq(unit->machine_id, result->machine_id));
}

static void wait_cross_off(ApiWait *wait, const WaitResult *result) {
        for (size_t i = 0; i < wait->n_open; i++) {
                if (!is_about(result, &wait->open[i]))
                        continue;
                ARRAY_REMOVE(wait->open, wait->n_open, i);
                return;
        }
}

static int wait_on_line(Buf *line) {
        ApiWait *wait = container_of(line, ApiWait, line);
        _cleanup_(wait_result_done) WaitResult result = { 0 };
        int r;

        if (line->n_bytes == 0)
                return 0;
        r = wait_result_decode(line->data, line->n_bytes, &result, wait->diag);
        if (r < 0)
                return diag_wrap(wait->diag, r,
                                 "the reply to the wait is not what the fleet API sends");
        if (!result.name || !result.outcome)
                return diag_set(wait->diag, -EBADMSG,
                                "the reply to the wait has a line without name or outcome: %s",
                                line->data);

        wait->has_heard = true;
        if (outcome_is_final(result.outcome)) {
                wait->broken_us = 0;
                wait_cross_off(wait, &result);
        }
        return wait->waiter->on_result(wait->waiter, &result);
}

static int wait_on_bytes(void *userdata, const char *bytes, size_t n_bytes) {
        return lines_split(&((ApiWait *)userdata)->line, bytes, n_bytes, wait_on_line);
}

static int wait_on_tick(void *userdata) {
        ApiWait *wait = userdata;

        return client_waits(wait->client, wait->diag) ?: wait->waiter->on_tick(wait->waiter);
}

/* The time left of the request's timeout. At least 1 if there is a timeout, because 0 means none. */
static uint64_t wait_left_ms(const ApiWait *wait) {
        uint64_t passed_ms = (wait->asked_us - wait->begin_us) / US_PER_MS;

        if (wait->request->timeout_ms == 0)
                return 0;
        return passed_ms < wait->request->timeout_ms ? wait->request->timeout_ms - passed_ms : 1;
}

static int wait_ask(ApiWait *wait) {
        _cleanup_(buf_done) Buf body = buf_make(BODY_MAX_BYTES);
        HttpRequest http_request = { "POST", "/fleet/v1/wait", .on_bytes = wait_on_bytes,
                                     .on_tick = wait_on_tick, .userdata = wait };
        WaitRequest request = *wait->request;
        int r;

        wait->asked_us = env_system_us();
        wait->has_heard = false;
        buf_clear(&wait->line);
        request.timeout_ms = wait_left_ms(wait);
        request.units = wait->open;
        request.n_units = wait->n_open;
        r = wait_request_encode(&request, &body);
        if (r < 0)
                return r;

        http_request.body = body.data;
        http_request.n_body_bytes = body.n_bytes;
        r = http_run(wait->client->http, &http_request, 1, wait->diag);
        if (r == 0)
                r = api_reply_check(&http_request, wait->diag);
        if (r == 0)
                r = wait_on_line(&wait->line);
        if (r == 0 && wait->n_open > 0)
                r = diag_set(
                        wait->diag, -EHOSTUNREACH,
                        "fleet ended its answer before the outcome of %zu of %zu units was known; 'fleetctl list-units' shows where they are",
                        wait->n_open, wait->request->n_units);

        buf_done(&http_request.reply);
        return r;
}

/* Is it worth asking again? Calls on_break at the first break. */
static bool wait_may_resume(ApiWait *wait, int error, uint64_t resume_ms) {
        uint64_t now_us = env_system_us(), resume_us = resume_ms * US_PER_MS;

        /* A user is waiting, so a wrong certificate or endpoint is reported at once. */
        if (!is_transient(error) || error == -EPROTO)
                return false;

        if (wait->broken_us == 0 ||
            now_us - wait->asked_us > (wait->has_heard ? resume_us / 10 : resume_us)) {
                wait->broken_us = now_us;
                wait->waiter->on_break(wait->waiter, wait->diag, resume_ms);
        }
        return now_us - wait->broken_us < resume_us;
}

int client_wait_units(Client *client, const WaitRequest *request, ClientWaiter *waiter,
                      Diag *diag) {
        ApiWait wait = {
                .client = client,
                .request = request,
                .waiter = waiter,
                .n_open = request->n_units,
                .line = buf_make(LINE_MAX_BYTES),
                .begin_us = env_system_us(),
                .diag = diag,
        };
        int r;

        if (request->n_units == 0)
                return 0;
        wait.open = xcalloc(request->n_units, sizeof(*wait.open));
        memcpy(wait.open, request->units, request->n_units * sizeof(*wait.open));

        while ((r = wait_ask(&wait)) < 0 && wait_may_resume(&wait, r, client->resume_ms)) {
                sleep_ms(RESUME_PAUSE_MS);
                r = wait_on_tick(&wait);
                if (r != 0)
                        break;
        }

        free(wait.open);
        buf_done(&wait.line);
        return r;
}
