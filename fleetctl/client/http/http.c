/* SPDX-License-Identifier: Apache-2.0 */

/* Runs requests side by side, and decides when to retry, fail over and give up. libcurl carries them
 * (curl.h).
 *
 * A slot is a transfer with the request that it carries. Connections stay open between requests.
 * Requests go into free slots in order, so 1,000 of them take 32 connections
 * and no thread. A stream uses one slot and passes its bytes to its reader. The requests of one
 * call form a batch; the reader of a stream may start another batch from its callback.
 *
 * There is no limit on total time, because lists and uploads may be long; the limit is on silence.
 * Each batch has a timer that restarts whenever the API shows a sign of life on any of its
 * requests. Until the timer expires, reads are retried if the API cannot be reached (the socket
 * refuses connections while fleetd restarts) or answers 503 (the store is electing a leader). A
 * change is retried only if the first attempt certainly did nothing. fleetd may have to wait for
 * its store before it can report how a change went, so changes get a longer limit, and the user is
 * told about the wait. */

#include "fleetctl/client/http/http.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/http/curl.h"
#include "fleetctl/client/http/endpoint.h"
#include "fleetctl/client/http/explain.h"
#include "fleetctl/client/http/tls.h"
#include "fleetctl/client/login.h"
#include "lib/base/env.h"
#include "lib/base/log.h"

enum {
        URL_MAX_BYTES = 16 * 1024,
        RETRY_FIRST_MS = 50,
        UNAVAILABLE_TURNS = 2, /* other endpoints of a login that are asked after a 503 */
};

/* The requests of one call. */
typedef struct Batch {
        size_t n_open;     /* requests in slots, not settled yet */
        uint64_t life_us;  /* time of the API's last sign of life */
        int result;        /* of the first request that failed, or of a stream's callback */
        Diag *diag;        /* borrowed */
        bool has_reported; /* the user has been told about the wait */
} Batch;

/* A transfer and the request it currently carries. */
typedef struct Slot {
        Http *http; /* borrowed */
        EasyTransfer easy;
        HttpRequest *request; /* borrowed; NULL while the slot is free */
        HttpStream *stream;   /* borrowed; NULL unless the reply is a stream */
        Batch *batch;         /* borrowed */
        size_t n_moved;       /* bytes of bodies transferred, both ways */
        unsigned n_tries;
        unsigned n_rotations;       /* Http.n_rotations when it was last sent... */
        unsigned n_first_rotations; /* ...and first */
        uint64_t cut_us;            /* when a reply first broke off; 0 = none has */
        uint64_t retry_us;          /* when to retry; 0 = the request is in progress */
        Buf refusal;                /* body of the last 503, kept during retries */
        int stream_result;          /* what the stream's callback returned, if not 0 */
        int reply_error;            /* why the reply could not be stored, or 0 */
} Slot;

struct Http {
        Endpoint endpoint;
        EndpointQueue spares;   /* fallbacks from fleetctl.conf or a login */
        unsigned n_rotations;   /* how often a spare has taken over */
        HttpTunnel *relay;      /* borrowed; NULL = connect directly */
        const Options *options; /* borrowed */
        uint64_t timeout_us;    /* longest silence allowed */
        Multi multi;
        Slot slots[HTTP_PARALLEL_MAX];
};

Http *http_free(Http *http) {
        if (!http)
                return NULL;

        for (size_t i = 0; i < ELEMENTSOF(http->slots); i++)
                easy_transfer_done(&http->slots[i].easy);
        multi_done(&http->multi);
        endpoint_done(&http->endpoint);
        endpoint_queue_done(&http->spares);
        free(http);
        return NULL;
}

void http_add_header(Http *http, const char *header) {
        multi_add_header(&http->multi, header);
}

/* A tunnel always accepts the connection, so only the first endpoint counts. */
static int http_take_endpoints(Http *http, const Options *options, const HttpTunnel *relay,
                               Diag *diag) {
        int r = options->endpoint == options->remembered_endpoint
                        ? endpoint_parse_list(options->endpoint, &http->endpoint, &http->spares,
                                              diag)
                        : endpoint_parse(options->endpoint, &http->endpoint, diag);
        bool has_tls = http->endpoint.is_tls;

        if (relay)
                endpoint_queue_done(&http->spares);
        for (size_t i = 0; r == 0 && i < http->spares.n_items; i++) {
                has_tls |= http->spares.items[i].is_tls;
                r = http_tls_check(options, &http->spares.items[i], diag);
        }
        if (r == 0)
                r = http_tls_check(options, &http->endpoint, diag);
        return r == 0 && has_tls ? http_tls_read_crls(options, &http->multi.crls, diag) : r;
}

