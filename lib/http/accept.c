/* SPDX-License-Identifier: Apache-2.0 */

/* The listening sockets, and when they accept.
 *
 * At the connection limit all listeners are off until a connection ends. Each listening descriptor also
 * has a second watch, the guard. When a client tries to connect at the limit, the guard closes the
 * connection on which we have waited longest for the client; otherwise idle clients could lock everyone
 * out. When descriptors run out, accept(2) fails and the socket stays readable. So below the limit the
 * guard checks for a free descriptor whenever a client connects, and pauses accepting if there is none.
 */

#include <event2/listener.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/http/private.h"

/* How long to wait for descriptors before accepting again. */
constexpr uint64_t HTTP_RETRY_US = 500 * US_PER_MS;
/* Minimum time that a client gets to send or read before a new client may replace it. */
constexpr uint64_t HTTP_TURN_US = 500 * US_PER_MS;

typedef struct HttpListener {
        HttpServer *server;              /* borrowed */
        struct evconnlistener *listener; /* owned by evhttp, which closes the descriptor */
        LoopIo guard;
        ListNode node;
} HttpListener;

int http_socket_option(int fd, int option) {
        int value = -1;
        socklen_t n_bytes = sizeof(value);

        return getsockopt(fd, SOL_SOCKET, option, &value, &n_bytes) == 0 ? value : -1;
}

static void listener_set(HttpListener *listener, bool accept, bool guard) {
        evutil_socket_t fd = evconnlistener_get_fd(listener->listener);

        if (accept)
                (void)evconnlistener_enable(listener->listener);
        else
                (void)evconnlistener_disable(listener->listener);
        if (guard)
                (void)loop_io_watch(listener->server->loop, &listener->guard, fd, LOOP_READ);
        else
                loop_io_stop(&listener->guard);
}

static bool descriptor_is_free(int fd) {
        int spare = fcntl(fd, F_DUPFD_CLOEXEC, 0);

        if (spare < 0)
                return false;
        (void)close(spare);
        return true;
}

static bool server_is_full(const HttpServer *server) {
        return server->n_connections >= server->limits.max_connections;
}

void http_server_check_accepting(HttpServer *server) {
        bool is_paused = timer_is_set(&server->retry) || server->limits.max_connections == 0;
        /* A TLS handshake takes milliseconds. Accept only one client per loop turn, so that a burst of
         * clients cannot stall the loop. */
        bool has_handshake = server->tls.refused && !list_is_empty(&server->arrivals);
        bool accept = !is_paused && !has_handshake && !server_is_full(server);
        bool can_make_room = !list_is_empty(&server->waiting) && !timer_is_set(&server->room);
        bool guard = accept || (!is_paused && can_make_room);

        if (accept == server->is_accepting && guard == server->is_guarding)
                return;

        server->is_accepting = accept;
        server->is_guarding = guard;
        FOREACH_IN_LIST (HttpListener, listener, &server->listeners, node)
                listener_set(listener, accept, guard);
}

static void on_retry(LoopTimer *timer) {
        http_server_check_accepting(container_of(timer, HttpServer, retry));
}

static void on_room(LoopTimer *timer) {
        http_server_check_accepting(container_of(timer, HttpServer, room));
}

/* The connection on which we have waited longest for the client, or NULL. Unidentified clients come
 * first, so that they cannot displace authenticated ones. */
static HttpConnection *server_longest_awaited(const HttpServer *server) {
        ListNode *oldest = list_first(&server->waiting);

        FOREACH_IN_LIST (HttpConnection, connection, &server->waiting, waiting)
                if (connection->peer.kind == HTTP_PEER_UNKNOWN)
                        return connection;
        return container_of_optional(oldest, HttpConnection, waiting);
}

/* A client wants to connect at the limit: closes the connection on which we have waited longest for the
 * client, once that wait has lasted HTTP_TURN_US. */
static void server_make_room(HttpServer *server) {
        HttpConnection *connection = server_longest_awaited(server);
        uint64_t end_us;

        if (!connection)
                return;

        end_us = connection->since_us + HTTP_TURN_US;
        if (loop_now_us(server->loop) < end_us) {
                timer_set_at(server->loop, &server->room, end_us);
                http_server_check_accepting(server);
                return;
        }
        http_relay_free(connection->relay); /* else it lingers and keeps the slot */
        http_connection_cut(connection, 503, "too many connections: try again");
}

static void on_connecting(LoopIo *guard) {
        HttpListener *listener = container_of(guard, HttpListener, guard);
        HttpServer *server = listener->server;

        if (server_is_full(server)) {
                server_make_room(server);
                return;
        }
        if (descriptor_is_free(guard->fd))
                return;
        timer_set_in(server->loop, &server->retry, HTTP_RETRY_US);
        http_server_check_accepting(server);
}

static void on_accept_error(struct evconnlistener *, void *) {
        /* on_connecting() handles the error. Without this callback libevent would log it each time. */
}

/* Can this socket be served? Returns 0 or a negative errno. */
static int check_socket(int fd) {
        const int family = http_socket_option(fd, SO_DOMAIN);

        if (fcntl(fd, F_GETFD) < 0)
                return -errno;
        if (http_socket_option(fd, SO_ACCEPTCONN) != 1 ||
            http_socket_option(fd, SO_TYPE) != SOCK_STREAM)
                return -EINVAL;
        /* For other families evhttp cannot print the peer's address (getnameinfo(3)), and would exit
         * the process when a client connects. */
        return family == AF_UNIX || family == AF_INET || family == AF_INET6 ? 0 : -EAFNOSUPPORT;
}

int http_server_listen(HttpServer *server, int fd) {
        _cleanup_(freep) HttpListener *listener = calloc(1, sizeof(*listener));
        struct evconnlistener *accepting;
        int r = listener ? check_socket(fd) : -ENOMEM;

        if (r == 0 && fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) < 0)
                r = -errno;
        if (r < 0) {
                (void)close(fd);
                return r;
        }

        accepting = evconnlistener_new(loop_event_base(server->loop), NULL, NULL,
                                       LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_CLOSE_ON_FREE, 0, fd);
        if (!accepting) {
                (void)close(fd);
                return -ENOMEM;
        }
        if (!evhttp_bind_listener(server->http, accepting)) {
                evconnlistener_free(accepting);
                return -ENOMEM;
        }

        evconnlistener_set_error_cb(accepting, on_accept_error);
        listener->server = server;
        listener->listener = accepting;
        listener->guard.fn = on_connecting;
        list_append(&server->listeners, &listener->node);
        listener_set(TAKE(listener), server->is_accepting, server->is_guarding);
        return 0;
}

void http_server_begin_accepting(HttpServer *server) {
        server->retry.fn = on_retry;
        server->room.fn = on_room;
        server->is_accepting = server->is_guarding = true;
}

void http_server_end_accepting(HttpServer *server) {
        ListNode *node;

        server->limits.max_connections = 0;
        http_server_check_accepting(server);
        while ((node = list_pop(&server->listeners)))
                free(container_of(node, HttpListener, node));
        timer_clear(&server->retry);
        timer_clear(&server->room);
}
