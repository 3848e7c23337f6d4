/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Parses the address of the API (sections 2.1 and 2.5 of tests/compatibility.md). */

#include "lib/base/buf.h"
#include "lib/base/diag.h"

/* An endpoint. Strings are owned; a zeroed Endpoint is empty. */
typedef struct Endpoint {
        char *text;        /* as the user gave it, for messages */
        char *socket_path; /* absolute path of a unix socket; NULL for TCP */
        char *base_url;    /* "http://host:port", without a final slash; paths are appended to it */
        bool is_tls;       /* does it use https://? */
} Endpoint;

/* Free the members and zero them. */
void endpoint_done(Endpoint *endpoint);

/* Parse unix:///PATH (or file:///PATH, its old name), http://HOST[:PORT] or https://HOST[:PORT]. In
 * a comma-separated list only the first endpoint counts; a warning is logged about the rest.
 * Returns 0, or -EINVAL with a message. */
[[nodiscard]] int endpoint_parse(const char *text, Endpoint *ret_endpoint, Diag *diag);

/* Append HOST:PORT of a TCP endpoint. The port defaults to that of the scheme. Errors as
 * buf_append(). */
[[nodiscard]] int endpoint_append_target(const Endpoint *endpoint, Buf *out);

/* Fallback endpoints; a zeroed queue is empty. */
typedef struct EndpointQueue {
        Endpoint *items; /* owned */
        size_t n_items;
} EndpointQueue;

/* Parse a list, separated by commas or blanks, into `first` and `others`. Returns as endpoint_parse();
 * the caller frees both, even after an error. */
[[nodiscard]] int endpoint_parse_list(const char *text, Endpoint *first, EndpointQueue *others,
                                      Diag *diag);

/* Put `current` at the end of the queue, which must not be empty, and replace it with the head. */
void endpoint_queue_rotate(EndpointQueue *queue, Endpoint *current);

/* Free the members and zero them. */
void endpoint_queue_done(EndpointQueue *queue);
