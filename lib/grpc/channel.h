/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* gRPC's client side over one HTTP/2 connection: calls with deadlines, unary or streaming both
 * ways. It does not interpret messages, and never reconnects: the owner frees a lost channel and
 * makes another.
 *
 * Calls are handles, not requests (lib/loop/loop.h, rule 3): resetting one is immediate, and no
 * callback follows. All callbacks run from the loop, never inside a function that the owner called,
 * except for grpc_channel_abort().
 */

#include <stdint.h>

#include "lib/base/address.h"
#include "lib/base/collections/list.h"
#include "lib/grpc/frame.h"
#include "lib/grpc/status.h"
#include "lib/loop/loop.h"
#include "lib/loop/stream-tls.h"

typedef struct GrpcChannel GrpcChannel;
typedef struct GrpcCall GrpcCall;

enum {
        GRPC_CALLS_MAX = 4096, /* most calls on one channel, open or waiting for a stream */
        GRPC_METADATA_MAX = 4, /* headers that grpc_channel_set_metadata() holds */
        GRPC_OUTPUT_MAX_BYTES = 16 << 20, /* messages of one call, queued for sending */
};
constexpr uint64_t GRPC_SILENCE_US = 10 * US_PER_S; /* default silence before a PING is sent */

/* How a call reports to its owner. */
typedef struct GrpcCallVtable {
        /* A message arrived; the owner frees it. NULL = keep the last one in GrpcCall.answer. */
        void (*message)(GrpcCall *call, GrpcMessage *message);
        /* The call has ended and is idle again; no callback follows. */
        void (*ended)(GrpcCall *call, const GrpcStatus *status);
} GrpcCallVtable;

/* A call; embed it, and initialize it with grpc_call_init(). */
struct GrpcCall {
        const GrpcCallVtable *vtable;
        const char *path;       /* "/package.Service/Method"; static */
        bool is_unary;          /* it sends one message, which is in `output` when it starts */
        GrpcOutput output;      /* owned; messages to send; a unary call keeps its message */
        GrpcChannel *channel;   /* borrowed; NULL while idle */
        ListNode node;          /* in the channel's list of open or waiting calls */
        ListNode event_node;    /* in the channel's list of calls with something to report */
        int32_t stream_id;      /* 0 while the call waits for a stream */
        bool is_open;           /* HTTP/2 knows the stream */
        bool has_ended;         /* the end has been noted, and will be reported */
        bool may_have_run;      /* see GrpcStatus */
        int http_status;        /* 0 until it is known */
        int code;               /* GRPC_*; -1 until it is known */
        bool is_local;          /* `code` was decided on this side */
        char *status_message;   /* owned; or NULL */
        GrpcMessage *answer;    /* owned, but `ended` may take it; or NULL */
        GrpcFrameReader reader; /* assembles the incoming messages */
        LoopTimer deadline;     /* set when the call has one */
};

/* Called once, from the loop, when the channel is lost: it could not connect, was closed by the peer,
 * broke, was silent, or got a GOAWAY. All its calls have ended, and it takes no new ones. `reason` is
 * for people. The channel must not be freed until this callback has returned. The callback may be NULL.
 */
typedef void (*GrpcChannelLostFn)(GrpcChannel *channel, const char *reason, void *userdata);

/* Where a server is. Only needs to stay valid during grpc_channel_connect(). */
typedef struct GrpcTarget {
        const char *host; /* the name or address by which people know it, without brackets */
        uint16_t port;
        AddressList addresses; /* the addresses to try */
        const StreamTls *tls;  /* NULL = plain; the channel sets `protocol` */
        uint64_t silence_us;   /* idle time before a PING is sent; 0 = GRPC_SILENCE_US */
} GrpcTarget;

/* Connect to a server within `timeout_us`, including the TLS handshake. Calls can be started at
 * once; they wait for the connection. Returns 0, -ENOMEM or -EINVAL (no address). */
[[nodiscard]] int grpc_channel_connect(GrpcChannel **ret_channel, Loop *loop,
                                       const GrpcTarget *target, uint64_t timeout_us,
                                       GrpcChannelLostFn lost, void *userdata);

/* The server's address. Returns false while there is no connection. */
bool grpc_channel_peer(const GrpcChannel *channel, Address *ret_address);

/* The stream_error() that ended the connection, or 0. -EKEYREVOKED means that the server sent the TLS
 * alert that our certificate is revoked. */
[[nodiscard]] int grpc_channel_error(const GrpcChannel *channel);

/* The `silence_us` for the next connection to this server: this channel's, doubled if the server
 * ended it because of too many PINGs. */
uint64_t grpc_channel_silence_us(const GrpcChannel *channel);

/* Give the server this much more than the usual 3 s to answer a PING. */
void grpc_channel_set_slack(GrpcChannel *channel, uint64_t slack_us);

/* Find out soon whether the server is alive. Unless something arrives within 0.5 s, send a PING as
 * early as the server allows one, and wait 2 s for the answer. */
void grpc_channel_probe(GrpcChannel *channel);

/* Close and free; calls are detached without a callback. Must not be called from a callback of the
 * channel or its calls. Takes NULL; returns NULL. */
GrpcChannel *grpc_channel_free(GrpcChannel *channel);
DEFINE_CLEANUP(GrpcChannel, grpc_channel_free)

/* End all calls with GRPC_UNAVAILABLE and this reason. Their callbacks run before this returns; `lost`
 * does not run. Must not be called from a callback of the channel or its calls. */
void grpc_channel_abort(GrpcChannel *channel, const char *reason);

/* Send this header with every call that is started later; NULL removes it. `name` is static and
 * lower-case. Returns 0, -ENOMEM, or -ENOSPC beyond GRPC_METADATA_MAX names. */
[[nodiscard]] int grpc_channel_set_metadata(GrpcChannel *channel, const char *name,
                                            const char *value);

/* Make a zeroed or finished call ready for messages and a start. */
void grpc_call_init(GrpcCall *call, const GrpcCallVtable *vtable, const char *path, bool is_unary);

/* Add a message of `n_bytes` bytes to the output; the caller fills it at once. Returns 0, -ENOMEM,
 * or -ENOBUFS if the output is full. */
[[nodiscard]] int grpc_call_add_message(GrpcCall *call, size_t n_bytes, uint8_t **ret_bytes);

/* Start the call, with a timeout of `timeout_us` (0 = none); the server is sent a slightly shorter one.
 * The call waits while the connection is being made or the server allows no more streams. Returns 0,
 * -ENOTCONN if the channel is lost, -EBUSY at GRPC_CALLS_MAX, -ENOMEM. */
[[nodiscard]] int grpc_call_start(GrpcChannel *channel, GrpcCall *call, uint64_t timeout_us);

/* Tell the channel that messages were added to a running call. */
void grpc_call_send(GrpcCall *call);

/* Cancel the call if it is running; no callback follows. */
void grpc_call_reset(GrpcCall *call);

/* Reset the call and free what it holds. */
void grpc_call_done(GrpcCall *call);

/* Has the call been started, and not ended? */
bool grpc_call_is_running(const GrpcCall *call);

/* Send what is queued now, instead of at the end of the turn. Runs no callback. */
void grpc_channel_push(GrpcChannel *channel);
