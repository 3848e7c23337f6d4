/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/http/post.h"

#include <curl/curl.h>
#include <poll.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/http/tls.h"
#include "lib/base/env.h"

enum { ANSWER_MAX_BYTES = 64 * 1024, FIRST_PAUSE_MS = 250, PAUSE_MAX_MS = 5000 };

static size_t keep(const char *bytes, size_t size, size_t n, void *userdata) {
        Buf *answer = userdata;

        must(buf_append(answer, bytes, MIN(size * n, ANSWER_MAX_BYTES - answer->n_bytes)));
        return size * n;
}

static void prepare(CURL *easy, const Post *post, const struct curl_slist *headers, Buf *answer) {
        (void)curl_easy_setopt(easy, CURLOPT_URL, post->url);
        (void)curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
        (void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
        (void)curl_easy_setopt(easy, CURLOPT_USERAGENT, "fleetctl/" FLEET_VERSION);
        (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)post->body->n_bytes);
        (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, post->body->data);
        (void)curl_easy_setopt(easy, CURLOPT_SSLCERT, post->cert_file);
        (void)curl_easy_setopt(easy, CURLOPT_SSLKEY, post->key_file);
        if (post->ca_file)
                (void)curl_easy_setopt(easy, CURLOPT_CAINFO, post->ca_file);
        else
                http_tls_trust_system(easy);
        (void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, keep);
        (void)curl_easy_setopt(easy, CURLOPT_WRITEDATA, answer);
}

/* Returns as post_json(), or -EAGAIN if the request may be repeated. */
static int perform(CURL *easy, uint64_t timeout_ms, Diag *diag) {
        char error[CURL_ERROR_SIZE] = "";
        long status = 0;
        CURLcode code;
        bool may_pass;

        (void)curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
        (void)curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error);
        code = curl_easy_perform(easy);
        (void)curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, NULL);
        may_pass = code == CURLE_COULDNT_CONNECT || code == CURLE_GOT_NOTHING ||
                   code == CURLE_SEND_ERROR || code == CURLE_RECV_ERROR;
        if (code != CURLE_OK)
                return diag_set(diag, may_pass ? -EAGAIN : -EIO, "%s",
                                *error ? error : curl_easy_strerror(code));

        (void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
        if (status / 100 == 2)
                return 0;
        may_pass = status == 429 || (status >= 502 && status <= 504);
        return diag_set(diag, may_pass ? -EAGAIN : -EIO, "it answers with status %ld", status);
}

static int repeat(CURL *easy, uint64_t timeout_ms, Buf *answer, Diag *diag) {
        const uint64_t end_ms = env_system_us() / US_PER_MS + timeout_ms;

        for (uint64_t step_ms = FIRST_PAUSE_MS;; step_ms = MIN(2 * step_ms, PAUSE_MAX_MS)) {
                const int r = perform(easy, timeout_ms, diag);
                uint64_t pause_ms, again_ms;
                curl_off_t after_s = 0;
                uint16_t jitter;

                if (r != -EAGAIN)
                        return r;
                env_random_bytes(env_system(), &jitter, sizeof(jitter));
                (void)curl_easy_getinfo(easy, CURLINFO_RETRY_AFTER, &after_s);
                pause_ms = after_s > 0 ? (uint64_t)MIN(after_s, INT32_MAX / 1000) * 1000
                                       : step_ms + jitter % (step_ms / 2);
                again_ms = env_system_us() / US_PER_MS + pause_ms;
                if (again_ms >= end_ms)
                        return -EIO;
                (void)poll(NULL, 0, (int)pause_ms);
                timeout_ms = end_ms - again_ms;
                buf_clear(answer);
        }
}

int post_json(const Post *post, Buf *answer, Diag *diag) {
        struct curl_slist *headers = must_have(
                curl_slist_append(NULL, "Content-Type: application/json"));
        CURL *easy = must_have(curl_easy_init());
        int r;

        for (size_t i = 0; i < post->headers->n_items; i++)
                headers = must_have(curl_slist_append(headers, post->headers->items[i]));
        prepare(easy, post, headers, answer);
        r = repeat(easy, post->timeout_ms, answer, diag);
        curl_easy_cleanup(easy);
        curl_slist_free_all(headers);
        return r;
}
