/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How a gRPC call ends: gRPC's codes (doc/statuscodes.md of grpc/grpc), and the text forms of the
 * headers for outcomes and deadlines. */

#include <stddef.h>
#include <stdint.h>

/* gRPC's status codes. */
typedef enum GrpcCode {
        GRPC_OK = 0,
        GRPC_CANCELLED = 1,
        GRPC_UNKNOWN = 2,
        GRPC_INVALID_ARGUMENT = 3,
        GRPC_DEADLINE_EXCEEDED = 4,
        GRPC_NOT_FOUND = 5,
        GRPC_ALREADY_EXISTS = 6,
        GRPC_PERMISSION_DENIED = 7,
        GRPC_RESOURCE_EXHAUSTED = 8,
        GRPC_FAILED_PRECONDITION = 9,
        GRPC_ABORTED = 10,
        GRPC_OUT_OF_RANGE = 11,
        GRPC_UNIMPLEMENTED = 12,
        GRPC_INTERNAL = 13,
        GRPC_UNAVAILABLE = 14,
        GRPC_DATA_LOSS = 15,
        GRPC_UNAUTHENTICATED = 16,
} GrpcCode;

/* The end of a call. */
typedef struct GrpcStatus {
        GrpcCode code;
        const char *message; /* never NULL; for people; borrowed until the callback returns */
        bool is_local;       /* the client library made this status; the server sent none */
        bool may_have_run;   /* all bytes of the request may have reached the server */
} GrpcStatus;

enum {
        GRPC_STATUS_MESSAGE_MAX = 512, /* longer grpc-message values are truncated */
        GRPC_STATUS_MESSAGE_TEXT_BYTES = 3 * GRPC_STATUS_MESSAGE_MAX + 1, /* encoded, with NUL */
        GRPC_TIMEOUT_TEXT_BYTES = 12, /* room for a grpc-timeout value with its NUL */
};

/* Parse a grpc-status header value: a decimal code. Anything but a known code is GRPC_UNKNOWN. */
GrpcCode grpc_code_from_text(const uint8_t *text, size_t n_bytes);

/* The code for a reply with this HTTP status and no grpc-status (doc/http-grpc-status-mapping.md of
 * grpc/grpc). */
GrpcCode grpc_code_from_http_status(int http_status);

/* Decode a grpc-message header value (percent-encoding), truncated at GRPC_STATUS_MESSAGE_MAX. Invalid
 * encoding is kept as it is; control characters become spaces. The caller frees the result; NULL
 * when out of memory. */
char *grpc_message_decode(const uint8_t *text, size_t n_bytes);

/* Write a grpc-message header value (percent-encoding), truncated at GRPC_STATUS_MESSAGE_MAX characters
 * of `text`. */
void grpc_message_encode(const char *text, char ret_text[GRPC_STATUS_MESSAGE_TEXT_BYTES]);

/* Write a grpc-timeout header value for the time left, clamped to between 1 and 99999999 ms. */
void grpc_timeout_format(uint64_t timeout_us, char ret_text[GRPC_TIMEOUT_TEXT_BYTES]);

/* Parse a grpc-timeout header value: at most 8 digits and a unit. Returns 0, or -EINVAL if it is
 * malformed. */
[[nodiscard]] int grpc_timeout_parse(const uint8_t *text, size_t n_bytes, uint64_t *ret_timeout_us);
