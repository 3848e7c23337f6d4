/* SPDX-License-Identifier: Apache-2.0 */

/* One client: a Stream below, an nghttp2 session in the middle, its calls above.
 *
 * As in channel.c, nghttp2's callbacks only record what arrived. The service is called after nghttp2
 * has returned, and its answers are only queued. Before the loop next waits, the server's hook passes
 * them to nghttp2 and to the stream. So the service's code never runs inside nghttp2, and all answers
 * of one turn are sent in one write.
 *
 * What a hostile peer may try, and what stops it:
 *   - endless bodies: the limits of server-call.c
 *   - not reading answers: the limits on queues; a call that has ended is reset after a while
 *   - control frames whose answers it does not read: nghttp2's limit, and ours on waiting frames
 *   - endlessly opening and resetting calls: RESETS_MAX
 *   - headers: HPACK's table is small, nghttp2 limits a block, and server-call.c their sum
 *   - silence: we send a PING, then drop the connection
 *   - connecting without speaking HTTP/2: dropped after ten seconds
 *   - a revoked key: its calls are answered with the reason, and it is dropped after ten seconds
 *
 * Memory: an idle client costs its socket, its session and this object. That is why HPACK's tables are
 * small, and the stream's buffers are freed when they are empty. */

#include <arpa/inet.h>
#include <assert.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/grpc/http2.h"
#include "lib/grpc/server-private.h"

enum {
        STREAM_WINDOW_BYTES = 256 << 10,   /* flow-control window of one call's request */
        CONNECTION_WINDOW_BYTES = 1 << 20, /* flow-control window of the whole connection */
        HEADER_TABLE_BYTES = 1 << 10,      /* size of HPACK's table (RFC 7541), in each direction */
        OUTPUT_QUEUE_BYTES = 64 << 10,     /* while this much is unsent, frames wait in nghttp2 */
        OUTPUT_FRAMES_MAX = 2000, /* frames waiting in nghttp2; more means a misbehaving client */
        RESETS_MAX = 500, /* resets by the client, or for its errors, allowed per RESETS_US */
        TLS_HELLO = 0x16, /* first byte from a client that speaks TLS */
};
constexpr uint64_t RESETS_US = 10 * US_PER_S;  /* the period for RESETS_MAX */
constexpr uint64_t SILENCE_US = 30 * US_PER_S; /* after this long without input, we send a PING */
/* Wait for input after a PING; clients may take 15 s. */
constexpr uint64_t PING_ANSWER_US = 20 * US_PER_S;

/* As the reason for dropping a connection: drop it without a report. */
#define NOTHING ""

/* What the client sent: nghttp2's callbacks, which only record it. */

static int connection_on_begin(nghttp2_session *session, const nghttp2_frame *frame,
                               void *userdata) {
        GrpcConnection *connection = userdata;
        GrpcServerCall *call;

        if (frame->headers.cat != NGHTTP2_HCAT_REQUEST)
                return 0;

        /* Without memory, this call is reset, and the others continue. */
        call = grpc_server_call_new(connection, frame->hd.stream_id);
        if (!call)
                return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
        (void)nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, call);
        return 0;
}

