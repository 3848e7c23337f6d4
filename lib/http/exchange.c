/* SPDX-License-Identifier: Apache-2.0 */

/* Exchanges: the requests that were passed to the handler, and their replies.
 *
 * An exchange lives from the moment evhttp has read the whole request until the handler has replied, or
 * the client has disconnected. evhttp does not read meanwhile, and would not notice the disconnect
 * before the reply; so http_connection_watch() keeps reading, into a buffer of bounded size, without
 * evhttp seeing it. A whole reply, once made, belongs to evhttp: it is written without reading, so that
 * a client that has closed its sending side still gets all of it.
 *
 * The request and the connection may end in either order. If the client disconnects while the handler
 * has the request, evhttp detaches the request from the connection, and we must free it. */

#include <assert.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <event2/keyvalq_struct.h>
#include <strings.h>

#include "lib/http/private.h"

enum { HTTP_PIECES_MAX_BYTES = 1024 * 1024 /* most unsent bytes of a chunked reply */ };

/* The target without scheme and authority (RFC 9112 section 3.2.2). */
static const char *target_path(const char *uri) {
        const char *authority = *uri == '/' ? NULL : strstr(uri, "://");

        return authority ? authority + 3 + strcspn(authority + 3, "/?") : uri;
}

static void exchange_free(HttpExchange *exchange) {
        exchange->connection->exchange = NULL;
        free(exchange);
}

static HttpExchange *exchange_new(HttpConnection *connection, struct evhttp_request *request) {
        const char *target = target_path(evhttp_request_get_uri(request));
        struct evbuffer *input = evhttp_request_get_input_buffer(request);
        const size_t n_bytes = evbuffer_get_length(input);
        const char *body = n_bytes > 0 ? (const char *)evbuffer_pullup(input, -1) : "";
        HttpExchange *exchange = body ? malloc(sizeof(*exchange) + strlen(target) + 1) : NULL;
        char *query;

        if (!exchange)
                return NULL;

        *exchange = (HttpExchange){ connection, request, .body = body, .n_body_bytes = n_bytes };
        memcpy(exchange->path, target, strlen(target) + 1);
        query = strchr(exchange->path, '?');
        if (query) {
                *query = '\0';
                exchange->query = query + 1;
        }
        return exchange;
}

/* The reply has been sent: waits for the next request on this connection. */
static void on_complete(struct evhttp_request *, void *userdata) {
        HttpConnection *connection = userdata;
        struct timeval idle = { .tv_sec = connection->server->limits.idle_timeout_s };

        connection->is_replying = false;
        bufferevent_setwatermark(connection->bev, EV_READ, 0, 0);
        bufferevent_set_timeouts(connection->bev, &idle, &idle);
        http_connection_await_request(connection);
}

/* Refuses a request because other clients leave too many replies unread. */
static void refuse_for_now(HttpConnection *connection, struct evhttp_request *request) {
        static const char body[] =
                "{\"error\":{\"code\":503,\"message\":\"other clients have asked for more than they take: try again\"}}";
        struct evkeyvalq *headers = evhttp_request_get_output_headers(request);

        (void)evhttp_add_header(headers, "Server", connection->server->name);
        (void)evhttp_add_header(headers, "Content-Type", "application/json");
        (void)evhttp_add_header(headers, "Retry-After", "1");
        (void)evbuffer_add(evhttp_request_get_output_buffer(request), body, sizeof(body) - 1);
        http_connection_await_taking(connection);
        evhttp_send_reply(request, 503, NULL, NULL);
}

void http_exchange_dispatch(HttpConnection *connection, struct evhttp_request *request) {
        HttpServer *server = connection->server;
        struct timeval idle = { .tv_sec = server->limits.idle_timeout_s };

        http_connection_serve(connection);
        /* If the target has a scheme and an authority, evhttp acts as a proxy: it would close the
         * connection after the reply, without saying so. */
        request->flags &= ~EVHTTP_PROXY_REQUEST;
        /* evhttp would treat CONNECT as a tunnel, whose reply never ends. TRACE is HTTP_OTHER, too. */
        if (request->type == EVHTTP_REQ_CONNECT)
                request->type = EVHTTP_REQ_TRACE;
        evhttp_request_set_on_complete_cb(request, on_complete, connection);
        bufferevent_set_timeouts(connection->bev, NULL, &idle);

        if (server->n_output_bytes > server->limits.max_output_bytes) {
                refuse_for_now(connection, request);
                return;
        }
        connection->exchange = exchange_new(connection, request);
        if (!connection->exchange) {
                http_connection_await_taking(connection);
                evhttp_send_reply(request, 500, NULL, NULL);
                return;
        }

        server->handler(connection->exchange, server->userdata);

        /* Watch for a disconnect, unless the handler has already replied or begun to. */
        if (connection->exchange && !connection->exchange->has_begun)
                http_connection_watch(connection);
}

void http_exchange_abort(HttpExchange *exchange) {
        struct evhttp_request *request = exchange->request;

        if (exchange->closed)
                exchange->closed(exchange, exchange->closed_userdata);
        exchange_free(exchange);
        if (!evhttp_request_get_connection(request))
                evhttp_request_free(request);
}

/* The request */

HttpMethod http_exchange_method(const HttpExchange *exchange) {
        switch (evhttp_request_get_command(exchange->request)) {
        case EVHTTP_REQ_GET:
                return HTTP_GET;
        case EVHTTP_REQ_HEAD:
                return HTTP_HEAD;
        case EVHTTP_REQ_POST:
                return HTTP_POST;
        case EVHTTP_REQ_PUT:
                return HTTP_PUT;
        case EVHTTP_REQ_DELETE:
                return HTTP_DELETE;
        case EVHTTP_REQ_PATCH:
                return HTTP_PATCH;
        case EVHTTP_REQ_OPTIONS:
                return HTTP_OPTIONS;
        default:
                return HTTP_OTHER;
        }
}

