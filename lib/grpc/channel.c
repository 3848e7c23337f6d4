/* SPDX-License-Identifier: Apache-2.0 */

/* The connection under gRPC calls: a Stream below, an nghttp2 session in the middle, calls above.
 *
 * Input: when the stream is readable, nghttp2 parses all of it. Its callbacks only note what came
 * for which call (messages in the call's reader, the end in its fields) and put the call on the
 * list `events`; when nghttp2 has returned, channel_report() calls the owners. Output: starting calls
 * and adding messages only changes lists; the hook before the loop's next wait opens streams, as
 * many as the server allows, and moves nghttp2's frames to the stream. So no owner's code ever runs
 * below nghttp2, nghttp2 is never entered twice, and what is started in one turn leaves in one
 * write.
 *
 * Invariants: a call is in exactly one of `waiting` and `open`; a call that is not `is_open` is
 * unknown to nghttp2.
 *
 * Flow control: the windows suit bulk replies (a list of 33 MB is one message), and nghttp2 gives
 * credit back as it hands the bytes out; the limit on a message is what bounds memory. Silence: if
 * a connection with open calls is silent for 10 s, we send a PING, and if nothing comes within 3 s,
 * the connection is lost. A server closes connections that ping more often than it allows (etcd by
 * default: every 5 s) and says so; the owner carries a longer silence over to the next channel.
 *
 * Deliberately missing: server push, compression, load balancing, reconnecting.
 */

#include <assert.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/grpc/http2.h"
#include "lib/grpc/private.h"

enum {
        STREAM_WINDOW_BYTES = 2 << 20,     /* HTTP/2 flow-control window for one call */
        CONNECTION_WINDOW_BYTES = 8 << 20, /* the same window for all calls together */
        OUTPUT_QUEUE_BYTES = 256 << 10, /* while more than this is unsent, frames wait in nghttp2 */
        /* First byte of a TLS server's answer to plain text; in HTTP/2 it would begin a frame of more
 * than 1 MiB. */
        TLS_ALERT = 0x15,
};
/* The idle time before a PING stops doubling here. */
constexpr uint64_t SILENCE_LONG_US = 1800 * US_PER_S;
constexpr uint64_t PING_ANSWER_US = 3 * US_PER_S; /* how long the server has to answer our PING */
constexpr uint64_t PROBE_SILENCE_US = 500 * US_PER_MS; /* see grpc_channel_probe() */
constexpr uint64_t PROBE_ANSWER_US = 2 * US_PER_S;
/* Our answer to a PING waits this long, then joins the next output. */
constexpr uint64_t PING_OWE_US = 9500 * US_PER_MS;
/* Without other output, it is sent after this long; etcd gives up after 20 s. */
constexpr uint64_t PING_OWE_MAX_US = 15 * US_PER_S;
constexpr uint64_t GOING_AWAY_US = 500 * US_PER_MS; /* time for unary calls to end after a GOAWAY */

/* What the peer sent: nghttp2's callbacks, which only record it. */

static int channel_on_header(nghttp2_session *session, const nghttp2_frame *frame,
                             const uint8_t *name, size_t n_name, const uint8_t *value,
                             size_t n_value, uint8_t, void *) {
        GrpcCall *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

        if (!call || call->has_ended)
                return 0;

        if (grpc_bytes_are(name, n_name, ":status") && n_value == 3)
                call->http_status = (value[0] - '0') * 100 + (value[1] - '0') * 10 +
                                    (value[2] - '0');
        else if (grpc_bytes_are(name, n_name, "grpc-status"))
                call->code = grpc_code_from_text(value, n_value);
        else if (grpc_bytes_are(name, n_name, "grpc-message") && !call->status_message)
                call->status_message = grpc_message_decode(value, n_value);
        return 0;
}

static int channel_on_data(nghttp2_session *session, uint8_t, int32_t stream_id,
                           const uint8_t *bytes, size_t n_bytes, void *) {
        GrpcCall *call = nghttp2_session_get_stream_user_data(session, stream_id);
        int r;

        if (!call || call->has_ended || call->http_status != 200)
                return 0;

        r = grpc_frame_reader_feed(&call->reader, bytes, n_bytes);
        if (r == -EMSGSIZE)
                grpc_call_note_end(call, GRPC_RESOURCE_EXHAUSTED, "the reply is too large");
        else if (r == -ENOMEM)
                grpc_call_note_end(call, GRPC_RESOURCE_EXHAUSTED, "out of memory");
        else if (r < 0)
                grpc_call_note_end(call, GRPC_INTERNAL, "the reply is compressed");
        else if (!list_is_empty(&call->reader.messages))
                grpc_call_note_event(call);
        return 0;
}

