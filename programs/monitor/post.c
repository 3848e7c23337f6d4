/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-post FILE: makes one POST to the URL in the file. Standard input has the header lines, an empty
 * line and the body. Exits with 0 for a status 2xx. It prints neither the URL nor the answer, which may
 * repeat the URL, and follows no redirection. */

#include "programs/monitor/post.h"

#include <curl/curl.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/trust.h"

static size_t discard(const char *, size_t size, size_t n, void *) {
        return size * n;
}

static CURLcode perform(CURL *easy, const char *url, char *request, long *ret_status) {
        struct curl_slist *headers = NULL;
        const char *bundle = NULL;
        CURLcode code;

        for (const char *line; (line = strsep(&request, "\n")) && *line;)
                headers = curl_slist_append(headers, line) ?: headers;
        (void)curl_easy_getinfo(easy, CURLINFO_CAINFO, &bundle);
        bundle = trust_find_bundle(bundle);
        if (bundle)
                (void)curl_easy_setopt(easy, CURLOPT_CAINFO, bundle);
        (void)curl_easy_setopt(easy, CURLOPT_URL, url);
        (void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
        (void)curl_easy_setopt(easy, CURLOPT_USERAGENT, "fleet-monitor/" FLEET_VERSION);
        (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, request ?: "");
        (void)curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)POST_TIMEOUT_MS);
        (void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, discard);
        code = curl_easy_perform(easy);
        (void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, ret_status);
        curl_slist_free_all(headers);
        return code;
}

int main(int argc, char *argv[]) {
        _cleanup_(freep) char *url = NULL, *request = NULL;
        long status = 0;
        CURLcode code;
        CURL *easy;

        if (argc != 2 || post_read_url(argv[1], &url) < 0 ||
            file_read_fd(STDIN_FILENO, POST_MAX_BYTES, &request, NULL) < 0) {
                (void)fprintf(stderr, "usage: %s FILE-WITH-URL <REQUEST\n", argv[0]);
                return EXIT_FAILURE;
        }
        easy = curl_easy_init();
        code = easy ? perform(easy, url, request, &status) : CURLE_FAILED_INIT;
        curl_easy_cleanup(easy);
        if (code != CURLE_OK)
                (void)fprintf(stderr, "Cannot post to the URL of %s: %s\n", basename(argv[1]),
                              curl_easy_strerror(code));
        else if (status / 100 != 2)
                (void)fprintf(stderr, "The URL of %s answers with status %ld\n", basename(argv[1]),
                              status);
        return code == CURLE_OK && status / 100 == 2 ? EXIT_SUCCESS : EXIT_FAILURE;
}
