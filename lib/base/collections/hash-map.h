/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An intrusive hash map from strings to objects. An object embeds its node and lends its key, so an
 * entry costs no allocation; only the bucket array does. Iteration order is unspecified: use
 * hash_map_sorted() where the result must be deterministic.
 */

#include <stdint.h>

#include "lib/base/macro.h"

typedef struct HashNode HashNode;

/* A link, to embed. Zeroed while it is in no map. */
struct HashNode {
        HashNode *next;  /* in the same bucket */
        const char *key; /* borrowed from the object; must not change while it is linked */
        uint64_t hash;   /* of the key, under the map's seed */
};

/* The map; zeroed is an empty map with seed 0. */
typedef struct HashMap {
        HashNode **buckets; /* owned; n_buckets of them, a power of two, or NULL while empty */
        size_t n_buckets;   /* 0 or a power of two */
        size_t n_nodes;     /* how many objects are linked */
        uint64_t seed;      /* keeps peers that choose the keys from forcing collisions */
        bool is_pooled;     /* buckets come from pool.h; set this only while the map is empty */
} HashMap;

/* An empty map. `seed` should be random (Env) if peers choose the keys. */
static inline HashMap hash_map_make(uint64_t seed) {
        return (HashMap){ .seed = seed };
}

/* Free the bucket array. The objects are the caller's; their nodes are left as they are. */
void hash_map_done(HashMap *map);

/* As hash_map_done(), but also free(3) the objects. Each must have its node as the first member. */
void hash_map_free_all(HashMap *map);

/* Link an object under `key`. Returns 0, -EEXIST if the key is taken, or -ENOMEM if the first
 * buckets cannot be allocated. If the map cannot grow later, it gets slower but stays correct. */
[[nodiscard]] int hash_map_put(HashMap *map, HashNode *node, const char *key);

/* Allocate and link a zeroed object whose first member is its node. A copy of `key` is stored right
 * after the object. The caller frees the object. Returns NULL if out of memory, or if the key is taken.
 */
void *hash_map_put_new(HashMap *map, const char *key, size_t object_bytes);

/* The node of `key`, or NULL. */
HashNode *hash_map_get(const HashMap *map, const char *key);

/* Unlink a node that is in this map. */
void hash_map_remove(HashMap *map, HashNode *node);

/* The first node of an iteration, or NULL; continue with hash_map_next(). While iterating, add no
 * nodes, and remove only the current node, after getting the next one. */
HashNode *hash_map_first(const HashMap *map);

/* The node after `node` in the walk, or NULL. */
HashNode *hash_map_next(const HashMap *map, const HashNode *node);

/* All nodes in byte order of their keys, as an array of n_nodes that the caller frees. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int hash_map_sorted(const HashMap *map, HashNode ***ret_nodes);