/* Notes that the call's stream has ended. A status from the trailers is kept; else one is chosen. */
static void call_note_stream_end(GrpcCall *call, uint32_t error_code) {
        if (call->code == GRPC_OK && grpc_frame_reader_is_midway(&call->reader))
                call->code = -1;

        if (error_code == NGHTTP2_REFUSED_STREAM) {
                call->may_have_run = false; /* RFC 9113, section 8.7 */
                grpc_call_note_end(call, GRPC_UNAVAILABLE, "the server refused the call");
        } else if (call->http_status != 0 && call->http_status != 200) {
                grpc_call_note_end(call, grpc_code_from_http_status(call->http_status),
                                   "the server does not speak gRPC");
        } else {
                grpc_call_note_end(call, GRPC_UNAVAILABLE,
                                   "the server ended the call without saying how");
        }
}

/* gRPC's servers reject too many PINGs with this code and text. They do not name their limit. */
static void channel_on_go_away(GrpcChannel *channel, const nghttp2_goaway *frame) {
        channel->is_going_away = true;
        if (frame->error_code != NGHTTP2_ENHANCE_YOUR_CALM ||
            !grpc_bytes_are(frame->opaque_data, frame->opaque_data_len, "too_many_pings"))
                return;

        channel->failure = "the server wants fewer PINGs, and gets fewer from now on";
        if (channel->silence_us < SILENCE_LONG_US)
                channel->silence_us *= 2;
}

static int channel_answer_ping(GrpcChannel *channel) {
        timer_clear(&channel->ping_answer);
        return nghttp2_submit_ping(channel->session, NGHTTP2_FLAG_ACK, channel->ping) < 0 ? -ENOMEM
                                                                                          : 0;
}

/* Delays the answer to a PING. To measure bandwidth, a Go server sends a PING with each message, if its
 * last PING was answered. An idle client that answers at once is therefore woken an extra time for each
 * keep-alive. So the answer waits for other output, and is sent after it. */
static void channel_owe_ping(GrpcChannel *channel, const uint8_t *ping) {
        if (timer_is_set(&channel->ping_answer) && channel_answer_ping(channel) < 0)
                channel->failure = "out of memory";

        memcpy(channel->ping, ping, sizeof channel->ping);
        channel->ping_due_us = loop_now_us(channel->loop) + PING_OWE_US;
        timer_set_in(channel->loop, &channel->ping_answer, PING_OWE_MAX_US);
}

static int channel_on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *userdata) {
        GrpcCall *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
        GrpcChannel *channel = userdata;

        if (frame->hd.type == NGHTTP2_GOAWAY)
                channel_on_go_away(channel, &frame->goaway);
        if (frame->hd.type == NGHTTP2_PING && !(frame->hd.flags & NGHTTP2_FLAG_ACK))
                channel_owe_ping(channel, frame->ping.opaque_data);

        /* The server may end a streaming call while our half is open. */
        if (call && grpc_frame_ends_stream(frame))
                call_note_stream_end(call, NGHTTP2_NO_ERROR);
        return 0;
}

static int channel_on_stream_close(nghttp2_session *session, int32_t stream_id, uint32_t error_code,
                                   void *userdata) {
        GrpcChannel *channel = userdata;
        GrpcCall *call = nghttp2_session_get_stream_user_data(session, stream_id);

        if (!call)
                return 0;

        call->is_open = false;
        call_note_stream_end(call, error_code);
        grpc_channel_wake(channel); /* this may run while sending */
        return 0;
}

/* Reporting to the owners. */

static void call_report(GrpcChannel *channel, GrpcCall *call) {
        GrpcMessage *message;

        channel->reporting = call;
        while (channel->reporting == call && (message = grpc_frame_reader_pop(&call->reader))) {
                if (call->vtable->message) {
                        call->vtable->message(call, message);
                } else {
                        free(call->answer);
                        call->answer = message;
                }
        }

        /* If `reporting` has changed, the callback may have freed `call`. */
        if (channel->reporting == call && call->has_ended)
                grpc_call_end(call);
        channel->reporting = NULL;
}

static void channel_stop(GrpcChannel *channel) {
        channel->is_lost = true;
        timer_clear(&channel->silence);
        timer_clear(&channel->ping_answer);
        loop_defer_cancel(&channel->pending);
        loop_hook_remove(&channel->hook);
        channel->stream = stream_free(channel->stream);
}

