/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Binary search that, unlike bsearch(3), also says where a missing item belongs. */

#include <stdbool.h>
#include <stddef.h>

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
