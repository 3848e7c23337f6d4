/* SPDX-License-Identifier: Apache-2.0 */

/* TLS for a connection of evhttp.
 *
 *   client <--TCP--> outer (a TLS stream) <--relay--> inner <--socket pair--> evhttp
 *
 * evhttp (2.1) serves only descriptors that it has accepted itself. Its own TLS would link OpenSSL into
 * every daemon, and with a bufferevent filter it closes a connection before the reply is sent. So
 * before evhttp reads anything, one end of a socket pair replaces its descriptor. All limits of the
 * server then apply unchanged, and evhttp sees no byte of a client that has not authenticated.
 *
 * Each side is paused until the other has sent what was read. So little is buffered here, and the close
 * of the inner side is seen only when the whole reply is sent. Until then the relay outlives its
 * connection: it "lingers", and still counts toward the connection limit. */

#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/http/private.h"

enum { PAIR_BUFFER_BYTES = 16 * 1024 }; /* send buffer for replies; the kernel doubles it */
constexpr uint64_t HANDSHAKE_US = 10 * US_PER_S;

HttpTlsRelay *http_relay_free(HttpTlsRelay *relay) {
        if (!relay)
                return NULL;

        if (relay->connection)
                relay->connection->relay = NULL;
        else {
                list_remove(&relay->node);
                http_server_release(relay->server);
        }
        timer_clear(&relay->deadline);
        stream_free(relay->outer);
        stream_free(relay->inner);
        free(relay);
        return NULL;
}

static void relay_on_deadline(LoopTimer *timer) {
        http_relay_free(container_of(timer, HttpTlsRelay, deadline));
}

void http_relay_linger(HttpTlsRelay *relay) {
        HttpServer *server = relay->server;

        if (relay->connection->peer.kind == HTTP_PEER_UNKNOWN) {
                http_relay_free(relay);
                return;
        }
        relay->connection = NULL;
        server->n_connections++;
        list_append(&server->lingering, &relay->node);
        timer_set_in(server->loop, &relay->deadline,
                     (uint64_t)server->limits.idle_timeout_s * US_PER_S);
}

static void relay_refuse(HttpTlsRelay *relay, const char *why, int error) {
        const HttpServer *server = relay->server;

        server->tls.refused(&relay->connection->peer, why && *why ? why : strerror(-error),
                            server->userdata);
        http_relay_free(relay);
}

static void relay_admit(HttpTlsRelay *relay) {
        HttpPeer *peer = &relay->connection->peer;
        TlsHolder holder;
        Diag diag = { 0 };
        int r;

        r = stream_tls_fingerprint(relay->outer, peer->fingerprint);
        if (r == 0)
                r = stream_tls_holder(relay->outer, &holder, &diag);
        if (r < 0) {
                relay_refuse(relay, diag.message, r);
                return;
        }
        peer->kind = HTTP_PEER_CERT;
        peer->name = holder.name;
        peer->groups = holder.organisations;
        peer->expires_s = holder.expires_s;
        peer->since_us = loop_now_us(relay->server->loop);
}

static void relay_pass(HttpTlsRelay *relay, Stream *from, Stream *to) {
        const uint8_t *bytes;
        size_t n_bytes = stream_input(from, &bytes);
        int r = n_bytes > 0 ? stream_write(to, bytes, n_bytes) : -ENOMEM;

        stream_consume(from, n_bytes);
        stream_pause(from, true);
        /* If evhttp has closed its end, keep the relay: a reply may still have to be passed on. */
        if (r < 0 && !(r == -ENOTCONN && to == relay->inner))
                http_relay_free(relay);
}

static void relay_on_stream(Stream *stream, StreamEvent event, void *userdata) {
        HttpTlsRelay *relay = userdata;
        Stream *other = stream == relay->outer ? relay->inner : relay->outer;

        switch (event) {
        case STREAM_CONNECTED:
                if (stream == relay->outer)
                        relay_admit(relay);
                return;
        case STREAM_READABLE:
                relay_pass(relay, stream, other);
                return;
        case STREAM_WRITABLE:
                stream_pause(other, false);
                return;
        case STREAM_CLOSED:
                if (relay->connection && relay->connection->peer.kind == HTTP_PEER_UNKNOWN)
                        relay_refuse(relay, stream_explanation(stream), stream_error(stream));
                else
                        http_relay_free(relay);
                return;
        }
}

/* Makes the outer stream, on a copy of evhttp's descriptor. */
static int relay_open_outer(HttpTlsRelay *relay, int fd) {
        StreamTlsServer options = relay->server->tls.files;
        int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);

        if (copy < 0)
                return -errno;

        (void)setsockopt(copy, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
        options.protocol = "http/1.1";
        options.is_protocol_implied = true;
        return stream_accept_tls(&relay->outer, relay->server->loop, copy, &options, HANDSHAKE_US,
                                 relay_on_stream, relay);
}

/* Makes the inner stream, and turns evhttp's descriptor into its other end. */
static int relay_open_inner(HttpTlsRelay *relay, int fd) {
        int pair[2], r;

        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0)
                return -errno;

        (void)setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &(int){ PAIR_BUFFER_BYTES }, sizeof(int));
        r = stream_from_fd(&relay->inner, relay->server->loop, pair[0], relay_on_stream, relay);
        if (r == 0 && dup3(pair[1], fd, O_CLOEXEC) < 0)
                r = -errno;
        (void)close(pair[1]);
        return r;
}

int http_relay_start(HttpConnection *connection) {
        HttpTlsRelay *relay = calloc(1, sizeof(*relay));
        int fd = bufferevent_getfd(connection->bev), r;

        if (!relay)
                return -ENOMEM;

        *relay = (HttpTlsRelay){ .server = connection->server,
                                 .connection = connection,
                                 .deadline.fn = relay_on_deadline };
        connection->relay = relay;

        /* epoll(7) must forget the socket while the descriptor still refers to it. */
        (void)bufferevent_disable(connection->bev, EV_READ | EV_WRITE);
        r = relay_open_outer(relay, fd);
        if (r == 0)
                r = relay_open_inner(relay, fd);
        if (r == 0 && bufferevent_enable(connection->bev, EV_READ) < 0)
                r = -ENOMEM;
        return r;
}
