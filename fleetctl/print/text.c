/* SPDX-License-Identifier: Apache-2.0 */

/* Escapes text, and fits it into columns. */

#include "fleetctl/print/text.h"

#include <ctype.h>
#include <wchar.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/text.h"

/* The character of a valid UTF-8 sequence. */
static wchar_t decode(const char *sequence, size_t n_bytes) {
        wchar_t c = n_bytes == 1 ? *sequence & 0x7f : *sequence & (0x7f >> n_bytes);

        for (size_t i = 1; i < n_bytes; i++)
                c = c << 6 | (sequence[i] & 0x3f);
        return c;
}

static bool is_harmless(wchar_t c, const char *kept) {
        if (c < ' ')
                return strchr(kept, c);
        return !(c >= 0x7f && c <= 0x9f) && !(c >= 0x2028 && c <= 0x202e) &&
               !(c >= 0x2066 && c <= 0x2069);
}

void text_append(Buf *out, const char *bytes, size_t n_bytes, const char *kept) {
        size_t start = 0, i = 0;

        while (i < n_bytes) {
                size_t n = utf8_sequence_bytes(bytes + i, n_bytes - i);

                if (n > 0 && is_harmless(decode(bytes + i, n), kept)) {
                        i += n;
                        continue;
                }
                xbuf_printf(out, "%.*s\\x%02x", (int)(i - start), bytes + start,
                            (unsigned char)bytes[i]);
                start = ++i;
        }
        if (i > start)
                xbuf_append(out, bytes + start, i - start);
}

void text_append_flat(Buf *out, const char *text) {
        while (*text) {
                size_t n = 0;

                while (!iscntrl((unsigned char)text[n]))
                        n++;
                if (n > 0)
                        text_append(out, text, n, "");
                else
                        xbuf_append(out, " ", 1);
                text += n > 0 ? n : 1;
        }
}

void text_print_line(FILE *stream, const char *format, ...) {
        _cleanup_(buf_done) Buf safe = xbuf_make();
        _cleanup_(freep) char *line = NULL;
        va_list arguments;

        va_start(arguments, format);
        line = xvformat(format, arguments);
        va_end(arguments);
        text_append_flat(&safe, line);
        (void)fprintf(stream, "%s\n", safe.data ?: "");
        (void)fflush(stream);
}

void text_append_cell(Buf *out, const char *text, size_t n_columns) {
        _cleanup_(buf_done) Buf safe = xbuf_make();

        text_append(&safe, text, strlen(text), "");
        for (size_t i = 0; i < safe.n_bytes && n_columns > 0;) {
                size_t n = utf8_sequence_bytes(safe.data + i, safe.n_bytes - i);
                int width = wcwidth(decode(safe.data + i, n));
                size_t n_taken = width < 0 ? 1 : (size_t)width;

                if (n_taken + (i + n < safe.n_bytes) > n_columns) {
                        xbuf_printf(out, "%-*s", (int)n_columns, "~");
                        return;
                }
                if (width < 0)
                        xbuf_append(out, "?", 1);
                else
                        xbuf_append(out, safe.data + i, n);
                n_columns -= n_taken;
                i += n;
        }
        xbuf_printf(out, "%*s", (int)n_columns, "");
}
