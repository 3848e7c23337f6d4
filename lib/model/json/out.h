/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes JSON directly into a Buf. The caller writes members in alphabetical order of their keys; the
 * writer adds the commas. After an error, all further calls do nothing, and json_out_end() returns the
 * first error. */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/model/metadata.h"

/* One JSON value under construction. */
typedef struct JsonOut {
        Buf *buf;         /* borrowed */
        size_t start;     /* where the value starts in `buf`, to remove it on error */
        int error;        /* the first error, or 0 */
        bool needs_comma; /* before the next member or element */
} JsonOut;

/* Start appending a value to `buf`. */
JsonOut json_out_begin(Buf *buf);

/* Finish the value. Returns 0 or the first error: that of buf_append(), or -ERANGE for a number. On
 * error, `buf` is as it was at json_out_begin(). */
[[nodiscard]] int json_out_end(JsonOut *out);

/* Open and close an object ('{', '}') or an array ('[', ']'). */
void json_out_open(JsonOut *out, char bracket);
void json_out_close(JsonOut *out, char bracket);

/* Write a member's key; a value must follow. */
void json_out_key(JsonOut *out, const char *key);

/* Write the key, and open an object or an array as its value. */
void json_out_open_member(JsonOut *out, const char *key, char bracket);

/* Write a string member, unless `value` is NULL or empty. */
void json_out_string(JsonOut *out, const char *key, const char *value);

/* Write a string member, even if it is empty. */
void json_out_any_string(JsonOut *out, const char *key, const char *value);

/* Write a member with the value true; write nothing if `value` is false. */
void json_out_true(JsonOut *out, const char *key, bool value);

/* Write a member that is true or false. */
void json_out_bool(JsonOut *out, const char *key, bool value);

/* Write a member that is null. */
void json_out_null(JsonOut *out, const char *key);

/* Write a string element of an array. */
void json_out_element(JsonOut *out, const char *value);

/* Write a number member, even if it is 0. A number over INT64_MAX, which readers refuse, is an
 * -ERANGE error. */
void json_out_number(JsonOut *out, const char *key, uint64_t number);

/* Write metadata as members, including entries with empty values. */
void json_out_entries(JsonOut *out, const Metadata *metadata);

/* Write metadata as a member with an object, unless it is empty. */
void json_out_metadata(JsonOut *out, const char *key, const Metadata *metadata);

struct json_t;

/* Write a member from a parsed value (in.h). Fails with -E2BIG if json_in_has_stubs(). */
void json_out_tree(JsonOut *out, const char *key, const struct json_t *value);

/* Write members, or a value, from text that is already JSON. NULL writes nothing. */
void json_out_members(JsonOut *out, const char *json);