int http_new(const Options *options, HttpTunnel *relay, Http **ret_http, Diag *diag) {
        _cleanup_(http_freep) Http *http = NULL;
        int r;

        http = xcalloc(1, sizeof(*http));

        r = http_take_endpoints(http, options, relay, diag);
        if (r < 0)
                return r;

        /* Use 90 % of the timeout, so that a user who sets 3 s has the error message within 3 s. */
        http->timeout_us = options->request_timeout_ms * US_PER_MS / 10 * 9;
        http->options = options;
        http->relay = relay;
        http->multi.options = options;
        http->multi.endpoint = &http->endpoint;
        http->multi.relay_path = relay ? relay->socket_path : NULL;
        http->multi.connect_timeout_us = http->timeout_us;
        r = multi_open(&http->multi);
        if (r == 0)
                http_add_header(http, "Content-Type: application/json");
        if (r < 0)
                return r;

        *ret_http = TAKE(http);
        return 0;
}

/* Repeating a GET or a DELETE does no harm (RFC 9110, 9.2.2). */
static bool request_is_repeatable(const HttpRequest *request) {
        return streq(request->method, "GET") || streq(request->method, "DELETE");
}

static bool request_has_headers(const HttpRequest *request) {
        return request->body || streq(request->method, "DELETE");
}

/* If a reused connection breaks, the request is sent again on another one, which could make a change
 * twice. A fresh connection rules that out. */
static bool slot_needs_fresh_connection(const Slot *slot) {
        return slot->request->body && !slot->stream && !request_is_repeatable(slot->request);
}

/* Body bytes count as a sign of life, unless they belong to a 503, or are sent again after one. */
static void slot_on_progress(size_t n_moved, void *userdata) {
        Slot *slot = userdata;

        if (n_moved == slot->n_moved)
                return;

        slot->n_moved = n_moved;
        if (easy_transfer_status(&slot->easy) > 0
                    ? easy_transfer_status(&slot->easy) != HTTP_STATUS_UNAVAILABLE
                    : !slot->request->was_turned_away)
                slot->batch->life_us = env_now_us(env_system());
}

static size_t slot_on_bytes(char *bytes, size_t size, size_t n, void *userdata) {
        Slot *slot = userdata;
        size_t n_bytes = size * n;

        if (slot->stream && easy_transfer_status(&slot->easy) == HTTP_STATUS_OK) {
                slot->stream_result = slot->stream->on_bytes(slot->stream, bytes, n_bytes);
                return slot->stream_result == 0 ? n_bytes : 0;
        }

        slot->reply_error = buf_append(&slot->request->reply, bytes, n_bytes);
        return slot->reply_error == 0 ? n_bytes : 0;
}

/* Sends the slot's request, for the first time or as a retry. */
static int slot_send(Slot *slot) {
        Http *http = slot->http;
        _cleanup_(buf_done) Buf url = buf_make(URL_MAX_BYTES);
        int r;

        r = buf_printf(&url, "%s%s", http->endpoint.base_url, slot->request->path);
        if (r < 0)
                return r;

        slot->n_moved = 0;
        slot->n_tries++;
        slot->n_rotations = http->n_rotations;
        slot->retry_us = 0;
        slot->stream_result = slot->reply_error = 0;

        log_line(LOG_DEBUG, "HTTP %s %s", slot->request->method, url.data);
        slot->easy.multi = &http->multi;
        slot->easy.on_bytes = slot_on_bytes;
        slot->easy.on_progress = slot_on_progress;
        slot->easy.userdata = slot;
        return easy_transfer_begin(&slot->easy, slot->request, url.data,
                                   request_has_headers(slot->request),
                                   !slot_needs_fresh_connection(slot));
}

static int slot_start(Slot *slot, HttpRequest *request, HttpStream *stream, Batch *batch) {
        int r;

        assert(!slot->request);

        request->reply = buf_make(HTTP_REPLY_MAX_BYTES);
        slot->refusal = buf_make(HTTP_REPLY_MAX_BYTES);
        slot->request = request;
        slot->stream = stream;
        slot->batch = batch;
        slot->n_tries = 0;
        slot->n_first_rotations = slot->http->n_rotations;
        slot->cut_us = 0;
        batch->n_open++;

        r = slot_send(slot);
        if (r < 0) {
                slot->request = NULL;
                batch->n_open--;
        }
        return r;
}

/* Ends the request, successful or not, and frees the slot. */
static void slot_settle(Slot *slot, int result) {
        if (result == 0 && slot->batch->result == 0)
                result = http_check_sender(slot->request, &slot->http->endpoint, slot->batch->diag);
        slot->request = NULL;
        buf_done(&slot->refusal);
        slot->batch->n_open--;
        if (slot->batch->result == 0)
                slot->batch->result = result;
}

