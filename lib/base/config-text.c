/* SPDX-License-Identifier: Apache-2.0 */

/* Parses the lines of a configuration file. A value is taken literally: there are no escapes,
 * continuation lines or trailing comments, so a password may contain '\' or '#'. A value that begins
 * with a quote must end with the matching one, and both are removed. Quotes in any other value, such as
 * a list in brackets, are part of the value. */

#include "lib/base/config-text.h"

#include <ctype.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

/* The value without the quotes around it, which are removed in place; NULL if they do not match. */
static char *unquote(char *value) {
        char *end;

        if (*value != '"' && *value != '\'')
                return value;

        end = strchr(value + 1, *value);
        if (!end || end[1] != '\0')
                return NULL;

        *end = '\0';
        return value + 1;
}

/* The first `mark` after a blank in an unquoted value, or NULL. */
static char *find_comment(const ConfigAssignment *assignment, char mark) {
        char *value = assignment->value;

        for (char *c = value; !assignment->is_quoted && *c; c++)
                if (*c == mark &&
                    (c == value ? assignment->follows_blank : isblank((unsigned char)c[-1])))
                        return c;
        return NULL;
}

void config_text_cut_comment(ConfigAssignment *assignment) {
        char *comment = find_comment(assignment, '#');

        if (!comment)
                return;
        *comment = '\0';
        assignment->value = text_trim(assignment->value);
}

static bool begins_with_assignment(const char *text) {
        size_t n = 0;

        while (isalnum((unsigned char)text[n]) || (text[n] && strchr("_-.", text[n])))
                n++;
        return n > 0 && text[n + strspn(text + n, " \t")] == '=';
}

static bool has_second_assignment(const char *value, bool has_pairs) {
        bool is_in_value = !has_pairs;

        for (const char *c = value; *c; c++)
                if (has_pairs && (*c == ',' || *c == '='))
                        is_in_value = *c == '=';
                else if (is_in_value && (isspace((unsigned char)*c) || (has_pairs && *c == ';')) &&
                         begins_with_assignment(c + 1))
                        return true;
        return false;
}

const char *config_text_warning(const ConfigAssignment *assignment, bool has_pairs) {
        if (find_comment(assignment, '#') || find_comment(assignment, ';'))
                return "what looks like a comment is part of the value: give it a line of its own, or quote the value if it is meant";
        if (assignment->is_quoted || !has_second_assignment(assignment->value, has_pairs))
                return NULL;
        return has_pairs
                       ? "what looks like another KEY=VALUE is part of the value before it: separate pairs with commas, or quote the list if it is meant"
                       : "what looks like a second KEY=VALUE is part of the value: give it a line of its own, or quote the value if it is meant";
}

typedef struct Receiver {
        ConfigTextFn fn;
        void *userdata;
} Receiver;

static int parse_assignment(char *line, unsigned number, void *userdata, Diag *diag) {
        const Receiver *receiver = userdata;
        ConfigAssignment assignment = { .line = number };
        char *key = line, *value, *equals;

        if (*key == '[')
                return diag_set(
                        diag, -EINVAL,
                        "\"%s\" begins a section; this file has none, every key stands by itself",
                        key);

        equals = strchr(key, '=');
        if (!equals)
                return diag_set(diag, -EINVAL, "\"%s\" is not KEY=VALUE", key);
        *equals = '\0';
        key = text_trim(key);
        if (*key == '\0')
                return diag_set(diag, -EINVAL, "there is no key before \"=\"");

        value = text_trim(equals + 1);
        assignment.value = unquote(value);
        if (!assignment.value)
                return diag_set(
                        diag, -EINVAL,
                        "%s: the quote that the value begins with must close at its end, and only there",
                        key);
        assignment.key = key;
        assignment.is_quoted = assignment.value != value;
        assignment.follows_blank = value > equals + 1;
        return receiver->fn(&assignment, receiver->userdata, diag);
}

int config_text_parse(const char *path, char *text, size_t n_bytes, ConfigTextFn fn, void *userdata,
                      Diag *diag) {
        return config_text_lines(path, text, n_bytes, parse_assignment, &(Receiver){ fn, userdata },
                                 diag);
}

int config_text_lines(const char *path, char *text, size_t n_bytes, ConfigLineFn fn, void *userdata,
                      Diag *diag) {
        unsigned number = 0;
        char *end = text + n_bytes, *line = text;

        while (line < end) {
                char *next = memchr(line, '\n', (size_t)(end - line));
                int r;

                /* Skip a byte order mark on any line: concatenated files may each have one. */
                line += utf8_mark_bytes(line);
                number++;
                next = next ? next : end;
                *next = '\0';
                if (strlen(line) != (size_t)(next - line))
                        return diag_set(diag, -EINVAL,
                                        "%s:%u: the line holds a NUL byte; this is not a text file",
                                        path, number);

                line = text_trim(line);
                r = *line && *line != '#' && *line != ';' ? fn(line, number, userdata, diag) : 0;
                if (r != 0)
                        return diag_wrap(diag, r, "%s:%u", path, number);
                line = next + 1;
        }
        return 0;
}
