/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A growing byte buffer. Its limit is set when it is made, so that no peer can fill the memory. */

#include <stdint.h>

#include "lib/base/macro.h"

/* A buffer: make it with buf_make(), free it with buf_done(). Once anything has been appended, a
 * NUL follows the bytes; n_bytes does not count it. */
typedef struct Buf {
        char *data;         /* owned; NULL until something is appended */
        size_t n_bytes;     /* how many bytes are valid */
        size_t n_allocated; /* how many bytes `data` has room for */
        size_t max_bytes;   /* appending beyond this fails with -ENOBUFS */
} Buf;

/* An empty buffer that never grows beyond `max` bytes. */
static inline Buf buf_make(size_t max) {
        return (Buf){ .max_bytes = max };
}

/* Free the memory; the buffer is empty afterwards and keeps its limit. */
void buf_done(Buf *buf);

/* Drop the content and keep the memory. */
void buf_clear(Buf *buf);

/* Append bytes. Returns 0, -ENOMEM, or -ENOBUFS when the limit would be exceeded; on error nothing
 * was appended. */
[[nodiscard]] int buf_append(Buf *buf, const void *bytes, size_t n_bytes);

/* Append a string without its NUL. Errors as buf_append(). */
[[nodiscard]] int buf_append_string(Buf *buf, const char *string);

/* Append a string, percent-encoding everything but ASCII letters, digits and the characters in `kept`.
 * Errors as buf_append(), after which a part may have been appended. */
[[nodiscard]] int buf_append_encoded(Buf *buf, const char *string, const char *kept);

/* Append everything up to the end of the file. Returns 0, or an error of buf_append() or read(2),
 * after which part of the file may have been appended. */
[[nodiscard]] int buf_append_fd(Buf *buf, int fd);

/* Append formatted text. Errors as buf_append(), and -EINVAL for a format that libc refuses. */
[[nodiscard]] int buf_printf(Buf *buf, const char *format, ...)
        __attribute__((format(printf, 2, 3)));

/* Return the bytes as a NUL-terminated string that the caller frees; the buffer is empty
 * afterwards. Returns NULL when out of memory, which can happen only if nothing was appended. */
char *buf_take_string(Buf *buf);
