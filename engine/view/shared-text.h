/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Strings that many units have in common, held once and counted: machine IDs, hashes, reasons. Two of one
 * map are equal only if their pointers are. NULL and "" stand for themselves, and are not counted.
 * keyed_free_all() frees the strings of a map, whoever refers to them. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/strlist.h"

/* Get a reference to the map's copy of `text`. Returns 0 or -ENOMEM. */
int shared_text_get(HashMap *texts, const char *text, const char **ret_shared);

/* The same for a list of machine IDs, as one string; NULL if the list is empty. */
int shared_text_join(HashMap *texts, const StrList *ids, const char **ret_shared);

/* Append the IDs in such a string to a list. Returns 0 or -ENOMEM. */
int shared_text_split(const char *shared, StrList *ids);

/* Take another reference, or give one up. */
void shared_text_ref(const char *shared);
void shared_text_unref(const char *shared);

/* For _cleanup_(). */
static inline void shared_text_unrefp(const char **shared) {
        shared_text_unref(*shared);
}
