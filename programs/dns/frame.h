/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A DNS message on a TCP connection: two bytes of length, then the message (RFC 7766). */

#include <stddef.h>
#include <stdint.h>

/* A message that is being read or written; zeroed is none. */
typedef struct Frame {
        uint8_t length[2];
        uint8_t *message; /* owned; while reading, NULL until the length is known */
        size_t n_bytes;   /* of the message */
        size_t n_done;    /* bytes read or written, the length included */
} Frame;

/* Continue reading from a non-blocking socket, never beyond the message. Returns 1 when the message is
 * complete, 0 if more must come, or a negative errno: -EPIPE at the end of the connection, -EMSGSIZE
 * for a message that is empty or longer than `max_bytes`. */
[[nodiscard]] int frame_read(Frame *frame, int fd, size_t max_bytes);

/* Replace the content with a copy of a message, to write it. Returns 0 or -ENOMEM. */
[[nodiscard]] int frame_set(Frame *frame, const uint8_t *message, size_t n_bytes);

/* Continue to write. Returns 1 when all is written, 0 if there is more, or a negative errno. */
[[nodiscard]] int frame_write(Frame *frame, int fd);

/* Free the message, and zero the frame. */
void frame_done(Frame *frame);
