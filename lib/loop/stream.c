/* SPDX-License-Identifier: Apache-2.0 */

/* What all streams have in common: buffers, states and reporting events. What needs the
 * descriptor is in stream-socket.c. */

#include "lib/loop/stream.h"

#include <assert.h>

#include "lib/loop/stream-backend.h"

static void stream_stop(Stream *stream) {
        timer_clear(&stream->timer);
        loop_defer_cancel(&stream->deferred);
        loop_hook_remove(&stream->flush);
}

static void stream_done(Stream *stream) {
        if (stream->is_alive)
                *stream->is_alive = false;
        stream_stop(stream);
        if (stream->input)
                evbuffer_free(stream->input);
        if (stream->output)
                evbuffer_free(stream->output);
}

void *stream_new(size_t n_bytes, const StreamVtable *vtable, Loop *loop, StreamFn fn,
                 void *userdata) {
        _cleanup_(freep) Stream *stream = calloc(1, n_bytes);

        assert(fn);

        if (!stream)
                return NULL;
        *stream = (Stream){
                .vtable = vtable,
                .loop = loop,
                .fn = fn,
                .userdata = userdata,
                .timer.fn = vtable->timer,
                .flush.prepare = vtable->flush,
                .deferred.fn = vtable->deferred,
                .input = evbuffer_new(),
                .output = evbuffer_new(),
        };
        if (stream->input && stream->output)
                return TAKE(stream);
        stream_done(stream);
        return NULL;
}

Stream *stream_free(Stream *stream) {
        if (stream) {
                stream_done(stream);
                stream->vtable->free(stream);
        }
        return NULL;
}

bool stream_report(Stream *stream, StreamEvent event) {
        bool is_alive = true;

        stream->is_alive = &is_alive;
        stream->fn(stream, event, stream->userdata);
        if (is_alive)
                stream->is_alive = NULL;
        return is_alive && stream->state == STREAM_OPEN;
}

void stream_end(Stream *stream, int error) {
        stream->error = error;
        stream->state = STREAM_ENDED;
        stream_stop(stream);
        (void)stream_report(stream, STREAM_CLOSED);
}

void stream_fail_later(Stream *stream, int error) {
        assert(error < 0);

        stream->error = error;
        loop_defer(stream->loop, &stream->deferred);
}

size_t stream_input(Stream *stream, const uint8_t **ret_bytes) {
        *ret_bytes = evbuffer_pullup(stream->input, -1);
        return *ret_bytes ? evbuffer_get_length(stream->input) : 0;
}

void stream_consume(Stream *stream, size_t n_bytes) {
        assert(n_bytes <= evbuffer_get_length(stream->input));

        (void)evbuffer_drain(stream->input, n_bytes);
}

void stream_flush_later(Stream *stream) {
        if (stream->state == STREAM_OPEN && !stream->waits_for_room &&
            !list_node_is_linked(&stream->flush.node))
                loop_hook_add_last(stream->loop, &stream->flush);
}

int stream_write(Stream *stream, const void *bytes, size_t n_bytes) {
        if (stream->state == STREAM_ENDED || stream->error < 0 || stream->is_write_broken)
                return -ENOTCONN;
        if (evbuffer_add(stream->output, bytes, n_bytes) < 0)
                return -ENOMEM;
        stream_flush_later(stream);
        return 0;
}

size_t stream_queued_bytes(const Stream *stream) {
        const Stream *socket = stream->socket;

        return evbuffer_get_length(stream->output) +
               (socket && socket != stream ? evbuffer_get_length(socket->output) : 0);
}

int stream_error(const Stream *stream) {
        return stream->error;
}

const char *stream_explanation(const Stream *stream) {
        return stream->explanation && *stream->explanation->message ? stream->explanation->message
                                                                    : NULL;
}
