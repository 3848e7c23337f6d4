/* SPDX-License-Identifier: Apache-2.0 */

/* The text forms of gRPC's headers for deadlines and outcomes. Everything here is pure, and all
 * input comes from a peer. */

#include "lib/grpc/status.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"

/* Reads a number of 1 to `n_max` decimal digits. */
static bool parse_digits(const uint8_t *text, size_t n_bytes, size_t n_max, uint64_t *ret_number) {
        *ret_number = 0;
        for (size_t i = 0; i < n_bytes; i++) {
                if (i == n_max || !isdigit(text[i]))
                        return false;
                *ret_number = *ret_number * 10 + (text[i] - '0');
        }
        return n_bytes > 0;
}

GrpcCode grpc_code_from_text(const uint8_t *text, size_t n_bytes) {
        uint64_t code;

        return parse_digits(text, n_bytes, 2, &code) && code <= GRPC_UNAUTHENTICATED
                       ? (GrpcCode)code
                       : GRPC_UNKNOWN;
}

GrpcCode grpc_code_from_http_status(int http_status) {
        switch (http_status) {
        case 400:
                return GRPC_INTERNAL;
        case 401:
                return GRPC_UNAUTHENTICATED;
        case 403:
                return GRPC_PERMISSION_DENIED;
        case 404:
                return GRPC_UNIMPLEMENTED;
        case 429:
        case 502:
        case 503:
        case 504:
                return GRPC_UNAVAILABLE;
        default:
                return GRPC_UNKNOWN;
        }
}

char *grpc_message_decode(const uint8_t *text, size_t n_bytes) {
        size_t n = 0;
        char *decoded;

        decoded = malloc(MIN(n_bytes, GRPC_STATUS_MESSAGE_MAX) + 1);
        if (!decoded)
                return NULL;

        for (size_t i = 0; i < n_bytes && n < GRPC_STATUS_MESSAGE_MAX; i++) {
                uint8_t c = text[i];

                if (c == '%' && i + 2 < n_bytes && isxdigit(text[i + 1]) && isxdigit(text[i + 2])) {
                        const char digits[] = { (char)text[i + 1], (char)text[i + 2], '\0' };

                        c = (uint8_t)strtoul(digits, NULL, 16);
                        i += 2;
                }
                decoded[n++] = c < ' ' || c == 0x7f ? ' ' : (char)c;
        }

        decoded[n] = '\0';
        return decoded;
}

void grpc_timeout_format(uint64_t timeout_us, char ret_text[GRPC_TIMEOUT_TEXT_BYTES]) {
        uint64_t timeout_ms = timeout_us / US_PER_MS;

        if (timeout_ms < 1)
                timeout_ms = 1;
        if (timeout_ms > 99999999) /* TimeoutValue has at most 8 digits */
                timeout_ms = 99999999;
        (void)snprintf(ret_text, GRPC_TIMEOUT_TEXT_BYTES, "%" PRIu64 "m", timeout_ms);
}

/* The units of grpc-timeout: each is `n_us` microseconds, divided by `n_per_us`. */
static const struct {
        char letter;
        uint64_t n_us, n_per_us;
} timeout_units[] = {
        { 'H', UINT64_C(3600) * US_PER_S, 1 },
        { 'M', 60 * US_PER_S, 1 },
        { 'S', US_PER_S, 1 },
        { 'm', US_PER_MS, 1 },
        { 'u', 1, 1 },
        { 'n', 1, 1000 },
};

int grpc_timeout_parse(const uint8_t *text, size_t n_bytes, uint64_t *ret_timeout_us) {
        uint64_t value;

        if (n_bytes == 0 || !parse_digits(text, n_bytes - 1, 8, &value))
                return -EINVAL;

        for (size_t i = 0; i < ELEMENTSOF(timeout_units); i++) {
                if ((char)text[n_bytes - 1] != timeout_units[i].letter)
                        continue;
                *ret_timeout_us = value * timeout_units[i].n_us / timeout_units[i].n_per_us;
                return 0;
        }
        return -EINVAL;
}

void grpc_message_encode(const char *text, char ret_text[GRPC_STATUS_MESSAGE_TEXT_BYTES]) {
        char *out = ret_text;

        for (size_t i = 0; text[i] && i < GRPC_STATUS_MESSAGE_MAX; i++) {
                unsigned char c = (unsigned char)text[i];

                if (c >= ' ' && c <= '~' && c != '%')
                        *out++ = (char)c;
                else
                        out += snprintf(out, sizeof("%FF"), "%%%02X", c);
        }
        *out = '\0';
}
