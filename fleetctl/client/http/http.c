/* SPDX-License-Identifier: Apache-2.0 */

/* Runs requests side by side, and decides when to retry, fail over and give up. libcurl carries them.
 *
 * A slot is a transfer with the request that it carries. Connections stay open between requests.
 * Requests go into free slots in order, so 1,000 of them take 32 connections and no thread. A stream
 * uses one slot and passes its bytes to its reader. The requests of one call form a batch; the reader
 * of a stream may start another batch from its callback.
 *
 * Lists and uploads may be long, so the limit is on silence, not on total time. Each batch has a timer
 * that restarts whenever the API shows a sign of life on any of its requests. Until it expires, reads
 * are retried if the API cannot be reached (the socket refuses connections while fleetd restarts) or
 * answers 503 (the store is electing a leader). A change is retried only if the first attempt certainly
 * did nothing. fleetd may have to wait for its store before it can report how a change went, so changes
 * get a longer limit, and the user is told about the wait. */

#include "fleetctl/client/http/http.h"

#include <assert.h>
#include <curl/curl.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/http/explain.h"
#include "fleetctl/client/http/tls.h"
#include "fleetctl/client/login/login.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/log.h"

enum {
        URL_MAX_BYTES = 16 * 1024,
        RETRY_FIRST_MS = 50,
        UNAVAILABLE_TURNS = 2, /* how many other endpoints of a login to try after a 503 */
};

/* The requests of one call. */
typedef struct Batch {
        size_t n_open;     /* requests in slots that have not ended yet */
        uint64_t life_us;  /* time of the API's last sign of life */
        int result;        /* the first error, or the result of a stream's callback */
        Diag *diag;        /* borrowed */
        bool has_reported; /* the user has been told about the wait */
} Batch;

typedef struct Slot {
        Http *http; /* borrowed */
        CURL *easy; /* owned; NULL until first used */
        TlsCheck tls;
        HttpRequest *request; /* borrowed; NULL while the slot is free */
        Batch *batch;         /* borrowed */
        curl_off_t n_moved;   /* bytes of bodies transferred, both ways */
        unsigned n_tries;
        unsigned n_rotations;        /* Http.n_rotations at the latest attempt */
        unsigned n_first_rotations;  /* Http.n_rotations at the first attempt */
        uint64_t cut_us;             /* when a reply first broke off; 0 = none has */
        uint64_t retry_us;           /* when to retry; 0 = the request is in progress */
        Buf refusal;                 /* body of the last 503, kept during retries */
        int stream_result;           /* what the stream's callback returned, if not 0 */
        int reply_error;             /* why the reply could not be stored, or 0 */
        char error[CURL_ERROR_SIZE]; /* libcurl's message */
} Slot;

struct Http {
        Endpoint endpoint;
        EndpointQueue spares;   /* fallbacks from fleetctl.conf or a login */
        unsigned n_rotations;   /* how often a spare has taken over */
        HttpTunnel *relay;      /* borrowed; NULL = connect directly */
        const Options *options; /* borrowed */
        uint64_t timeout_us;    /* longest silence allowed */
        Crls crls;
        CURLM *multi;               /* owned: the connections that the slots share */
        struct curl_slist *headers; /* owned */
        bool only_connects;         /* see http_connect(), which uses the first slot */
        Slot slots[HTTP_PARALLEL_MAX];
};

Http *http_free(Http *http) {
        if (!http)
                return NULL;

        for (size_t i = 0; i < ELEMENTSOF(http->slots); i++)
                curl_easy_cleanup(http->slots[i].easy);
        if (http->multi)
                (void)curl_multi_cleanup(http->multi);
        curl_slist_free_all(http->headers);
        crls_done(&http->crls);
        endpoint_done(&http->endpoint);
        endpoint_queue_done(&http->spares);
        free(http);
        return NULL;
}

void http_add_header(Http *http, const char *header) {
        http->headers = must_have(curl_slist_append(http->headers, header));
}

/* With a tunnel, only the first endpoint is used: connecting always succeeds, so nothing fails over. */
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
        return r == 0 && has_tls ? http_tls_read_crls(options, &http->crls, diag) : r;
}

