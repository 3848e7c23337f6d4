/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/http/curl.h"

#include <errno.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/env.h"

int multi_open(Multi *multi) {
        if (curl_global_init(multi->endpoint->is_tls ? CURL_GLOBAL_SSL : CURL_GLOBAL_NOTHING) !=
            CURLE_OK)
                return -ENOMEM;
        multi->handle = curl_multi_init();
        if (!multi->handle)
                return -ENOMEM;
        (void)curl_multi_setopt(multi->handle, CURLMOPT_MAXCONNECTS, (long)HTTP_PARALLEL_MAX);
        if (multi->relay_path)
                (void)curl_multi_setopt(multi->handle, CURLMOPT_MAX_TOTAL_CONNECTIONS,
                                        (long)HTTP_RELAYED_MAX);
        /* "Expect: 100-continue" would delay large bodies by a second. */
        multi_add_header(multi, "Expect:");
        return 0;
}

void multi_done(Multi *multi) {
        if (multi->handle) {
                (void)curl_multi_cleanup(TAKE(multi->handle));
                curl_slist_free_all(TAKE(multi->headers));
        }
        crls_done(&multi->crls);
}

void multi_add_header(Multi *multi, const char *header) {
        multi->headers = must_have(curl_slist_append(multi->headers, header));
}

int multi_turn(Multi *multi) {
        int n_running;

        return curl_multi_perform(multi->handle, &n_running) == CURLM_OK ? 0 : -ENOMEM;
}

EasyTransfer *multi_take_ended(Multi *multi) {
        EasyTransfer *transfer = NULL;
        curl_off_t retry_after_s = 0;
        CURLMsg *message;
        int n_left;

        do
                message = curl_multi_info_read(multi->handle, &n_left);
        while (message && message->msg != CURLMSG_DONE);
        if (!message)
                return NULL;

        (void)curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&transfer);
        (void)curl_easy_getinfo(transfer->handle, CURLINFO_RETRY_AFTER, &retry_after_s);
        transfer->code = message->data.result;
        transfer->has_retry_after = retry_after_s > 0;
        easy_transfer_abort(transfer);
        return transfer;
}

void multi_wait(Multi *multi, int timeout_ms) {
        (void)curl_multi_poll(multi->handle, NULL, 0, timeout_ms, NULL);
}

static int on_progress(void *userdata, curl_off_t down_total, curl_off_t down, curl_off_t up_total,
                       curl_off_t up) {
        EasyTransfer *transfer = userdata;

        (void)down_total;
        (void)up_total;
        transfer->on_progress((size_t)(down + up), transfer->userdata);
        return 0;
}

/* Results are ignored: every libcurl that this compiles with has these options, and lack of memory
 * shows up in the transfer. */
static void set_basics(EasyTransfer *transfer, const char *url) {
        Multi *multi = transfer->multi;
        const Endpoint *endpoint = multi->endpoint;
        CURL *easy = transfer->handle;

        (void)curl_easy_setopt(easy, CURLOPT_URL, url);
        (void)curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
        /* Ignore proxies from the environment: whoever sees this traffic can run anything on
         * every machine. */
        (void)curl_easy_setopt(easy, CURLOPT_PROXY, "");
        (void)curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
        (void)curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
        (void)curl_easy_setopt(easy, CURLOPT_USERAGENT, "fleetctl/" FLEET_VERSION);
        (void)curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
        (void)curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
        (void)curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS,
                               (long)(multi->connect_timeout_us / US_PER_MS));
        (void)curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, transfer->error);
        (void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, transfer->on_bytes);
        (void)curl_easy_setopt(easy, CURLOPT_WRITEDATA, transfer->userdata);
        (void)curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
        (void)curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, on_progress);
        (void)curl_easy_setopt(easy, CURLOPT_XFERINFODATA, transfer);
        (void)curl_easy_setopt(easy, CURLOPT_PRIVATE, transfer);
        if (multi->relay_path)
                (void)curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, multi->relay_path);
        else if (endpoint->socket_path)
                (void)curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, endpoint->socket_path);
        transfer->tls = (TlsCheck){ easy, &multi->crls };
        if (endpoint->is_tls)
                http_tls_apply(&transfer->tls, multi->options);
}

int easy_transfer_begin(EasyTransfer *transfer, const HttpRequest *request, const char *url,
                        bool has_headers, bool may_repeat) {
        CURL *easy;

        if (transfer->handle)
                curl_easy_reset(transfer->handle);
        else
                transfer->handle = curl_easy_init();
        easy = transfer->handle;
        if (!easy)
                return -ENOMEM;

        transfer->error[0] = '\0';
        set_basics(transfer, url);
        (void)curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method);
        if (has_headers)
                (void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer->multi->headers);
        if (request->body) {
                (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, request->body);
                (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                                       (curl_off_t)request->n_body_bytes);
        }
        if (!may_repeat)
                (void)curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, 1L);
        return curl_multi_add_handle(transfer->multi->handle, easy) == CURLM_OK ? 0 : -ENOMEM;
}

long easy_transfer_status(const EasyTransfer *transfer) {
        long status = 0;

        (void)curl_easy_getinfo(transfer->handle, CURLINFO_RESPONSE_CODE, &status);
        return status;
}

HttpFailure easy_transfer_failure(const EasyTransfer *transfer, CURLcode code) {
        curl_off_t connect_us = 0;
        long error = 0, verify_result = 0, n_sent = 0, port = 0;

        (void)curl_easy_getinfo(transfer->handle, CURLINFO_OS_ERRNO, &error);
        (void)curl_easy_getinfo(transfer->handle, CURLINFO_SSL_VERIFYRESULT, &verify_result);
        (void)curl_easy_getinfo(transfer->handle, CURLINFO_CONNECT_TIME_T, &connect_us);
        (void)curl_easy_getinfo(transfer->handle, CURLINFO_REQUEST_SIZE, &n_sent);
        /* Until the TLS handshake is done, only the local port shows that the connection is
         * established. */
        (void)curl_easy_getinfo(transfer->handle, CURLINFO_LOCAL_PORT, &port);

        return (HttpFailure){
                .words = transfer->error[0] ? transfer->error : curl_easy_strerror(code),
                .error = (int)error,
                .verify_result = verify_result,
                .is_connected = connect_us > 0 || n_sent > 0 || port > 0,
                .is_sent = n_sent > 0,
        };
}

void easy_transfer_abort(EasyTransfer *transfer) {
        (void)curl_multi_remove_handle(transfer->multi->handle, transfer->handle);
}

void easy_transfer_done(EasyTransfer *transfer) {
        if (transfer->handle)
                curl_easy_cleanup(TAKE(transfer->handle));
}
