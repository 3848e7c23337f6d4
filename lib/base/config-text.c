/* SPDX-License-Identifier: Apache-2.0 */

/* Parses the lines of a configuration file. A value is taken literally: there are no escapes, no
 * continuation lines and no trailing comments, so a password or a metadata value may contain any of
 * these characters. Quotes are removed only if they enclose the whole value. An opening quote
 * without a closing one is an error, unless the value is a list in brackets: its quotes are part of
 * it.
 */

#include "lib/base/config-text.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "lib/base/file.h"
#include "lib/base/macro.h"

/* Removes the quotes around a value, in place. Returns 0, or -EINVAL if they do not match. */
static int unquote(char *value, char **ret_value) {
        char *end;

        if (*value != '"' && *value != '\'') {
                *ret_value = value;
                return 0;
        }

        end = strchr(value + 1, *value);
        if (!end || end[1] != '\0')
                return -EINVAL;

        *end = '\0';
        *ret_value = value + 1;
        return 0;
}

/* Who gets the assignments. */
typedef struct Receiver {
        ConfigTextFn fn;
        void *userdata;
} Receiver;

static int parse_assignment(char *line, unsigned number, void *userdata, Diag *diag) {
        const Receiver *receiver = userdata;
        char *key = line, *value, *equals;

        if (*key == '[')
                return diag_set(
                        diag, -EINVAL,
                        "\"%s\" begins a section; this file has none, every key stands by itself",
                        key);

        equals = strchr(key, '=');
        if (!equals)
                return diag_set(diag, -EINVAL, "\"%s\" is no KEY=VALUE", key);
        *equals = '\0';
        key = text_trim(key);
        if (*key == '\0')
                return diag_set(diag, -EINVAL, "there is no key before \"=\"");

        if (unquote(text_trim(equals + 1), &value) < 0)
                return diag_set(diag, -EINVAL,
                                "%s: the quote that the value begins with must close at its end, "
                                "and only there",
                                key);
        return receiver->fn(key, value, number, receiver->userdata, diag);
}

int config_text_parse(const char *path, char *text, size_t n_bytes, ConfigTextFn fn, void *userdata,
                      Diag *diag) {
        return config_text_lines(path, text, n_bytes, parse_assignment, &(Receiver){ fn, userdata },
                                 diag);
}

int config_text_lines(const char *path, char *text, size_t n_bytes, ConfigLineFn fn, void *userdata,
                      Diag *diag) {
        static const char byte_order_mark[] = "\xef\xbb\xbf";
        unsigned number = 0;
        char *end = text + n_bytes, *line = text;

        if (begins_with(text, byte_order_mark))
                line += strlen(byte_order_mark);
        while (line < end) {
                char *next = memchr(line, '\n', (size_t)(end - line));
                int r;

                number++;
                next = next ? next : end;
                *next = '\0';
                if (strlen(line) != (size_t)(next - line))
                        return diag_set(diag, -EINVAL,
                                        "%s:%u: the line holds a NUL byte; this is no text", path,
                                        number);

                line = text_trim(line);
                r = *line && *line != '#' && *line != ';' ? fn(line, number, userdata, diag) : 0;
                if (r != 0)
                        return diag_wrap(diag, r, "%s:%u", path, number);
                line = next + 1;
        }
        return 0;
}