int http_new(const Options *options, HttpTunnel *relay, Http **ret_http, Diag *diag) {
        _cleanup_(http_freep) Http *http = xcalloc(1, sizeof(*http));
        int r = http_take_endpoints(http, options, relay, diag);

        if (r < 0)
                return r;

        /* Use 90 % of the timeout, so that a user who sets 3 s has the error message within 3 s. */
        http->timeout_us = options->request_timeout_ms * US_PER_MS / 10 * 9;
        http->options = options;
        http->relay = relay;
        if (curl_global_init(http->endpoint.is_tls ? CURL_GLOBAL_SSL : CURL_GLOBAL_NOTHING) !=
            CURLE_OK)
                return -ENOMEM;
        http->multi = must_have(curl_multi_init());
        (void)curl_multi_setopt(http->multi, CURLMOPT_MAXCONNECTS, (long)HTTP_PARALLEL_MAX);
        if (relay)
                (void)curl_multi_setopt(http->multi, CURLMOPT_MAX_TOTAL_CONNECTIONS,
                                        (long)HTTP_RELAYED_MAX);
        /* "Expect: 100-continue" would delay large bodies by a second. */
        http_add_header(http, "Expect:");
        http_add_header(http, "Content-Type: application/json");

        *ret_http = TAKE(http);
        return 0;
}

/* Repeating a GET or a DELETE does no harm (RFC 9110, 9.2.2). */
static bool request_is_repeatable(const HttpRequest *request) {
        return streq(request->method, "GET") || streq(request->method, "DELETE");
}

/* The status of the reply to the current attempt; 0 while there is none. */
static long slot_status(const Slot *slot) {
        long status = 0;

        (void)curl_easy_getinfo(slot->easy, CURLINFO_RESPONSE_CODE, &status);
        return status;
}

static bool slot_is_stream(const Slot *slot) {
        return slot->request->on_bytes != NULL;
}

/* Body bytes count as a sign of life, unless they belong to a 503, or are sent again after one. */
static int slot_on_progress(void *userdata, curl_off_t, curl_off_t down, curl_off_t,
                            curl_off_t up) {
        Slot *slot = userdata;

        if (down + up == slot->n_moved)
                return 0;

        slot->n_moved = down + up;
        if (slot_status(slot) > 0 ? slot_status(slot) != HTTP_STATUS_UNAVAILABLE
                                  : !slot->request->was_turned_away)
                slot->batch->life_us = env_system_us();
        return 0;
}

static size_t slot_on_bytes(char *bytes, size_t size, size_t n, void *userdata) {
        Slot *slot = userdata;
        size_t n_bytes = size * n;

        if (slot_is_stream(slot) && slot_status(slot) == HTTP_STATUS_OK) {
                slot->stream_result = slot->request->on_bytes(slot->request->userdata, bytes,
                                                              n_bytes);
                return slot->stream_result == 0 ? n_bytes : 0;
        }

        slot->reply_error = buf_append(&slot->request->reply, bytes, n_bytes);
        if (slot->request->on_reply)
                slot->request->on_reply(&slot->request->reply);
        return slot->reply_error == 0 ? n_bytes : 0;
}

/* Results are ignored: every libcurl that this compiles with has these options, and lack of memory
 * shows up in the transfer. */
static void slot_set_options(Slot *slot, const char *url) {
        const HttpRequest *request = slot->request;
        Http *http = slot->http;
        CURL *easy = slot->easy;

        (void)curl_easy_setopt(easy, CURLOPT_URL, url);
        (void)curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
        /* Ignore proxies from the environment: whoever sees this traffic can run anything on
         * every machine. */
        (void)curl_easy_setopt(easy, CURLOPT_PROXY, "");
        (void)curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
        (void)curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
        (void)curl_easy_setopt(easy, CURLOPT_USERAGENT, "fleetctl/" FLEET_VERSION);
        (void)curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
        (void)curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, (long)http->only_connects);
        (void)curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
        (void)curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS,
                               (long)(http->timeout_us / US_PER_MS));
        (void)curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, slot->error);
        (void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, slot_on_bytes);
        (void)curl_easy_setopt(easy, CURLOPT_WRITEDATA, slot);
        (void)curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
        (void)curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, slot_on_progress);
        (void)curl_easy_setopt(easy, CURLOPT_XFERINFODATA, slot);
        (void)curl_easy_setopt(easy, CURLOPT_PRIVATE, slot);
        (void)curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH,
                               http->relay ? http->relay->socket_path : http->endpoint.socket_path);
        slot->tls = (TlsCheck){ easy, &http->crls };
        if (http->endpoint.is_tls)
                http_tls_apply(&slot->tls, http->options);

        (void)curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method);
        if (request->body || streq(request->method, "DELETE"))
                (void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, http->headers);
        if (request->body) {
                (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, request->body);
                (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                                       (curl_off_t)request->n_body_bytes);
        }
        /* If a reused connection breaks, the request is sent again on another one, which could make a
         * change twice. A fresh connection rules that out. */
        if (request->body && !slot_is_stream(slot) && !request_is_repeatable(request))
                (void)curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, 1L);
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
        slot->error[0] = '\0';
        slot->easy = slot->easy ?: must_have(curl_easy_init());
        curl_easy_reset(slot->easy);
        slot_set_options(slot, url.data);
        return curl_multi_add_handle(http->multi, slot->easy) == CURLM_OK ? 0 : -ENOMEM;
}

