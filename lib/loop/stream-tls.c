/* SPDX-License-Identifier: Apache-2.0 */

/* Streams over TLS. To its owner this is a stream like any other; underneath is a socket's stream,
 * and between them a session of the TLS engine, which is a module of its own (tls-engine.h).
 *
 *   CONNECTING --connected--> SHAKING_HANDS --peer proven--> OPEN --> ENDED
 *
 * Input is decrypted as it arrives, and reported once all of it is decrypted. Output is gathered
 * and encrypted at the end of the turn, so that many small writes make one TLS record. As with
 * sockets, events are reported from the loop only, and the owner may free the stream from any of
 * its callbacks.
 */

#include "lib/loop/stream-tls.h"

#include <assert.h>
#include <errno.h>
#include <event2/buffer.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/loop/stream-backend.h"
#include "lib/loop/tls-engine.h"

enum {
        RECORD_BYTES = 16 * 1024,      /* limit of a TLS record (RFC 8446, section 5.1) */
        ANSWERS_MAX_BYTES = 64 * 1024, /* replies of TLS itself that the peer leaves unread */
};

typedef struct TlsStream {
        Stream head; /* first: the front-end's part */
        Loop *loop;  /* borrowed */
        StreamFn fn;
        void *userdata;
        Stream *socket;          /* owned; NULL if no session could be made */
        TlsSession *session;     /* owned; NULL if it could not be made */
        struct evbuffer *input;  /* owned; decrypted */
        struct evbuffer *output; /* owned; to be encrypted */
        size_t n_answer_bytes;   /* replies of TLS itself since the socket last sent everything */
        LoopTimer timer;         /* bounds connecting and the handshake */
        LoopHook flush;          /* encrypts the output at the end of the turn */
        LoopDeferred deferred;   /* reports an end that was found outside a callback */
        bool *is_alive; /* set to false when the stream is freed while one of its callbacks runs */
        bool is_server; /* we are the server */
        bool has_heard; /* the peer has sent something */
        bool has_read;  /* and some of it was application data */
        bool is_write_broken; /* nothing more can be sent; what the peer had sent is still read */
        int error;            /* negative errno, or 0 */
        Diag explanation;
        enum {
                TLS_CONNECTING,
                TLS_SHAKING_HANDS,
                TLS_OPEN,
                TLS_ENDED,
        } state;
} TlsStream;

/* Loaded once, never unloaded. */
static const TlsEngine *engine;

static TlsStream *tls_of(const Stream *stream) {
        return container_of(stream, TlsStream, head);
}

static int engine_load(const char *path, Diag *diag) {
        const ModuleHead *head;
        int r;

        if (engine)
                return 0;

        r = module_load(&head, path ? path : FLEET_TLS_MODULE, TLS_ENGINE_SYMBOL, "TLS", diag);
        if (r == 0)
                engine = container_of(head, TlsEngine, head);
        return r;
}

/* As TlsEngine.open. Every connection reads the files again, so each warning is logged only once. */
static int session_open(TlsSession **ret_session, const TlsIdentity *identity, const TlsSink *sink,
                        Diag *diag) {
        static StrList logged;
        Diag warning = { 0 };
        int r = engine->open(ret_session, identity, sink, diag);

        if (r == 0 && engine->warning(*ret_session, &warning) &&
            !strlist_has(&logged, warning.message)) {
                log_line(LOG_WARNING, "%s", warning.message);
                (void)strlist_add(&logged, warning.message);
        }
        return r;
}

static TlsStream *tls_free(TlsStream *tls) {
        if (!tls)
                return NULL;

        if (tls->is_alive)
                *tls->is_alive = false;
        timer_clear(&tls->timer);
        loop_defer_cancel(&tls->deferred);
        loop_hook_remove(&tls->flush);
        if (tls->session) {
                engine->close(tls->session);
                if (tls->socket)
                        stream_push(tls->socket);
        }
        (void)stream_free(tls->socket);
        if (tls->input)
                evbuffer_free(tls->input);
        if (tls->output)
                evbuffer_free(tls->output);
        free(tls);
        return NULL;
}
DEFINE_CLEANUP(TlsStream, tls_free)

/* Events */

/* Reports an event. Returns whether the stream still exists and is open. */
static bool tls_tell(TlsStream *tls, StreamEvent event) {
        bool is_alive = true;

        tls->is_alive = &is_alive;
        tls->fn(&tls->head, event, tls->userdata);
        if (is_alive)
                tls->is_alive = NULL;
        return is_alive && tls->state == TLS_OPEN;
}

