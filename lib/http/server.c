/* SPDX-License-Identifier: Apache-2.0 */

/* The server over evhttp: connections and their number.
 *
 * evhttp (2.1) accepts by itself, and reports no connection before its first request. But it asks us
 * for a bufferevent for each, and that is where connections are counted. In the next loop turn, before
 * anything is read, the bufferevent's callback argument is evhttp's connection, whose end we can watch
 * from then on: the connection is "adopted".
 *
 * A connection is either being served, or it is the client's turn: to send a request, or to read a
 * reply. In the client's turn it is in a list, oldest first, with a deadline that traffic does not
 * extend, so that a client cannot keep its connection forever by sending a byte now and then.
 *
 * evhttp answers the requests that it refuses (bodies over the limit, malformed ones) with an HTML
 * page. While that page waits to be sent, we replace it with an error body of our own. A body over the
 * limit is first read to its announced end, without being kept, since closing earlier could destroy the
 * answer on its way. */

#include "lib/http/server.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/event.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/http/private.h"

enum {
        /* How many descriptors prime_descriptors() registers: about as many as a busy daemon has. */
        HTTP_KNOWN_DESCRIPTORS = 64,
};

/* Connections */

enum { ERROR_REPLY_BYTES = 512 };

/* Writes a whole reply that closes the connection. Returns its length, or 0 if it does not fit. */
static size_t format_error(const HttpServer *server, int status, const char *phrase,
                           const char *message, char text[static ERROR_REPLY_BYTES]) {
        char body[128];
        int n = snprintf(body, sizeof(body), "{\"error\":{\"code\":%d,\"message\":\"%s\"}}", status,
                         message);

        n = snprintf(text, ERROR_REPLY_BYTES,
                     "HTTP/1.1 %d %s\r\nServer: %s\r\nContent-Type: application/json\r\n"
                     "Content-Length: %d\r\nConnection: close\r\n\r\n%s",
                     status, phrase, server->name, n, body);
        return n < ERROR_REPLY_BYTES ? (size_t)n : 0;
}

void http_connection_cut(HttpConnection *connection, int status, const char *message) {
        const char *phrase = status == 408 ? "Request Timeout"
                                           : "Service Unavailable\r\nRetry-After: 1";
        char text[ERROR_REPLY_BYTES];
        size_t n_bytes = format_error(connection->server, status, phrase, message, text);

        if (connection->is_receiving && n_bytes > 0)
                (void)send(bufferevent_getfd(connection->bev), text, n_bytes,
                           MSG_DONTWAIT | MSG_NOSIGNAL);
        evhttp_connection_free(connection->evcon);
}

static void on_deadline(LoopTimer *timer) {
        http_connection_cut(container_of(timer, HttpConnection, deadline), 408,
                            "the request took too long to arrive");
}

void http_server_release(HttpServer *server) {
        server->n_connections--;
        http_server_check_accepting(server);
}

static void connection_free(HttpConnection *connection) {
        HttpServer *server = connection->server;

        if (connection->relay)
                http_relay_linger(connection->relay);
        http_connection_forget_peer(connection);
        loop_defer_cancel(&connection->refusal);
        timer_clear(&connection->deadline);
        list_remove(&connection->waiting);
        list_remove(&connection->node);
        server->n_output_bytes -= connection->n_output_bytes;
        server->n_input_bytes -= connection->n_input_bytes;
        free(connection);
        http_server_release(server);
}

static void on_connection_end(struct evhttp_connection *, void *userdata) {
        HttpConnection *connection = userdata;

        if (connection->exchange)
                http_exchange_abort(connection->exchange);
        connection_free(connection);
}

/* Starts to wait for the client, for at most `timeout_s`; with 0, only the idle timeout applies. */
static void connection_await(HttpConnection *connection, unsigned timeout_s) {
        HttpServer *server = connection->server;

        list_remove(&connection->waiting);
        list_append(&server->waiting, &connection->waiting);
        connection->since_us = loop_now_us(server->loop);
        timer_clear(&connection->deadline);
        if (timeout_s > 0)
                timer_set_in(server->loop, &connection->deadline, (uint64_t)timeout_s * US_PER_S);
        http_server_check_accepting(server);
}

static void connection_receive(HttpConnection *connection) {
        connection->is_receiving = true;
        connection_await(connection, connection->server->limits.request_timeout_s);
}

/* Records that the arriving request takes `n_bytes` of memory. The number is capped at the limits of a
 * request, since evhttp drops anything above them as it arrives. */