static void slot_end_transfer(Slot *slot) {
        (void)curl_multi_remove_handle(slot->http->multi, slot->easy);
}

static int slot_start(Slot *slot, HttpRequest *request, Batch *batch) {
        assert(!slot->request);

        request->reply = buf_make(HTTP_REPLY_MAX_BYTES);
        slot->request = request;
        slot->batch = batch;
        slot->n_tries = 0;
        slot->n_first_rotations = slot->http->n_rotations;
        slot->cut_us = 0;
        batch->n_open++;
        return slot_send(slot);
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
        curl_off_t connect_us = 0;
        long error = 0, verify_result = 0, n_sent = 0, port = 0;

        (void)curl_easy_getinfo(slot->easy, CURLINFO_OS_ERRNO, &error);
        (void)curl_easy_getinfo(slot->easy, CURLINFO_SSL_VERIFYRESULT, &verify_result);
        (void)curl_easy_getinfo(slot->easy, CURLINFO_CONNECT_TIME_T, &connect_us);
        (void)curl_easy_getinfo(slot->easy, CURLINFO_REQUEST_SIZE, &n_sent);
        /* During the TLS handshake, only the local port shows that there is a connection. */
        (void)curl_easy_getinfo(slot->easy, CURLINFO_LOCAL_PORT, &port);

        return (HttpFailure){
                .endpoint = &slot->http->endpoint,
                .words = slot->error[0] ? slot->error : curl_easy_strerror(code),
                .code = (int)code,
                .error = (int)error,
                .verify_result = verify_result,
                .waited_ms = slot->http->timeout_us / US_PER_MS,
                .is_connected = connect_us > 0 || n_sent > 0 || port > 0,
                .is_sent = n_sent > 0,
                .is_change = !slot_is_stream(slot) && !streq(slot->request->method, "GET"),
                .is_streaming = slot_is_stream(slot) && slot_status(slot) == HTTP_STATUS_OK,
        };
}

/* The login that supplied the endpoints, or NULL. */
static Login *http_login(const Http *http) {
        Login *login = http->options->login;

        return login && http->options->endpoint == login->endpoint_list ? login : NULL;
}

/* With a relay, only the relay knows what went wrong with the connection. */
static int slot_explain(const Slot *slot, const HttpFailure *failure) {
        const Login *login = http_login(slot->http);
        HttpTunnel *relay = slot->http->relay;
        Diag cause = { 0 };

        if (!relay || !http_failure_is_of_connection(failure))
                return http_explain(failure, login && !relay ? login->name : NULL,
                                    slot->batch->diag);
        http_cause(failure, &cause);
        return relay->explain(relay, &slot->http->endpoint, cause.message, slot->batch->diag);
}

static uint64_t batch_silence_us(const Batch *batch) {
        return env_system_us() - batch->life_us;
}

/* On a terminal, reports once that requests are being retried. */
static void batch_report_retry(Batch *batch, const Http *http, const char *why) {
        if (batch->has_reported || !isatty(STDERR_FILENO))
                return;
        batch->has_reported = true;
        (void)fprintf(stderr, "fleet at %s: %s; trying again for %g s\n", http->endpoint.text, why,
                      (double)http->timeout_us / US_PER_S);
}

static void slot_keep_refusal(Slot *slot) {
        buf_done(&slot->refusal);
        slot->refusal = slot->request->reply;
        slot->request->reply = buf_make(HTTP_REPLY_MAX_BYTES);
}

/* Is there time for another attempt, and is one allowed? `failure` describes the last attempt; it is
 * NULL if the API answered 503. */
