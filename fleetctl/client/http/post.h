/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Sends JSON to a server that is not fleet's: without the cluster's certificates, and through the proxy
 * that the usual environment variables name. */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* A request. All members are borrowed. */
typedef struct Post {
        const char *url;                            /* http or https */
        const StrList *headers;                     /* "NAME: VALUE" */
        const char *ca_file, *cert_file, *key_file; /* PEM; each may be NULL */
        uint64_t timeout_ms;                        /* for all tries together; above 0 */
        const Buf *body;
} Post;

/* Send the request. As OTLP/HTTP demands, it is retried after a lost connection and after status 429,
 * 502, 503 or 504: when Retry-After says, or else after growing pauses. `answer`, which must be empty,
 * gets the first 64 KiB of the last body. Returns 0 for a 2xx status, or -EIO with a message. */
[[nodiscard]] int post_json(const Post *post, Buf *answer, Diag *diag);
