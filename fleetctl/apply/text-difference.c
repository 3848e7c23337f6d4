/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/apply/text-difference.h"

#include <string.h>

#include "fleetctl/print/text.h"

enum { AHEAD_MAX_LINES = 200 }; /* the search is quadratic */

/* With its newline. */
static size_t line_bytes(const char *text) {
        const size_t n = strcspn(text, "\n");

        return n + (text[n] == '\n');
}

static bool is_same_line(const char *a, const char *b) {
        return *a == *b && line_bytes(a) == line_bytes(b) && memcmp(a, b, line_bytes(a)) == 0;
}

/* Moves both to the nearest lines that are equal again, which may be their ends. */
static void skip_change(const char **old_text, const char **new_text) {
        const char *olds[AHEAD_MAX_LINES + 1] = { *old_text },
                                           *news[AHEAD_MAX_LINES + 1] = { *new_text };

        for (size_t n = 1; n <= AHEAD_MAX_LINES; n++) {
                *old_text = olds[n] = olds[n - 1] + line_bytes(olds[n - 1]);
                *new_text = news[n] = news[n - 1] + line_bytes(news[n - 1]);
                for (size_t i = 0; i <= n; i++)
                        if (is_same_line(olds[i], news[n - i])) {
                                *old_text = olds[i];
                                *new_text = news[n - i];
                                return;
                        }
        }
}

static int append_lines(const char *sign, const char *text, const char *end, size_t *n_lines,
                        Buf *out) {
        int r = 0;

        for (; r == 0 && text < end; text += line_bytes(text), (*n_lines)++)
                r = buf_append_string(out, sign) ?: text_append(out, text, strcspn(text, "\n"), "\t") ?: buf_append_string(out, "\n");
        return r;
}

int text_difference_print(const char *name, const char *old_text, const char *new_text, Buf *out) {
        size_t line = 1;
        int r = 0;

        while (r == 0 && (*old_text || *new_text)) {
                const char *removed = old_text, *added = new_text;

                if (is_same_line(old_text, new_text)) {
                        old_text += line_bytes(old_text);
                        new_text += line_bytes(new_text);
                        line++;
                        continue;
                }
                skip_change(&old_text, &new_text);
                r = buf_printf(out, "@@ %s, line %zu\n", name, line);
                r = r ?: append_lines("- ", removed, old_text, &(size_t){ 0 }, out);
                r = r ?: append_lines("+ ", added, new_text, &line, out);
        }
        return r;
}