static bool slot_may_retry(const Slot *slot, const HttpFailure *failure, uint64_t delay_us) {
        bool is_repeatable = request_is_repeatable(slot->request);

        if (slot_is_stream(slot) ||
            batch_silence_us(slot->batch) + delay_us > slot->http->timeout_us)
                return false;
        /* A reply that keeps breaking off resets the silence timer, so limit those retries here, to
         * half of the timeout. The other half is left for the last attempt. */
        if (failure && slot->request->status > 0 &&
            env_system_us() - slot->cut_us + delay_us > slot->http->timeout_us / 2)
                return false;
        if (failure) /* a relay reports its own failures */
                return !slot->http->relay && http_failure_is_transient(failure) &&
                       (is_repeatable || failure->code == CURLE_COULDNT_CONNECT);

        return is_repeatable || slot->request->was_turned_away;
}

static const char *describe_retry(const HttpFailure *failure) {
        if (!failure)
                return "it answers 503 for now";
        return failure->error > 0 ? strerror(failure->error) : failure->words;
}

static bool slot_retry(Slot *slot, const HttpFailure *failure) {
        unsigned shift = slot->n_tries < 4 ? slot->n_tries - 1 : 3;
        uint64_t delay_us = (uint64_t)(RETRY_FIRST_MS << shift) * US_PER_MS;

        if (failure && slot->request->status > 0 && slot->cut_us == 0)
                slot->cut_us = env_system_us();
        if (!slot_may_retry(slot, failure, delay_us))
                return false;

        if (slot->n_tries > 1)
                batch_report_retry(slot->batch, slot->http, describe_retry(failure));
        if (failure)
                buf_done(&slot->request->reply);
        else
                slot_keep_refusal(slot);
        slot->retry_us = env_system_us() + delay_us;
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
        slot->retry_us = slot->batch->life_us = env_system_us();
        return true;
}

bool http_next_endpoint(Http *http) {
        if (http->spares.n_items == 0)
                return false;
        endpoint_queue_rotate(&http->spares, &http->endpoint);
        http->n_rotations++;
        return true;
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

/* Tries a login's next endpoint after a 503: a cut-off or removed machine answers 503 forever. */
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
        slot->retry_us = slot->batch->life_us = env_system_us();
        return true;
}

static void slot_fail(Slot *slot, CURLcode code) {
        HttpFailure failure = slot_failure(slot, code);

        if (slot_fail_over(slot, &failure) || slot_retry(slot, &failure))
                return;
        if (!http_login(slot->http) || failure.is_sent || !slot_settle_as_refused(slot))
                slot_settle(slot, slot_explain(slot, &failure));
}

/* Handles the end of a transfer: retry it or settle it. */
static void slot_finish(Slot *slot, CURLcode code) {
        HttpRequest *request = slot->request;
        Login *login = http_login(slot->http);
        curl_off_t retry_after_s = 0;

        /* The connection lasts only while the transfer is not ended. */
        if (slot->http->only_connects && code == CURLE_OK) {
                slot_settle(slot, 0);
                return;
        }
        (void)curl_easy_getinfo(slot->easy, CURLINFO_RETRY_AFTER, &retry_after_s);
        slot_end_transfer(slot);
        request->status = slot_status(slot);
        request->was_turned_away = request->status == HTTP_STATUS_UNAVAILABLE && retry_after_s > 0;
        /* A reply is a sign of life even if it has no body, like that to a DELETE. */
        if (request->status > 0 && request->status != HTTP_STATUS_UNAVAILABLE)
                slot->batch->life_us = env_system_us();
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
        } else if (!slot_ask_another(slot) && !slot_retry(slot, NULL)) {
                slot_settle(slot, 0);
        }
}

/* Ends a request after too much silence. An earlier 503 is reported in place of the timeout, unless
 * that 503 said that nothing was done and the change has been sent again since. */
static void slot_give_up(Slot *slot, uint64_t limit_us) {
        HttpFailure failure = slot_failure(slot, CURLE_OPERATION_TIMEDOUT);
        const bool is_outdated = failure.is_change && failure.is_sent &&
                                 slot->request->was_turned_away;
        int r;

        slot_end_transfer(slot);
        if (slot_fail_over(slot, &failure) || (!is_outdated && slot_settle_as_refused(slot)))
                return;

        failure.waited_ms = limit_us / US_PER_MS;
        r = slot_explain(slot, &failure);
        slot_settle(slot,
                    r == -EHOSTUNREACH && failure.is_sent && !failure.is_streaming ? -ETIME : r);
}

