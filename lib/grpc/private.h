/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What channel.c (the connection) and call.c (the calls on it) share. */

#include <nghttp2/nghttp2.h>

#include "lib/grpc/channel.h"

/* A header that is sent with every call. */
typedef struct GrpcMetadata {
        const char *name; /* static; NULL in the unused slots, which come last */
        char *value;      /* owned; NULL = it is not sent */
} GrpcMetadata;

struct GrpcChannel {
        Loop *loop;               /* borrowed */
        Stream *stream;           /* owned; NULL once the connection is lost */
        nghttp2_session *session; /* owned; NULL until connected */
        GrpcChannelLostFn lost;
        void *userdata;
        char *authority; /* owned; the :authority of every call */
        GrpcMetadata metadata[GRPC_METADATA_MAX];
        int error;             /* stream_error(), once the stream has closed */
        List waiting;          /* GrpcCall.node; started, not submitted to HTTP/2 */
        List open;             /* GrpcCall.node; submitted */
        List events;           /* GrpcCall.event_node; calls with messages or an end to report */
        GrpcCall *reporting;   /* the call in a callback; NULL if none, or if it was reset there */
        size_t n_calls;        /* number of calls in `waiting` and `open` */
        size_t n_open;         /* number of calls in `open` */
        size_t n_open_unary;   /* number of unary calls in `open` */
        LoopHook hook;         /* sends pending output before the loop waits */
        LoopDeferred pending;  /* reports events that arose outside a stream callback */
        LoopTimer ping_answer; /* deadline for answering the peer's PING; set until we answer */
        uint64_t ping_due_us;  /* after this time, the answer is sent along with any other output */
        uint8_t ping[8];       /* the payload of that PING */
        LoopTimer silence;     /* see channel_on_silence() */
        uint64_t silence_us;   /* how long the server may be silent before we send a PING */
        uint64_t slack_us;     /* see grpc_channel_set_slack() */
        uint64_t pinged_us;    /* when we last sent a PING; 0 = never */
        bool is_probing;       /* set by grpc_channel_probe(), cleared when any input arrives */
        bool is_ping_pending;  /* we sent a PING, and nothing has arrived since */
        bool is_going_away;    /* the peer takes no new calls (GOAWAY) */
        bool is_tls;
        bool has_heard; /* the server has sent something */
        bool is_lost;
        bool is_calling_out; /* a callback of the channel's or a call's owner is running */
        const char *failure; /* static; why the channel fails in the next turn, or NULL */
};

/* Submit a waiting call to HTTP/2. Returns 0, or a negative errno, in which case the call stays in the
 * `waiting` list. */
[[nodiscard]] int grpc_call_submit(GrpcCall *call);

/* Queue the call for channel_report(). */
void grpc_call_note_event(GrpcCall *call);

/* Record that the client ends the call with this status, unless the call has a status already. */
void grpc_call_note_end(GrpcCall *call, GrpcCode code, const char *message);

/* Detach the call from its channel, and tell its owner that it has ended. */
void grpc_call_end(GrpcCall *call);

/* Run channel_report() from the loop, in the next turn. */
static inline void grpc_channel_wake(GrpcChannel *channel) {
        loop_defer(channel->loop, &channel->pending);
}