static int connection_on_header(nghttp2_session *session, const nghttp2_frame *frame,
                                const uint8_t *name, size_t n_name, const uint8_t *value,
                                size_t n_value, uint8_t, void *) {
        GrpcServerCall *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

        if (call && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
                grpc_server_call_on_header(call, (nghttp2_vec){ (uint8_t *)name, n_name },
                                           (nghttp2_vec){ (uint8_t *)value, n_value });
        return 0;
}

static int connection_on_data(nghttp2_session *session, uint8_t, int32_t stream_id,
                              const uint8_t *bytes, size_t n_bytes, void *) {
        GrpcServerCall *call = nghttp2_session_get_stream_user_data(session, stream_id);

        if (call)
                grpc_server_call_on_data(call, bytes, n_bytes);
        return nghttp2_session_consume_connection(session, n_bytes) == NGHTTP2_ERR_NOMEM
                       ? NGHTTP2_ERR_CALLBACK_FAILURE
                       : 0;
}

/* Limits resets, since opening and resetting a call costs us more than the client. Counts both the
 * client's own resets, and those that we send because it broke the protocol. */
static void connection_count_reset(GrpcConnection *connection) {
        uint64_t now_us = loop_now_us(connection->server->loop);

        if (now_us - connection->resets_since_us > RESETS_US) {
                connection->resets_since_us = now_us;
                connection->n_resets = 0;
        }
        if (++connection->n_resets > RESETS_MAX)
                connection->failure = "it opened and reset too many calls";
}

static int connection_on_frame(nghttp2_session *session, const nghttp2_frame *frame,
                               void *userdata) {
        GrpcConnection *connection = userdata;
        GrpcServerCall *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

        if (frame->hd.type == NGHTTP2_SETTINGS)
                connection->is_greeted = true;
        if (frame->hd.type == NGHTTP2_RST_STREAM)
                connection_count_reset(connection);
        if (call && frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
                grpc_server_call_on_headers_end(call);
        if (call && grpc_frame_ends_stream(frame))
                grpc_server_call_on_finished(call);
        return 0;
}

static int connection_on_sent(nghttp2_session *session, const nghttp2_frame *frame,
                              void *userdata) {
        const GrpcServerCall *call = nghttp2_session_get_stream_user_data(session,
                                                                          frame->hd.stream_id);
        GrpcConnection *connection = userdata;

        /* We have answered, but the client is still sending: tell it to stop (RFC 9113, 8.1). */
        if (grpc_frame_ends_stream(frame) && call && !call->is_finished &&
            nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                      NGHTTP2_NO_ERROR) == NGHTTP2_ERR_NOMEM)
                return NGHTTP2_ERR_CALLBACK_FAILURE;
        if (frame->hd.type == NGHTTP2_RST_STREAM &&
            frame->rst_stream.error_code != NGHTTP2_NO_ERROR) {
                connection_count_reset(connection);
                if (connection->failure)
                        loop_defer(connection->server->loop, &connection->pending);
        }
        return 0;
}

static int connection_on_stream_close(nghttp2_session *session, int32_t stream_id, uint32_t,
                                      void *) {
        GrpcServerCall *call = nghttp2_session_get_stream_user_data(session, stream_id);

        if (call)
                grpc_server_call_on_closed(call);
        return 0;
}

static int connection_begin_session(GrpcConnection *connection) {
        const nghttp2_settings_entry settings[] = {
                { NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, GRPC_SERVER_CALLS_MAX },
                { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES },
                { NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, GRPC_SERVER_HEADERS_MAX_BYTES },
                { NGHTTP2_SETTINGS_HEADER_TABLE_SIZE, HEADER_TABLE_BYTES },
                { NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1 },
        };
        _cleanup_(nghttp2_session_callbacks_delp) nghttp2_session_callbacks *callbacks = NULL;
        _cleanup_(nghttp2_option_delp) nghttp2_option *option = NULL;

        if (nghttp2_session_callbacks_new(&callbacks) < 0 || nghttp2_option_new(&option) < 0)
                return -ENOMEM;

        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, connection_on_begin);
        nghttp2_session_callbacks_set_on_header_callback(callbacks, connection_on_header);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, connection_on_data);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, connection_on_frame);
        nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, connection_on_sent);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks,
                                                               connection_on_stream_close);
        /* server-call.c checks the headers that matter; grpc-go puts whole URLs into :authority,
         * which nghttp2 would refuse. */
        nghttp2_option_set_no_http_messaging(option, 1);
        nghttp2_option_set_no_closed_streams(option, 1);
        nghttp2_option_set_no_auto_window_update(option, 1);
        nghttp2_option_set_max_deflate_dynamic_table_size(option, HEADER_TABLE_BYTES);
        if (nghttp2_session_server_new2(&connection->session, callbacks, connection, option) < 0)
                return -ENOMEM;
        return grpc_session_set_up(connection->session, settings, ELEMENTSOF(settings),
                                   CONNECTION_WINDOW_BYTES);
}

/* Ending the connection. */

static void connection_free(GrpcConnection *connection) {
        GrpcServer *server = connection->server;

        timer_clear(&connection->silence);
        loop_defer_cancel(&connection->pending);
        list_remove(&connection->node);
        list_remove(&connection->dirty_node);
        (void)stream_free(connection->stream);
        nghttp2_session_del(connection->session);
        free(connection);
        grpc_server_note_end(server);
}

void grpc_connection_drop(GrpcConnection *connection) {
        ListNode *node;

        assert(!connection->server->is_calling_out);

        connection->server->is_calling_out = true;
        while ((node = list_first(&connection->calls))) {
                GrpcServerCall *call = container_of(node, GrpcServerCall, node);

                grpc_server_call_lose(call, GRPC_CANCELLED, "");
                call->is_open = false;
                grpc_server_call_report(call);
        }
        connection->server->is_calling_out = false;
        connection_free(connection);
}

/* Drops the connection. Reports `why` to the service, unless it is NULL or NOTHING. */
static void connection_give_up(GrpcConnection *connection, const char *why) {
        if (why && *why)
                grpc_server_report(connection->server, connection->peer, "%s", why);
        grpc_connection_drop(connection);
}