/* The longest silence allowed for this request. */
static uint64_t slot_limit_us(const Slot *slot) {
        uint64_t timeout_us = slot->http->timeout_us;
        uint64_t long_us = (slot_is_stream(slot) ? HTTP_SILENCE_S : HTTP_CHANGE_S) *
                           (uint64_t)US_PER_S;
        bool is_long = slot_is_stream(slot)
                               ? slot_status(slot) == HTTP_STATUS_OK || slot->request->is_slow
                               : !request_is_repeatable(slot->request) || slot->request->is_slow;

        return is_long && long_us > timeout_us ? long_us : timeout_us;
}

static int slot_check_timers(Slot *slot) {
        uint64_t silence_us = batch_silence_us(slot->batch), limit_us;

        if (slot->retry_us > 0)
                return env_system_us() < slot->retry_us ? 0 : slot_send(slot);

        limit_us = slot_limit_us(slot);
        if (silence_us > limit_us) {
                slot_give_up(slot, limit_us);
        } else if (silence_us > slot->http->timeout_us && !slot_is_stream(slot) &&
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
        FOREACH_IN_ARRAY (Slot, slot, http->slots, ELEMENTSOF(http->slots)) {
                if (slot->batch != batch || !slot->request)
                        continue;
                if (slot->retry_us == 0)
                        slot_end_transfer(slot);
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
        const CURLMsg *message;
        int n, r;

        login_refresh(http->options);
        r = curl_multi_perform(http->multi, &n) == CURLM_OK ? 0 : -ENOMEM;
        if (r == 0 && http->relay)
                r = http->relay->serve(http->relay, &http->endpoint, diag);
        while (r == 0 && (message = curl_multi_info_read(http->multi, &n))) {
                Slot *slot = NULL;

                (void)curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&slot);
                if (message->msg == CURLMSG_DONE)
                        slot_finish(slot, message->data.result);
        }

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(http->slots); i++)
                if (http->slots[i].request)
                        r = slot_check_timers(&http->slots[i]);
        return r;
}

int http_run(Http *http, HttpRequest *requests, size_t n_requests, Diag *diag) {
        Batch batch = { .life_us = env_system_us(), .diag = diag };
        size_t n_started = 0;
        Slot *slot;
        int r = 0;

        assert(n_requests <= 1 || (!requests->meanwhile && !requests->on_bytes));

        if (!http_free_slot(http))
                return -EBUSY;
        while (r == 0 && batch.result == 0 && (n_started < n_requests || batch.n_open > 0)) {
                while (r == 0 && n_started < n_requests && (slot = http_free_slot(http)))
                        r = slot_start(slot, &requests[n_started++], &batch);
                if (r == 0)
                        r = http_turn(http, diag);
                if (r == 0 && requests->meanwhile) {
                        r = TAKE(requests->meanwhile)(requests);
                        batch.life_us = env_system_us();
                }
                if (r == 0 && requests->on_tick && batch.n_open > 0)
                        r = requests->on_tick(requests->userdata);
                if (r == 0 && batch.result == 0 && batch.n_open > 0)
                        (void)curl_multi_poll(http->multi, NULL, 0, HTTP_TICK_MS, NULL);
        }
        http_abandon(http, &batch);
        return r ?: batch.result;
}

int http_connect(Http *http, Diag *diag) {
        HttpRequest request = { .method = "GET", .path = "/" };
        curl_socket_t fd = CURL_SOCKET_BAD;
        int r;

        http->only_connects = true;
        r = http_run(http, &request, 1, diag);
        if (r < 0)
                return r;
        (void)curl_easy_getinfo(http->slots->easy, CURLINFO_ACTIVESOCKET, &fd);
        return fd == CURL_SOCKET_BAD ? -ENOTCONN : fd;
}

int http_send(Http *http, const void *bytes, size_t n_bytes) {
        size_t n = 0;
        const CURLcode code = curl_easy_send(http->slots->easy, bytes, n_bytes, &n);

        return code == CURLE_OK || code == CURLE_AGAIN ? (int)n : -ECONNRESET;
}

int http_receive(Http *http, void *bytes, size_t max_bytes) {
        size_t n = 0;
        const CURLcode code = curl_easy_recv(http->slots->easy, bytes, max_bytes, &n);

        return n > 0 || code == CURLE_AGAIN ? (int)n : -ECONNRESET;
}