static HttpFailure slot_failure(const Slot *slot, CURLcode code) {
        HttpFailure failure = easy_transfer_failure(&slot->easy, code);

        failure.endpoint = &slot->http->endpoint;
        failure.code = (int)code;
        failure.waited_ms = slot->http->timeout_us / US_PER_MS;
        failure.is_change = !slot->stream && !streq(slot->request->method, "GET");
        failure.is_streaming = slot->stream && easy_transfer_status(&slot->easy) == HTTP_STATUS_OK;
        return failure;
}

/* The login whose endpoints these are, or NULL. */
static Login *http_login(const Http *http) {
        Login *login = http->options->login;

        return login && http->options->endpoint == login->endpoint_list ? login : NULL;
}

/* With a relay, only the relay knows what went wrong with the connection. */
static int slot_explain(const Slot *slot, const HttpFailure *failure) {
        const Login *login = http_login(slot->http);
        HttpTunnel *relay = slot->http->relay;
        Diag cause = { 0 };

        if (login && !relay)
                return http_explain_login(failure, login->name, slot->batch->diag);
        if (!relay || !http_failure_is_of_connection(failure))
                return http_explain(failure, slot->batch->diag);
        http_cause(failure, &cause);
        return relay->explain(relay, &slot->http->endpoint, cause.message, slot->batch->diag);
}

static uint64_t batch_silence_us(const Batch *batch) {
        return env_now_us(env_system()) - batch->life_us;
}

/* On a terminal, reports once that requests are being retried. */
static void batch_report_retry(Batch *batch, const Http *http, const char *why) {
        if (batch->has_reported || !isatty(STDERR_FILENO))
                return;
        batch->has_reported = true;
        (void)fprintf(stderr, "fleet at %s: %s; trying again for %g s\n", http->endpoint.text, why,
                      (double)http->timeout_us / US_PER_S);
}

/* Is there time for another attempt, and is one allowed? `code` and `failure` describe the last
 * attempt; `failure` is NULL if the API answered 503. */
static bool slot_may_retry(const Slot *slot, CURLcode code, const HttpFailure *failure,
                           uint64_t delay_us) {
        bool is_repeatable = request_is_repeatable(slot->request);

        if (slot->stream || batch_silence_us(slot->batch) + delay_us > slot->http->timeout_us)
                return false;
        /* Each part of a reply is a sign of life, so the limit on silence would never end this.
 * Half of the time is left for the last attempt. */
        if (failure && slot->request->status > 0 &&
            env_now_us(env_system()) - slot->cut_us + delay_us > slot->http->timeout_us / 2)
                return false;
        if (failure) /* a relay reports its own failures */
                return !slot->http->relay && http_failure_is_transient(failure) &&
                       (is_repeatable || code == CURLE_COULDNT_CONNECT);

        return is_repeatable || slot->request->was_turned_away;
}

static bool slot_retry(Slot *slot, CURLcode code, const HttpFailure *failure) {
        unsigned shift = slot->n_tries < 4 ? slot->n_tries - 1 : 3;
        uint64_t delay_us = (uint64_t)(RETRY_FIRST_MS << shift) * US_PER_MS;

        if (failure && slot->request->status > 0 && slot->cut_us == 0)
                slot->cut_us = env_now_us(env_system());
        if (!slot_may_retry(slot, code, failure, delay_us))
                return false;

        if (slot->n_tries > 1)
                batch_report_retry(slot->batch, slot->http,
                                   !failure             ? "it answers 503 for now"
                                   : failure->error > 0 ? strerror(failure->error)
                                                        : failure->words);
        if (!failure) {
                buf_done(&slot->refusal);
                slot->refusal = slot->request->reply;
        } else {
                buf_done(&slot->request->reply);
        }
        slot->request->reply = buf_make(HTTP_REPLY_MAX_BYTES);
        slot->retry_us = env_now_us(env_system()) + delay_us;
        return true;
}

/* Fails over to the next endpoint if no byte of the request has been sent and an endpoint is left to
 * try. Each endpoint gets the full timeout. */
static bool slot_fail_over(Slot *slot, const HttpFailure *failure) {
        Http *http = slot->http;
        Diag cause = { 0 };

        if (failure->is_sent || slot->n_rotations - slot->n_first_rotations >= http->spares.n_items)
                return false;

        if (slot->n_rotations == http->n_rotations) {
                http_cause(failure, &cause);
                log_line(LOG_WARNING, "%s: %s; trying %s", http->endpoint.text, cause.message,
                         http->spares.items[0].text);
                (void)http_next_endpoint(http);
        }
        slot->n_tries = 0;
        slot->retry_us = slot->batch->life_us = env_now_us(env_system());
        return true;
}

