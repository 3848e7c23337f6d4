/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/counterpart.h"

#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"

static bool begins_word(const char *text, size_t at) {
        return at == 0 || strchr("/:-_.", text[at - 1]);
}

static size_t count_common_words(const char *a, const char *b) {
        size_t n = 0;

        for (size_t i = strlen(a), k = strlen(b); i > 0 && k > 0 && a[--i] == b[--k];)
                n += begins_word(a, i) && begins_word(b, k);
        return n;
}

static const char *find_closest(const char *name, const StrList *names) {
        const char *closest = NULL;
        size_t n_most = 0;

        FOREACH_IN_ARRAY (char *, other, names->items, names->n_items) {
                const size_t n = count_common_words(name, *other);

                if (n < n_most)
                        continue;
                closest = n > n_most ? *other : NULL;
                n_most = n;
        }
        return closest;
}

const char *counterpart_find(const char *name, const StrList *theirs, const StrList *own) {
        const char *closest = find_closest(name, own);

        if (theirs->n_items == 1 && own->n_items == 1)
                return own->items[0];
        return closest && streq_optional(find_closest(closest, theirs), name) ? closest : NULL;
}
