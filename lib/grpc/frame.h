/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* gRPC's framing of messages in a byte stream: one byte for "compressed", four bytes of length
 * (big-endian), then the message ("Length-Prefixed-Message" in the gRPC over HTTP/2 protocol,
 * doc/PROTOCOL-HTTP2.md of grpc/grpc).
 */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/collections/list.h"

/* Sizes of the framing. */
enum {
        GRPC_FRAME_HEADER_BYTES = 5,       /* flag and length */
        GRPC_MESSAGE_MAX_BYTES = 64 << 20, /* longer messages are refused, not allocated */
};

/* A message; from malloc(), its owner frees it with free(). */
typedef struct GrpcMessage {
        ListNode node;   /* the message's owner may use this to keep it in a list */
        size_t n_bytes;  /* <= GRPC_MESSAGE_MAX_BYTES */
        uint8_t bytes[]; /* n_bytes of them */
} GrpcMessage;

/* Assembles messages from the pieces that the network delivers; zeroed is ready. */
typedef struct GrpcFrameReader {
        uint8_t header[GRPC_FRAME_HEADER_BYTES]; /* header of the message that is arriving */
        size_t n_header;                         /* how many bytes of `header` have arrived */
        GrpcMessage *partial; /* owned; the arriving message; NULL until `header` is complete */
        size_t n_partial;     /* how many bytes of `partial` have arrived */
        List messages;        /* owned; complete, in order */
        size_t n_max_bytes;   /* limit per message; 0 = GRPC_MESSAGE_MAX_BYTES, the maximum */
        size_t n_held_bytes;  /* memory of all messages here, including all of `partial` */
} GrpcFrameReader;

/* Read the next piece. Returns 0, -ENOMEM, -EMSGSIZE for a message above the limit, or -EPROTO for
 * a compressed one (we never offer compression). After an error the rest of the byte stream cannot
 * be read. */
[[nodiscard]] int grpc_frame_reader_feed(GrpcFrameReader *reader, const uint8_t *bytes,
                                         size_t n_bytes);

/* Take the oldest complete message; the caller owns it. NULL when there is none. */
GrpcMessage *grpc_frame_reader_pop(GrpcFrameReader *reader);

/* Is a message incomplete? At the end of a stream that means it was cut off. */
bool grpc_frame_reader_is_midway(const GrpcFrameReader *reader);

/* Free all messages that were not taken; the reader is ready for another stream. */
void grpc_frame_reader_done(GrpcFrameReader *reader);

/* Messages waiting to be sent; zeroed is empty. */
typedef struct GrpcOutput {
        List messages;  /* owned; framed */
        size_t n_bytes; /* total size of `messages` */
        size_t n_taken; /* how many bytes of the first message have been taken */
} GrpcOutput;

/* Add a message of `n_payload_bytes` at the end; the caller fills it at once. Returns 0, -ENOMEM, or
 * -EMSGSIZE above GRPC_MESSAGE_MAX_BYTES. */
[[nodiscard]] int grpc_output_add(GrpcOutput *output, size_t n_payload_bytes,
                                  uint8_t **ret_payload);

/* Copy the next bytes to `target`, as many as there is room for, and free the messages that are
 * taken completely. Returns how many bytes. */
size_t grpc_output_take(GrpcOutput *output, uint8_t *target, size_t n_room);

/* As grpc_output_take(), but only from the first message, which is kept so that it can be resent. */
size_t grpc_output_copy(GrpcOutput *output, uint8_t *target, size_t n_room);

/* Free all messages; the output is empty afterwards. */
void grpc_output_done(GrpcOutput *output);
