/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/env-file.h"

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"

#define BLANKS          " \t\r\f\v"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define CONTROL_LETTERS "abfnrtv"

typedef struct Reader {
        const char *at;
        const char *control_letters; /* those of CONTROL_LETTERS that a backslash may precede */
} Reader;

static void skip_blanks(Reader *reader) {
        reader->at += strspn(reader->at, BLANKS);
}

static void skip_to_end_of_line(Reader *reader) {
        reader->at = strchrnul(reader->at, '\n');
}

/* Takes the text up to one of the delimiters or a comment, without the blanks around it. */
static char *read_bare(Reader *reader, const char *delimiters) {
        const char *begin = reader->at, *end = begin + strcspn(begin, delimiters);

        end = memmem(begin, (size_t)(end - begin), " #", 2) ?: end;
        reader->at = end;
        while (begin < end && strchr(BLANKS, *begin))
                begin++;
        while (begin < end && strchr(BLANKS, end[-1]))
                end--;
        return xstrndup(begin, (size_t)(end - begin));
}

/* What a backslash and `letter` stand for between these quotes, or 0 if both stay as they are. */
static char unescape(const Reader *reader, char quote, char letter) {
        static const char letters[] = CONTROL_LETTERS, controls[] = "\a\b\f\n\r\t\v";

        if (letter == quote || (quote == '"' && strchr("\\$", letter)))
                return letter;
        if (quote == '"' && strchr(reader->control_letters, letter))
                return controls[strchr(letters, letter) - letters];
        return '\0';
}

static int read_quoted(Reader *reader, EnvEntry *entry, Diag *diag) {
        _cleanup_(buf_done) Buf value = xbuf_make(), pattern = xbuf_make();
        const char quote = *reader->at++;

        for (; *reader->at != quote; reader->at++) {
                const bool is_escaped = reader->at[0] == '\\' && reader->at[1];
                char c;

                if (!*reader->at)
                        return diag_set(diag, -EINVAL, "the value of %s has no closing quote",
                                        entry->name);
                reader->at += is_escaped;
                c = *reader->at;
                if (is_escaped && unescape(reader, quote, c)) {
                        c = unescape(reader, quote, c);
                } else if (is_escaped) {
                        xbuf_append_string(&value, "\\");
                        xbuf_append_string(&pattern, "\\");
                }
                xbuf_append(&value, &c, 1);
                xbuf_append(&pattern, &c, 1);
                if (c == '$' && (is_escaped || quote == '\''))
                        xbuf_append_string(&pattern, "$");
        }
        reader->at++;
        skip_blanks(reader);
        if (*reader->at && !strchr("#\n", *reader->at))
                return diag_set(diag, -EINVAL, "there is text after the closing quote");
        entry->value = xbuf_take_string(&value);
        entry->pattern = xbuf_take_string(&pattern);
        entry->is_quoted = true;
        return 0;
}

/* Stops at the end of the entry's last line, or before the comment there. */
static int read_entry(Reader *reader, EnvEntry *entry, Diag *diag) {
        char first;

        if (begins_with(reader->at, "export ") || begins_with(reader->at, "export\t"))
                reader->at += strlen("export");
        entry->name = read_bare(reader, "=:\n");
        text_mask(entry->name);
        if (*reader->at != '=' && *reader->at != ':') {
                if (!*entry->name || entry->name[strspn(entry->name, NAME_CHARACTERS ".-")])
                        return diag_set(diag, -EINVAL, "write NAME=VALUE");
                return 0;
        }
        reader->at++;
        first = reader->at[strspn(reader->at, BLANKS)];
        if (first == '"' || first == '\'') {
                skip_blanks(reader);
                return read_quoted(reader, entry, diag);
        }
        entry->value = read_bare(reader, "\n");
        entry->pattern = xstrdup(entry->value);
        return 0;
}

static unsigned count_newlines(const char *begin, const char *end) {
        unsigned n = 0;

        for (; begin < end; begin++)
                n += *begin == '\n';
        return n;
}

int env_file_parse(const char *path, const char *text, size_t n_bytes, EnvFile *ret_file,
                   Diag *diag) {
        Reader reader = { text, CONTROL_LETTERS };

        *ret_file = (EnvFile){ 0 };
        if (strlen(text) != n_bytes)
                return diag_set(diag, -EINVAL,
                                "%s:%u: the line holds a NUL byte; save the file as UTF-8 text",
                                path, 1 + count_newlines(text, text + strlen(text)));
        for (unsigned line = 1; *reader.at;) {
                const char *begin = reader.at;

                /* Files that were concatenated may each have a byte order mark. */
                reader.at += utf8_mark_bytes(reader.at);
                skip_blanks(&reader);
                if (*reader.at && !strchr("#;\n", *reader.at)) {
                        EnvEntry *entry = XARRAY_APPEND(ret_file->entries, ret_file->n_entries);

                        entry->line = line;
                        if (read_entry(&reader, entry, diag) < 0)
                                return diag_wrap(diag, -EINVAL, "%s:%u", path, line);
                }
                skip_to_end_of_line(&reader);
                reader.at += *reader.at == '\n';
                line += count_newlines(begin, reader.at);
        }
        return 0;
}

int env_entry_parse_line(const char *line, EnvEntry *ret_entry, Diag *diag) {
        *ret_entry = (EnvEntry){ .line = 1 };
        return read_entry(&(Reader){ line, "n" }, ret_entry, diag);
}

char *env_entry_find_reference(const EnvEntry *entry) {
        for (const char *c = entry->pattern ?: ""; (c = strchr(c, '$')); c += 1 + (c[1] == '$')) {
                const bool has_braces = c[1] == '{';
                const char *name = c + 1 + has_braces;
                const int n_name = (int)strspn(name, NAME_CHARACTERS);

                if (n_name > 0 && !strchr("0123456789", *name))
                        return xformat(has_braces ? "${%.*s}" : "$%.*s", n_name, name);
        }
        return NULL;
}

void env_entry_done(EnvEntry *entry) {
        free(entry->name);
        free(entry->value);
        free(entry->pattern);
        *entry = (EnvEntry){ 0 };
}

void env_file_done(EnvFile *file) {
        FOREACH_IN_ARRAY (EnvEntry, entry, file->entries, file->n_entries)
                env_entry_done(entry);
        free(file->entries);
        *file = (EnvFile){ 0 };
}
