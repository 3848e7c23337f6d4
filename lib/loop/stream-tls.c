/* SPDX-License-Identifier: Apache-2.0 */

/* Streams over TLS. To its owner this is a stream like any other; underneath is a socket's stream, and
 * between them a session of the TLS engine, which is a module of its own (tls-engine.h).
 *
 *   CONNECTING --connected--> HANDSHAKE --peer authenticated--> OPEN --> ENDED
 *
 * Input is decrypted as it arrives, and reported once all of it is decrypted. Output is gathered and
 * encrypted at the end of the turn, so that many small writes make one TLS record. As with sockets,
 * events are reported from the loop only, and the owner may free the stream from any callback. */

#include "lib/loop/stream-tls.h"

#include <assert.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/loop/stream-backend.h"

enum {
        RECORD_BYTES = 16 * 1024,      /* limit of a TLS record (RFC 8446, section 5.1) */
        ANSWERS_MAX_BYTES = 64 * 1024, /* limit on TLS protocol replies that stay unsent */
};

typedef struct TlsStream {
        Stream head;           /* must be the first member */
        TlsSession *session;   /* owned; NULL if it could not be made */
        size_t n_answer_bytes; /* TLS protocol replies queued since the socket last drained */
        bool is_server;        /* we are the server */
        bool has_heard;        /* the peer has sent something */
        bool has_read;         /* the peer has sent application data */
        Diag explanation;
} TlsStream;

/* Loaded once, never unloaded. */
static const TlsEngine *engine;
static unsigned n_uses;

static TlsStream *tls_of(const Stream *stream) {
        return container_of(stream, TlsStream, head);
}

static int engine_load(const char *path, Diag *diag) {
        const ModuleHead *head;
        int r;

        n_uses++;
        if (engine)
                return 0;

        r = module_load(&head, path ? path : FLEET_TLS_MODULE, TLS_ENGINE_SYMBOL, "TLS", diag);
        if (r == 0)
                engine = container_of(head, TlsEngine, head);
        return r;
}

/* Calls TlsEngine.open. Logs each warning only once, since every connection reads the files again. */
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

static void tls_free(Stream *head) {
        TlsStream *tls = tls_of(head);

        if (tls->session) {
                engine->close(tls->session);
                if (tls->head.socket)
                        stream_push(tls->head.socket);
        }
        (void)stream_free(tls->head.socket);
        free(tls);
}

/* Events */

static void tls_on_deferred(LoopDeferred *deferred) {
        Stream *stream = container_of(deferred, Stream, deferred);

        stream_end(stream, stream->error);
}

static void tls_on_timer(LoopTimer *timer) {
        TlsStream *tls = container_of(timer, TlsStream, head.timer);

        if (tls->head.state == STREAM_HANDSHAKE)
                diag_set(
                        &tls->explanation, 0,
                        tls->is_server
                                ? "it connected, but did not complete the TLS handshake in time"
                                : "it accepts the connection, but does not complete the TLS handshake in time");
        stream_end(&tls->head, -ETIMEDOUT);
}

/* Input */

static int tls_send(const void *bytes, size_t n_bytes, void *userdata) {
        TlsStream *tls = userdata;
        int r = stream_write(tls->head.socket, bytes, n_bytes);

        /* The peer has closed, but may have sent a final message first. Keep the session so that it can
         * be read; the socket reports the end. */
        if (r == -ENOTCONN)
                tls->head.is_write_broken = true;
        return tls->head.is_write_broken ? 0 : r;
}

/* Decrypts all input. Returns 0 or a negative errno as TlsEngine.read. */
static int tls_decrypt(TlsStream *tls, TlsInput *received) {
        for (;;) {
                struct evbuffer_iovec room;
                ssize_t n;

                if (evbuffer_reserve_space(tls->head.input, RECORD_BYTES, &room, 1) < 1)
                        return -ENOMEM;
                n = engine->read(tls->session, received, room.iov_base, room.iov_len,
                                 &tls->explanation);
                room.iov_len = n > 0 ? (size_t)n : 0;
                if (evbuffer_commit_space(tls->head.input, &room, 1) < 0)
                        return -ENOMEM;
                if (n <= 0)
                        return (int)n;
                tls->has_read = true;
        }
}

