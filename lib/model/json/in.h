/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads JSON from a peer. Private to lib/model: no json_t leaves this directory.
 *
 * All functions return 0, -ENOMEM, or -EBADMSG with a message in `diag` (may be NULL) that names
 * the member. A null member counts as absent. If no key matches exactly, one that differs only in
 * case does, as in fleet 1.0. Outputs other than strings are written only on success; the caller
 * owns returned metadata.
 */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/model/job-state.h"
#include "lib/model/metadata.h"
#include "lib/unit/unit-file.h"

/* Parse a text whose outermost value has the type `type` (JSON_OBJECT or JSON_ARRAY). The caller
 * releases the reference before it returns to the loop: all trees share one arena, so a single live
 * tree keeps the memory of all later ones. */
[[nodiscard]] int json_in_parse(const char *json, size_t n_bytes, json_type type, json_t **ret_root,
                                Diag *diag);

/* Like json_in_parse() for the body of a request, in little memory whatever its shape. The tree borrows
 * the text, and no other tree may exist meanwhile. In a large body, the arrays are stubs that only the
 * functions below can read. Also returns -E2BIG, with a message, beyond the budget in
 * docs/reference/limits.md.
 */
[[nodiscard]] int json_in_parse_body(const char *json, size_t n_bytes, json_type type,
                                     json_t **ret_root, Diag *diag);

/* Does the latest tree have stubs in place of arrays? See json_in_parse_body(). */
bool json_in_has_stubs(void);

/* The number of elements of an array or a stub; 0 for NULL. */
size_t json_in_count(const json_t *array);

/* Get element `i`, borrowed until the next call. Ask for each element once, in order. */
[[nodiscard]] int json_in_get_item(json_t *array, size_t i, json_t **ret_item);

/* A fast parser that bypasses jansson's lexer, for the JSON that fleet mostly writes
 * (docs/internals/design-notes.md). A text is plain if it is an object without blanks, escapes or bytes
 * beyond printable ASCII, whose values are strings, booleans, small unsigned integers, and a few levels
 * of such objects and arrays. Returns the same tree as json_loadb(), which the caller releases. Returns
 * NULL if out of memory or if the text is not plain, though it may be valid. */
json_t *json_plain_parse(const char *json, size_t n_bytes);

/* Returns the value of a member, or NULL if it is absent or null. Borrowed from the object. */
json_t *json_in_get(const json_t *object, const char *key);

/* Get the member's array, borrowed; NULL if absent or null. */
[[nodiscard]] int json_in_get_array(const json_t *object, const char *key, json_t **ret_array,
                                    Diag *diag);

/* Get the member's string, borrowed; empty if absent or null, and after an error. */
[[nodiscard]] int json_in_get_string(const json_t *object, const char *key, const char **ret_string,
                                     Diag *diag);

/* Like json_in_get_string(), but the string must be present and not empty. */
[[nodiscard]] int json_in_require_string(const json_t *object, const char *key,
                                         const char **ret_string, Diag *diag);

/* Get the member's boolean; false if absent or null. */
[[nodiscard]] int json_in_get_bool(const json_t *object, const char *key, bool *ret_value,
                                   Diag *diag);

/* Get the member's number, a non-negative integer; 0 if absent or null. */
[[nodiscard]] int json_in_get_number(const json_t *object, const char *key, uint64_t *ret_number,
                                     Diag *diag);

/* Get the member's hash (40 lower-case hex digits); empty if absent, null or empty. */
[[nodiscard]] int json_in_get_hash(const json_t *object, const char *key,
                                   char ret_hash[UNIT_HASH_BYTES], Diag *diag);

/* Get the member's job state, which must be present. */
[[nodiscard]] int json_in_require_state(const json_t *object, const char *key, JobState *ret_state,
                                        Diag *diag);

/* Read an object of strings as metadata. */
[[nodiscard]] int json_in_read_metadata(const json_t *object, Metadata *ret_metadata, Diag *diag);

/* Get the member's metadata; empty if absent or null. */
[[nodiscard]] int json_in_get_metadata(const json_t *object, const char *key,
                                       Metadata *ret_metadata, Diag *diag);
