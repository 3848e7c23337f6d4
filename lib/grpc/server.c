/* SPDX-License-Identifier: Apache-2.0 */

/* The server: listening, the number of connections, the queue limit that they share, and closing.
 *
 * At the limit of connections, a further client is accepted, sent a GOAWAY, and closed, rather than
 * left waiting in the kernel's backlog. When descriptors run out, accept() fails but the socket stays
 * readable, so the server ignores the socket for half a second at a time. */

#include "lib/grpc/server.h"

#include <arpa/inet.h>
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/grpc/server-private.h"

enum {
        ACCEPT_MAX = 16,  /* connections accepted per turn of the loop */
        TROUBLES_MAX = 5, /* reports to GrpcService.trouble per minute */
};
constexpr uint64_t PAUSE_US = 500 * US_PER_MS;

/* A client of a listener that takes both TLS and plain, until its first byte shows which it speaks. */
typedef struct SilentClient {
        GrpcListener *listener; /* borrowed */
        int fd;                 /* owned */
        LoopIo io;
        LoopTimer deadline;
        ListNode node;
} SilentClient;

void grpc_server_report(GrpcServer *server, const char *peer, const char *format, ...) {
        unsigned n_suppressed;
        char words[600];
        va_list arguments;
        int n;

        if (!server->service.trouble || !rate_limit_pass(&server->troubles, TROUBLES_MAX,
                                                         loop_now_us(server->loop), &n_suppressed))
                return;

        va_start(arguments, format);
        n = vsnprintf(words, sizeof words, format, arguments);
        va_end(arguments);
        if (n_suppressed > 0 && n >= 0 && (size_t)n < sizeof words)
                (void)snprintf(words + n, sizeof words - (size_t)n,
                               " (and %u more problems with clients since the last report)",
                               n_suppressed);
        server->service.trouble(peer, words, server->service.service);
}

void grpc_server_note_end(GrpcServer *server) {
        assert(server->n_connections > 0);

        server->n_connections--;
        if (server->n_connections == 0 && server->closed)
                loop_defer(server->loop, &server->done);
}

/* Accepting. */

/* Tells an HTTP/2 client that the server is full, and closes its socket. The bytes are an empty
 * SETTINGS frame, and a GOAWAY with ENHANCE_YOUR_CALM and a text for the client's log (RFC 9113). */
static void refuse(int fd) {
        static const char bytes[] = "\0\0\0\4\0\0\0\0\0"
                                    "\0\0\34\7\0\0\0\0\0"
                                    "\0\0\0\0\0\0\0\13too many connections";

        static_assert(sizeof bytes - 1 == 9 + 9 + 8 + 20, "the GOAWAY's length is in its head");
        (void)send(fd, bytes, sizeof bytes - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)close(fd);
}

static void server_pause(GrpcServer *server) {
        timer_set_in(server->loop, &server->pause, PAUSE_US);
        FOREACH_IN_LIST (GrpcListener, listener, &server->listeners, node)
                loop_io_stop(&listener->io);
}

static void listener_watch(GrpcListener *listener) {
        if (loop_io_watch(listener->server->loop, &listener->io, listener->fd, LOOP_READ) < 0)
                server_pause(listener->server);
}

static void server_on_pause_end(LoopTimer *timer) {
        GrpcServer *server = container_of(timer, GrpcServer, pause);

        FOREACH_IN_LIST (GrpcListener, listener, &server->listeners, node)
                listener_watch(listener);
}

/* Frees the client, and returns its descriptor, which stays open. */
static int silent_release(SilentClient *client) {
        int fd = client->fd;

        client->listener->server->n_silent--;
        list_remove(&client->node);
        loop_io_stop(&client->io);
        timer_clear(&client->deadline);
        free(client);
        return fd;
}

static void silent_on_deadline(LoopTimer *timer) {
        (void)close(silent_release(container_of(timer, SilentClient, deadline)));
}

