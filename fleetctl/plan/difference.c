/* SPDX-License-Identifier: Apache-2.0 */

/* Sorts the lines of both files and walks through them side by side. Unit files are short lists of
 * directives, so the order of lines rarely says anything, and a sorted list is easy to read. */

#include "fleetctl/plan/difference.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/unit-name.h"

void difference_done(Difference *difference) {
        free(difference->lines);
        *difference = (Difference){ 0 };
}

static int compare_names(const UnitOption *a, const UnitOption *b) {
        return strcmp(a->section, b->section) ?: strcmp(a->name, b->name);
}

static int compare_options(const void *a, const void *b) {
        const UnitOption *left = *(UnitOption *const *)a, *right = *(UnitOption *const *)b;

        return compare_names(left, right) ?: strcmp(left->value, right->value);
}

/* By directive; within a directive, old lines first. */
static int compare_lines(const void *a, const void *b) {
        const DifferentLine *left = a, *right = b;

        if (compare_names(left->option, right->option) == 0 && left->is_new != right->is_new)
                return left->is_new - right->is_new;
        return compare_options(&left->option, &right->option);
}

/* Returns a sorted array of the file's options, terminated by NULL. The caller frees it. */
static const UnitOption **sort_options(const UnitFile *file) {
        const UnitOption **options = xcalloc(file->n_options + 1, sizeof(*options));

        for (size_t i = 0; i < file->n_options; i++)
                options[i] = &file->options[i];
        ARRAY_SORT(options, file->n_options, compare_options);
        return options;
}

void difference_find(const UnitFile *old_file, const UnitFile *new_file,
                     Difference *ret_difference) {
        _cleanup_(freep) const UnitOption **olds = sort_options(old_file);
        _cleanup_(freep) const UnitOption **news = sort_options(new_file);
        DifferentLine *lines = xcalloc(old_file->n_options + new_file->n_options, sizeof(*lines));
        size_t n_lines = 0;

        for (size_t i = 0, j = 0; olds[i] || news[j];) {
                int order = olds[i] ? -1 : 1;

                if (olds[i] && news[j])
                        order = compare_options(&olds[i], &news[j]);
                if (order != 0)
                        lines[n_lines++] = (DifferentLine){ order < 0 ? olds[i] : news[j],
                                                            order > 0 };
                i += order <= 0;
                j += order >= 0;
        }
        ARRAY_SORT(lines, n_lines, compare_lines);
        *ret_difference = (Difference){ lines, n_lines };
}

bool difference_equals(const Difference *a, const Difference *b) {
        if (a->n_lines != b->n_lines)
                return false;
        for (size_t i = 0; i < a->n_lines; i++)
                if (compare_lines(&a->lines[i], &b->lines[i]) != 0)
                        return false;
        return true;
}

static void append_directive(const UnitOption *option, Buf *out) {
        xbuf_append_string(out, "[");
        text_append_flat(out, option->section);
        xbuf_append_string(out, "] ");
        text_append_flat(out, option->name);
        xbuf_append_string(out, "=");
}

void difference_print(const Difference *difference, const char *indent, Buf *out) {
        FOREACH_IN_ARRAY (const DifferentLine, line, difference->lines, difference->n_lines) {
                _cleanup_(freep) char *value = NULL;

                must(specifier_expand(line->option->value, NULL, &value));
                xbuf_printf(out, "%s%c ", indent, line->is_new ? '+' : '-');
                append_directive(line->option, out);
                text_append_flat(out, value);
                xbuf_append_string(out, "\n");
        }
}

/* How many bytes of the value may be shown: "KEY=" for Environment=KEY=VALUE, the name and the
 * following blank for File=, and otherwise none. */
static size_t count_shown(const UnitOption *option) {
        static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
                                      "0123456789";
        size_t n = streq(option->name, "Environment") ? strspn(option->value, letters) : 0;
        AttachedFile file;

        if (attached_read(option, &file, NULL) == 0)
                return file.n_name_bytes + 1;
        return n > 0 && option->value[n] == '=' ? n + 1 : 0;
}

void difference_print_names(const Difference *difference, const char *indent, Buf *out) {
        _cleanup_(freep)
                const UnitOption **options = xcalloc(difference->n_lines + 1, sizeof(*options));
        const UnitOption *last = NULL;

        /* Sort by value, so that the old and the new line of each variable are adjacent. */
        for (size_t i = 0; i < difference->n_lines; i++)
                options[i] = difference->lines[i].option;
        ARRAY_SORT(options, difference->n_lines, compare_options);

        for (size_t i = 0; i < difference->n_lines; i++) {
                const UnitOption *option = options[i];
                size_t n_shown = count_shown(option);

                if (last && compare_names(last, option) == 0 && count_shown(last) == n_shown &&
                    memcmp(last->value, option->value, n_shown) == 0)
                        continue;
                last = option;
                xbuf_append_string(out, indent);
                append_directive(option, out);
                xbuf_printf(out, "%.*s...\n", (int)n_shown, option->value);
        }
}

/* --- texts, line by line --- */

enum { AHEAD_MAX_LINES = 200 }; /* how far skip_change() looks; its search is quadratic */

/* The length of the first line of `text`, including its newline. */
static size_t line_bytes(const char *text) {
        const size_t n = strcspn(text, "\n");

        return n + (text[n] == '\n');
}

static bool is_same_line(const char *a, const char *b) {
        return *a == *b && line_bytes(a) == line_bytes(b) && memcmp(a, b, line_bytes(a)) == 0;
}

/* Advances both texts to the nearest pair of equal lines, which may be the ends of the texts. */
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

static void append_lines(const char *sign, const char *text, const char *end, size_t *n_lines,
                         Buf *out) {
        for (; text < end; text += line_bytes(text), (*n_lines)++) {
                xbuf_append_string(out, sign);
                text_append(out, text, strcspn(text, "\n"), "\t");
                xbuf_append_string(out, "\n");
        }
}

void text_difference_print(const char *name, const char *old_text, const char *new_text, Buf *out) {
        size_t line = 1;

        while (*old_text || *new_text) {
                const char *removed = old_text, *added = new_text;

                if (is_same_line(old_text, new_text)) {
                        old_text += line_bytes(old_text);
                        new_text += line_bytes(new_text);
                        line++;
                        continue;
                }
                skip_change(&old_text, &new_text);
                xbuf_printf(out, "@@ %s, line %zu\n", name, line);
                append_lines("- ", removed, old_text, &(size_t){ 0 }, out);
                append_lines("+ ", added, new_text, &line, out);
        }
}