static void tls_open(TlsStream *tls) {
        tls->head.state = STREAM_OPEN;
        timer_clear(&tls->head.timer);
        if (evbuffer_get_length(tls->head.output) > 0)
                stream_flush_later(&tls->head);
}

/* Reports the decrypted input, and then ends the stream if `r` is an error or the peer's close. */
static void tls_report_read(TlsStream *tls, int r) {
        if (evbuffer_get_length(tls->head.input) > 0 && !stream_report(&tls->head, STREAM_READABLE))
                return;
        if (r < 0)
                stream_end(&tls->head, r == -ENODATA ? 0 : r);
}

/* Limits the replies that TLS itself sends: a peer could trigger them without end and read none. */
static int tls_count_answers(TlsStream *tls, size_t n_bytes) {
        tls->n_answer_bytes += n_bytes;
        return tls->n_answer_bytes > ANSWERS_MAX_BYTES
                       ? diag_set(&tls->explanation, -EPROTO, "it does not read the replies of TLS")
                       : 0;
}

static void tls_on_received(TlsStream *tls) {
        size_t n_bytes, n_queued = stream_queued_bytes(tls->head.socket);
        TlsInput received;
        bool is_new = false;
        int r = 0;

        received.n_bytes = n_bytes = stream_input(tls->head.socket, &received.bytes);
        tls->has_heard = tls->has_heard || n_bytes > 0;
        if (tls->head.state == STREAM_HANDSHAKE) {
                r = engine->handshake(tls->session, &received, &tls->explanation);
                is_new = r == 1;
        }
        if (is_new || tls->head.state == STREAM_OPEN)
                r = tls_decrypt(tls, &received);
        if (r == 0 && tls->head.state == STREAM_OPEN)
                r = tls_count_answers(tls, stream_queued_bytes(tls->head.socket) - n_queued);
        stream_consume(tls->head.socket, n_bytes - received.n_bytes);

        if (is_new) {
                tls_open(tls);
                if (!stream_report(&tls->head, STREAM_CONNECTED))
                        return;
        }
        if (tls->head.state == STREAM_OPEN)
                tls_report_read(tls, r);
        else if (r < 0)
                stream_end(&tls->head, r);
}

/* Explains why the socket closed during the handshake. */
static const char *explain_early_end(const TlsStream *tls) {
        if (tls->has_heard)
                return "it ended the connection during the TLS handshake";
        return tls->is_server
                       ? "it ended the connection before it said anything"
                       : "it ended the connection when TLS was to begin; is it http:// in place of https://?";
}

static void tls_on_closed(TlsStream *tls) {
        int error = stream_error(tls->head.socket);

        if (tls->head.state == STREAM_HANDSHAKE) {
                diag_set(&tls->explanation, 0, "%s", explain_early_end(tls));
                error = error < 0 ? error : -EPROTO;
        } else if (tls->head.state == STREAM_OPEN && !tls->has_read && !tls->is_server) {
                diag_set(
                        &tls->explanation, 0,
                        "it ended the connection right after the TLS handshake; it may want another client certificate");
        }
        stream_end(&tls->head, error);
}

static void tls_on_socket(Stream *, StreamEvent event, void *userdata) {
        TlsStream *tls = tls_of(userdata);

        if (tls->head.state == STREAM_ENDED || tls->head.error < 0)
                return;

        switch (event) {
        case STREAM_CONNECTED:
                tls->head.state = STREAM_HANDSHAKE;
                tls_on_received(tls);
                return;
        case STREAM_READABLE:
                tls_on_received(tls);
                return;
        case STREAM_WRITABLE:
                tls->n_answer_bytes = 0;
                if (tls->head.state == STREAM_OPEN && evbuffer_get_length(tls->head.output) == 0)
                        (void)stream_report(&tls->head, STREAM_WRITABLE);
                return;
        case STREAM_CLOSED:
                tls_on_closed(tls);
                return;
        }
}

/* Output */