void grpc_channel_abort(GrpcChannel *channel, const char *reason) {
        ListNode *node;

        assert(!channel->is_calling_out);

        if (channel->is_lost)
                return;

        channel_stop(channel);
        channel->is_calling_out = true;
        while ((node = list_first(&channel->open)) || (node = list_first(&channel->waiting))) {
                GrpcCall *call = container_of(node, GrpcCall, node);

                if (!call->has_ended)
                        grpc_call_note_end(call, GRPC_UNAVAILABLE, reason);
                call_report(channel, call);
        }
        channel->is_calling_out = false;
}

/* Ends the connection. Must not be called from one of nghttp2's callbacks. */
static void channel_fail(GrpcChannel *channel, const char *reason) {
        if (channel->is_lost)
                return;

        grpc_channel_abort(channel, reason);
        channel->is_calling_out = true;
        if (channel->lost)
                channel->lost(channel, reason, channel->userdata);
        channel->is_calling_out = false;
}

/* Reports the received messages and the ended calls to their owners. */
static void channel_report(GrpcChannel *channel) {
        ListNode *node;

        channel->is_calling_out = true;
        while ((node = list_pop(&channel->events)))
                call_report(channel, container_of(node, GrpcCall, event_node));
        channel->is_calling_out = false;

        if (channel->failure)
                channel_fail(channel, channel->failure);
        else if (channel->is_going_away && channel->n_open_unary == 0)
                channel_fail(channel, "the server is going away");
}

static void channel_on_pending(LoopDeferred *deferred) {
        channel_report(container_of(deferred, GrpcChannel, pending));
}

/* Sending. */

