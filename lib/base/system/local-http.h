/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Requests to the API of this machine's fleetd, for its helper programs. All calls block. They use
 * HTTP/1.0, so a reply has no chunks, and ends with its connection. */

#include <stdint.h>

#include "lib/base/buf.h"

/* A request. Its strings are borrowed. */
typedef struct LocalRequest {
        const char *method;
        const char *path;    /* below /fleet/v1/ */
        uint64_t timeout_us; /* of each read and write */
        const char *json;    /* the body, or NULL */
        const char *socket;  /* NULL = that of fleet.socket */
} LocalRequest;

/* Send the request. Returns the connection, which the caller closes, or a negative errno. */
[[nodiscard]] int local_http_send(const LocalRequest *request);

/* Read the reply into `body`, which is cleared first, and whose limit includes the head. With NULL,
 * read only the status. Returns that, or a negative errno: -ETIMEDOUT, -ENOBUFS, or -ECONNRESET if
 * there is no reply. */
[[nodiscard]] int local_http_receive(int fd, Buf *body);

/* Both of the above. */
[[nodiscard]] int local_http_call(const LocalRequest *request, Buf *body);
