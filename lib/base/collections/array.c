/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/collections/array.h"

#include <assert.h>
#include <errno.h>
#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int array_reserve(void *slot, size_t n_items, size_t item_bytes) {
        size_t n_room = 1;
        void *items, *grown;

        if (n_items > SIZE_MAX / 2 / item_bytes)
                return -ENOMEM;
        while (n_room < n_items)
                n_room *= 2;

        memcpy(&items, slot, sizeof(items));
        if (malloc_usable_size(items) >= n_room * item_bytes)
                return 0;
        grown = realloc(items, n_room * item_bytes);
        if (!grown)
                return -ENOMEM;
        memcpy(slot, &grown, sizeof(grown));
        return 0;
}

void *array_insert(void *slot, size_t *n_items, size_t i, size_t item_bytes) {
        char *item;

        assert(i <= *n_items);

        if (array_reserve(slot, *n_items + 1, item_bytes) < 0)
                return NULL;
        memcpy(&item, slot, sizeof(item));
        item += i * item_bytes;
        memmove(item + item_bytes, item, ((*n_items)++ - i) * item_bytes);
        return memset(item, 0, item_bytes);
}

void array_remove(void *items, size_t *n_items, size_t i, size_t item_bytes) {
        char *item = (char *)items + i * item_bytes;

        assert(i < *n_items);

        memmove(item, item + item_bytes, (--*n_items - i) * item_bytes);
}

void array_sort(void *items, size_t n_items, size_t item_bytes,
                int (*compare)(const void *a, const void *b)) {
        if (n_items > 0)
                qsort(items, n_items, item_bytes, compare);
}

void *array_search(const void *key, const void *items, size_t n_items, size_t item_bytes,
                   int (*compare)(const void *key, const void *item)) {
        return n_items > 0 ? bsearch(key, items, n_items, item_bytes, compare) : NULL;
}
