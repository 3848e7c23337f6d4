/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/shared-text.h"

#include <errno.h>

#include "engine/keyed.h"
#include "lib/base/buf.h"

#define SEPARATOR "/" /* no machine ID has it */

typedef struct SharedText {
        HashNode node;
        HashMap *texts;
        size_t n_refs;
        char text[];
} SharedText;

static SharedText *entry_of(const char *shared) {
        return shared && *shared ? (SharedText *)(shared - offsetof(SharedText, text)) : NULL;
}

int shared_text_get(HashMap *texts, const char *text, const char **ret_shared) {
        SharedText *entry;

        if (!text || !*text) {
                *ret_shared = text ? "" : NULL;
                return 0;
        }

        entry = keyed_find(texts, text) ?: KEYED_ADD(texts, SharedText, text, text);
        if (!entry)
                return -ENOMEM;
        entry->texts = texts;
        entry->n_refs++;
        *ret_shared = entry->text;
        return 0;
}

int shared_text_join(HashMap *texts, const StrList *ids, const char **ret_shared) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 4);

        for (size_t i = 0; i < ids->n_items; i++)
                if (buf_printf(&text, "%s" SEPARATOR, ids->items[i]) < 0)
                        return -ENOMEM;
        return shared_text_get(texts, text.data, ret_shared);
}

int shared_text_split(const char *shared, StrList *ids) {
        while (shared && *shared) {
                const size_t n_bytes = strcspn(shared, SEPARATOR);

                if (strlist_add_bytes(ids, shared, n_bytes) < 0)
                        return -ENOMEM;
                shared += n_bytes + 1;
        }
        return 0;
}

void shared_text_ref(const char *shared) {
        SharedText *entry = entry_of(shared);

        if (entry)
                entry->n_refs++;
}

void shared_text_unref(const char *shared) {
        SharedText *entry = entry_of(shared);

        if (entry && --entry->n_refs == 0)
                keyed_free(entry->texts, entry);
}
