/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An HTTP/1.1 server on the loop, over libevent's evhttp, with limits: requests that are too large,
 * too many connections, and slow clients are refused or cut off. It knows nothing of fleet: a
 * handler gets every request and answers it once, immediately or later.
 *
 * Requests that the server itself refuses (malformed ones, bodies over the limit) never reach the
 * handler. They are answered with {"error":{"code":413,"message":"..."}}, and the connection is
 * closed. The process must ignore SIGPIPE (signal(7)), since a client may disconnect at any time.
 */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "lib/http/peer.h"
#include "lib/loop/loop.h"
#include "lib/loop/stream-tls.h"

typedef struct HttpServer HttpServer;
typedef struct HttpExchange HttpExchange;

/* Limits; every one must be set. */
typedef struct HttpLimits {
        size_t max_header_bytes; /* limit on request line and headers; above it: 400, and close */
        size_t max_body_bytes;   /* a larger body is answered with 413 */
        /* At this limit, a new connection replaces the one on which we have waited longest for the
         * client to send a request or read a reply, once that wait exceeds half a second. Until then
         * the new one stays in the kernel's queue. */
        unsigned max_connections;
        /* Limit on the unsent bytes of replies to all clients. Above it, further requests are answered
         * with 503. A single reply may be larger. */
        size_t max_output_bytes;
        /* Bytes of arriving requests, from all clients. Above this, the connection that has been
         * sending its request for longest is closed. */
        size_t max_input_bytes;
        unsigned idle_timeout_s;    /* a connection without any traffic for this long is closed */
        unsigned request_timeout_s; /* from a request's first byte to its last; longer is 408 */
        unsigned reply_timeout_s;   /* to read a whole reply; then the connection is closed */
} HttpLimits;

/* Methods of RFC 9110 and RFC 5789 that callers tell apart; any other is HTTP_OTHER. */
typedef enum HttpMethod {
        HTTP_GET,
        HTTP_HEAD,
        HTTP_POST,
        HTTP_PUT,
        HTTP_DELETE,
        HTTP_PATCH,
        HTTP_OPTIONS,
        HTTP_OTHER,
        _HTTP_METHOD_MAX,
} HttpMethod;

/* Called from the loop for every request. The exchange stays valid until the handler has replied. */
typedef void (*HttpHandler)(HttpExchange *exchange, void *userdata);

/* Make a server. `server_name` is sent as the Server: header unless a reply leaves it out. Returns
 * 0 or -ENOMEM. */
[[nodiscard]] int http_server_new(HttpServer **ret_server, Loop *loop, const char *server_name,
                                  const HttpLimits *limits, HttpHandler handler, void *userdata);

enum { HTTP_TLS_DESCRIPTORS = 3 /* descriptors that one TLS connection uses */ };

/* TLS, for clients with a certificate only. */
typedef struct HttpTls {
        StreamTlsServer files; /* needs a client_ca_path; the server sets `protocol` */
        /* Called when a client fails to authenticate; it gets no reply. `userdata` is the handler's. */
        void (*refused)(const HttpPeer *peer, const char *why, void *userdata);
} HttpTls;

/* Speak TLS on all sockets; call it before the first is served. The strings must outlive the server.
 * The files are read again for each connection. */
void http_server_use_tls(HttpServer *server, const HttpTls *tls);

/* Serve a listening stream socket (unix or TCP); takes the descriptor, also on error. Returns 0,
 * -EAFNOSUPPORT for another family, or another negative errno. */
[[nodiscard]] int http_server_listen(HttpServer *server, int fd);

/* Stop listening, end every exchange that has no reply (its closed callback runs), and free. Takes
 * NULL; returns NULL. */
HttpServer *http_server_free(HttpServer *server);
DEFINE_CLEANUP(HttpServer, http_server_free)

/* Close the connections of the clients for which `is_unwelcome` returns true. Their exchanges end as if
 * they had disconnected. Do not call this from a handler. */
void http_server_expel(HttpServer *server,
                       bool (*is_unwelcome)(const HttpPeer *peer, void *userdata), void *userdata);

/* How many connections are open. For /metrics. */
unsigned http_server_connections(const HttpServer *server);

