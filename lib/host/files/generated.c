/* SPDX-License-Identifier: Apache-2.0 */

/*   # Made by fleet and podman of web.container
 *   # 8bde...                  the hash of all that follows
 *   #| [Container]             the source
 *   [Service]                  the service
 */

#include "lib/host/files/generated.h"

#include "lib/unit/unit-file.h"

static const char title[] = "# Made by fleet and podman of ";
static const char quote[] = "#| ";

static size_t line_bytes(const char *line) {
        size_t n_bytes = strcspn(line, "\n");

        return n_bytes + (line[n_bytes] == '\n');
}

int generated_seal(const char *name, const char *source, const char *service, Buf *out) {
        _cleanup_(buf_done) Buf body = buf_make(out->max_bytes);
        char hash[UNIT_HASH_BYTES];
        int r = 0;

        for (; r == 0 && *source; source += line_bytes(source))
                r = buf_printf(&body, "%s%.*s", quote, (int)line_bytes(source), source);
        if (r == 0)
                r = buf_printf(&body, "\n%s", service);
        if (r < 0)
                return r;

        unit_text_hash(body.data, body.n_bytes, hash);
        return buf_printf(out, "%s%s\n# %s\n%s", title, name, hash, body.data);
}

bool generated_is_of(const char *text, const char *name) {
        if (!begins_with(text, title))
                return false;
        text += strlen(title);
        return !name || (begins_with(text, name) && text[strlen(name)] == '\n');
}

bool generated_unseal(char *text) {
        const char *sum = text + line_bytes(text), *line = sum + line_bytes(sum);
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(line, strlen(line), hash);
        if (!generated_is_of(text, NULL) || !begins_with(sum, "# ") || !begins_with(sum + 2, hash))
                return false;

        while (begins_with(line, quote)) {
                size_t n_bytes = line_bytes(line + strlen(quote));

                memmove(text, line + strlen(quote), n_bytes);
                text += n_bytes;
                line += strlen(quote) + n_bytes;
        }
        *text = '\0';
        return true;
}

int generated_list(const char *text, const char *beginning, StrList *list) {
        const size_t n_skipped = strlen(beginning);
        int r = 0;

        for (; r == 0 && *text; text += line_bytes(text))
                if (begins_with(text, beginning))
                        r = strlist_add_bytes(list, text + n_skipped,
                                              strcspn(text + n_skipped, "\n"));
        return r;
}

int generated_print(const char *beginning, const StrList *list, Buf *out) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < list->n_items; i++)
                r = buf_printf(out, "%s%.*s\n", beginning, (int)strcspn(list->items[i], "\n"),
                               list->items[i]);
        return r;
}

bool generated_says(const char *text, const char *line) {
        while (*text && !begins_with(text, line))
                text += line_bytes(text);
        return *text != '\0';
}

const char *generated_find_pin(const StrList *pins, const char *pin) {
        const size_t n_bytes = strcspn(pin, " ");

        for (size_t i = 0; i < pins->n_items; i++)
                if (strncmp(pins->items[i], pin, n_bytes) == 0 && pins->items[i][n_bytes] == ' ')
                        return pins->items[i];
        return NULL;
}
