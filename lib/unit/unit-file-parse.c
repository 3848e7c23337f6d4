/* SPDX-License-Identifier: Apache-2.0 */

/* The parser of unit files. It reads them as systemd does (systemd.syntax(7)), so that a unit is
 * the same on fleet as on a machine of its own. tests/functional/test_oracle.py asks systemd.
 *
 * A line ends with LF, CR, both, or NUL. A line that begins with '#' or ';' is a comment, whatever
 * else is in it, and is ignored, even between the lines of a continued value. After
 * that, a line that ends in a backslash is joined with the next one. The result is a section's
 * header, an option, or of no effect.
 *
 * systemd replaces the backslash by a blank. Here a value keeps it, and the newline, as fleet 1.0
 * did: people see their own layout again, and hashes stay. A parsed file prints (unit_file_print())
 * as text that parses to the same options. For that, a value that ends in a backslash, because
 * blanks followed it or because it is one of two, gets a blank.
 *
 * This file does not check what options mean.
 */

#include "lib/unit/unit-file-parse.h"

#include <assert.h>

#include "lib/base/text.h"

static const char blanks[] = " \t";

/* The position in the text, and what has been read. */
typedef struct Cursor {
        const char *next;     /* first byte not consumed */
        const char *end;      /* just past the last byte */
        unsigned n_lines;     /* how many lines were consumed */
        unsigned joined_line; /* number of the first line in `joined` */
        Buf joined;           /* a line with those that continue it, and a blank at the end */
        char *section;        /* owned; the section that options belong to, NULL before the first */
        bool has_option;      /* an option has been read since the last section header */
        UnitFile *file;       /* borrowed; for `take` */
        UnitOptionFn take;
        Diag *diag; /* or NULL */
} Cursor;

static bool is_end_of_line(char c) {
        return c == '\n' || c == '\r' || c == '\0';
}

/* Consumes a line. Returns its length without its end. */
static size_t cursor_take_line(Cursor *cursor) {
        const char *start = cursor->next, *next = start;
        size_t n_bytes;

        while (next < cursor->end && !is_end_of_line(*next))
                next++;
        n_bytes = (size_t)(next - start);

        if (next < cursor->end && *next) {
                next++;
                if (next < cursor->end && *next && is_end_of_line(*next) && *next != next[-1])
                        next++;
        }
        if (next < cursor->end && !*next)
                next++;

        cursor->next = next;
        cursor->n_lines++;
        return n_bytes;
}

static bool is_comment(const char *line, size_t n_bytes) {
        while (n_bytes > 0 && strchr(blanks, *line)) {
                line++;
                n_bytes--;
        }
        return n_bytes > 0 && (*line == '#' || *line == ';');
}

/* Does the line end in an odd number of backslashes? A doubled backslash is a literal one. */
static bool is_continued(const char *line, size_t n_bytes) {
        size_t n = 0;

        while (n < n_bytes && line[n_bytes - n - 1] == '\\')
                n++;
        return n % 2 == 1;
}

/* Consumes a line and its continuation lines, and puts them into `joined`. */
static int cursor_join_lines(Cursor *cursor) {
        static const char byte_order_mark[] = "\xef\xbb\xbf";
        bool continues = true;
        int r = 0;

        buf_clear(&cursor->joined);
        while (r == 0 && continues && cursor->next < cursor->end) {
                const char *line = cursor->next;
                size_t n_bytes = cursor_take_line(cursor);

                if (is_comment(line, n_bytes))
                        continue;
                if (cursor->joined.n_bytes == 0)
                        cursor->joined_line = cursor->n_lines;
                if (cursor->n_lines == 1 && n_bytes >= 3 && memcmp(line, byte_order_mark, 3) == 0) {
                        line += 3;
                        n_bytes -= 3;
                }
                continues = is_continued(line, n_bytes);
                r = buf_append(&cursor->joined, line, n_bytes);
                if (r == 0 && continues)
                        r = buf_append(&cursor->joined, "\n", 1);
        }
        return r < 0 ? r : buf_append(&cursor->joined, " ", 1);
}

static int cursor_fail(const Cursor *cursor, const char *fault) {
        return diag_set(cursor->diag, -EBADMSG, "line %u: %s", cursor->joined_line, fault);
}

