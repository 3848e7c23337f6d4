/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the status of an HTTP/1 reply (RFC 9112, section 4), and where it redirects to. Pure. */

#include <stddef.h>

/* The final status line. */
typedef struct ReplyStatus {
        unsigned code;    /* 101, or from 200 to 999 */
        const char *text; /* borrowed: the code and the phrase, which may be any bytes but LF */
        size_t n_bytes;   /* of `text` */
} ReplyStatus;

/* Parse the start of a reply, skipping interim (1xx) replies. Returns 0, -EAGAIN if more bytes are
 * needed, or -EBADMSG if it is not HTTP. */
[[nodiscard]] int reply_parse(const char *bytes, size_t n_bytes, ReplyStatus *ret_status);

/* Does a reply redirect to `path` under some host name? `headers` begin within its final status line.
 * Returns 1 and writes that name, with at most `n_host_bytes`; 0 if not; or -EAGAIN if more bytes are
 * needed. */
[[nodiscard]] int reply_find_host(const char *headers, const char *end, const char *path,
                                  char *ret_host, size_t n_host_bytes);
