/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/text.h"

#include <stdio.h>
#include <strings.h>

#include "lib/base/macro.h"
#include "lib/base/number.h"

char *text_vformat(const char *format, va_list args) {
        char *text;

        return vasprintf(&text, format, args) < 0 ? NULL : text;
}

char *text_format(const char *format, ...) {
        va_list args;
        char *text;

        va_start(args, format);
        text = text_vformat(format, args);
        va_end(args);
        return text;
}

uint64_t text_digest(uint64_t digest, const void *bytes, size_t n_bytes) {
        for (size_t i = 0; i < n_bytes; i++)
                digest = (digest ^ ((const unsigned char *)bytes)[i]) * UINT64_C(0x100000001b3);
        return digest;
}

bool text_has_word(const char *words, const char *word) {
        for (const char *c = words ?: ""; *c; c += strspn(c, " ")) {
                const size_t n_bytes = strcspn(c, " ");

                if (n_bytes == strlen(word) && memcmp(c, word, n_bytes) == 0)
                        return true;
                c += n_bytes;
        }
        return false;
}

void text_mask(char *text) {
        for (; *text; text++)
                if (*text < ' ' || *text > '~')
                        *text = '?';
}

uint64_t number_parse(const char *text) {
        uint64_t number;

        return *text != '0' && number_parse_within(text, 1, INT64_MAX, &number) == 0 ? number : 0;
}

int boolean_parse(const char *text) {
        static const char words[][2][6] = {
                { "0", "1" },        { "no", "yes" }, { "n", "y" },
                { "false", "true" }, { "f", "t" },    { "off", "on" },
        };

        for (size_t i = 0; i < ELEMENTSOF(words); i++)
                for (int is_true = 0; is_true <= 1; is_true++)
                        if (strcasecmp(text, words[i][is_true]) == 0)
                                return is_true;
        return -EINVAL;
}

/* Checks UTF-8 by the table of well-formed sequences in the Unicode standard (table 3-7). The first
 * byte gives the length. Four values of the first byte also narrow the range of the second, which rules
 * out overlong forms, surrogates, and code points beyond U+10FFFF. No caller needs the code points, so
 * nothing is decoded. */
size_t utf8_sequence_bytes(const char *text, size_t n_bytes) {
        const unsigned char *bytes = (const unsigned char *)text;
        unsigned char second_min = 0x80, second_max = 0xbf;
        size_t n;

        if (n_bytes == 0 || bytes[0] < 0x80)
                return n_bytes > 0 && bytes[0] > 0;
        if (bytes[0] < 0xc2 || bytes[0] > 0xf4)
                return 0;

        if (bytes[0] < 0xe0)
                n = 2;
        else
                n = bytes[0] < 0xf0 ? 3 : 4;
        if (bytes[0] == 0xe0)
                second_min = 0xa0; /* lower values are overlong forms */
        else if (bytes[0] == 0xed)
                second_max = 0x9f; /* higher values are surrogates */
        else if (bytes[0] == 0xf0)
                second_min = 0x90; /* lower values are overlong forms */
        else if (bytes[0] == 0xf4)
                second_max = 0x8f; /* higher values are beyond U+10FFFF */

        if (n_bytes < n || bytes[1] < second_min || bytes[1] > second_max)
                return 0;
        for (size_t i = 2; i < n; i++)
                if ((bytes[i] & 0xc0) != 0x80)
                        return 0;
        return n;
}

uint8_t utf8_unfinished_bytes(const char *text, size_t n_bytes) {
        static const unsigned char least_first[] = { 0xc0, 0xe0, 0xf0 };

        for (size_t n = 1; n <= ELEMENTSOF(least_first) && n <= n_bytes; n++) {
                unsigned char byte = (unsigned char)text[n_bytes - n];

                if ((byte & 0xc0) != 0x80)
                        return byte >= least_first[n - 1] ? (uint8_t)n : 0;
        }
        return 0;
}

size_t utf8_mark_bytes(const char *text) {
        return begins_with(text, "\xef\xbb\xbf") ? 3 : 0;
}