static void tls_end(TlsStream *tls, int error) {
        tls->error = error;
        tls->state = TLS_ENDED;
        timer_clear(&tls->timer);
        loop_defer_cancel(&tls->deferred);
        loop_hook_remove(&tls->flush);
        (void)tls_tell(tls, STREAM_CLOSED);
}

static void tls_on_deferred(LoopDeferred *deferred) {
        TlsStream *tls = container_of(deferred, TlsStream, deferred);

        tls_end(tls, tls->error);
}

static void tls_fail_later(TlsStream *tls, int error) {
        tls->error = error;
        loop_defer(tls->loop, &tls->deferred);
}

static void tls_on_timer(LoopTimer *timer) {
        TlsStream *tls = container_of(timer, TlsStream, timer);

        if (tls->state == TLS_SHAKING_HANDS)
                (void)diag_set(
                        &tls->explanation, 0,
                        tls->is_server
                                ? "it connected, but did not complete the TLS handshake in time"
                                : "it accepts the connection, but does not complete the TLS "
                                  "handshake in time");
        tls_end(tls, -ETIMEDOUT);
}

/* Input */

static int tls_send(const void *bytes, size_t n_bytes, void *userdata) {
        TlsStream *tls = userdata;
        int r = stream_write(tls->socket, bytes, n_bytes);

        /* The peer may have sent its last words before it closed: the session continues for them,
         * and the socket reports the end. */
        if (r == -ENOTCONN)
                tls->is_write_broken = true;
        return tls->is_write_broken ? 0 : r;
}

/* Decrypts all input. Returns 0 or a negative errno as TlsEngine.read. */
static int tls_decrypt(TlsStream *tls, TlsInput *received) {
        for (;;) {
                struct evbuffer_iovec room;
                ssize_t n;

                if (evbuffer_reserve_space(tls->input, RECORD_BYTES, &room, 1) < 1)
                        return -ENOMEM;
                n = engine->read(tls->session, received, room.iov_base, room.iov_len,
                                 &tls->explanation);
                room.iov_len = n > 0 ? (size_t)n : 0;
                if (evbuffer_commit_space(tls->input, &room, 1) < 0)
                        return -ENOMEM;
                if (n <= 0)
                        return (int)n;
                tls->has_read = true;
        }
}

static void tls_open(TlsStream *tls) {
        tls->state = TLS_OPEN;
        timer_clear(&tls->timer);
        if (evbuffer_get_length(tls->output) > 0 && !list_node_is_linked(&tls->flush.node))
                loop_hook_add_last(tls->loop, &tls->flush);
}

/* Reports the decrypted input, then the end if there was one. */
static void tls_tell_read(TlsStream *tls, int r) {
        if (evbuffer_get_length(tls->input) > 0 && !tls_tell(tls, STREAM_READABLE))
                return;
        if (r < 0)
                tls_end(tls, r == -ENODATA ? 0 : r);
}

/* Limits the replies of TLS itself: a peer could trigger them without end and read none. */
static int tls_count_answers(TlsStream *tls, size_t n_bytes) {
        tls->n_answer_bytes += n_bytes;
        return tls->n_answer_bytes > ANSWERS_MAX_BYTES
                       ? diag_set(&tls->explanation, -EPROTO, "it does not read the replies of TLS")
                       : 0;
}

static void tls_on_received(TlsStream *tls) {
        size_t n_bytes, n_queued = stream_queued_bytes(tls->socket);
        TlsInput received;
        bool is_new = false;
        int r = 0;

        received.n_bytes = n_bytes = stream_input(tls->socket, &received.bytes);
        tls->has_heard = tls->has_heard || n_bytes > 0;
        if (tls->state == TLS_SHAKING_HANDS) {
                r = engine->handshake(tls->session, &received, &tls->explanation);
                is_new = r == 1;
        }
        if (is_new || tls->state == TLS_OPEN)
                r = tls_decrypt(tls, &received);
        if (r == 0 && tls->state == TLS_OPEN)
                r = tls_count_answers(tls, stream_queued_bytes(tls->socket) - n_queued);
        stream_consume(tls->socket, n_bytes - received.n_bytes);

        if (is_new) {
                tls_open(tls);
                if (!tls_tell(tls, STREAM_CONNECTED))
                        return;
        }
        if (tls->state == TLS_OPEN)
                tls_tell_read(tls, r);
        else if (r < 0)
                tls_end(tls, r);
}

/* Explains why the socket closed during the handshake. */
static const char *explain_early_end(const TlsStream *tls) {
        if (tls->has_heard)
                return "it ended the connection during the TLS handshake";
        return tls->is_server ? "it ended the connection before it said anything"
                              : "it ended the connection when TLS was to begin; is it http:// in "
                                "place of https://?";
}