/* A backslash before a newline is white space, too. */
static bool is_space(const char *c) {
        return *c == '\n' || (c[0] == '\\' && c[1] == '\n') || (*c && strchr(blanks, *c));
}

static char *trim(char *text) {
        size_t n;

        while (is_space(text))
                text++;
        n = strlen(text);
        while (n > 0 && is_space(text + n - 1))
                n--;
        text[n] = '\0';
        return text;
}

static int cursor_read_section(Cursor *cursor, char *header) {
        char *last = header + strlen(header) - 1;

        if (*last != ']')
                return cursor_fail(cursor, strchr(header, ']') ? "found garbage after section name"
                                                               : "unable to find end of section");
        *last = '\0';
        cursor->has_option = false;
        free(cursor->section);
        cursor->section = strdup(header + 1);
        return cursor->section ? 0 : -ENOMEM;
}

static int cursor_read_option(Cursor *cursor, char *name, char *value) {
        const bool is_first = !cursor->has_option;
        size_t n;

        value += strspn(value, blanks);
        n = strlen(value);
        while (n > 0 && strchr(blanks, value[n - 1]))
                n--;
        if (n > 0 && value[n - 1] == '\\')
                value[n++] = ' ';
        value[n] = '\0';

        cursor->has_option = true;
        return cursor->take(
                cursor->file,
                &(UnitOption){ cursor->section, trim(name), value, .line = cursor->joined_line },
                is_first);
}

static int cursor_read_joined(Cursor *cursor) {
        char *text = cursor->joined.data, *equals = strchr(text, '=');

        for (size_t i = 0, n; text[i]; i += n) {
                n = utf8_sequence_bytes(text + i, cursor->joined.n_bytes - i);
                if (n == 0)
                        return cursor_fail(cursor, "text is not valid UTF-8");
        }

        while (is_space(text))
                text++;
        if (*text == '[')
                return cursor_read_section(cursor, trim(text));
        if (*text && cursor->section && equals) {
                *equals = '\0';
                return cursor_read_option(cursor, text, equals + 1);
        }
        /* Be strict in [X-Fleet]: systemd ignores it, and a typo could let the unit run anywhere. */
        if (*text && cursor->section && streq(cursor->section, "X-Fleet"))
                return cursor_fail(cursor, "an option needs a \"=\"");
        /* A comment gets this far only if it follows the byte order mark. */
        if (is_comment(text, strlen(text)))
                return 0;
        if (*text && cursor->file->ignored_line == 0)
                cursor->file->ignored_line = cursor->joined_line;
        return 0;
}

int unit_file_scan(const char *text, size_t n_bytes, UnitFile *file, UnitOptionFn take,
                   Diag *diag) {
        Cursor cursor = { .file = file,
                          .take = take,
                          .diag = diag,
                          .joined = buf_make(2 * UNIT_FILE_MAX_BYTES) };
        int r = 0;

        assert(text || n_bytes == 0);

        if (n_bytes > UNIT_FILE_MAX_BYTES)
                return diag_set(diag, -EFBIG,
                                "the unit file has %zu bytes, more than the maximum of %d", n_bytes,
                                UNIT_FILE_MAX_BYTES);

        cursor.next = n_bytes > 0 ? text : "";
        cursor.end = cursor.next + n_bytes;
        while (r == 0 && cursor.next < cursor.end) {
                r = cursor_join_lines(&cursor);
                if (r == 0)
                        r = cursor_read_joined(&cursor);
        }
        buf_done(&cursor.joined);
        free(cursor.section);
        return r;
}

static int add_option(UnitFile *file, const UnitOption *option, bool is_first) {
        /* Pass the file's own copy of the section name, so that unit_file_add() skips strcmp(). */
        const char *section = is_first ? option->section
                                       : file->options[file->n_options - 1].section;
        const int r = unit_file_add(file, section, option->name, option->value);

        if (r == 0)
                file->options[file->n_options - 1].line = option->line;
        return r;
}

int unit_file_parse(const char *text, size_t n_bytes, UnitFile **ret_file, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        assert(ret_file);

        r = unit_file_new(&file) ?: unit_file_scan(text, n_bytes, file, add_option, diag);
        if (r == 0)
                *ret_file = TAKE(file);
        return r;
}