static void connection_count_input(HttpConnection *connection, size_t n_bytes) {
        HttpServer *server = connection->server;
        size_t max_bytes = server->limits.max_header_bytes + server->limits.max_body_bytes;

        n_bytes = n_bytes < max_bytes ? n_bytes : max_bytes;
        server->n_input_bytes += n_bytes - connection->n_input_bytes;
        connection->n_input_bytes = n_bytes;
        if (server->n_input_bytes > server->limits.max_input_bytes)
                loop_defer(server->loop, &server->relief);
}

static HttpConnection *server_longest_sender(const HttpServer *server) {
        FOREACH_IN_LIST (HttpConnection, connection, &server->waiting, waiting)
                if (connection->is_receiving && !connection->is_replying)
                        return connection;
        return NULL;
}

/* The arriving requests exceed their limit: ends connections until they fit. */
static void on_relief(LoopDeferred *deferred) {
        HttpServer *server = container_of(deferred, HttpServer, relief);
        HttpConnection *connection;

        while (server->n_input_bytes > server->limits.max_input_bytes &&
               (connection = server_longest_sender(server)))
                http_connection_cut(connection, 503,
                                    "clients send more than there is room for: try again");
}

void http_connection_await_request(HttpConnection *connection) {
        connection->is_receiving = false;
        connection_count_input(connection,
                               evbuffer_get_length(bufferevent_get_input(connection->bev)));
        /* The next request may have arrived with the previous one. */
        if (evbuffer_get_length(bufferevent_get_input(connection->bev)) > 0)
                connection_receive(connection);
        else
                connection_await(connection, 0);
}

void http_connection_await_taking(HttpConnection *connection) {
        connection->is_replying = true;
        connection_await(connection, connection->server->limits.reply_timeout_s);
}

void http_connection_serve(HttpConnection *connection) {
        connection->is_receiving = false;
        connection_count_input(connection, 0);
        timer_clear(&connection->deadline);
        list_remove(&connection->waiting);
        http_server_check_accepting(connection->server);
}

static void on_input(struct evbuffer *, const struct evbuffer_cb_info *info, void *userdata) {
        HttpConnection *connection = userdata;

        connection_count_input(connection, connection->n_input_bytes + info->n_added);
        if (info->n_added > 0 && !connection->is_receiving && !connection->is_replying &&
            list_node_is_linked(&connection->waiting))
                connection_receive(connection);
}

static HttpConnection *connection_find(HttpServer *server, const struct evhttp_connection *evcon) {
        FOREACH_IN_LIST (HttpConnection, connection, &server->connections, node)
                if (connection->evcon == evcon)
                        return connection;
        return NULL;
}

static void on_output(struct evbuffer *buffer, const struct evbuffer_cb_info *info,
                      void *userdata) {
        HttpConnection *connection = userdata;
        HttpServer *server = connection->server;

        server->n_output_bytes += evbuffer_get_length(buffer) - connection->n_output_bytes;
        connection->n_output_bytes = evbuffer_get_length(buffer);
        if (info->n_added > 0 && !connection->exchange && !connection->is_replying)
                loop_defer(server->loop, &connection->refusal);
        if (connection->n_output_bytes == 0 && connection->exchange && connection->exchange->taken)
                loop_defer(server->loop, connection->exchange->taken);
}

/* Our text for what evhttp itself refuses; the last row is for everything else. */
static const struct {
        int status;
        char phrase[28], message[72];
} refusals[] = {
        { 413, "Request Entity Too Large", "the body is too large, or its chunks are malformed" },
        { 417, "Expectation Failed", "unsupported Expect header" },
        { 400, "Bad Request",
          "malformed request, or a request line and headers that are too large" },
};

static void on_refusal(LoopDeferred *deferred) {
        HttpConnection *connection = container_of(deferred, HttpConnection, refusal);
        struct evbuffer *out = bufferevent_get_output(connection->bev);
        char text[ERROR_REPLY_BYTES], head[32] = "";
        int status = 0;
        size_t i = 0;

        /* libevent freezes the start of the buffer, which also prevents reading it. */
        (void)evbuffer_unfreeze(out, 1);
        (void)evbuffer_copyout(out, head, sizeof(head) - 1);
        (void)evbuffer_freeze(out, 1);
        /* Leave "100 Continue" alone, and an error page that has already been sent in part. */
        if (sscanf(head, "HTTP/%*d.%*d %d", &status) != 1 || status < 400)
                return;

        while (i < ELEMENTSOF(refusals) - 1 && refusals[i].status != status)
                i++;
        (void)evbuffer_unfreeze(out, 1);
        (void)evbuffer_drain(out, evbuffer_get_length(out));
        (void)evbuffer_freeze(out, 1);
        connection->is_replying = true;
        (void)evbuffer_add(out, text,
                           format_error(connection->server, refusals[i].status, refusals[i].phrase,
                                        refusals[i].message, text));
}

