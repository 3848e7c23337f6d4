/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* HTTP without sockets: passes requests to a daemon's API, and its answers back, in memory.
 * Programs that link this in place of lib/http (lib/http/server.h) need no network. */

#include "api/api.h"
#include "lib/base/collections/list.h"

/* Receives the outcome of a request: status and body, or status 0 if the connection broke before an
 * answer. Runs once, and may send the next request. */
typedef void (*ExchangeDone)(int status, const Buf *body, void *userdata);

/* The connections to one daemon. Set `api` and `loop`, and zero the rest. */
typedef struct ExchangeServer {
        Api *api;   /* borrowed */
        Loop *loop; /* borrowed: the daemon's */
        List open;  /* unanswered requests */
} ExchangeServer;

/* Send a request; its arguments are copied. */
void exchange_send(ExchangeServer *server, const char *method, const char *path, const char *body,
                   ExchangeDone done, void *userdata);

/* A client that also sees a reply's pieces, and may go away. Embed it, and set the callbacks, which
 * must not call the functions below. */
typedef struct ExchangeClient ExchangeClient;
struct ExchangeClient {
        /* Part of the reply, or all of it; first with no bytes if it comes in pieces. */
        void (*on_bytes)(ExchangeClient *client, int status, const char *bytes, size_t n_bytes);
        /* The reply is complete, or the connection broke. */
        void (*on_end)(ExchangeClient *client, bool is_complete);
        bool has_retry_after;   /* the reply has that header */
        HttpExchange *exchange; /* NULL unless a request is open */
};

/* Send a request; `target` is percent-encoded, and may have a query. The arguments are copied. */
void exchange_open(ExchangeServer *server, ExchangeClient *client, const char *method,
                   const char *target, const char *body);

/* Close the client's connection, if it has one. No callback runs. */
void exchange_hang_up(ExchangeClient *client);

/* Break every connection, as a daemon that ends does before it closes its API. */
void exchange_break_all(ExchangeServer *server);
