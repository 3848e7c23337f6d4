/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A list of owned strings, in the order in which they were added. */

#include <stddef.h>

/* The list; zeroed is empty. */
typedef struct StrList {
        char **items;   /* owned array of owned strings */
        size_t n_items; /* how many */
} StrList;

/* Free everything; the list is empty afterwards. */
void strlist_done(StrList *list);

/* Append a copy of the first `n_bytes` of `bytes`, which contain no NUL. Returns 0 or -ENOMEM. */
[[nodiscard]] int strlist_add_bytes(StrList *list, const char *bytes, size_t n_bytes);

/* Append a copy of `string`. Returns 0 or -ENOMEM. */
[[nodiscard]] int strlist_add(StrList *list, const char *string);

/* As strlist_add(), but does nothing if the list already contains the string. */
[[nodiscard]] int strlist_add_once(StrList *list, const char *string);

/* Sort the list in byte order. */
void strlist_sort(StrList *list);

/* Append a formatted string. Returns 0 or -ENOMEM. */
[[nodiscard]] int strlist_addf(StrList *list, const char *format, ...)
        __attribute__((format(printf, 2, 3)));

/* Remove the first `string` from the list, if it is there. `string` may be the list's own item,
 * which is freed. */
void strlist_remove(StrList *list, const char *string);

/* Is `string` in the list? */
bool strlist_has(const StrList *list, const char *string);

/* As strlist_has(), by binary search; the list must be sorted. */
bool strlist_has_sorted(const StrList *list, const char *string);

/* Do both hold the same strings in the same order? */
bool strlist_equals(const StrList *a, const StrList *b);

/* `ret_copy` = a copy of the list. Returns 0 or -ENOMEM. */
[[nodiscard]] int strlist_copy(const StrList *list, StrList *ret_copy);

/* The strings with `separator` between them, which the caller frees; NULL if out of memory. */
char *strlist_join(const StrList *list, const char *separator);
