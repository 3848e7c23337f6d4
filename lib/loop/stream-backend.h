/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the implementations of the stream seam share, and what each provides; only lib/loop includes
 * this. stream.h says what each operation promises.
 */

#include <event2/buffer.h>

#include "lib/base/diag.h"
#include "lib/loop/stream.h"

/* The operations. */
typedef struct StreamVtable {
        void (*free)(Stream *stream); /* its own members, and the object */

        /* The callbacks of the members of Stream with these names. */
        void (*timer)(LoopTimer *timer);
        void (*flush)(LoopHook *hook);
        void (*deferred)(LoopDeferred *deferred);
} StreamVtable;

/* The head of every implementation's object. */
struct Stream {
        const StreamVtable *vtable;
        Loop *loop; /* borrowed */
        /* Has the descriptor: this stream itself, or the one that TLS owns; NULL if TLS has none. */
        Stream *socket;
        const Diag *explanation; /* borrowed from the implementation; NULL = it never has one */
        StreamFn fn;
        void *userdata;
        LoopTimer timer; /* bounds connecting, and the handshake */
        /* sends the output at the end of the turn; registered if there is some */
        LoopHook flush;
        LoopDeferred deferred;   /* reports an event that was found while the owner was calling */
        struct evbuffer *input;  /* owned; plain text */
        struct evbuffer *output; /* owned; plain text */
        bool *is_alive; /* set to false when the stream is freed while one of its callbacks runs */
        int error;      /* negative errno, or 0 */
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

/* End the stream and report that. It may be freed afterwards. */
void stream_end(Stream *stream, int error);

/* End the stream in the next turn: for errors found while the owner is calling. */
void stream_fail_later(Stream *stream, int error);