/* The socket has closed. */
static void tls_on_closed(TlsStream *tls) {
        int error = stream_error(tls->socket);

        if (tls->state == TLS_SHAKING_HANDS) {
                (void)diag_set(&tls->explanation, 0, "%s", explain_early_end(tls));
                error = error < 0 ? error : -EPROTO;
        } else if (tls->state == TLS_OPEN && !tls->has_read && !tls->is_server) {
                (void)diag_set(&tls->explanation, 0,
                               "it ended the connection right after the TLS handshake; it may "
                               "want another client certificate");
        }
        tls_end(tls, error);
}

static void tls_on_socket(Stream *socket, StreamEvent event, void *userdata) {
        TlsStream *tls = userdata;

        (void)socket;

        if (tls->state == TLS_ENDED || tls->error < 0)
                return;

        switch (event) {
        case STREAM_CONNECTED:
                tls->state = TLS_SHAKING_HANDS;
                tls_on_received(tls);
                return;
        case STREAM_READABLE:
                tls_on_received(tls);
                return;
        case STREAM_WRITABLE:
                tls->n_answer_bytes = 0;
                if (tls->state == TLS_OPEN && evbuffer_get_length(tls->output) == 0)
                        (void)tls_tell(tls, STREAM_WRITABLE);
                return;
        case STREAM_CLOSED:
                tls_on_closed(tls);
                return;
        }
}

/* Output */

static void tls_on_flush(LoopHook *hook) {
        TlsStream *tls = container_of(hook, TlsStream, flush);
        size_t n;

        loop_hook_remove(hook);
        while (tls->state == TLS_OPEN && tls->error == 0 &&
               (n = evbuffer_get_length(tls->output)) > 0) {
                const uint8_t *bytes;
                int r = -ENOMEM;

                n = n < RECORD_BYTES ? n : RECORD_BYTES;
                bytes = evbuffer_pullup(tls->output, (ev_ssize_t)n);
                if (bytes)
                        r = engine->write(tls->session, bytes, n, &tls->explanation);
                if (r < 0) {
                        tls_fail_later(tls, r);
                        return;
                }
                (void)evbuffer_drain(tls->output, n);
        }
}

/* The operations of the seam */

static void tls_free_head(Stream *head) {
        (void)tls_free(tls_of(head));
}

static size_t tls_input(Stream *head, const uint8_t **ret_bytes) {
        TlsStream *tls = tls_of(head);

        *ret_bytes = evbuffer_pullup(tls->input, -1);
        return *ret_bytes ? evbuffer_get_length(tls->input) : 0;
}

static void tls_consume(Stream *head, size_t n_bytes) {
        (void)evbuffer_drain(tls_of(head)->input, n_bytes);
}

static void tls_pause(Stream *head, bool is_paused) {
        stream_pause(tls_of(head)->socket, is_paused);
}

static int tls_write(Stream *head, const void *bytes, size_t n_bytes) {
        TlsStream *tls = tls_of(head);

        if (tls->state == TLS_ENDED || tls->error < 0 || tls->is_write_broken)
                return -ENOTCONN;
        if (evbuffer_add(tls->output, bytes, n_bytes) < 0)
                return -ENOMEM;

        if (tls->state == TLS_OPEN && !list_node_is_linked(&tls->flush.node))
                loop_hook_add_last(tls->loop, &tls->flush);
        return 0;
}

static size_t tls_queued_bytes(const Stream *head) {
        const TlsStream *tls = tls_of(head);

        return evbuffer_get_length(tls->output) +
               (tls->socket ? stream_queued_bytes(tls->socket) : 0);
}

static int tls_error(const Stream *head) {
        return tls_of(head)->error;
}

static const char *tls_explanation(const Stream *head) {
        const TlsStream *tls = tls_of(head);

        return tls->explanation.message[0] ? tls->explanation.message : NULL;
}

static bool tls_peer(const Stream *head, Address *ret_address) {
        const TlsStream *tls = tls_of(head);

        return tls->socket && stream_peer(tls->socket, ret_address);
}

static const StreamVtable tls_vtable = {
        .free = tls_free_head,
        .input = tls_input,
        .consume = tls_consume,
        .pause = tls_pause,
        .write = tls_write,
        .queued_bytes = tls_queued_bytes,
        .error = tls_error,
        .peer = tls_peer,
        .explanation = tls_explanation,
};

/* Constructors */

