/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Explains failed transfers to the user: what happened, and what to do (section 2.5 of
 * tests/compatibility.md). */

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
        bool is_sent;             /* and the request was being sent */
        bool is_change;           /* the request asked for a change */
        bool is_streaming;        /* the reply had begun, and is never silent for long */
} HttpFailure;

/* Could the same request succeed a moment later, for example because fleetd is restarting? */
bool http_failure_is_transient(const HttpFailure *failure);

/* Does it concern the connection itself, rather than the server at the other end? */
bool http_failure_is_of_connection(const HttpFailure *failure);

/* Put only the cause into `diag`. */
void http_cause(const HttpFailure *failure, Diag *ret_cause);

/* Put the endpoint, the cause and a remedy into `diag`. Returns -EHOSTUNREACH if the failure may be
 * temporary, or else -EPROTO. `cluster` names the login that the endpoint is from, whose user has set
 * no flags and no files; NULL = there is none. */
int http_explain(const HttpFailure *failure, const char *cluster, Diag *diag);

/* Returns 0 if the reply may be fleet's. Otherwise its status says nothing about the cluster: then
 * returns -EHOSTUNREACH if the failure may be temporary, or else -EPROTO, with a message. */
int http_check_sender(const HttpRequest *request, const Endpoint *endpoint, Diag *diag);
