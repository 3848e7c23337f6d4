/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An HTTP/2 client that writes its frames by hand (RFC 9113), so that it can break every rule. It
 * has one end of a socketpair, the server the other. It reads only when told to. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

enum {
        RAW_DATA = 0,
        RAW_HEADERS = 1,
        RAW_RST_STREAM = 3,
        RAW_SETTINGS = 4,
        RAW_PING = 6,
        RAW_GOAWAY = 7,
        RAW_WINDOW_UPDATE = 8,
        RAW_CONTINUATION = 9,

        RAW_END_STREAM = 1,
        RAW_ACK = 1,
        RAW_END_HEADERS = 4,
};

/* The client. */
typedef struct RawClient {
        int fd; /* owned; non-blocking */
        Buf input;
        size_t n_taken;                       /* at its front: the frame that was taken last */
        Buf headers;                          /* of the last HEADERS: "name: value\n" each */
        struct nghttp2_hd_inflater *inflater; /* owned */
} RawClient;

/* A frame that was received. */
typedef struct RawFrame {
        uint8_t type, flags;
        uint32_t stream;
        const uint8_t *bytes; /* valid until the next is taken */
        size_t n_bytes;
} RawFrame;

/* Make a client. Returns the server's descriptor. */
int raw_client_open(RawClient *client);

/* Make a client from a connected, non-blocking socket, which it then owns. */
void raw_client_take(RawClient *client, int fd);
void raw_client_done(RawClient *client);

/* Send all bytes; fails the test if the socket does not take them. */
void raw_send(RawClient *client, const void *bytes, size_t n_bytes);

/* Send as much as the socket takes; returns how many bytes. */
size_t raw_try(RawClient *client, const void *bytes, size_t n_bytes);

/* The connection's preface and empty SETTINGS. */
void raw_hello(RawClient *client);
void raw_frame(RawClient *client, uint8_t type, uint8_t flags, uint32_t stream, const void *bytes,
               size_t n_bytes);

/* Append a header in HPACK without tables (RFC 7541, 6.2.2). A value has at most 126 bytes. */
void raw_header(Buf *block, const char *name, const char *value);

/* Send the headers of a call. `extra` is NULL or name, value, ..., NULL; it can replace any
 * header. */
void raw_request(RawClient *client, uint32_t stream, uint8_t flags, const char *path,
                 const char *const *extra);

/* The same, with further headers in frames of their own (CONTINUATION), and no body. */
void raw_request_continued(RawClient *client, uint32_t stream, const char *path, const void *more,
                           size_t n_more);

/* Send a message in a frame of its own. */
void raw_message(RawClient *client, uint32_t stream, uint8_t flags, const char *text);

/* Take the next frame, if it has arrived completely. */
bool raw_receive(RawClient *client, RawFrame *ret_frame);

/* Did the last HEADERS frame have this header? */
bool raw_has_header(RawClient *client, const char *name, const char *value);

/* Has the server closed its side, and is nothing left to read? */
bool raw_is_closed(RawClient *client);

/* The same without reading: has the server closed its side? */
bool raw_is_cut(const RawClient *client);