/* Has the HTTP/2 session ended, by our GOAWAY or an error of the client's, and has everything been
 * sent? */
static bool connection_is_over(const GrpcConnection *connection) {
        return connection->session && !nghttp2_session_want_read(connection->session) &&
               !nghttp2_session_want_write(connection->session) &&
               stream_queued_bytes(connection->stream) == 0;
}

/* Reports the pending events of all calls to the service. This may free the connection. */
static void connection_report(GrpcConnection *connection) {
        ListNode *node;

        connection->server->is_calling_out = true;
        while ((node = list_pop(&connection->events)))
                grpc_server_call_report(container_of(node, GrpcServerCall, event_node));
        connection->server->is_calling_out = false;

        if (connection->failure || connection_is_over(connection))
                connection_give_up(connection, connection->failure);
}

static void connection_on_pending(LoopDeferred *deferred) {
        connection_report(container_of(deferred, GrpcConnection, pending));
}

/* Drops the connection in the next turn. */
static void connection_fail(GrpcConnection *connection, const char *why) {
        connection->failure = why;
        loop_defer(connection->server->loop, &connection->pending);
}

/* Refused keys. */

static const char *connection_refusal(const GrpcConnection *connection) {
        const GrpcService *service = &connection->server->service;

        return service->refusal && *connection->fingerprint
                       ? service->refusal(connection->fingerprint, service->service)
                       : NULL;
}

/* Reads the fingerprint of the client's key, and checks whether it is refused. Returns 0 or -ENOMEM. */
static int connection_identify(GrpcConnection *connection) {
        if (connection->is_tls &&
            stream_tls_fingerprint(connection->stream, connection->fingerprint) < 0)
                return -ENOMEM;

        connection->refusal = connection_refusal(connection);
        if (connection->refusal)
                grpc_server_report(connection->server, connection->peer,
                                   "refused the key %s, and told it: %s", connection->fingerprint,
                                   connection->refusal);
        return 0;
}

void grpc_server_check_clients(GrpcServer *server) {
        FOREACH_IN_LIST (GrpcConnection, connection, &server->connections, node) {
                if (connection->refusal)
                        continue;
                connection->refusal = connection_refusal(connection);
                if (connection->refusal)
                        connection_fail(connection, "its key is no longer admitted");
        }
}

/* Sending. */

void grpc_connection_mark(GrpcConnection *connection) {
        if (connection->session)
                list_append_once(&connection->server->dirty, &connection->dirty_node);
}

static int connection_send(GrpcConnection *connection) {
        ListNode *node;
        int r = 0;

        while (r == 0 && (node = list_pop(&connection->ready)))
                r = grpc_server_call_submit(container_of(node, GrpcServerCall, ready_node));
        if (r == 0)
                r = grpc_session_send(connection->session, connection->stream, OUTPUT_QUEUE_BYTES);
        return r == -ENOTCONN ? 0 : r; /* STREAM_CLOSED will report a lost connection */
}

void grpc_connection_flush(GrpcConnection *connection) {
        if (connection->failure)
                return;
        if (connection_send(connection) < 0)
                connection_fail(connection, "out of memory");
        else if (nghttp2_session_get_outbound_queue_size(connection->session) > OUTPUT_FRAMES_MAX)
                connection_fail(connection, "it keeps sending, but does not read the answers");
        else if (connection_is_over(connection))
                connection_fail(connection, NOTHING);
}

void grpc_connection_close(GrpcConnection *connection) {
        connection->is_closing = true;
        FOREACH_IN_LIST (GrpcServerCall, call, &connection->calls, node)
                if (call->code < 0 && !(call->method && call->method->takes_one))
                        grpc_server_call_lose(call, GRPC_UNAVAILABLE,
                                              "the server is shutting down");
        if (!connection->session ||
            nghttp2_submit_goaway(connection->session, NGHTTP2_FLAG_NONE,
                                  nghttp2_session_get_last_proc_stream_id(connection->session),
                                  NGHTTP2_NO_ERROR, NULL, 0) < 0)
                connection_fail(connection, NOTHING);
        grpc_connection_mark(connection);
}

/* The stream's events. */