bool http_next_endpoint(Http *http) {
        if (http->spares.n_items == 0)
                return false;
        endpoint_queue_rotate(&http->spares, &http->endpoint);
        http->n_rotations++;
        return true;
}

static void slot_keep_refusal(Slot *slot) {
        buf_done(&slot->refusal);
        slot->refusal = slot->request->reply;
        slot->request->reply = buf_make(HTTP_REPLY_MAX_BYTES);
}

/* Ends the request with the 503 that it got earlier, if any. That says more than a later failure. */
static bool slot_settle_as_refused(Slot *slot) {
        if (slot->refusal.n_bytes == 0)
                return false;
        buf_done(&slot->request->reply);
        slot->request->reply = slot->refusal;
        slot->refusal = buf_make(0);
        slot->request->status = HTTP_STATUS_UNAVAILABLE;
        slot_settle(slot, 0);
        return true;
}

/* A machine that is cut off, or was removed, answers 503 for good, and a login must not cling to it. */
static bool slot_ask_another(Slot *slot) {
        Http *http = slot->http;
        unsigned n_turns = slot->n_rotations - slot->n_first_rotations;

        if (!http_login(http) || n_turns >= http->spares.n_items || n_turns >= UNAVAILABLE_TURNS ||
            !(request_is_repeatable(slot->request) || slot->request->was_turned_away))
                return false;
        if (slot->n_rotations == http->n_rotations)
                (void)http_next_endpoint(http);
        slot_keep_refusal(slot);
        slot->n_tries = 0;
        slot->retry_us = slot->batch->life_us = env_now_us(env_system());
        return true;
}

static void slot_fail(Slot *slot, CURLcode code) {
        HttpFailure failure = slot_failure(slot, code);

        if (slot_fail_over(slot, &failure) || slot_retry(slot, code, &failure))
                return;
        if (!http_login(slot->http) || failure.is_sent || !slot_settle_as_refused(slot))
                slot_settle(slot, slot_explain(slot, &failure));
}

/* Handles the end of a transfer: retry it or settle it. */
static void slot_finish(Slot *slot, CURLcode code, bool has_retry_after) {
        HttpRequest *request = slot->request;
        Login *login = http_login(slot->http);

        request->status = easy_transfer_status(&slot->easy);
        request->was_turned_away = request->status == HTTP_STATUS_UNAVAILABLE && has_retry_after;
        /* A reply is a sign of life even if it has no body, like that to a DELETE. */
        if (request->status > 0 && request->status != HTTP_STATUS_UNAVAILABLE)
                slot->batch->life_us = env_now_us(env_system());
        log_line(LOG_DEBUG, "HTTP %s %s%s %ld", request->method, slot->http->endpoint.base_url,
                 request->path, request->status);

        if (slot->stream_result != 0) {
                slot_settle(slot, slot->stream_result);
        } else if (slot->reply_error != 0) {
                slot_settle(slot, diag_set(slot->batch->diag, slot->reply_error,
                                           "the reply of %s is too large for fleetctl's memory",
                                           slot->http->endpoint.text));
        } else if (code != CURLE_OK) {
                slot_fail(slot, code);
        } else if (request->status != HTTP_STATUS_UNAVAILABLE) {
                if (login && slot->n_rotations == slot->http->n_rotations)
                        login_note_answer(login, slot->http->endpoint.text);
                slot_settle(slot, 0);
        } else if (!slot_ask_another(slot) && !slot_retry(slot, code, NULL)) {
                slot_settle(slot, 0);
        }
}

/* Ends a request after too much silence. If the API answered 503 earlier, that reply says more than
 * a timeout does, unless it says that nothing was done and the change has been sent again since. */
static void slot_give_up(Slot *slot, uint64_t limit_us) {
        HttpFailure failure = slot_failure(slot, CURLE_OPERATION_TIMEDOUT);
        const bool is_outdated = failure.is_change && failure.is_sent &&
                                 slot->request->was_turned_away;

        easy_transfer_abort(&slot->easy);
        if (slot_fail_over(slot, &failure) || (!is_outdated && slot_settle_as_refused(slot)))
                return;

        failure.waited_ms = limit_us / US_PER_MS;
        slot_settle(slot, slot_explain(slot, &failure));
}

