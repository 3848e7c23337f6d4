/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What an implementation of the stream seam provides; only lib/loop includes this. stream.h says
 * what each operation promises.
 */

#include "lib/loop/stream.h"

/* The operations. */
typedef struct StreamVtable {
        void (*free)(Stream *stream);
        size_t (*input)(Stream *stream, const uint8_t **ret_bytes);
        void (*consume)(Stream *stream, size_t n_bytes);
        void (*pause)(Stream *stream, bool is_paused);
        int (*write)(Stream *stream, const void *bytes, size_t n_bytes);
        void (*push)(Stream *stream); /* NULL = not provided */
        size_t (*queued_bytes)(const Stream *stream);
        int (*error)(const Stream *stream);
        bool (*peer)(const Stream *stream, Address *ret_address);
        const char *(*explanation)(const Stream *stream); /* NULL = it never has one */
} StreamVtable;

/* The head of every implementation's object. */
struct Stream {
        const StreamVtable *vtable;
};
