/* SPDX-License-Identifier: Apache-2.0 */

/* The JSON writer (RFC 8259): compact, in the order of the calls.
 *
 * It builds no tree. A page of 10,000 states would need one of many megabytes, and a daemon seldom
 * returns memory that it once allocated. Appending text needs only the text, and every encoder
 * knows its keys and their order.
 *
 * Strings are escaped only as far as RFC 8259, section 7, requires. Bytes that are not UTF-8, which
 * can come from a service's error message, become U+FFFD, so no single string can make a whole list
 * unreadable.
 */

#include "lib/model/json/out.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "lib/base/text.h"
#include "lib/model/json/in.h"

JsonOut json_out_begin(Buf *buf) {
        return (JsonOut){ .buf = buf, .start = buf->n_bytes };
}

int json_out_end(JsonOut *out) {
        if (out->error < 0 && out->buf->data) {
                out->buf->n_bytes = out->start;
                out->buf->data[out->start] = '\0';
        }
        return out->error;
}

static void append(JsonOut *out, const char *bytes, size_t n_bytes) {
        if (out->error == 0)
                out->error = buf_append(out->buf, bytes, n_bytes);
}

static void separate(JsonOut *out) {
        if (out->needs_comma)
                append(out, ",", 1);
        out->needs_comma = false;
}

void json_out_open(JsonOut *out, char bracket) {
        separate(out);
        append(out, &bracket, 1);
}

void json_out_close(JsonOut *out, char bracket) {
        append(out, &bracket, 1);
        out->needs_comma = true;
}

static void append_control(JsonOut *out, unsigned char c) {
        static const char short_forms[] = "btn\0fr"; /* U+0008 to U+000D; U+000B has none */
        char text[8];

        if (c >= '\b' && c <= '\r' && short_forms[c - '\b'])
                append(out, (const char[]){ '\\', short_forms[c - '\b'] }, 2);
        else
                append(out, text, (size_t)snprintf(text, sizeof(text), "\\u%04x", c));
}

/* Returns how many bytes at `text` need no escaping. */
static size_t plain_bytes(const char *text) {
        size_t n = 0;

        for (;;) {
                unsigned char c = (unsigned char)text[n];
                size_t n_sequence;

                if (c >= 0x20 && c < 0x80 && c != '"' && c != '\\') {
                        n++;
                        continue;
                }
                n_sequence = c < 0x80 ? 0 : utf8_sequence_bytes(text + n, 4);
                if (n_sequence == 0)
                        return n;
                n += n_sequence;
        }
}

static void append_quoted(JsonOut *out, const char *text) {
        append(out, "\"", 1);

        for (;;) {
                size_t n = plain_bytes(text);
                unsigned char c;

                append(out, text, n);
                text += n;
                if (!*text)
                        break;

                c = (unsigned char)*text++;
                if (c == '"' || c == '\\')
                        append(out, (const char[]){ '\\', (char)c }, 2);
                else if (c < 0x20)
                        append_control(out, c);
                else
                        append(out, "\xef\xbf\xbd", 3); /* U+FFFD */
        }

        append(out, "\"", 1);
}

void json_out_key(JsonOut *out, const char *key) {
        separate(out);
        append_quoted(out, key);
        append(out, ":", 1);
}

void json_out_open_member(JsonOut *out, const char *key, char bracket) {
        json_out_key(out, key);
        json_out_open(out, bracket);
}

void json_out_any_string(JsonOut *out, const char *key, const char *value) {
        json_out_key(out, key);
        json_out_element(out, value);
}

void json_out_null(JsonOut *out, const char *key) {
        json_out_key(out, key);
        json_out_members(out, "null");
}

void json_out_element(JsonOut *out, const char *value) {
        separate(out);
        append_quoted(out, value);
        out->needs_comma = true;
}

void json_out_string(JsonOut *out, const char *key, const char *value) {
        if (value && *value)
                json_out_any_string(out, key, value);
}

void json_out_bool(JsonOut *out, const char *key, bool value) {
        json_out_key(out, key);
        json_out_members(out, value ? "true" : "false");
}

void json_out_true(JsonOut *out, const char *key, bool value) {
        if (value)
                json_out_bool(out, key, true);
}

void json_out_number(JsonOut *out, const char *key, uint64_t number) {
        json_out_key(out, key);
        if (out->error == 0)
                out->error = number > INT64_MAX ? -ERANGE
                                                : buf_printf(out->buf, "%" PRIu64, number);
        out->needs_comma = true;
}

void json_out_entries(JsonOut *out, const Metadata *metadata) {
        for (size_t i = 0; i < metadata->n_entries; i++)
                json_out_any_string(out, metadata->entries[i].key, metadata->entries[i].value);
}

void json_out_metadata(JsonOut *out, const char *key, const Metadata *metadata) {
        if (metadata->n_entries == 0)
                return;

        json_out_open_member(out, key, '{');
        json_out_entries(out, metadata);
        json_out_close(out, '}');
}

static int append_piece(const char *bytes, size_t n_bytes, void *userdata) {
        append(userdata, bytes, n_bytes);
        return 0;
}

void json_out_tree(JsonOut *out, const char *key, const struct json_t *value) {
        if (json_in_has_stubs())
                out->error = out->error ?: -E2BIG;
        json_out_key(out, key);
        if (json_dump_callback(value, append_piece, out, JSON_COMPACT | JSON_ENCODE_ANY) < 0)
                out->error = out->error ?: -ENOMEM;
        out->needs_comma = true;
}

void json_out_members(JsonOut *out, const char *json) {
        if (!json)
                return;
        separate(out);
        append(out, json, strlen(json));
        out->needs_comma = true;
}