/* The request's method. What the following functions return is borrowed from the exchange. */
HttpMethod http_exchange_method(const HttpExchange *exchange);
/* The client that sent the request. */
const HttpPeer *http_exchange_peer(const HttpExchange *exchange);
/* The path, before '?', still percent-encoded. */
const char *http_exchange_path(const HttpExchange *exchange);
/* The query: the text after '?', or NULL. */
const char *http_exchange_query(const HttpExchange *exchange);
/* The first header of that name, or NULL. */
const char *http_exchange_header(const HttpExchange *exchange, const char *name);
/* How many headers with that name the request has. */
unsigned http_exchange_count_header(const HttpExchange *exchange, const char *name);
/* The body: contiguous, may be empty, never NULL. */
const char *http_exchange_body(const HttpExchange *exchange, size_t *ret_n_bytes);
/* Free the body before the reply; it is empty afterwards. */
void http_exchange_drop_body(HttpExchange *exchange);

/* The percent-decoded value of a query parameter: the `index`-th (from 0) of that name, or NULL if
 * there are fewer, it is malformed, or memory is short. The caller frees it. */
char *http_exchange_parameter(const HttpExchange *exchange, const char *name, unsigned index);

/* Set and get a number that the handler keeps with the exchange; it is 0 at first. */
void http_exchange_set_tag(HttpExchange *exchange, unsigned tag);
unsigned http_exchange_tag(const HttpExchange *exchange);

/* Like http_exchange_parameter(), but reads `query`, which is the text after '?' or NULL. */
char *http_query_parameter(const char *query, const char *name, unsigned index);
/* Does the `index`-th parameter `name` exist, and equal `value` (NULL = any)? Does not allocate. */
bool http_query_has(const char *query, const char *name, unsigned index, const char *value);
/* Is the query, which may be NULL, free of malformed escapes and encoded NULs? */
bool http_query_is_valid(const char *query);

/* Percent-decode a path segment; the caller frees it. Returns NULL when out of memory, or for a
 * malformed escape or an encoded NUL. */
char *http_path_decode(const char *segment, size_t n_bytes);

/* Send the whole reply, once; the exchange is gone afterwards. `content_type` may be NULL for none,
 * `body` NULL for an empty one. HEAD gets no body. */
void http_reply(HttpExchange *exchange, int status, const char *content_type, const Buf *body);

/* Add a header to the reply, before it is sent. Copies the strings. Returns 0 or -ENOMEM. */
[[nodiscard]] int http_exchange_add_header(HttpExchange *exchange, const char *name,
                                           const char *value);

/* Omit the Server: header, as replies do while there is no store (tests/compatibility.md, 4.1). */
void http_exchange_hide_server(HttpExchange *exchange);

/* Begin a reply in pieces (chunked). Call http_reply_piece() any number of times, then
 * http_reply_end(), after which the exchange is gone. */
void http_reply_begin(HttpExchange *exchange, int status, const char *content_type);

/* Send a piece. Returns 0, or -ENOBUFS if the client does not read and more than 1 MiB would be
 * waiting: then end the reply. */
[[nodiscard]] int http_reply_piece(HttpExchange *exchange, const void *bytes, size_t n_bytes);
void http_reply_end(HttpExchange *exchange);

/* Queue `taken` each time the output buffer of a chunked reply becomes empty, so that the sender can
 * keep to the client's pace. `taken` is borrowed while the exchange lives. */
void http_reply_when_taken(HttpExchange *exchange, LoopDeferred *taken);

/* Stop reading and writing, and return the descriptor that leads to the client, without TLS. Whoever
 * gets a copy of it writes the reply, and may then speak another protocol. The exchange stays, without
 * any deadline, until http_exchange_disconnect() or http_server_expel(). */
[[nodiscard]] int http_exchange_lend(HttpExchange *exchange);

/* Close the connection. The exchange ends, within this call, as if the client had disconnected. Do not
 * call this from a handler. */
void http_exchange_disconnect(HttpExchange *exchange);

/* Set the callback that runs once, from the loop, if the client disconnects before the end of the
 * reply; the exchange is gone then, and must not be touched. Every handler that does not reply at once
 * sets it. Over a unix socket, a client that has only closed its sending side (shutdown(2)) before the
 * reply begins still gets the reply; over TCP that looks like a disconnect. */
void http_exchange_set_closed(HttpExchange *exchange,
                              void (*closed)(HttpExchange *exchange, void *userdata),
                              void *userdata);
