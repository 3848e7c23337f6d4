/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Loops over the objects in an array, an intrusive list or a hash map. Each declares `item` as a
 * pointer to `Type`, whose node is `member`. The container is evaluated at every step. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/list.h"

/* An empty array may be NULL. The loop checks for that, because even NULL + 0 is undefined in C. */
#define FOREACH_IN_ARRAY(Type, item, all, n) \
        for (Type *item = (all); item && item < (all) + (n); item++)

/* The common part of the loops below; `kind` is list or hash_map. */
#define FOREACH_FIRST(kind, Type, all, member) \
        container_of_optional(kind##_first(all), Type, member)
#define FOREACH_NEXT(kind, Type, item, all, member) \
        container_of_optional(kind##_next(all, &(item)->member), Type, member)

/* The body must not unlink `item`. */
#define FOREACH_IN_LIST(Type, item, all, member)                        \
        for (Type *item = FOREACH_FIRST(list, Type, all, member); item; \
             item = FOREACH_NEXT(list, Type, item, all, member))
#define FOREACH_IN_MAP(Type, item, all, member)                             \
        for (Type *item = FOREACH_FIRST(hash_map, Type, all, member); item; \
             item = FOREACH_NEXT(hash_map, Type, item, all, member))

/* The body may unlink or free `item`, but no other item. */
#define FOREACH_IN_LIST_SAFE(Type, item, all, member)                                   \
        for (Type *item = FOREACH_FIRST(list, Type, all, member), *item##_next;         \
             item && (item##_next = FOREACH_NEXT(list, Type, item, all, member), true); \
             item = item##_next)
#define FOREACH_IN_MAP_SAFE(Type, item, all, member)                                        \
        for (Type *item = FOREACH_FIRST(hash_map, Type, all, member), *item##_next;         \
             item && (item##_next = FOREACH_NEXT(hash_map, Type, item, all, member), true); \
             item = item##_next)
