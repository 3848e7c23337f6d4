/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/outline.h"

#include "lib/base/collections/array.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/unit-file-parse.h"

/* Length of name plus value of the shortest option that fleet reads: an empty Pod=. */
enum { OPTION_MIN_BYTES = 3 };

void unit_outline_done(UnitOutline *outline) {
        free(outline->file.options);
        free(outline->strings);
        *outline = (UnitOutline){ 0 };
}

static char *add_string(UnitOutline *outline, const char *string) {
        char *copy = outline->end + 1;

        outline->end = stpcpy(copy, string);
        return copy;
}

static int add_option(UnitFile *file, const UnitOption *option, bool is_first) {
        UnitOutline *outline = container_of(file, UnitOutline, file);
        UnitOption *added = ARRAY_APPEND(file->options, file->n_options);

        if (!added)
                return -ENOMEM;
        added->section = is_first ? add_string(outline, option->section) : added[-1].section;
        added->name = add_string(outline, option->name);
        added->value = add_string(outline, requirements_spelling(option));
        added->line = option->line;
        return 0;
}

static int add_if_long(UnitFile *file, const UnitOption *option, bool is_first) {
        if (!is_first && strlen(option->name) + strlen(option->value) < OPTION_MIN_BYTES)
                return 0;
        return add_option(file, option, is_first);
}

/* Appends the option as a further line to the value of the section's first option, which saves
 * memory. When the file is printed, the lines look like separate options. */
static int add_as_line(UnitFile *file, const UnitOption *option, bool is_first) {
        UnitOutline *outline = container_of(file, UnitOutline, file);
        const char *const parts[] = { "\n", option->name, "=", requirements_spelling(option) };

        if (is_first)
                return add_option(file, option, true);
        for (size_t i = 0; i < ELEMENTSOF(parts); i++)
                outline->end = stpcpy(outline->end, parts[i]);
        return 0;
}

static int scan(const char *text, size_t n_bytes, UnitOutline *outline, UnitOptionFn take,
                Diag *diag) {
        /* No line more than doubles: it gains at most a terminator and a blank, or "true" for "y". */
        outline->strings = outline->end = malloc(2 * n_bytes + 1);
        return outline->strings ? unit_file_scan(text, n_bytes, &outline->file, take, diag)
                                : -ENOMEM;
}

int unit_outline_parse(const char *text, size_t n_bytes, UnitOutline *outline, Diag *diag) {
        return scan(text, n_bytes, outline, add_if_long, diag);
}

int unit_text_normalize(Buf *text) {
        _cleanup_(unit_outline_done) UnitOutline sections = { 0 };
        const int r = scan(text->data, text->n_bytes, &sections, add_as_line, NULL);

        if (r < 0)
                return r;
        buf_done(text);
        return unit_file_print(&sections.file, text);
}
