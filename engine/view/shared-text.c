/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/shared-text.h"

#include <errno.h>

#include "lib/base/buf.h"
#include "lib/base/collections/foreach.h"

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

static SharedText *entry_new(HashMap *texts, const char *text) {
        const size_t n_bytes = strlen(text) + 1;
        _cleanup_(freep) SharedText *entry = calloc(1, sizeof(*entry) + n_bytes);

        if (!entry)
                return NULL;
        entry->texts = texts;
        memcpy(entry->text, text, n_bytes);
        return hash_map_put(texts, &entry->node, entry->text) < 0 ? NULL : TAKE(entry);
}

int shared_text_get(HashMap *texts, const char *text, const char **ret_shared) {
        SharedText *entry;
        HashNode *node;

        if (!text || !*text) {
                *ret_shared = text ? "" : NULL;
                return 0;
        }

        node = hash_map_get(texts, text);
        entry = node ? container_of(node, SharedText, node) : entry_new(texts, text);
        if (!entry)
                return -ENOMEM;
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

        if (!entry || --entry->n_refs > 0)
                return;
        hash_map_remove(entry->texts, &entry->node);
        free(entry);
}

void shared_texts_done(HashMap *texts) {
        FOREACH_IN_MAP_SAFE (SharedText, entry, texts, node)
                free(entry);
        hash_map_done(texts);
}
