/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/exchange.h"

#include <check.h>
#include <string.h>

#include "lib/http/server.h"

enum { REPLY_MAX_BYTES = 16 * 1024 * 1024 };

struct HttpExchange {
        ListNode node; /* in ExchangeServer.open */
        Loop *loop;
        LoopDeferred *taken; /* borrowed; may be NULL */
        HttpMethod method;
        char *path;        /* owned */
        const char *query; /* in the memory of `path`, or NULL */
        char *body;        /* owned */
        unsigned tag;
        int status; /* of a reply sent in pieces */
        Buf reply;
        void (*closed)(HttpExchange *exchange, void *userdata);
        void *closed_userdata;
        ExchangeClient *client; /* borrowed; NULL = `done` gets the reply, if it is set */
        ExchangeDone done;
        void *done_userdata;
};

static HttpMethod method_of(const char *name) {
        static const char *const names[_HTTP_METHOD_MAX] = {
                [HTTP_GET] = "GET",         [HTTP_HEAD] = "HEAD",     [HTTP_POST] = "POST",
                [HTTP_PUT] = "PUT",         [HTTP_DELETE] = "DELETE", [HTTP_PATCH] = "PATCH",
                [HTTP_OPTIONS] = "OPTIONS",
        };

        for (int i = 0; i < _HTTP_METHOD_MAX; i++)
                if (names[i] && streq(names[i], name))
                        return (HttpMethod)i;
        return HTTP_OTHER;
}

static HttpExchange *exchange_new(ExchangeServer *server, const char *method, const char *target,
                                  const char *body) {
        HttpExchange *exchange = calloc(1, sizeof(*exchange));
        char *mark;

        ck_assert_ptr_nonnull(exchange);
        exchange->loop = server->loop;
        exchange->method = method_of(method);
        exchange->path = strdup(target);
        exchange->body = strdup(body ? body : "");
        exchange->reply = buf_make(REPLY_MAX_BYTES);
        mark = strchr(exchange->path, '?');
        if (mark) {
                *mark = '\0';
                exchange->query = mark + 1;
        }
        list_append(&server->open, &exchange->node);
        return exchange;
}

void exchange_send(ExchangeServer *server, const char *method, const char *path, const char *body,
                   ExchangeDone done, void *userdata) {
        HttpExchange *exchange = exchange_new(server, method, path, body);

        exchange->done = done;
        exchange->done_userdata = userdata;
        api_handle(exchange, server->api);
}

void exchange_open(ExchangeServer *server, ExchangeClient *client, const char *method,
                   const char *target, const char *body) {
        client->has_retry_after = false;
        client->exchange = exchange_new(server, method, target, body);
        client->exchange->client = client;
        api_handle(client->exchange, server->api);
}

/* Ends a request; it is freed before its sender is notified. */
static void exchange_end(HttpExchange *exchange, int status) {
        ExchangeClient *client = exchange->client;
        ExchangeDone done = exchange->done;
        void *userdata = exchange->done_userdata;
        Buf reply = exchange->reply;

        list_remove(&exchange->node);
        free(exchange->path);
        free(exchange->body);
        free(exchange);
        if (client) {
                client->exchange = NULL;
                client->on_end(client, status != 0);
        } else if (done) {
                done(status, &reply, userdata);
        }
        buf_done(&reply);
}

static void exchange_break(HttpExchange *exchange) {
        if (exchange->closed)
                exchange->closed(exchange, exchange->closed_userdata);
        exchange_end(exchange, 0);
}

void exchange_hang_up(ExchangeClient *client) {
        HttpExchange *exchange = TAKE(client->exchange);

        if (!exchange)
                return;
        exchange->client = NULL;
        if (exchange->closed)
                exchange_break(exchange);
}

void exchange_break_all(ExchangeServer *server) {
        ListNode *node;

        while ((node = list_first(&server->open)))
                exchange_break(container_of(node, HttpExchange, node));
}

/* The functions of lib/http that the API calls. */

HttpMethod http_exchange_method(const HttpExchange *exchange) {
        return exchange->method;
}

const HttpPeer *http_exchange_peer(const HttpExchange *) {
        static const HttpPeer root = { .kind = HTTP_PEER_OWNER };

        return &root;
}

const char *http_exchange_path(const HttpExchange *exchange) {
        return exchange->path;
}

const char *http_exchange_query(const HttpExchange *exchange) {
        return exchange->query;
}

const char *http_exchange_header(const HttpExchange *, const char *name) {
        return strcasecmp(name, "Content-Type") == 0 ? "application/json" : NULL;
}

unsigned http_exchange_count_header(const HttpExchange *exchange, const char *name) {
        return http_exchange_header(exchange, name) != NULL;
}

const char *http_exchange_body(const HttpExchange *exchange, size_t *ret_n_bytes) {
        *ret_n_bytes = strlen(exchange->body);
        return exchange->body;
}

void http_exchange_drop_body(HttpExchange *exchange) {
        *exchange->body = '\0';
}

void http_reply(HttpExchange *exchange, int status, const char *content_type, const Buf *body) {
        http_reply_begin(exchange, status, content_type);
        if (body)
                ck_assert_int_eq(http_reply_piece(exchange, body->data, body->n_bytes), 0);
        exchange_end(exchange, status);
}

int http_exchange_add_header(HttpExchange *exchange, const char *name, const char *) {
        if (exchange->client && streq(name, "Retry-After"))
                exchange->client->has_retry_after = true;
        return 0;
}

void http_exchange_hide_server(HttpExchange *) {
}

void http_reply_begin(HttpExchange *exchange, int status, const char *) {
        exchange->status = status;
        if (exchange->client)
                exchange->client->on_bytes(exchange->client, status, "", 0);
}

int http_reply_piece(HttpExchange *exchange, const void *bytes, size_t n_bytes) {
        if (exchange->taken)
                loop_defer(exchange->loop, exchange->taken);
        if (!exchange->client)
                return buf_append(&exchange->reply, bytes, n_bytes);
        exchange->client->on_bytes(exchange->client, exchange->status, bytes, n_bytes);
        return 0;
}

/* Simulated clients take each piece at once. */
void http_reply_when_taken(HttpExchange *exchange, LoopDeferred *taken) {
        exchange->taken = taken;
}

void http_reply_end(HttpExchange *exchange) {
        exchange_end(exchange, exchange->status);
}

/* No simulated machine has fleet-exec, which alone gets a connection. */
int http_exchange_lend(HttpExchange *) {
        abort();
}

void http_exchange_disconnect(HttpExchange *) {
        abort();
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