const char *http_exchange_path(const HttpExchange *exchange) {
        return exchange->path;
}

const char *http_exchange_query(const HttpExchange *exchange) {
        return exchange->query;
}

const char *http_exchange_header(const HttpExchange *exchange, const char *name) {
        return evhttp_find_header(evhttp_request_get_input_headers(exchange->request), name);
}

unsigned http_exchange_count_header(const HttpExchange *exchange, const char *name) {
        const struct evkeyvalq *headers = evhttp_request_get_input_headers(exchange->request);
        unsigned n = 0;

        for (const struct evkeyval *header = headers->tqh_first; header;
             header = header->next.tqe_next)
                n += strcasecmp(header->key, name) == 0;
        return n;
}

const char *http_exchange_body(const HttpExchange *exchange, size_t *ret_n_bytes) {
        *ret_n_bytes = exchange->n_body_bytes;
        return exchange->body;
}

void http_exchange_drop_body(HttpExchange *exchange) {
        (void)evbuffer_drain(evhttp_request_get_input_buffer(exchange->request),
                             exchange->n_body_bytes);
        exchange->body = "";
        exchange->n_body_bytes = 0;
}

void http_exchange_set_tag(HttpExchange *exchange, unsigned tag) {
        exchange->tag = tag;
}

unsigned http_exchange_tag(const HttpExchange *exchange) {
        return exchange->tag;
}

void http_exchange_set_closed(HttpExchange *exchange,
                              void (*closed)(HttpExchange *exchange, void *userdata),
                              void *userdata) {
        exchange->closed = closed;
        exchange->closed_userdata = userdata;
}

/* The reply */

int http_exchange_add_header(HttpExchange *exchange, const char *name, const char *value) {
        return evhttp_add_header(evhttp_request_get_output_headers(exchange->request), name,
                                 value) < 0
                       ? -ENOMEM
                       : 0;
}

void http_exchange_hide_server(HttpExchange *exchange) {
        exchange->hides_server = true;
}

static void add_reply_headers(HttpExchange *exchange, const char *content_type) {
        /* If memory runs out, a header is left out; status and body still say what happened. */
        if (!exchange->hides_server)
                (void)http_exchange_add_header(exchange, "Server",
                                               exchange->connection->server->name);
        if (content_type)
                (void)http_exchange_add_header(exchange, "Content-Type", content_type);
}

void http_reply(HttpExchange *exchange, int status, const char *content_type, const Buf *body) {
        HttpConnection *connection = exchange->connection;
        struct evhttp_request *request = exchange->request;
        struct evbuffer *out = evhttp_request_get_output_buffer(request);
        bool is_head = http_exchange_method(exchange) == HTTP_HEAD;

        assert(!exchange->has_begun);

        add_reply_headers(exchange, content_type);
        exchange_free(exchange);
        http_connection_await_taking(connection);
        if (body && body->n_bytes > 0 && !is_head &&
            evbuffer_add(out, body->data, body->n_bytes) < 0)
                status = 500;

        evhttp_send_reply(request, status, NULL, NULL);
        bufferevent_disable(connection->bev, EV_READ);
}

void http_reply_begin(HttpExchange *exchange, int status, const char *content_type) {
        struct evhttp_request *request = exchange->request;

        assert(!exchange->has_begun);

        add_reply_headers(exchange, content_type);
        /* HTTP/1.0 has no chunks: the body ends when the connection does. */
        if (request->major == 1 && request->minor == 0)
                (void)http_exchange_add_header(exchange, "Connection", "close");
        exchange->has_begun = true;
        evhttp_send_reply_start(request, status, NULL);
        http_connection_watch(exchange->connection);
}

int http_reply_piece(HttpExchange *exchange, const void *bytes, size_t n_bytes) {
        struct evbuffer *out = bufferevent_get_output(exchange->connection->bev);
        struct evbuffer *piece;
        int r = 0;

        assert(exchange->has_begun);

        if (evbuffer_get_length(out) + n_bytes > HTTP_PIECES_MAX_BYTES)
                return -ENOBUFS;

        piece = evbuffer_new();
        if (!piece || evbuffer_add(piece, bytes, n_bytes) < 0)
                r = -ENOBUFS;
        else
                evhttp_send_reply_chunk(exchange->request, piece);
        if (piece)
                evbuffer_free(piece);
        http_connection_watch(exchange->connection);
        return r;
}

void http_reply_when_taken(HttpExchange *exchange, LoopDeferred *taken) {
        exchange->taken = taken;
}

void http_reply_end(HttpExchange *exchange) {
        HttpConnection *connection = exchange->connection;
        struct evhttp_request *request = exchange->request;

        assert(exchange->has_begun);

        exchange_free(exchange);
        http_connection_await_taking(connection);
        /* Sending the end may free the connection, so reading is disabled first. */
        bufferevent_disable(connection->bev, EV_READ);
        evhttp_send_reply_end(request);
}

int http_exchange_lend(HttpExchange *exchange) {
        struct bufferevent *bev = exchange->connection->bev;

        exchange->has_begun = true;
        (void)bufferevent_disable(bev, EV_READ | EV_WRITE);
        return bufferevent_getfd(bev);
}

void http_exchange_disconnect(HttpExchange *exchange) {
        evhttp_connection_free(exchange->connection->evcon);
}
