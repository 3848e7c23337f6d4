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
        HttpConnection *connection; /* its owner; NULL while it lingers */
        Stream *outer;              /* owned: to the client */
        Stream *inner;              /* owned: to evhttp */
        LoopTimer deadline;         /* ends the lingering */
        ListNode node;              /* in the server's list while it lingers */
} HttpTlsRelay;

/* A connection that evhttp serves. */
struct HttpConnection {
        HttpServer *server;      /* borrowed */
        struct bufferevent *bev; /* our reference until the connection is adopted, then evhttp's */
        struct evhttp_connection *evcon; /* borrowed; NULL until it is adopted */
        HttpExchange *exchange;          /* owned: the request that the handler has, or NULL */
        bool is_replying;                /* a whole reply is being sent */
        bool is_half_closed; /* the client has closed its sending side and waits for the reply */
        bool is_receiving;   /* a request has begun to arrive */
        bufferevent_data_cb evhttp_write; /* evhttp's own callbacks while ours replace them */
        bufferevent_event_cb evhttp_event;
        size_t n_output_bytes; /* of replies that the client has not taken yet */
        size_t n_input_bytes;  /* memory of the arriving request, at most */
        LoopDeferred refusal;  /* replaces evhttp's own error page with ours */
        LoopTimer deadline;    /* for the request to arrive, or for the reply to be taken */
        uint64_t since_us;     /* loop_now_us() when the client's turn began */
        ListNode node;         /* in the server's list */
        ListNode waiting;      /* in the server's list while it is the client's turn */
        ListNode unnamed;      /* in the server's list until its user was looked up */
        HttpTlsRelay *relay;   /* owned; NULL without TLS, or once that has ended */
        HttpPeer peer;
};

/* A request that the handler has. */
struct HttpExchange {
        HttpConnection *connection;     /* borrowed */
        struct evhttp_request *request; /* evhttp's; ours to free once it has no connection */
        const char *query;              /* behind `path`, or NULL */
        const char *body;               /* borrowed from the request */
        size_t n_body_bytes;
        unsigned tag;
        bool hides_server;
        bool has_begun; /* a reply in pieces is under way */
        void (*closed)(HttpExchange *exchange, void *userdata);
        void *closed_userdata;
        LoopDeferred *taken; /* borrowed, or NULL */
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
        List arrivals;      /* HttpConnection.node of those not adopted yet */
        List waiting;       /* HttpConnection.waiting, longest wait first */
        List unnamed;       /* HttpConnection.unnamed */
        List lingering;     /* HttpTlsRelay.node */
        HttpLookup *lookup; /* owned: of the first of `unnamed`; or NULL */
        HttpTls tls;        /* zeroed without TLS */
        unsigned n_connections;
        size_t n_output_bytes; /* of replies, on all connections, that have not been taken yet */
        size_t n_input_bytes;  /* of the arriving requests, of all connections */
        bool is_accepting;
        bool is_guarding; /* the guards of the listeners are on */
        LoopDeferred adopt;
        LoopDeferred relief; /* ends connections when the arriving requests take too much memory */
        LoopTimer retry;     /* accepts again after descriptors ran out */
        LoopTimer room;      /* set until the client awaited longest has had its time */
};

/* Pass a request that evhttp has read to the handler. */
void http_exchange_dispatch(HttpConnection *connection, struct evhttp_request *request);

/* The connection has ended: notify the exchange's owner, once, and free the exchange. */
void http_exchange_abort(HttpExchange *exchange);

/* Notice if the client disconnects, even while nothing is read or written. */
void http_connection_watch(HttpConnection *connection);

/* Set whose turn it is: the client's, to send a request, of which part may have arrived (the
 * deadline begins with its first byte); the client's, to take a whole reply; or ours. */
void http_connection_await_request(HttpConnection *connection);
void http_connection_await_taking(HttpConnection *connection);
void http_connection_serve(HttpConnection *connection);

/* A connection, or a relay that lingered, has ended: its place is free. */
void http_server_release(HttpServer *server);

/* End a connection while it is the client's turn. A client that has sent something gets the reason,
 * unless it does not even read. The status is 408 or 503. */
void http_connection_cut(HttpConnection *connection, int status, const char *message);

/* accept.c: prepare a new server; turn the listeners on or off after a change of its connections; turn
 * them off permanently. */
void http_server_begin_accepting(HttpServer *server);
void http_server_check_accepting(HttpServer *server);
void http_server_end_accepting(HttpServer *server);

/* An integer option of SOL_SOCKET, or -1. */
int http_socket_option(int fd, int option);

/* peer.c: begin to find out who the client is, before anything was read; evhttp gets no byte until that
 * is known. Returns 0, or a negative errno: then end the connection. */
int http_connection_identify(HttpConnection *connection);
void http_connection_forget_peer(HttpConnection *connection);
/* Takes NULL; returns NULL. */
HttpLookup *http_lookup_free(HttpLookup *lookup);

/* relay.c: put TLS between the client and evhttp. Returns as http_connection_identify(). */
int http_relay_start(HttpConnection *connection);
/* The connection ends: the relay sends what is left, and frees itself. */
void http_relay_linger(HttpTlsRelay *relay);
/* Close both sides at once. Takes NULL; returns NULL. */
HttpTlsRelay *http_relay_free(HttpTlsRelay *relay);