static bool channel_has_room(GrpcChannel *channel) {
        return channel->n_open < nghttp2_session_get_remote_settings(
                                         channel->session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
}

static void channel_on_ping_answer(LoopTimer *timer) {
        /* The flush at the end of the turn sends the answer. */
        (void)channel_answer_ping(container_of(timer, GrpcChannel, ping_answer));
}

static int channel_flush(GrpcChannel *channel) {
        ListNode *node;
        int r = 0;

        while (r == 0 && !channel->is_going_away && (node = list_first(&channel->waiting)) &&
               channel_has_room(channel))
                r = grpc_call_submit(container_of(node, GrpcCall, node));
        if (r == 0)
                r = grpc_session_send(channel->session, channel->stream, OUTPUT_QUEUE_BYTES);
        if (r > 0 && timer_is_set(&channel->ping_answer) &&
            loop_now_us(channel->loop) >= channel->ping_due_us) {
                r = channel_answer_ping(channel);
                if (r == 0)
                        r = grpc_session_send(channel->session, channel->stream,
                                              OUTPUT_QUEUE_BYTES);
        }
        if (r < 0)
                return r;
        /* nghttp2 wants no more I/O: it has told the server of a protocol error, and given up. */
        if (!channel->is_going_away && !nghttp2_session_want_read(channel->session) &&
            !nghttp2_session_want_write(channel->session)) {
                channel->failure = "the server breaks the rules of HTTP/2";
                grpc_channel_wake(channel);
        }
        if (channel->n_open > 0 && !timer_is_set(&channel->silence))
                timer_set_in(channel->loop, &channel->silence, channel->silence_us);
        return 0;
}

static void channel_on_prepare(LoopHook *hook) {
        GrpcChannel *channel = container_of(hook, GrpcChannel, hook);

        if (!channel->session || channel_flush(channel) == 0)
                return;

        channel->failure = "sending failed";
        grpc_channel_wake(channel);
}

void grpc_channel_push(GrpcChannel *channel) {
        channel_on_prepare(&channel->hook);
        if (channel->session)
                stream_push(channel->stream);
}

/* The connection has been silent: send a PING, or give up if the last one is still unanswered. */
static void channel_on_silence(LoopTimer *timer) {
        GrpcChannel *channel = container_of(timer, GrpcChannel, silence);

        if (channel->is_going_away)
                channel_fail(channel, "the server is going away");
        else if (channel->is_ping_pending)
                channel_fail(channel, "the server is silent");
        else if (channel->n_open == 0)
                return;
        else if (nghttp2_submit_ping(channel->session, NGHTTP2_FLAG_NONE, NULL) < 0)
                channel_fail(channel, "out of memory");
        else {
                timer_set_in(channel->loop, &channel->silence,
                             channel->is_probing ? PROBE_ANSWER_US
                                                 : PING_ANSWER_US + channel->slack_us);
                channel->is_ping_pending = true;
                channel->pinged_us = loop_now_us(channel->loop);
        }
}

void grpc_channel_set_slack(GrpcChannel *channel, uint64_t slack_us) {
        channel->slack_us = slack_us;
}

void grpc_channel_probe(GrpcChannel *channel) {
        uint64_t due_us = loop_now_us(channel->loop) + PROBE_SILENCE_US;
        /* etcd allows a PING every 5 s, half of the usual `silence_us`; 3/5 leaves a margin. */
        uint64_t allowed_us = channel->pinged_us + channel->silence_us / 5 * 3;

        if (!channel->session || channel->is_lost || channel->is_going_away ||
            channel->is_ping_pending)
                return;

        channel->is_probing = true;
        if (channel->pinged_us > 0 && due_us < allowed_us)
                due_us = allowed_us;
        if (!timer_is_set(&channel->silence) || due_us < channel->silence.deadline_us)
                timer_set_at(channel->loop, &channel->silence, due_us);
}

static void channel_note_input(GrpcChannel *channel) {
        channel->is_ping_pending = channel->is_probing = false;
        if (channel->is_going_away) {
                if (!timer_is_set(&channel->silence))
                        timer_set_in(channel->loop, &channel->silence, GOING_AWAY_US);
        } else if (channel->n_open == 0)
                timer_clear(&channel->silence);
        else
                timer_set_in(channel->loop, &channel->silence, channel->silence_us);
}

/* The stream's events. */

static void *session_malloc(size_t n_bytes, void *) {
        return malloc(n_bytes);
}

static void *session_calloc(size_t n, size_t n_bytes, void *) {
        return calloc(n, n_bytes);
}

static void session_free(void *memory, void *) {
        free(memory);
}

/* nghttp2 allocates its buffers with this. The one for outgoing frames has 16 kB, of which an idle
 * channel uses only the start. MADV_DONTNEED returns any pages that the heap has used before to the
 * kernel, so the unused part costs no memory. */
static void *session_realloc(void *former, size_t n_bytes, void *) {
        const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
        size_t n_before;
        char *memory;

        if (former || n_bytes < 2 * page_bytes)
                return realloc(former, n_bytes);

        memory = malloc(n_bytes);
        if (!memory)
                return NULL;
        n_before = page_bytes - (uintptr_t)memory % page_bytes;
        (void)madvise(memory + n_before, (n_bytes - n_before) / page_bytes * page_bytes,
                      MADV_DONTNEED);
        return memory;
}

/* Makes the HTTP/2 session once the stream is connected. */
static int channel_begin_session(GrpcChannel *channel) {
        nghttp2_mem memory = { .malloc = session_malloc,
                               .free = session_free,
                               .calloc = session_calloc,
                               .realloc = session_realloc };
        const nghttp2_settings_entry settings[] = {
                { NGHTTP2_SETTINGS_ENABLE_PUSH, 0 },
                { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES },
        };
        _cleanup_(nghttp2_session_callbacks_delp) nghttp2_session_callbacks *callbacks = NULL;
        _cleanup_(nghttp2_option_delp) nghttp2_option *option = NULL;

        if (nghttp2_session_callbacks_new(&callbacks) < 0 || nghttp2_option_new(&option) < 0)
                return -ENOMEM;

        nghttp2_session_callbacks_set_on_header_callback(callbacks, channel_on_header);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, channel_on_data);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, channel_on_frame);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, channel_on_stream_close);
        nghttp2_option_set_no_closed_streams(option, 1);
        nghttp2_option_set_no_auto_ping_ack(option, 1);
        if (nghttp2_session_client_new3(&channel->session, callbacks, channel, option, &memory) < 0)
                return -ENOMEM;
        return grpc_session_set_up(channel->session, settings, ELEMENTSOF(settings),
                                   CONNECTION_WINDOW_BYTES);
}

static void channel_on_readable(GrpcChannel *channel) {
        const uint8_t *bytes;
        size_t n_bytes = stream_input(channel->stream, &bytes);
        ssize_t n;

        if (!channel->has_heard && !channel->is_tls && n_bytes > 0 && bytes[0] == TLS_ALERT) {
                channel_fail(channel, "it answers in TLS; is it https:// in place of http://?");
                return;
        }
        channel->has_heard = true;

        n = nghttp2_session_mem_recv(channel->session, bytes, n_bytes);
        if (n < 0) {
                channel_report(channel);
                channel_fail(channel, "the server does not speak HTTP/2");
                return;
        }

        stream_consume(channel->stream, (size_t)n);
        channel_note_input(channel);
        channel_report(channel);
}

