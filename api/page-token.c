/* SPDX-License-Identifier: Apache-2.0 */

/* Page tokens (section 4.4 of tests/compatibility.md; docs/reference/api.md).
 *
 * Fleet 1.0's token is base64 (RFC 4648 section 5, padded) of two little-endian uint16, limit and
 * page. The page counts entries from the start of a list that may change between requests. Our
 * token appends an int64, the revision at which the list is read, and the last key of the previous
 * page, so that nothing is skipped or repeated; its page number only has to be valid. Both forms
 * are accepted.
 */

#include <assert.h>
#include <endian.h>

#include "api/list.h"

enum {
        TOKEN_SHORT_BYTES = 4,     /* limit, page */
        TOKEN_HEAD_BYTES = 12,     /* limit, page, revision */
        TOKEN_KEY_MAX_BYTES = 520, /* a unit name, a slash, a machine ID */
        TOKEN_MAX_CHARS = (TOKEN_HEAD_BYTES + TOKEN_KEY_MAX_BYTES + 2) / 3 * 4,
};

/* A token before base64 encoding. The short form ends after `page`. `key` has no NUL. */
typedef struct __attribute__((packed)) TokenBytes {
        uint16_t limit, page;
        uint64_t revision;
        char key[TOKEN_MAX_CHARS / 4 * 3 - TOKEN_HEAD_BYTES];
} TokenBytes;

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

void page_token_done(PageToken *token) {
        free(token->after);
        *token = (PageToken){ 0 };
}

static char *base64_encode(const uint8_t *bytes, size_t n_bytes) {
        char *text = malloc((n_bytes + 2) / 3 * 4 + 1), *out = text;

        if (!text)
                return NULL;

        for (size_t i = 0; i < n_bytes; i += 3) {
                size_t n = n_bytes - i < 3 ? n_bytes - i : 3;
                uint32_t bits = (uint32_t)bytes[i] << 16 |
                                (n > 1 ? (uint32_t)bytes[i + 1] << 8 : 0) |
                                (n > 2 ? bytes[i + 2] : 0);

                *out++ = alphabet[bits >> 18];
                *out++ = alphabet[bits >> 12 & 63];
                *out++ = n > 1 ? alphabet[bits >> 6 & 63] : '=';
                *out++ = n > 2 ? alphabet[bits & 63] : '=';
        }
        *out = '\0';
        return text;
}

/* Check the padding of a base64 text. Returns 0 or -EINVAL; `ret_error_at` is the byte that Go's
 * decoder would name. */
static int check_padding(const char *text, size_t n_data, size_t n_chars, size_t *ret_error_at) {
        size_t n_in_group = n_data % 4, end = n_data;

        if (n_data == n_chars) {
                *ret_error_at = n_data - n_in_group;
                return n_in_group == 0 ? 0 : -EINVAL;
        }
        *ret_error_at = n_data;
        if (n_in_group < 2)
                return -EINVAL;
        if (n_in_group == 2 && text[++end] != '=') {
                *ret_error_at = end == n_chars ? n_chars : n_data;
                return -EINVAL;
        }
        *ret_error_at = ++end;
        return end == n_chars ? 0 : -EINVAL;
}

/* Decode into `ret_bytes`, which has room for 3/4 of the text. Returns 0, or -EINVAL with the
 * position in `ret_error_at`. */
static int base64_decode(const char *text, uint8_t *ret_bytes, size_t *ret_n_bytes,
                         size_t *ret_error_at) {
        size_t n_data = strcspn(text, "="), n = 0;
        uint32_t bits = 0;

        for (size_t i = 0; i < n_data; i++) {
                const char *at = strchr(alphabet, text[i]);

                if (!at) {
                        *ret_error_at = i;
                        return -EINVAL;
                }
                bits = bits << 6 | (uint32_t)(at - alphabet);
                if (i % 4 > 0)
                        ret_bytes[n++] = (uint8_t)(bits >> (6 - 2 * (i % 4)));
        }

        *ret_n_bytes = n;
        return check_padding(text, n_data, strlen(text), ret_error_at);
}

int page_token_decode(const char *text, uint16_t limit, PageToken *ret_token, Diag *diag) {
        size_t n_bytes = 0, error_at = 0;
        TokenBytes bytes = { 0 };
        PageToken token = { 0 };

        if (strlen(text) > TOKEN_MAX_CHARS)
                return diag_set(diag, -EINVAL, "page token too long");
        if (base64_decode(text, (uint8_t *)&bytes, &n_bytes, &error_at) < 0)
                return diag_set(diag, -EINVAL, "illegal base64 data at input byte %zu", error_at);
        if (n_bytes < TOKEN_SHORT_BYTES)
                return diag_set(diag, -EINVAL, "unexpected EOF");
        if (le16toh(bytes.limit) != limit)
                return diag_set(diag, -EINVAL, "token limit must be %u", limit);
        if (bytes.page == 0)
                return diag_set(diag, -EINVAL, "token page must be greater than zero");
        if (n_bytes == TOKEN_SHORT_BYTES) {
                *ret_token = (PageToken){ .page = le16toh(bytes.page) };
                return 0;
        }
        if (n_bytes <= TOKEN_HEAD_BYTES)
                return diag_set(diag, -EINVAL, "unexpected EOF");

        n_bytes -= TOKEN_HEAD_BYTES;
        token.revision = (int64_t)le64toh(bytes.revision);
        if (token.revision <= 0 || n_bytes > TOKEN_KEY_MAX_BYTES ||
            memchr(bytes.key, '\0', n_bytes))
                return diag_set(diag, -EINVAL, "invalid page token");
        token.after = strndup(bytes.key, n_bytes);
        if (!token.after)
                return -ENOMEM;

        *ret_token = token;
        return 0;
}

char *page_token_encode(uint16_t limit, int64_t revision, const char *after) {
        TokenBytes bytes = { htole16(limit), htole16(1), htole64((uint64_t)revision) };
        size_t n_key = strlen(after);

        assert(n_key <= TOKEN_KEY_MAX_BYTES);

        memcpy(bytes.key, after, n_key);
        return base64_encode((const uint8_t *)&bytes, TOKEN_HEAD_BYTES + n_key);
}
