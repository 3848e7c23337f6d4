/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Objects of a hash map that hold their own key, in one allocation: the first member is the HashNode
 * `node`, and the last is an array for the key. */

#include <assert.h>

#include "lib/base/collections/foreach.h"

/* Add a zeroed object with a copy of `key`, which must be new, in `member`. NULL if out of memory. */
#define KEYED_ADD(map, Type, member, key)                                         \
        ({                                                                        \
                static_assert(offsetof(Type, node) == 0, "the node comes first"); \
                (Type *)hash_map_put_new(map, key, offsetof(Type, member));       \
        })

/* The object with this key, or NULL. */
static inline void *keyed_find(const HashMap *map, const char *key) {
        return hash_map_get(map, key);
}

/* Remove an object from its map and free it. Takes NULL. */
static inline void keyed_free(HashMap *map, void *object) {
        if (object)
                hash_map_remove(map, object);
        free(object);
}