static void channel_on_closed(GrpcChannel *channel) {
        const char *explanation = stream_explanation(channel->stream);
        int error = stream_error(channel->stream);
        char reason[512];

        channel->error = error;
        if (explanation)
                (void)snprintf(reason, sizeof reason, "%s", explanation);
        else if (channel->session && !channel->has_heard)
                (void)snprintf(reason, sizeof reason,
                               "it ended the connection before it said anything%s",
                               channel->is_tls ? "" : "; is it https:// in place of http://?");
        else if (error == 0)
                (void)snprintf(reason, sizeof reason, "the server closed the connection");
        else
                (void)snprintf(reason, sizeof reason, "%s: %s",
                               channel->session ? "the connection broke" : "cannot connect",
                               strerror(-error));
        channel_fail(channel, reason);
}

static void channel_on_event(Stream *, StreamEvent event, void *userdata) {
        GrpcChannel *channel = userdata;

        switch (event) {
        case STREAM_CONNECTED:
                if (channel_begin_session(channel) < 0)
                        channel_fail(channel, "out of memory");
                return;
        case STREAM_READABLE:
                channel_on_readable(channel);
                return;
        case STREAM_WRITABLE:
                /* The hook sends the rest, but it may have run already in this turn. */
                if (channel->session && nghttp2_session_want_write(channel->session))
                        loop_wake(channel->loop);
                return;
        case STREAM_CLOSED:
                channel_on_closed(channel);
                return;
        }
}

/* Constructor and destructor. */

int grpc_channel_connect(GrpcChannel **ret_channel, Loop *loop, const GrpcTarget *target,
                         uint64_t timeout_us, GrpcChannelLostFn lost, void *userdata) {
        _cleanup_(grpc_channel_freep) GrpcChannel *channel = malloc(sizeof *channel);
        int r;

        if (!channel)
                return -ENOMEM;
        *channel = (GrpcChannel){
                .loop = loop,
                .lost = lost,
                .userdata = userdata,
                .authority = strdup(address_join_port(target->host, target->port).text),
                .silence_us = target->silence_us ?: GRPC_SILENCE_US,
                .hook.prepare = channel_on_prepare,
                .pending.fn = channel_on_pending,
                .silence.fn = channel_on_silence,
                .ping_answer.fn = channel_on_ping_answer,
        };
        if (!channel->authority)
                return -ENOMEM;
        loop_hook_add_last(loop, &channel->hook);
        if (target->tls) {
                StreamTls tls = *target->tls;

                tls.protocol = "h2";
                channel->is_tls = true;
                r = stream_connect_tls(&channel->stream, loop, target->host, &target->addresses,
                                       &tls, timeout_us, channel_on_event, channel);
        } else {
                r = stream_connect_tcp(&channel->stream, loop, &target->addresses, timeout_us,
                                       channel_on_event, channel);
        }
        if (r == 0)
                *ret_channel = TAKE(channel);
        return r;
}

bool grpc_channel_peer(const GrpcChannel *channel, Address *ret_address) {
        return channel->stream && stream_peer(channel->stream, ret_address);
}

int grpc_channel_error(const GrpcChannel *channel) {
        return channel->error;
}

uint64_t grpc_channel_silence_us(const GrpcChannel *channel) {
        return channel->silence_us;
}

GrpcChannel *grpc_channel_free(GrpcChannel *channel) {
        ListNode *node;

        if (!channel)
                return NULL;

        assert(!channel->is_calling_out);

        while ((node = list_first(&channel->open)) || (node = list_first(&channel->waiting)))
                grpc_call_reset(container_of(node, GrpcCall, node));
        channel_stop(channel);
        nghttp2_session_del(channel->session);
        for (size_t i = 0; i < GRPC_METADATA_MAX; i++)
                free(channel->metadata[i].value);
        free(channel->authority);
        free(channel);
        return NULL;
}

int grpc_channel_set_metadata(GrpcChannel *channel, const char *name, const char *value) {
        _cleanup_(freep) char *copy = value ? strdup(value) : NULL;

        if (value && !copy)
                return -ENOMEM;
        for (size_t i = 0; i < GRPC_METADATA_MAX; i++) {
                GrpcMetadata *slot = &channel->metadata[i];

                if (!slot->name || streq(slot->name, name)) {
                        free(slot->value);
                        *slot = (GrpcMetadata){ name, TAKE(copy) };
                        return 0;
                }
        }
        return -ENOSPC;
}