/* The longest silence allowed for this request. */
static uint64_t slot_limit_us(const Slot *slot) {
        uint64_t timeout_us = slot->http->timeout_us;
        uint64_t long_us = (slot->stream ? HTTP_SILENCE_S : HTTP_CHANGE_S) * (uint64_t)US_PER_S;
        bool is_long = slot->stream
                               ? easy_transfer_status(&slot->easy) == HTTP_STATUS_OK ||
                                         slot->request->is_slow
                               : !request_is_repeatable(slot->request) || slot->request->is_slow;

        return is_long && long_us > timeout_us ? long_us : timeout_us;
}

static int slot_check_timers(Slot *slot) {
        uint64_t silence_us = batch_silence_us(slot->batch), limit_us;

        if (slot->retry_us > 0)
                return env_now_us(env_system()) < slot->retry_us ? 0 : slot_send(slot);

        limit_us = slot_limit_us(slot);
        if (silence_us > limit_us) {
                slot_give_up(slot, limit_us);
        } else if (silence_us > slot->http->timeout_us && !slot->stream &&
                   !slot->batch->has_reported) {
                slot->batch->has_reported = true;
                (void)fprintf(
                        stderr,
                        "fleet at %s has the request and does not answer yet; waiting for at most %d s\n",
                        slot->http->endpoint.text, HTTP_CHANGE_S);
        }
        return 0;
}

/* Cancels the requests of a batch that are still in progress, and frees their slots. */
static void http_abandon(Http *http, const Batch *batch) {
        for (size_t i = 0; i < ELEMENTSOF(http->slots); i++) {
                Slot *slot = &http->slots[i];

                if (slot->batch != batch || !slot->request)
                        continue;
                if (slot->retry_us == 0)
                        easy_transfer_abort(&slot->easy);
                buf_done(&slot->refusal);
                slot->request = NULL;
        }
}

static Slot *http_free_slot(Http *http) {
        for (size_t i = 0; i < ELEMENTSOF(http->slots); i++) {
                http->slots[i].http = http;
                if (!http->slots[i].request)
                        return &http->slots[i];
        }
        return NULL;
}

/* Runs the transfers once, then handles those that ended and the slots that are due. */
static int http_turn(Http *http, Diag *diag) {
        EasyTransfer *ended;
        int r;

        login_refresh(http->options);
        r = multi_turn(&http->multi);
        if (r == 0 && http->relay)
                r = http->relay->serve(http->relay, &http->endpoint, diag);
        while (r == 0 && (ended = multi_take_ended(&http->multi)))
                slot_finish(ended->userdata, ended->code, ended->has_retry_after);

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(http->slots); i++)
                if (http->slots[i].request)
                        r = slot_check_timers(&http->slots[i]);
        return r;
}

static int http_run_batch(Http *http, HttpRequest *requests, size_t n_requests, Batch *batch) {
        size_t n_started = 0;
        Slot *slot;
        int r;

        while (batch->result == 0 && (n_started < n_requests || batch->n_open > 0)) {
                while (n_started < n_requests && (slot = http_free_slot(http))) {
                        r = slot_start(slot, &requests[n_started], NULL, batch);
                        if (r < 0)
                                return r;
                        n_started++;
                }

                r = http_turn(http, batch->diag);
                if (r == 0 && requests->meanwhile) {
                        r = TAKE(requests->meanwhile)(requests);
                        batch->life_us = env_now_us(env_system());
                }
                if (r < 0)
                        return r;
                if (batch->result == 0 && batch->n_open > 0)
                        multi_wait(&http->multi, HTTP_TICK_MS);
        }
        return batch->result;
}

int http_run(Http *http, HttpRequest *requests, size_t n_requests, Diag *diag) {
        Batch batch = { .life_us = env_now_us(env_system()), .diag = diag };
        int r;

        assert(n_requests <= 1 || !requests->meanwhile);

        r = http_run_batch(http, requests, n_requests, &batch);
        http_abandon(http, &batch);
        return r;
}

int http_stream(Http *http, HttpRequest *request, HttpStream *stream, Diag *diag) {
        Batch batch = { .life_us = env_now_us(env_system()), .diag = diag };
        Slot *slot;
        int r;

        assert(http);
        assert(stream);

        slot = http_free_slot(http);
        if (!slot)
                return -EBUSY;

        r = slot_start(slot, request, stream, &batch);
        while (r == 0 && batch.n_open > 0) {
                r = http_turn(http, diag);
                if (r == 0 && batch.n_open > 0)
                        r = stream->on_tick(stream);
                if (r == 0 && batch.n_open > 0)
                        multi_wait(&http->multi, HTTP_TICK_MS);
        }

        http_abandon(http, &batch);
        return r != 0 ? r : batch.result;
}