static void tls_on_flush(LoopHook *hook) {
        TlsStream *tls = container_of(hook, TlsStream, head.flush);
        size_t n;

        loop_hook_remove(hook);
        while (tls->head.state == STREAM_OPEN && tls->head.error == 0 &&
               (n = evbuffer_get_length(tls->head.output)) > 0) {
                const uint8_t *bytes;
                int r = -ENOMEM;

                n = n < RECORD_BYTES ? n : RECORD_BYTES;
                bytes = evbuffer_pullup(tls->head.output, (ev_ssize_t)n);
                if (bytes)
                        r = engine->write(tls->session, bytes, n, &tls->explanation);
                if (r < 0) {
                        stream_fail_later(&tls->head, r);
                        return;
                }
                (void)evbuffer_drain(tls->head.output, n);
        }
}

static const StreamVtable tls_vtable = {
        .free = tls_free,
        .timer = tls_on_timer,
        .flush = tls_on_flush,
        .deferred = tls_on_deferred,
};

/* Constructors */

/* Makes the session. If the module or a PEM file is unusable, the stream ends in the next turn. */
static int tls_prepare(TlsStream *tls, const char *module, const TlsIdentity *identity) {
        const TlsSink sink = { .send = tls_send, .userdata = tls };
        int r;

        tls->head.explanation = &tls->explanation;
        tls->is_server = !identity->name;
        r = engine_load(module, &tls->explanation);
        if (r == 0)
                r = session_open(&tls->session, identity, &sink, &tls->explanation);
        if (r < 0 && r != -ENOMEM)
                stream_fail_later(&tls->head, r);
        return r;
}

int stream_connect_tls(Stream **ret_stream, Loop *loop, const char *host,
                       const AddressList *addresses, const StreamTls *options, uint64_t timeout_us,
                       StreamFn fn, void *userdata) {
        const TlsIdentity identity = {
                .ca_path = options->ca_path,
                .cert_path = options->cert_path,
                .key_path = options->key_path,
                .name = host,
                .protocol = options->protocol,
        };
        _cleanup_(stream_freep) Stream *head = NULL;
        int r;

        assert(!options->cert_path == !options->key_path);

        if (addresses->n_items == 0)
                return -EINVAL;
        head = stream_new(sizeof(TlsStream), &tls_vtable, loop, fn, userdata);
        r = head ? tls_prepare(tls_of(head), options->module, &identity) : -ENOMEM;
        if (r == 0)
                r = stream_connect_tcp(&head->socket, loop, addresses, timeout_us, tls_on_socket,
                                       head);
        else if (r != -ENOMEM)
                r = 0; /* the error is reported from the loop */
        if (r < 0)
                return r;
        timer_set_in(loop, &head->timer, timeout_us);
        *ret_stream = TAKE(head);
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
        _cleanup_(stream_freep)
                Stream *head = stream_new(sizeof(TlsStream), &tls_vtable, loop, fn, userdata);
        int r = head ? tls_prepare(tls_of(head), options->module, &identity) : -ENOMEM;

        if (r == 0)
                r = stream_from_fd(&head->socket, loop, fd, tls_on_socket, head);
        else {
                (void)close(fd);
                r = r == -ENOMEM ? r : 0; /* any other error is reported from the loop */
        }
        if (r < 0)
                return r;
        timer_set_in(loop, &head->timer, timeout_us);
        *ret_stream = TAKE(head);
        return 0;
}

int stream_tls_server_check(const StreamTlsServer *options, Diag *diag) {
        const TlsIdentity identity = server_identity(options);
        const TlsSink sink = { 0 }; /* nothing is sent before the handshake */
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
        assert(stream->vtable == &tls_vtable && stream->state == STREAM_OPEN);

        return engine->holder(tls_of(stream)->session, ret_holder, diag);
}

int stream_tls_fingerprint(const Stream *stream, char ret_text[static TLS_FINGERPRINT_BYTES]) {
        assert(stream->vtable == &tls_vtable && stream->state == STREAM_OPEN);

        return engine->fingerprint(tls_of(stream)->session, ret_text);
}

int stream_tls_expiry(const char *path, TlsExpiry *ret_expiry, Diag *diag) {
        int r = engine_load(NULL, diag);

        return r < 0 ? r : engine->expiry(path, ret_expiry, diag);
}

unsigned stream_tls_uses(void) {
        return n_uses;
}
