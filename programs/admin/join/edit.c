/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/join/edit.h"

#include "lib/base/buf.h"
#include "lib/base/config-text.h"
#include "lib/base/text.h"

enum { TEXT_MAX_BYTES = 1024 * 1024 };

/* The last assignment of a key. */
typedef struct Found {
        const char *key;
        char *value;   /* owned */
        unsigned line; /* 0 = there is none */
} Found;

static void found_done(Found *found) {
        free(found->value);
}

static int on_assignment(ConfigAssignment *assignment, void *userdata, Diag *) {
        Found *found = userdata;

        if (!streq(assignment->key, found->key))
                return 0;
        if (streq(found->key, "metadata"))
                config_text_cut_comment(assignment);
        free(found->value);
        found->value = strdup(assignment->value);
        found->line = assignment->line;
        return found->value ? 0 : -ENOMEM;
}

static int find(const char *text, Found *found) {
        _cleanup_(freep) char *copy = strdup(text ? text : "");

        return copy ? config_text_parse("", copy, strlen(copy), on_assignment, found, NULL)
                    : -ENOMEM;
}

void edit_done(Edit *edit) {
        free(TAKE(edit->text));
}

char *edit_get(const char *text, const char *key) {
        _cleanup_(found_done) Found found = { .key = key };

        return find(text, &found) == 0 ? TAKE(found.value) : NULL;
}

static bool assigns(const char *line, const char *key) {
        line += strspn(line, " \t\v\f\r");
        if (!begins_with(line, key))
                return false;
        line += strlen(key);
        return line[strspn(line, " \t\v\f\r")] == '=';
}

static int append_assignment(Buf *out, const char *key, const char *value) {
        const bool is_bare = !value[strcspn(value, " \t#;")] && *value != '"' && *value != '\'';
        const char *fitting_quote = strchr(value, '"') ? "'" : "\"";
        const char *quote = is_bare ? "" : fitting_quote;
        const bool needs_newline = out->n_bytes > 0 && out->data[out->n_bytes - 1] != '\n';

        if (value[strcspn(value, "\r\n")] || (*quote && strchr(value, *quote)))
                return -EINVAL;
        return buf_printf(out, "%s%s=%s%s%s\n", needs_newline ? "\n" : "", key, quote, value,
                          quote);
}

static int rewrite(const char *text, const Found *found, const char *value, bool keeps_former,
                   Buf *out) {
        int r = 0;

        text += utf8_mark_bytes(text);
        for (unsigned number = 1; *text && r == 0; number++) {
                size_t n = strcspn(text, "\n");

                n += text[n] == '\n';
                if (!assigns(text, found->key))
                        r = buf_append(out, text, n);
                else if (keeps_former)
                        r = buf_printf(out, "#%.*s", (int)n, text);
                if (r == 0 && value && number == found->line)
                        r = append_assignment(out, found->key, value);
                text += n;
        }
        return r == 0 && value && found->line == 0 ? append_assignment(out, found->key, value) : r;
}

static void change(Edit *edit, const char *key, const char *value, bool keeps_former) {
        _cleanup_(buf_done) Buf out = buf_make(TEXT_MAX_BYTES);
        _cleanup_(found_done) Found found = { .key = key };

        if (edit->error == 0)
                edit->error = find(edit->text, &found);
        if (edit->error < 0 || (found.value ? value && streq(found.value, value) : !value))
                return;
        edit->error = rewrite(edit->text ? edit->text : "", &found, value, keeps_former, &out);
        if (edit->error < 0)
                return;
        free(edit->text);
        edit->text = buf_take_string(&out);
}

void edit_set(Edit *edit, const char *key, const char *value) {
        change(edit, key, value, true);
}

void edit_delete(Edit *edit, const char *key) {
        change(edit, key, NULL, false);
}

void edit_copy(Edit *edit, const char *other, const char *key) {
        _cleanup_(found_done) Found found = { .key = key };

        if (edit->error == 0)
                edit->error = find(other, &found);
        if (found.value)
                edit_set(edit, key, found.value);
}