static void silent_on_readable(LoopIo *io) {
        SilentClient *client = container_of(io, SilentClient, io);
        GrpcListener *listener = client->listener;
        uint8_t first = 0;
        ssize_t n = recv(client->fd, &first, 1, MSG_PEEK);
        int fd;

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
                return;
        fd = silent_release(client);
        if (n <= 0)
                (void)close(fd);
        /* Plain HTTP/2 begins with "PRI"; treat anything else as TLS. */
        else if (grpc_connection_new(listener->server, fd, first == 'P' ? NULL : &listener->tls) <
                 0)
                grpc_server_report(listener->server, NULL, "out of memory: a client was refused");
}

/* Takes the descriptor, also on error. */
static int silent_new(GrpcListener *listener, int fd) {
        SilentClient *client = malloc(sizeof *client);
        Loop *loop = listener->server->loop;
        int r;

        if (!client) {
                (void)close(fd);
                return -ENOMEM;
        }
        *client = (SilentClient){ .listener = listener,
                                  .fd = fd,
                                  .io.fn = silent_on_readable,
                                  .deadline.fn = silent_on_deadline };
        list_append(&listener->silent, &client->node);
        listener->server->n_silent++;
        timer_set_in(loop, &client->deadline, GRPC_SERVER_HELLO_US);
        r = loop_io_watch(loop, &client->io, fd, LOOP_READ);
        if (r < 0)
                (void)close(silent_release(client));
        return r;
}

static void listener_serve(GrpcListener *listener, int fd) {
        GrpcServer *server = listener->server;
        int r;

        if (server->n_connections + server->n_silent >= GRPC_SERVER_CONNECTIONS_MAX) {
                grpc_server_report(server, NULL,
                                   "%u clients are connected, the maximum: another one was refused",
                                   server->n_connections + server->n_silent);
                refuse(fd);
                return;
        }

        if (listener->is_tls && server->service.admits_plain)
                r = silent_new(listener, fd);
        else
                r = grpc_connection_new(server, fd, listener->is_tls ? &listener->tls : NULL);
        if (r < 0)
                grpc_server_report(server, NULL, "out of memory: a client was refused");
}

static void listener_on_readable(LoopIo *io) {
        GrpcListener *listener = container_of(io, GrpcListener, io);

        for (int i = 0; i < ACCEPT_MAX; i++) {
                int fd = accept4(listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

                if (fd >= 0) {
                        listener_serve(listener, fd);
                        continue;
                }
                if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
                        grpc_server_report(listener->server, NULL, "cannot accept a client: %s",
                                           strerror(errno));
                        server_pause(listener->server);
                }
                return; /* no client is waiting, or it has gone */
        }
}

/* Listening. */

static void listener_free(GrpcListener *listener) {
        FOREACH_IN_LIST_SAFE (SilentClient, client, &listener->silent, node)
                (void)close(silent_release(client));
        list_remove(&listener->node);
        loop_io_stop(&listener->io);
        (void)close(listener->fd);
        free_text(listener->tls.module);
        free_text(listener->tls.cert_path);
        free_text(listener->tls.key_path);
        free_text(listener->tls.client_ca_path);
        free(listener);
}

/* Copies the TLS options, and checks them. */
static int listener_take_tls(GrpcListener *listener, const StreamTlsServer *tls, Diag *diag) {
        listener->is_tls = true;
        listener->tls.protocol = "h2";
        if (text_copy(tls->module, &listener->tls.module) < 0 ||
            text_copy(tls->cert_path, &listener->tls.cert_path) < 0 ||
            text_copy(tls->key_path, &listener->tls.key_path) < 0 ||
            text_copy(tls->client_ca_path, &listener->tls.client_ca_path) < 0)
                return diag_set(diag, -ENOMEM, "out of memory");
        return stream_tls_server_check(&listener->tls, diag);
}

/* Takes the descriptor, also on error. */
static int listener_new(GrpcServer *server, int fd, const StreamTlsServer *tls, Diag *diag) {
        GrpcListener *listener = calloc(1, sizeof *listener);
        int r;

        if (!listener) {
                (void)close(fd);
                return diag_set(diag, -ENOMEM, "out of memory");
        }

        *listener = (GrpcListener){ .server = server, .fd = fd, .io.fn = listener_on_readable };
        list_append(&server->listeners, &listener->node);
        r = tls ? listener_take_tls(listener, tls, diag) : 0;
        if (r < 0) {
                listener_free(listener);
                return r;
        }
        listener_watch(listener);
        return 0;
}

