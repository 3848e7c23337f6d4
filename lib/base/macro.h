/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The general macros of this project. Adding one requires a note in docs/internals/design-notes.md. */

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

/* Run `f(&variable)` when the variable leaves its scope. */
#define _cleanup_(f) __attribute__((cleanup(f)))

/* Yield the value of a pointer variable and set the variable to NULL, to pass ownership on. */
#define TAKE(pointer)                                \
        ({                                           \
                typeof(pointer) *_slot = &(pointer); \
                typeof(pointer) _taken = *_slot;     \
                *_slot = NULL;                       \
                _taken;                              \
        })

/* Define `f##p` for _cleanup_(), given a destructor `f` that accepts NULL. */
#define DEFINE_CLEANUP(type, f)                \
        static inline void f##p(type **slot) { \
                (void)f(*slot);                \
        }

/* The object of `type` whose `member` is at `pointer`. */
#define container_of(pointer, type, member) ((type *)((char *)(pointer)-offsetof(type, member)))

/* As container_of(), but yields NULL if `pointer` is NULL, as after a failed lookup. */
#define container_of_optional(pointer, type, member) \
        ((type *)container_at(pointer, offsetof(type, member)))
static inline void *container_at(void *member, size_t offset) {
        return member ? (char *)member - offset : NULL;
}

/* Number of elements of an array (not of a pointer). */
#define ELEMENTSOF(array) (sizeof(array) / sizeof((array)[0]))

/* Are two strings equal? Neither may be NULL. */
#define streq(a, b) (strcmp((a), (b)) == 0)

/* Are two strings equal, or both NULL? */
static inline bool streq_optional(const char *a, const char *b) {
        return a && b ? streq(a, b) : a == b;
}

/* Is the string, which may be NULL, one of those in the array? */
static inline bool streq_any(const char *string, const char *const *others, size_t n_others) {
        for (size_t i = 0; string && i < n_others; i++)
                if (streq(string, others[i]))
                        return true;
        return false;
}

/* As streq_any(), with the other strings given as arguments. */
#define STREQ_ANY(string, ...)                             \
        streq_any(string, (const char *[]){ __VA_ARGS__ }, \
                  ELEMENTSOF(((const char *[]){ __VA_ARGS__ })))

/* Does the string begin with `prefix`? A NULL prefix matches every string. */
static inline bool begins_with(const char *string, const char *prefix) {
        return !prefix || strncmp(string, prefix, strlen(prefix)) == 0;
}

/* free() for a string that its owner declares as `const char *`. `text` may be NULL. */
static inline void free_text(const char *text) {
        free((char *)text);
}

/* Copy a string, which may be NULL. Returns 0, or -ENOMEM with NULL as the copy. */
[[nodiscard]] static inline int text_copy(const char *text, const char **ret_copy) {
        *ret_copy = text ? strdup(text) : NULL;
        return text && !*ret_copy ? -ENOMEM : 0;
}

/* For _cleanup_(freep) on memory from malloc. */
static inline void freep(void *slot) {
        free(*(void **)slot);
}