/* The client has been silent: send a PING, then drop the connection. */
static void connection_on_silence(LoopTimer *timer) {
        GrpcConnection *connection = container_of(timer, GrpcConnection, silence);

        if (connection->refusal)
                connection_give_up(connection, NOTHING);
        else if (!connection->is_greeted)
                connection_give_up(connection,
                                   "it connected, but did not start to speak HTTP/2 in time");
        else if (connection->is_ping_pending)
                connection_give_up(connection, "it no longer answers");
        else if (nghttp2_submit_ping(connection->session, NGHTTP2_FLAG_NONE, NULL) < 0)
                connection_give_up(connection, NOTHING);
        else {
                connection->is_ping_pending = true;
                timer_set_in(connection->server->loop, &connection->silence, PING_ANSWER_US);
                grpc_connection_mark(connection);
        }
}

static void connection_on_readable(GrpcConnection *connection) {
        const uint8_t *bytes;
        size_t n_bytes = stream_input(connection->stream, &bytes);
        bool is_unexpected_tls = !connection->has_heard && !connection->is_tls && n_bytes > 0 &&
                                 bytes[0] == TLS_HELLO;
        ssize_t n;

        connection->is_reading = true;
        n = nghttp2_session_mem_recv(connection->session, bytes, n_bytes);
        connection->is_reading = false;
        if (n == NGHTTP2_ERR_BAD_CLIENT_MAGIC) {
                connection_give_up(
                        connection,
                        is_unexpected_tls
                                ? "it does not speak HTTP/2; is it https:// in place of http://?"
                                : "it does not speak HTTP/2");
                return;
        }

        connection->has_heard = true;
        if (n < 0) {
                connection->failure = n == NGHTTP2_ERR_NOMEM ? "out of memory"
                                                             : "it breaks the rules of HTTP/2";
                connection_report(connection);
                return;
        }

        stream_consume(connection->stream, n_bytes);
        connection->is_ping_pending = false;
        if (connection->is_greeted && !connection->refusal)
                timer_set_in(connection->server->loop, &connection->silence, SILENCE_US);
        grpc_connection_mark(connection);
        connection_report(connection);
}

static void connection_on_event(Stream *stream, StreamEvent event, void *userdata) {
        GrpcConnection *connection = userdata;

        switch (event) {
        case STREAM_CONNECTED:
                if (connection_identify(connection) < 0 || connection_begin_session(connection) < 0)
                        connection_give_up(connection, NOTHING);
                else {
                        timer_set_in(connection->server->loop, &connection->silence,
                                     GRPC_SERVER_HELLO_US);
                        grpc_connection_mark(connection);
                }
                return;
        case STREAM_READABLE:
                connection_on_readable(connection);
                return;
        case STREAM_WRITABLE:
                if (connection_is_over(connection)) {
                        connection_give_up(connection, NOTHING);
                        return;
                }
                /* The server's hook may already have run in this turn. The deferred call then keeps the
                 * loop from sleeping while output is left to send. */
                grpc_connection_mark(connection);
                if (connection->session && nghttp2_session_want_write(connection->session))
                        loop_defer(connection->server->loop, &connection->pending);
                return;
        case STREAM_CLOSED:
                /* Clients may leave at any time; only a failure before HTTP/2 is worth reporting. */
                connection_give_up(connection,
                                   connection->session ? NOTHING : stream_explanation(stream));
                return;
        }
}

static void print_peer(int fd, char text[static GRPC_SERVER_PEER_BYTES]) {
        Address peer = { 0 };
        socklen_t n_peer = sizeof peer;
        char address[ADDRESS_BYTES];

        (void)getpeername(fd, &peer.any, &n_peer);
        if (address_format(&peer.any, address))
                (void)snprintf(text, GRPC_SERVER_PEER_BYTES, "%.53s",
                               address_join_port(address, ntohs(peer.v4.sin_port)).text);
        else
                (void)snprintf(text, GRPC_SERVER_PEER_BYTES, "a local socket");
}

int grpc_connection_new(GrpcServer *server, int fd, const StreamTlsServer *tls) {
        GrpcConnection *connection = calloc(1, sizeof *connection);
        int one = 1, r;

        if (!connection) {
                (void)close(fd);
                return -ENOMEM;
        }

        *connection = (GrpcConnection){
                .server = server,
                .pending.fn = connection_on_pending,
                .silence.fn = connection_on_silence,
                .is_tls = tls,
        };
        print_peer(fd, connection->peer);
        /* Send answers without waiting for the ACK of earlier ones (tcp(7)). On a Unix socket this
         * fails, which is harmless. */
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);

        r = tls ? stream_accept_tls(&connection->stream, server->loop, fd, tls,
                                    GRPC_SERVER_HELLO_US, connection_on_event, connection)
                : stream_from_fd(&connection->stream, server->loop, fd, connection_on_event,
                                 connection);
        if (r < 0) {
                free(connection);
                return r;
        }

        list_append(&server->connections, &connection->node);
        server->n_connections++;
        return 0;
}
