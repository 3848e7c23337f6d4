/* SPDX-License-Identifier: Apache-2.0 */

/* Interned words: a map that owns its keys. It has a limit because the words come from a peer. */

#include "lib/host/bus/intern.h"

#include "lib/base/collections/foreach.h"
#include "lib/base/collections/pool.h"

typedef struct InternWord {
        HashNode node;
        char text[];
} InternWord;

static const char intern_unknown[] = "unknown";

const char *intern_word(Intern *intern, const char *word) {
        HashNode *node = hash_map_get(&intern->words, word);
        size_t n_bytes = strlen(word) + 1;
        InternWord *added;

        if (node)
                return container_of(node, InternWord, node)->text;
        if (*word == '\0')
                return "";
        if (intern->words.n_nodes >= INTERN_MAX)
                return intern_unknown;

        added = pool_allocate(sizeof(InternWord) + n_bytes);
        if (!added)
                return intern_unknown;

        memcpy(added->text, word, n_bytes);
        intern->words.is_pooled = true;
        if (hash_map_put(&intern->words, &added->node, added->text) < 0) {
                pool_release(added);
                return intern_unknown;
        }
        return added->text;
}

void intern_done(Intern *intern) {
        FOREACH_IN_MAP_SAFE (InternWord, word, &intern->words, node)
                pool_release(word);
        hash_map_done(&intern->words);
}
