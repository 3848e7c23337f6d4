/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A schema describes a struct by a table of its fields (fields.h). That one table drives
 * freeing, copying, comparing and the JSON in both directions.
 *
 * Encoders write compact JSON without empty members. Bytes that are not UTF-8 become U+FFFD. They
 * return 0, -ENOMEM, -ENOBUFS if the text is too long, or -ERANGE for a number over INT64_MAX, which
 * no decoder would accept.
 *
 * Decoders accept arbitrary bytes, and use memory in proportion to them. They return 0, -ENOMEM, or
 * -EBADMSG with a message in `diag` (may be NULL). They ignore unknown members, so that a later
 * version may add some. An absent member is zero, and the last of duplicate members wins.
 *
 * Outputs are written only on success. Strings are owned. They are const because nobody changes them
 * in place, so a value that is only encoded can borrow them. */

#include "lib/base/buf.h"
#include "lib/base/diag.h"

typedef struct Schema Schema;

enum { RECORD_MAX_BYTES = 1536 * 1024 /* longest record: fits into one request to etcd */ };

/* Free the members of a value, and zero it. */
void schema_done(const Schema *schema, void *value);

/* Make a deep copy. Returns 0 or -ENOMEM. */
[[nodiscard]] int schema_copy(const Schema *schema, const void *value, void *ret_copy);

/* Compare two values field by field. */
bool schema_equals(const Schema *schema, const void *a, const void *b);

/* Append a value's JSON. On error, `out` is unchanged. */
[[nodiscard]] int schema_append(const Schema *schema, const void *value, Buf *out);

/* Return a value's JSON, of at most RECORD_MAX_BYTES. The caller frees it. */
[[nodiscard]] int schema_encode(const Schema *schema, const void *value, char **ret_json);

/* Read a value from JSON. */
[[nodiscard]] int schema_decode(const Schema *schema, const char *json, size_t n_bytes,
                                void *ret_value, Diag *diag);

/* Like schema_decode() for a request's body. Also -E2BIG beyond the budget in
 * docs/reference/limits.md. */
[[nodiscard]] int schema_decode_body(const Schema *schema, const char *json, size_t n_bytes,
                                     void *ret_value, Diag *diag);

/* Declare NAME_schema, and the typed functions NAME_done() and NAME_decode(). A search for such a
 * function finds no definition: these macros generate it. */
#define DECLARE_SCHEMA(Type, name)                                                         \
        extern const Schema name##_schema;                                                 \
        static inline void name##_done(Type *value) {                                      \
                schema_done(&name##_schema, value);                                        \
        }                                                                                  \
        static inline int name##_decode(const char *json, size_t n_bytes, Type *ret_value, \
                                        Diag *diag) {                                      \
                return schema_decode(&name##_schema, json, n_bytes, ret_value, diag);      \
        }

/* For a value of the API: also NAME_encode(), which appends to a Buf. */
#define DECLARE_ENTITY(Type, name)                                     \
        DECLARE_SCHEMA(Type, name)                                     \
        static inline int name##_encode(const Type *value, Buf *out) { \
                return schema_append(&name##_schema, value, out);      \
        }

/* For a value in the store: also NAME_encode(), which returns a string, NAME_copy() and
 * NAME_equals(). */
#define DECLARE_RECORD(Type, name)                                            \
        DECLARE_SCHEMA(Type, name)                                            \
        static inline int name##_encode(const Type *value, char **ret_json) { \
                return schema_encode(&name##_schema, value, ret_json);        \
        }                                                                     \
        static inline int name##_copy(const Type *value, Type *ret_copy) {    \
                return schema_copy(&name##_schema, value, ret_copy);          \
        }                                                                     \
        static inline bool name##_equals(const Type *a, const Type *b) {      \
                return schema_equals(&name##_schema, a, b);                   \
        }
