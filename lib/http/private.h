/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the parts of the HTTP server share; only lib/http includes this. */

#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>

#include "lib/base/collections/foreach.h"
#include "lib/http/server.h"

typedef struct HttpConnection HttpConnection;
typedef struct HttpLookup HttpLookup;

/* The TLS relay of a connection (relay.c). */
typedef struct HttpTlsRelay {
        HttpServer *server;         /* borrowed */
        HttpConnection *connection; /* its owner; NULL once the connection has ended */
        Stream *outer;              /* owned: to the client */
        Stream *inner;              /* owned: to evhttp */
        LoopTimer deadline;         /* limits how long the relay outlives its connection */
        ListNode node;              /* in HttpServer.lingering, after the connection has ended */
} HttpTlsRelay;

/* A connection that evhttp serves. server.c explains "adopted" and "the client's turn". */
struct HttpConnection {
        HttpServer *server;              /* borrowed */
        struct bufferevent *bev;         /* we hold a reference until adoption; evhttp owns it */
        struct evhttp_connection *evcon; /* borrowed; NULL until it is adopted */
        HttpExchange *exchange;          /* owned: the request that is being handled, or NULL */
        bool is_replying;                /* a whole reply is being sent */
        bool is_half_closed; /* the client has closed its sending side and waits for the reply */
        bool is_receiving;   /* a request has begun to arrive */
        bufferevent_data_cb evhttp_write; /* evhttp's callbacks, saved while ours are set */
        bufferevent_event_cb evhttp_event;
        size_t n_output_bytes; /* bytes of replies that are still unsent */
        size_t n_input_bytes;  /* upper bound on the memory of the arriving request */
        LoopDeferred refusal;  /* replaces evhttp's own error page with ours */
        LoopTimer deadline;    /* limits the time to send a request or to read a reply */
        uint64_t since_us;     /* loop_now_us() when we began to wait for the client */
        ListNode node;         /* in HttpServer.arrivals, then in .connections */
        ListNode waiting;      /* in HttpServer.waiting, while we wait for the client */
        ListNode unnamed;      /* in HttpServer.unnamed, until the user's name is looked up */
        HttpTlsRelay *relay;   /* owned; NULL without TLS, or once the relay has ended */
        HttpPeer peer;
};

/* A request that was passed to the handler, and is not fully answered yet. */
struct HttpExchange {
        HttpConnection *connection;     /* borrowed */
        struct evhttp_request *request; /* evhttp frees it, unless it lost its connection */
        const char *query;              /* the text after '?', stored behind `path`; or NULL */
        const char *body;               /* borrowed from the request */
        size_t n_body_bytes;
        unsigned tag;
        bool hides_server;
        bool has_begun; /* a reply in pieces is under way */
        void (*closed)(HttpExchange *exchange, void *userdata);
        void *closed_userdata;
        LoopDeferred *taken; /* borrowed: see http_reply_when_taken(); or NULL */
        char path[];         /* the target up to '?' */
};

/* The server. */
struct HttpServer {
        Loop *loop;          /* borrowed */
        struct evhttp *http; /* owned */
        char *name;          /* owned: for the Server: header */
        HttpLimits limits;
        HttpHandler handler;
        void *userdata;
        List listeners;     /* HttpListener.node */
        List connections;   /* HttpConnection.node */
        List arrivals;      /* HttpConnection.node: just accepted, and not adopted yet */
        List waiting;       /* HttpConnection.waiting, longest wait first */
        List unnamed;       /* HttpConnection.unnamed: waiting for the look-up of their user */
        List lingering;     /* HttpTlsRelay.node: relays still sending after their connection */
        HttpLookup *lookup; /* owned: looks up the user of the first in `unnamed`; or NULL */
        HttpTls tls;        /* zeroed without TLS */
        unsigned n_connections;
        size_t n_output_bytes; /* bytes of unsent replies, on all connections */
        size_t n_input_bytes;  /* memory of the arriving requests, on all connections */
        bool is_accepting;
        bool is_guarding; /* the listening sockets are watched for new clients (accept.c) */
        LoopDeferred adopt;
        LoopDeferred relief; /* ends connections when the arriving requests take too much memory */
        LoopTimer retry;     /* accepts again after descriptors ran out */
        LoopTimer room;      /* set until the slowest client may be closed to make room */
};

/* Pass a request that evhttp has read to the handler. */
void http_exchange_dispatch(HttpConnection *connection, struct evhttp_request *request);

/* The connection has ended: notify the exchange's owner, once, and free the exchange. */
void http_exchange_abort(HttpExchange *exchange);

/* Notice if the client disconnects, even while nothing is read or written. */
void http_connection_watch(HttpConnection *connection);

/* Set what the connection waits for: the client to send a request, of which part may have arrived (the
 * deadline runs from its first byte); the client to read a whole reply; or our handler. */
void http_connection_await_request(HttpConnection *connection);
void http_connection_await_taking(HttpConnection *connection);
void http_connection_serve(HttpConnection *connection);

/* Count one connection less, and accept again if possible. A lingering relay counts as one. */
void http_server_release(HttpServer *server);

/* Close a connection on which we wait for the client. If a request has begun to arrive, try to send
 * `message` first, without blocking. `status` is 408 or 503. */
void http_connection_cut(HttpConnection *connection, int status, const char *message);

/* accept.c: prepare a new server; turn the listeners on or off after a change of its connections; turn
 * them off permanently. */
void http_server_begin_accepting(HttpServer *server);
void http_server_check_accepting(HttpServer *server);
void http_server_end_accepting(HttpServer *server);

/* The value of an integer socket option at level SOL_SOCKET, or -1 on error. */
[[nodiscard]] int http_socket_option(int fd, int option);

/* peer.c: start to identify the client, before anything is read; evhttp gets no byte until that is
 * done. Returns 0, or a negative errno, on which the caller must close the connection. */
[[nodiscard]] int http_connection_identify(HttpConnection *connection);
void http_connection_forget_peer(HttpConnection *connection);
/* Free a look-up of a user, and kill its child. Takes NULL; returns NULL. */
HttpLookup *http_lookup_free(HttpLookup *lookup);

/* relay.c: put TLS between the client and evhttp. Returns as http_connection_identify(). */
[[nodiscard]] int http_relay_start(HttpConnection *connection);
/* Detach the relay from its ending connection. It sends the remaining output, then frees itself. */
void http_relay_linger(HttpTlsRelay *relay);
/* Close both sides at once. Takes NULL; returns NULL. */
HttpTlsRelay *http_relay_free(HttpTlsRelay *relay);
