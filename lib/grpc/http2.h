/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Helpers for nghttp2 that the gRPC client and the server share. */

#include <nghttp2/nghttp2.h>

#include "lib/loop/stream.h"

DEFINE_CLEANUP(nghttp2_option, nghttp2_option_del)
DEFINE_CLEANUP(nghttp2_session_callbacks, nghttp2_session_callbacks_del)

/* Do the bytes equal the string? */
static inline bool grpc_bytes_are(const uint8_t *bytes, size_t n_bytes, const char *wanted) {
        return n_bytes == strlen(wanted) && memcmp(bytes, wanted, n_bytes) == 0;
}

/* Is this the sender's last frame on its stream? In frames other than HEADERS and DATA, the same
 * flag means something else. */
static inline bool grpc_frame_ends_stream(const nghttp2_frame *frame) {
        return (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
               frame->hd.flags & NGHTTP2_FLAG_END_STREAM;
}

/* Submit a new session's settings, and set the connection's window size. Returns 0 or -ENOMEM. */
[[nodiscard]] static inline int grpc_session_set_up(nghttp2_session *session,
                                                    const nghttp2_settings_entry *settings,
                                                    size_t n_settings, int32_t window_bytes) {
        if (nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, n_settings) < 0 ||
            nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, window_bytes) < 0)
                return -ENOMEM;
        return 0;
}

/* Write the session's pending frames to the stream, until the stream has `max_queued_bytes` unsent.
 * Returns 1 if any were written, 0 if not, -ENOMEM, -EPROTO, or an error of stream_write(). */
[[nodiscard]] static inline int grpc_session_send(nghttp2_session *session, Stream *stream,
                                                  size_t max_queued_bytes) {
        bool has_sent = false;

        while (stream_queued_bytes(stream) < max_queued_bytes) {
                const uint8_t *bytes;
                ssize_t n = nghttp2_session_mem_send(session, &bytes);
                int r;

                if (n < 0)
                        return n == NGHTTP2_ERR_NOMEM ? -ENOMEM : -EPROTO;
                if (n == 0)
                        break;
                r = stream_write(stream, bytes, (size_t)n);
                if (r < 0)
                        return r;
                has_sent = true;
        }
        return has_sent;
}

/* A header field as nghttp2 takes it. Name and value are borrowed. */
static inline nghttp2_nv grpc_header(const char *name, const char *value) {
        return (nghttp2_nv){
                .name = (uint8_t *)name,
                .namelen = strlen(name),
                .value = (uint8_t *)value,
                .valuelen = strlen(value),
        };
}
