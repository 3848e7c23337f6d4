/* SPDX-License-Identifier: Apache-2.0 */

/* A value passes three readers: fleet replaces {{NAME}}, Quadlet splits words and resolves escapes, and
 * systemd expands "%" and "$" in the command line that results. */

#include "fleetctl/compose/project.h"
#include "fleetctl/folder/folder.h"

static bool is_control(char c) {
        return (unsigned char)c < ' ' || c == 0x7f;
}

void quote_append(Buf *out, const char *bytes, size_t n_bytes, Quoting quoting) {
        for (size_t i = 0; i < n_bytes; i++) {
                const char c = bytes[i];
                const bool begins_variable = i + 2 < n_bytes && c == '{' && bytes[i + 1] == '{' &&
                                             strchr(UPPER_CASE, bytes[i + 2]);

                if (c == '$' || c == '%')
                        xbuf_printf(out, "%c%c", c, c);
                else if (c == '"' || c == '\\')
                        xbuf_printf(out, "\\%c", c);
                else if (c == '\n')
                        xbuf_append_string(out, "\\n");
                else if (is_control(c) || begins_variable)
                        xbuf_printf(out, quoting == QUOTE_JSON ? "\\u%04x" : "\\x%02x",
                                    (unsigned)c);
                else
                        xbuf_append(out, &c, 1);
        }
}

const char *quote_finish(Document *document, const char *escaped, Quoting quoting) {
        /* Quadlet stops at an empty word, and to systemd a lone ";" ends the command. A variable that
         * is not set hides both from them. */
        if (quoting == QUOTE_WORD && STREQ_ANY(escaped, "", ";"))
                return document_format(document, "${FLEET_EMPTY}%s", escaped);
        if (quoting == QUOTE_WORD && text_consists_of(escaped, ALPHANUMERIC "-_.,:/=+@%${}*?&"))
                return document_format(document, "%s", escaped);
        return document_format(document, "\"%s\"", escaped);
}

const char *quote_word(Document *document, const char *text) {
        _cleanup_(buf_done) Buf escaped = xbuf_make();

        quote_append(&escaped, text, strlen(text), QUOTE_WORD);
        return quote_finish(document, escaped.data ?: "", QUOTE_WORD);
}

const char *quote_bare(Document *document, const Node *place, const char *text) {
        bool is_possible = *text != ' ' && !variables_next_use(text);
        Buf out = xbuf_make();

        for (const char *c = text; *c; c++) {
                is_possible &= !is_control(*c) && !strchr("\"\\", *c) && !streq(c, " ");
                xbuf_append(&out, c, 1);
                if (*c == '$' || *c == '%')
                        xbuf_append(&out, c, 1);
        }
        if (!is_possible)
                node_fault(
                        document, place,
                        "in a unit file, this value cannot have control characters, double quotes, backslashes, {{NAME}} or blanks at its ends: remove them");
        return document_keep(document, xbuf_take_string(&out));
}

static char unescape(char c) {
        if (c == 'n')
                return '\n';
        return c == 't' ? '\t' : c;
}

/* The length of the $(COMMAND) or `COMMAND` at `text`, or 0. Compose keeps it in one word. */
static size_t substitution_bytes(const char *text) {
        const char *end;

        if (*text != '`' && !begins_with(text, "$("))
                return 0;
        end = strchrnul(text + 1, *text == '`' ? '`' : ')');
        return (size_t)(end - text) + (*end != '\0');
}

void quote_split(Document *document, const Node *command, StrList *ret_words) {
        static const char blanks[] = " \t\r\n";

        for (const char *c = command->text; *(c += strspn(c, blanks));) {
                _cleanup_(buf_done) Buf word = xbuf_make();
                char quote = '\0';

                for (; *c && (quote || !strchr(blanks, *c)); c++) {
                        if (*c == '\\' && quote != '\'' && c[1]) {
                                xbuf_printf(&word, "%c", unescape(*++c));
                        } else if (!quote && substitution_bytes(c) > 0) {
                                xbuf_append(&word, c, substitution_bytes(c));
                                c += substitution_bytes(c) - 1;
                        } else if (*c == quote) {
                                quote = '\0';
                        } else if (!quote && strchr("\"'", *c)) {
                                quote = *c;
                        } else if (!quote && strchr(";&|<>", *c)) {
                                node_fault(
                                        document, command,
                                        "no shell reads this command, and Compose drops all from \"%c\" on: write sh -c '...', or a list of words",
                                        *c);
                                return;
                        } else {
                                xbuf_append(&word, c, 1);
                        }
                }
                if (quote)
                        node_fault(document, command, "a closing quote is missing");
                if (!document_grow(document, command, sizeof(Node)))
                        return;
                xstrlist_add(ret_words, word.data ?: "");
        }
}
