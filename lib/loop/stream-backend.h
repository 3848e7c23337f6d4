/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the implementations of Stream share, and what each provides; only lib/loop includes this.
 * stream.h says what each operation promises. */

#include <event2/buffer.h>

#include "lib/base/diag.h"
#include "lib/loop/stream.h"

/* The functions that each implementation provides. */
typedef struct StreamVtable {
        void (*free)(Stream *stream); /* frees the implementation's members, and the object */

        /* The callbacks for Stream.timer, Stream.flush and Stream.deferred. */
        void (*timer)(LoopTimer *timer);
        void (*flush)(LoopHook *hook);
        void (*deferred)(LoopDeferred *deferred);
} StreamVtable;

/* The head of every implementation's object. */
struct Stream {
        const StreamVtable *vtable;
        Loop *loop; /* borrowed */
        /* The stream that has the descriptor: this one or, for a TLS stream, the socket's stream below
         * it. NULL if a TLS stream has none. */
        Stream *socket;
        const Diag *explanation; /* borrowed from the implementation, if it has one; or NULL */
        StreamFn fn;
        void *userdata;
        LoopTimer timer; /* limits the time to connect and to do the TLS handshake */
        /* sends the output at the end of the turn; registered if there is some */
        LoopHook flush;
        LoopDeferred deferred;   /* reports, from the loop, an event found in an owner's call */
        struct evbuffer *input;  /* owned; not encrypted */
        struct evbuffer *output; /* owned; not encrypted */
        bool *is_alive;       /* during a callback: a flag that is cleared if the stream is freed */
        int error;            /* negative errno, or 0 */
        bool is_write_broken; /* nothing more can be sent; what the peer had sent is still read */
        bool waits_for_room;  /* the output is sent when the kernel has room, not by `flush` */
        enum {
                STREAM_CONNECTING,
                STREAM_HANDSHAKE, /* TLS only */
                STREAM_OPEN,
                STREAM_ENDED,
        } state;
};

/* Allocate a zeroed object of `n_bytes` that begins with a Stream. Returns NULL if out of memory. */
void *stream_new(size_t n_bytes, const StreamVtable *vtable, Loop *loop, StreamFn fn,
                 void *userdata);

/* Report an event to the owner. Returns whether the stream still exists and is open. */
bool stream_report(Stream *stream, StreamEvent event);

/* Have the output sent at the end of the turn. */
void stream_flush_later(Stream *stream);

/* End the stream and report STREAM_CLOSED. The owner may have freed it when this returns. */
void stream_end(Stream *stream, int error);

/* End the stream in the next turn: for errors found in a function that the owner has called. */
void stream_fail_later(Stream *stream, int error);
