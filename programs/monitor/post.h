/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What fleet-monitor and fleet-post agree on. */

#include "lib/base/macro.h"
#include "lib/base/system/file.h"

/* The limits of a request. */
enum { POST_TIMEOUT_MS = 10000, POST_MAX_BYTES = 1024 * 1024, POST_URL_MAX_BYTES = 8192 };

/* Read a URL from a file, without the white space around it. The caller frees it. Returns 0, -EINVAL if
 * it is not one URL of HTTP or HTTPS, or as file_read(). */
[[nodiscard]] static inline int post_read_url(const char *path, char **ret_url) {
        _cleanup_(freep) char *text = NULL;
        const int r = file_read(path, POST_URL_MAX_BYTES, &text, NULL);
        const char *url;

        if (r < 0)
                return r;
        url = text_trim(text);
        if ((!begins_with(url, "https://") && !begins_with(url, "http://")) ||
            strpbrk(url, " \t\r\n"))
                return -EINVAL;
        *ret_url = strdup(url);
        return *ret_url ? 0 : -ENOMEM;
}
