/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Allocations that cannot fail: fleetctl exits when memory runs out. It keeps nothing that it would
 * have to save first, and a rollout may be interrupted at any point. A function here does what the one
 * without the "x" does.
 *
 * What comes from the network or from a file still goes into a Buf with a limit, by buf_append(). */

#include <stdarg.h>

#include "lib/base/buf.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/text.h"

/* Run the cleanups, print "Out of memory" and exit with 1. */
[[noreturn]] void out_of_memory(void);

/* What out_of_memory() has to undo. */
typedef enum OomCleanup {
        OOM_RESTORE_TERMINAL,
        OOM_REMOVE_SCRATCH,
        _OOM_CLEANUP_MAX,
} OomCleanup;

/* Set a cleanup, or with NULL remove it. It must not allocate. It runs only in the process that has set
 * it, not in a child. */
void oom_set_cleanup(OomCleanup which, void (*run)(void));

/* Exit if `r` is -ENOMEM. Other errors are left to the caller. */
void check_oom(int r);

/* Take the result of a call that can fail only for lack of memory, and exit if it has failed. */
void must(int r);
void *must_have(void *pointer);

/* These never return NULL, not even for a size of 0. The caller frees the result. */
void *xmalloc(size_t n_bytes);
void *xcalloc(size_t n_items, size_t item_bytes);
char *xstrdup(const char *string);
char *xstrndup(const char *string, size_t max_bytes);

/* As xstrdup(), but NULL for NULL. */
char *xstrdup_optional(const char *string);

/* As text_format() and text_vformat(). */
#define xformat(...) ((char *)must_have(text_format(__VA_ARGS__)))
char *xvformat(const char *format, va_list args) __attribute__((format(printf, 1, 0)));

/* Add a zeroed item to an array, and return it. */
#define XARRAY_INSERT(array, n_items, i) ((typeof(array))must_have(ARRAY_INSERT(array, n_items, i)))
#define XARRAY_APPEND(array, n_items)    XARRAY_INSERT(array, n_items, n_items)

/* Append a copy to a list. */
void xstrlist_add(StrList *list, const char *string);
void xstrlist_add_once(StrList *list, const char *string);
void xstrlist_add_bytes(StrList *list, const char *bytes, size_t n_bytes);
#define xstrlist_addf(list, ...) must(strlist_addf(list, __VA_ARGS__))

/* As hash_map_put(). Returns false if the key is taken. */
bool xhash_map_add(HashMap *map, HashNode *node, const char *key);

/* An empty buffer without a limit, for fleetctl's own text. */
static inline Buf xbuf_make(void) {
        return buf_make(SIZE_MAX / 4);
}

/* Append to a buffer from xbuf_make(). */
void xbuf_append(Buf *buf, const void *bytes, size_t n_bytes);
void xbuf_append_string(Buf *buf, const char *string);
void xbuf_printf(Buf *buf, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Return the text of any buffer, which is empty afterwards. The caller frees it. */
char *xbuf_take_string(Buf *buf);
