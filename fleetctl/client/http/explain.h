/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells the user why a transfer failed, and what to do (section 2.5 of tests/compatibility.md). */

#include <stdint.h>

#include "fleetctl/client/http/endpoint.h"
#include "fleetctl/client/http/http.h"
#include "lib/base/diag.h"

/* What libcurl and the connection report about a failed transfer. */
typedef struct HttpFailure {
        const Endpoint *endpoint; /* borrowed */
        const char *words;        /* libcurl's own message; borrowed, never NULL */
        int code;                 /* CURLcode */
        int error;                /* errno of the connection, or 0 */
        long verify_result;       /* why the TLS library rejected the certificate; 0 = it did not */
        uint64_t waited_ms;       /* length of the silence, for CURLE_OPERATION_TIMEDOUT */
        bool is_connected;        /* the connection was established */
        bool is_sent;             /* sending of the request had begun */
        bool is_change;           /* the request asked for a change */
        bool is_streaming;        /* the reply is a stream, and had begun */
} HttpFailure;

/* Could the same request succeed a moment later, for example because fleetd is restarting? */
bool http_failure_is_transient(const HttpFailure *failure);

/* Is it a failure to connect, a timeout or a broken connection, rather than a TLS or protocol error? */
bool http_failure_is_of_connection(const HttpFailure *failure);

/* Put the cause into `ret_cause`, without the endpoint or a remedy. */
void http_cause(const HttpFailure *failure, Diag *ret_cause);

/* Put the endpoint, the cause and a remedy into `diag`. Returns -EHOSTUNREACH if the failure may be
 * temporary, or else -EPROTO. `cluster` is the name of the login that supplied the endpoint, or NULL;
 * with a login, the remedy does not mention flags or files. */
[[nodiscard]] int http_explain(const HttpFailure *failure, const char *cluster, Diag *diag);

/* Returns 0 if the reply may come from fleet. If it comes from a proxy or another server, returns
 * -EHOSTUNREACH if the failure may be temporary, or else -EPROTO, with a message. */
[[nodiscard]] int http_check_sender(const HttpRequest *request, const Endpoint *endpoint,
                                    Diag *diag);