static int tls_new(TlsStream **ret_tls, Loop *loop, StreamFn fn, void *userdata) {
        _cleanup_(tls_freep) TlsStream *tls = calloc(1, sizeof(*tls));

        assert(fn);

        if (!tls)
                return -ENOMEM;

        *tls = (TlsStream){
                .head.vtable = &tls_vtable,
                .loop = loop,
                .fn = fn,
                .userdata = userdata,
                .timer.fn = tls_on_timer,
                .flush.prepare = tls_on_flush,
                .deferred.fn = tls_on_deferred,
                .input = evbuffer_new(),
                .output = evbuffer_new(),
        };
        if (!tls->input || !tls->output)
                return -ENOMEM;

        *ret_tls = TAKE(tls);
        return 0;
}

/* Makes the session. If the module or a file is at fault, the stream ends in the next turn. */
static int tls_prepare(TlsStream *tls, const char *module, const TlsIdentity *identity) {
        const TlsSink sink = { .send = tls_send, .userdata = tls };
        int r;

        r = engine_load(module, &tls->explanation);
        if (r == 0)
                r = session_open(&tls->session, identity, &sink, &tls->explanation);
        if (r < 0 && r != -ENOMEM)
                tls_fail_later(tls, r);
        return r;
}

static TlsIdentity client_identity(const StreamTls *options, const char *host) {
        return (TlsIdentity){
                .ca_path = options->ca_path,
                .cert_path = options->cert_path,
                .key_path = options->key_path,
                .name = host,
                .protocol = options->protocol,
        };
}

int stream_connect_tls(Stream **ret_stream, Loop *loop, const char *host,
                       const AddressList *addresses, const StreamTls *options, uint64_t timeout_us,
                       StreamFn fn, void *userdata) {
        const TlsIdentity identity = client_identity(options, host);
        _cleanup_(tls_freep) TlsStream *tls = NULL;
        int r;

        assert(!options->cert_path == !options->key_path);

        if (addresses->n_items == 0)
                return -EINVAL;

        r = tls_new(&tls, loop, fn, userdata);
        if (r < 0)
                return r;
        r = tls_prepare(tls, options->module, &identity);
        if (r == -ENOMEM)
                return r;
        if (r == 0)
                r = stream_connect_tcp(&tls->socket, loop, addresses, timeout_us, tls_on_socket,
                                       tls);
        else
                r = 0; /* reported from the loop */
        if (r < 0)
                return r;

        timer_set_in(loop, &tls->timer, timeout_us);
        *ret_stream = &TAKE(tls)->head;
        return 0;
}

static TlsIdentity server_identity(const StreamTlsServer *options) {
        return (TlsIdentity){
                .ca_path = options->client_ca_path,
                .cert_path = options->cert_path,
                .key_path = options->key_path,
                .protocol = options->protocol,
                .is_protocol_implied = options->is_protocol_implied,
        };
}

int stream_accept_tls(Stream **ret_stream, Loop *loop, int fd, const StreamTlsServer *options,
                      uint64_t timeout_us, StreamFn fn, void *userdata) {
        const TlsIdentity identity = server_identity(options);
        _cleanup_(tls_freep) TlsStream *tls = NULL;
        int r;

        r = tls_new(&tls, loop, fn, userdata);
        if (r == 0) {
                tls->is_server = true;
                r = tls_prepare(tls, options->module, &identity);
        }
        if (r == -ENOMEM) {
                (void)close(fd);
                return r;
        }
        if (r == 0)
                r = stream_from_fd(&tls->socket, loop, fd, tls_on_socket, tls);
        else {
                (void)close(fd);
                r = 0; /* reported from the loop */
        }
        if (r < 0)
                return r;

        timer_set_in(loop, &tls->timer, timeout_us);
        *ret_stream = &TAKE(tls)->head;
        return 0;
}

static int send_nowhere(const void *bytes, size_t n_bytes, void *userdata) {
        (void)bytes;
        (void)n_bytes;
        (void)userdata;
        return 0;
}

int stream_tls_server_check(const StreamTlsServer *options, Diag *diag) {
        const TlsIdentity identity = server_identity(options);
        const TlsSink sink = { .send = send_nowhere };
        TlsSession *session;
        int r;

        r = engine_load(options->module, diag);
        if (r == 0)
                r = session_open(&session, &identity, &sink, diag);
        if (r == -ENOMEM)
                return diag_set(diag, r, "out of memory");
        if (r == 0)
                engine->close(session);
        return r;
}

int stream_tls_holder(const Stream *stream, TlsHolder *ret_holder, Diag *diag) {
        assert(stream->vtable == &tls_vtable && tls_of(stream)->state == TLS_OPEN);

        return engine->holder(tls_of(stream)->session, ret_holder, diag);
}

int stream_tls_expiry(const char *module, const char *path, TlsExpiry *ret_expiry, Diag *diag) {
        int r = engine_load(module, diag);

        return r < 0 ? r : engine->expiry(path, ret_expiry, diag);
}
