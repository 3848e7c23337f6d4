/* SPDX-License-Identifier: Apache-2.0 */

/* The headers that the page's server checks, a line each: Host, Origin and the token. A host that it
 * accepts must be the loopback interface for libcurl's parser of URLs, too. */

#include <curl/curl.h>

#include "fleetctl/ui/site.h"
#include "lib/base/buf.h"
#include "tests/fuzz/fuzz.h"

static void check_origin(const char *host, const char *origin) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 2);
        CURLU *url = curl_url();
        char *name = NULL;

        fuzz_require(url && buf_printf(&text, "http://%s", host) == 0, "there is memory");
        fuzz_require(!origin || streq(origin, text.data), "the origin is our own");
        if (curl_url_set(url, CURLUPART_URL, text.data, 0) == CURLUE_OK &&
            curl_url_get(url, CURLUPART_HOST, &name, 0) == CURLUE_OK)
                fuzz_require(streq(name, "127.0.0.1") || streq(name, "localhost"),
                             "the host is our own");
        curl_free(name);
        curl_url_cleanup(url);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        char *rest = text;
        const char *host = strsep(&rest, "\n"), *origin = strsep(&rest, "\n");

        if (gate_is_own_origin(host, origin))
                check_origin(host, origin);
        return 0;
}