/* After EOF: has the client closed both directions, or only its sending side? TCP shows the difference
 * only when a write fails, so there EOF always means that the client is gone. */
static bool peer_is_gone(int fd) {
        struct pollfd p = { .fd = fd };

        return http_socket_option(fd, SO_DOMAIN) != AF_UNIX || poll(&p, 1, 0) != 0;
}

static void on_watched_event(struct bufferevent *bev, short what, void *userdata) {
        HttpConnection *connection = userdata;
        bool is_end = (what & BEV_EVENT_EOF) && (what & BEV_EVENT_READING);

        if (is_end && connection->exchange && !connection->exchange->has_begun &&
            !peer_is_gone(bufferevent_getfd(bev))) {
                connection->is_half_closed = true;
                (void)bufferevent_disable(bev, EV_READ);
                return;
        }
        connection->evhttp_event(bev, what, connection->evcon);
}

static void on_watched_write(struct bufferevent *bev, void *userdata) {
        HttpConnection *connection = userdata;

        connection->evhttp_write(bev, connection->evcon);
}

void http_connection_watch(HttpConnection *connection) {
        bufferevent_data_cb write;
        bufferevent_event_cb event;
        void *userdata;

        bufferevent_getcb(connection->bev, NULL, &write, &event, &userdata);
        if (userdata != connection) {
                connection->evhttp_write = write;
                connection->evhttp_event = event;
                bufferevent_setcb(connection->bev, NULL, on_watched_write, on_watched_event,
                                  connection);
                bufferevent_setwatermark(connection->bev, EV_READ, 0,
                                         connection->server->limits.max_header_bytes);
        }
        if (connection->is_half_closed)
                (void)bufferevent_disable(connection->bev, EV_READ);
        else
                (void)bufferevent_enable(connection->bev, EV_READ);
}

static void connection_adopt(HttpConnection *connection) {
        struct bufferevent *bev = connection->bev;
        void *evcon;

        bufferevent_getcb(bev, NULL, NULL, NULL, &evcon);
        if (!evcon || !evbuffer_add_cb(bufferevent_get_output(bev), on_output, connection) ||
            !evbuffer_add_cb(bufferevent_get_input(bev), on_input, connection)) {
                /* evhttp has dropped the connection, or memory ran out. We could not learn when the
                 * connection ends, so end it now. */
                if (evcon)
                        evhttp_connection_free(evcon);
                connection_free(connection);
        } else {
                connection->evcon = evcon;
                list_append(&connection->server->connections, &connection->node);
                evhttp_connection_set_closecb(evcon, on_connection_end, connection);
                http_connection_await_request(connection);
                if (http_connection_identify(connection) < 0)
                        evhttp_connection_free(evcon);
        }
        bufferevent_decref(bev);
}

static void on_adopt(LoopDeferred *deferred) {
        HttpServer *server = container_of(deferred, HttpServer, adopt);
        ListNode *node;

        while ((node = list_pop(&server->arrivals)))
                connection_adopt(container_of(node, HttpConnection, node));
}

/* evhttp has accepted a connection. If this returns NULL for lack of memory, evhttp tries to make a
 * bufferevent itself, which fails as well. */
static struct bufferevent *on_accepted(struct event_base *base, void *userdata) {
        HttpServer *server = userdata;
        HttpConnection *connection = calloc(1, sizeof(*connection));
        struct bufferevent *bev = connection ? bufferevent_socket_new(base, -1, 0) : NULL;

        if (!bev) {
                free(connection);
                return NULL;
        }

        *connection = (HttpConnection){
                .server = server, .bev = bev, .refusal.fn = on_refusal, .deadline.fn = on_deadline
        };
        bufferevent_incref(bev);
        list_append(&server->arrivals, &connection->node);
        loop_defer(server->loop, &server->adopt);
        server->n_connections++;
        http_server_check_accepting(server);
        return bev;
}

