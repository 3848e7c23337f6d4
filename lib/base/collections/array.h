/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Growing arrays, and searches in sorted ones. An array is a pointer from malloc(3), or NULL, and the
 * number of its items. Its capacity doubles, and is not stored: the allocator knows it. */

#include <stddef.h>

/* Make room for `n_items` in the array that `slot` points to, which may move. Returns 0, or -ENOMEM
 * with the array unchanged. */
[[nodiscard]] int array_reserve(void *slot, size_t n_items, size_t item_bytes);
#define ARRAY_RESERVE(array, n_items) array_reserve(&(array), (n_items), sizeof(*(array)))

/* Insert a zeroed item at index `i` (at most `*n_items`), and increment `*n_items`. Returns the item,
 * or NULL if out of memory. */
void *array_insert(void *slot, size_t *n_items, size_t i, size_t item_bytes);
#define ARRAY_INSERT(array, n_items, i) \
        ((typeof(array))array_insert(&(array), &(n_items), (i), sizeof(*(array))))
#define ARRAY_APPEND(array, n_items) ARRAY_INSERT(array, n_items, n_items)

/* Remove the item at `i`, and close the gap. Memory that the item owns is not freed. */
void array_remove(void *items, size_t *n_items, size_t i, size_t item_bytes);
#define ARRAY_REMOVE(array, n_items, i) array_remove(array, &(n_items), (i), sizeof(*(array)))

/* As qsort(3) and bsearch(3), but an empty array may be NULL. */
void array_sort(void *items, size_t n_items, size_t item_bytes,
                int (*compare)(const void *a, const void *b));
void *array_search(const void *key, const void *items, size_t n_items, size_t item_bytes,
                   int (*compare)(const void *key, const void *item));
#define ARRAY_SORT(array, n_items, compare) array_sort(array, n_items, sizeof(*(array)), compare)
#define ARRAY_SEARCH(key, array, n_items, compare) \
        ((typeof(&*(array)))array_search(key, array, n_items, sizeof(*(array)), compare))

/* Binary search that, unlike bsearch(3), also says where a missing item belongs. */

/* The position of the first item of a sorted array that is not before `key`, or `n_items` if all
 * are. `items` may be NULL if there are none. */
static inline size_t sorted_position(const void *key, const void *items, size_t n_items,
                                     size_t item_bytes,
                                     bool (*is_before)(const void *item, const void *key)) {
        size_t low = 0, high = n_items;

        while (low < high) {
                size_t middle = low + (high - low) / 2;

                if (is_before((const char *)items + middle * item_bytes, key))
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}