int grpc_server_listen(GrpcServer *server, const char *host, uint16_t port,
                       const StreamTlsServer *tls, Diag *diag) {
        AddressList parsed = address_list_parse(host, 1); /* not `port`, which may be 0 */
        int fd;

        if (parsed.n_items == 0)
                return diag_set(diag, -EINVAL, "%s is not an address, and names are not looked up",
                                host);

        parsed.items[0].v4.sin_port = htons(port); /* sin6_port is at the same offset */
        fd = address_listen(&parsed.items[0], false);
        if (fd < 0)
                return diag_set(diag, fd, "cannot listen on %s port %u: %s", host, (unsigned)port,
                                strerror(-fd));

        return listener_new(server, fd, tls, diag);
}

bool grpc_server_client(const GrpcServer *server, char ret_address[static ADDRESS_BYTES]) {
        Address peer;

        FOREACH_IN_LIST (GrpcConnection, connection, &server->connections, node)
                if (stream_peer(connection->stream, &peer) &&
                    address_format(&peer.any, ret_address) && address_is_reachable(ret_address))
                        return true;
        *ret_address = '\0';
        return false;
}

unsigned grpc_server_connections(const GrpcServer *server) {
        return server->n_connections;
}

/* Sending and closing. */

static void server_on_prepare(LoopHook *hook) {
        GrpcServer *server = container_of(hook, GrpcServer, hook);
        ListNode *node;

        while ((node = list_pop(&server->dirty)))
                grpc_connection_flush(container_of(node, GrpcConnection, dirty_node));
        grpc_server_check_room(server);
}

static void server_drop_all(GrpcServer *server) {
        ListNode *node;

        while ((node = list_first(&server->connections)))
                grpc_connection_drop(container_of(node, GrpcConnection, node));
}

static void server_on_bound(LoopTimer *timer) {
        server_drop_all(container_of(timer, GrpcServer, bound));
}

static void server_on_done(LoopDeferred *deferred) {
        GrpcServer *server = container_of(deferred, GrpcServer, done);

        timer_clear(&server->bound);
        server->closed(server, server->service.service);
}

static void server_stop_listening(GrpcServer *server) {
        timer_clear(&server->pause);
        FOREACH_IN_LIST_SAFE (GrpcListener, listener, &server->listeners, node)
                listener_free(listener);
}

void grpc_server_close(GrpcServer *server, void (*closed)(GrpcServer *server, void *service)) {
        assert(closed && !server->closed);

        server->closed = closed;
        server_stop_listening(server);
        FOREACH_IN_LIST (GrpcConnection, connection, &server->connections, node)
                grpc_connection_close(connection);
        if (server->n_connections == 0)
                loop_defer(server->loop, &server->done);
        else
                timer_set_in(server->loop, &server->bound, GRPC_SERVER_CLOSE_US);
}

int grpc_server_new(GrpcServer **ret_server, Loop *loop, const GrpcService *service) {
        GrpcServer *server = calloc(1, sizeof *server);

        if (!server)
                return -ENOMEM;

        *server = (GrpcServer){
                .loop = loop,
                .service = *service,
                .hook.prepare = server_on_prepare,
                .pause.fn = server_on_pause_end,
                .bound.fn = server_on_bound,
                .done.fn = server_on_done,
        };
        loop_hook_add_last(loop, &server->hook);
        *ret_server = server;
        return 0;
}

GrpcServer *grpc_server_free(GrpcServer *server) {
        if (!server)
                return NULL;

        assert(!server->is_calling_out);

        server->closed = NULL;
        server_stop_listening(server);
        server_drop_all(server);
        timer_clear(&server->bound);
        loop_defer_cancel(&server->done);
        loop_hook_remove(&server->hook);
        free(server);
        return NULL;
}
