/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A stream is a connected, ordered, bidirectional flow of bytes: over TCP (stream_connect_tcp()), over
 * a socket that is already connected (stream_from_fd()), or TLS over another stream (stream-tls.h). All
 * are non-blocking.
 *
 * Events arrive from the loop only. After STREAM_CLOSED nothing more comes, and the owner frees the
 * stream; it may do so from the callback. */

#include <stdint.h>

#include "lib/base/address.h"
#include "lib/loop/loop.h"

typedef struct Stream Stream;

typedef enum StreamEvent {
        STREAM_CONNECTED, /* once, before all others, unless connecting fails */
        STREAM_READABLE,  /* bytes arrived: call stream_input() */
        STREAM_WRITABLE,  /* everything queued has been handed to the kernel */
        STREAM_CLOSED,    /* connecting failed, or the stream was closed or broke: stream_error() */
} StreamEvent;

/* Reports an event to the owner. */
typedef void (*StreamFn)(Stream *stream, StreamEvent event, void *userdata);

/* Connect to a TCP port at the first of these addresses that answers. `timeout_us` bounds
 * the whole attempt. To connect to a name, look it up first (lookup.h). Returns 0, -ENOMEM, or
 * -EINVAL (no address); failing to connect is a STREAM_CLOSED. */
[[nodiscard]] int stream_connect_tcp(Stream **ret_stream, Loop *loop, const AddressList *addresses,
                                     uint64_t timeout_us, StreamFn fn, void *userdata);

/* Make a stream over a connected socket; takes the descriptor, also on error. Returns 0, -ENOMEM,
 * or -EINVAL or -EBADF if the descriptor cannot be used. */
[[nodiscard]] int stream_from_fd(Stream **ret_stream, Loop *loop, int fd, StreamFn fn,
                                 void *userdata);

/* Close at once and free. Queued output is dropped, and no callback follows. Takes NULL; returns
 * NULL. */
Stream *stream_free(Stream *stream);
DEFINE_CLEANUP(Stream, stream_free)

/* The bytes received and not yet consumed. Sets `ret_bytes` to contiguous memory, valid until the
 * next stream_input(), stream_consume() or turn, and returns how many there are. */
size_t stream_input(Stream *stream, const uint8_t **ret_bytes);

/* Drop the first `n_bytes` of the input. */
void stream_consume(Stream *stream, size_t n_bytes);

/* Stop reading from the peer, or read again. A paused stream does not notice that the peer closes. Only
 * after STREAM_CONNECTED. */
void stream_pause(Stream *stream, bool is_paused);

/* Queue a copy of the bytes for sending. Returns 0, -ENOMEM, or -ENOTCONN if nothing can be sent any
 * more. The queue has no limit: the owner must check stream_queued_bytes(). */
[[nodiscard]] int stream_write(Stream *stream, const void *bytes, size_t n_bytes);

/* How many queued bytes the kernel has not taken yet. */
size_t stream_queued_bytes(const Stream *stream);

/* Why the stream ended: 0 if the peer closed it, else a negative errno: -ETIMEDOUT if connecting
 * took too long, the error of the last address if all have failed (-ECONNREFUSED, -EHOSTUNREACH,
 * -EMFILE...), or the error that broke the connection. */
[[nodiscard]] int stream_error(const Stream *stream);

/* The peer's address. Returns false unless the stream runs over TCP. */
bool stream_peer(const Stream *stream, Address *ret_address);

/* Why the stream ended, as a message for people, if more is known than stream_error(); else
 * NULL. Valid as long as the stream. */
const char *stream_explanation(const Stream *stream);

/* Write as much of the queued output as the kernel takes without blocking, and report no event: for a
 * final message before the stream is freed, or before long work. A stream with TLS does nothing. */
void stream_push(Stream *stream);