static void on_request(struct evhttp_request *request, void *userdata) {
        HttpServer *server = userdata;
        HttpConnection *connection;

        on_adopt(&server->adopt);
        connection = connection_find(server, evhttp_request_get_connection(request));
        if (!connection) {
                evhttp_send_reply(request, 503, NULL, NULL);
                return;
        }
        http_exchange_dispatch(connection, request);
}

static void on_known(LoopIo *) {
}

/* Briefly registers the descriptor numbers that connections will have. libevent keeps a few bytes for
 * each descriptor number that it has ever seen. If it first sees them during a burst of requests, these
 * allocations lie between those that the burst frees, and each pins a page of the heap forever. Failure
 * is harmless: this is only an optimization. */
static void prime_descriptors(Loop *loop) {
        LoopIo io = { .fn = on_known };
        int fds[HTTP_KNOWN_DESCRIPTORS];
        size_t n = 0;

        fds[0] = eventfd(0, EFD_CLOEXEC);
        while (fds[n] >= 0 && ++n < ELEMENTSOF(fds))
                fds[n] = fcntl(fds[0], F_DUPFD_CLOEXEC, 0);
        while (n-- > 0) {
                (void)loop_io_watch(loop, &io, fds[n], LOOP_READ);
                loop_io_stop(&io);
                (void)close(fds[n]);
        }
}

/* Public */

int http_server_new(HttpServer **ret_server, Loop *loop, const char *server_name,
                    const HttpLimits *limits, HttpHandler handler, void *userdata) {
        _cleanup_(http_server_freep) HttpServer *server = calloc(1, sizeof(*server));

        assert(handler);
        assert(limits->max_header_bytes > 0 && limits->max_body_bytes > 0);
        assert(limits->max_connections > 0 && limits->max_output_bytes > 0);
        assert(limits->max_input_bytes > 0);
        assert(limits->idle_timeout_s > 0);
        assert(limits->request_timeout_s > 0 && limits->reply_timeout_s > 0);

        if (!server)
                return -ENOMEM;

        server->loop = loop;
        server->limits = *limits;
        server->handler = handler;
        server->userdata = userdata;
        server->adopt.fn = on_adopt;
        server->relief.fn = on_relief;
        http_server_begin_accepting(server);
        server->name = strdup(server_name);
        server->http = evhttp_new(loop_event_base(loop));
        if (!server->name || !server->http)
                return -ENOMEM;

        evhttp_set_max_headers_size(server->http, (ev_ssize_t)limits->max_header_bytes);
        evhttp_set_max_body_size(server->http, (ev_ssize_t)limits->max_body_bytes);
        evhttp_set_timeout(server->http, (int)limits->idle_timeout_s);
        evhttp_set_flags(server->http, EVHTTP_SERVER_LINGERING_CLOSE);
        evhttp_set_default_content_type(server->http, NULL);
        /* Allow every method, including the bit that evhttp uses for unknown ones. */
        evhttp_set_allowed_methods(server->http, UINT16_MAX);
        evhttp_set_bevcb(server->http, on_accepted, server);
        evhttp_set_gencb(server->http, on_request, server);
        prime_descriptors(loop);

        *ret_server = TAKE(server);
        return 0;
}

HttpServer *http_server_free(HttpServer *server) {
        ListNode *node;

        if (!server)
                return NULL;

        on_adopt(&server->adopt);
        http_server_end_accepting(server);
        if (server->http)
                evhttp_free(server->http);
        while ((node = list_pop(&server->lingering)))
                http_relay_free(container_of(node, HttpTlsRelay, node));
        http_lookup_free(server->lookup);
        assert(server->n_connections == 0);

        loop_defer_cancel(&server->adopt);
        loop_defer_cancel(&server->relief);
        free(server->name);
        free(server);
        return NULL;
}

unsigned http_server_connections(const HttpServer *server) {
        return server->n_connections;
}

void http_server_use_tls(HttpServer *server, const HttpTls *tls) {
        assert(list_is_empty(&server->listeners));
        assert(tls->files.client_ca_path && tls->refused);

        server->tls = *tls;
}

void http_server_expel(HttpServer *server,
                       bool (*is_unwelcome)(const HttpPeer *peer, void *userdata), void *userdata) {
        FOREACH_IN_LIST_SAFE (HttpConnection, connection, &server->connections, node) {
                if (!is_unwelcome(&connection->peer, userdata))
                        continue;
                http_relay_free(connection->relay);
                evhttp_connection_free(connection->evcon);
        }
}
