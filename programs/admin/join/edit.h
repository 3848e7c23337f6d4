/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Changes single keys in the text of a fleet.conf, and keeps all else, comments included. Pure. */

/* A text that is being changed. After a failure further changes do nothing: check `error` once. */
typedef struct Edit {
        char *text; /* owned; NULL counts as empty */
        int error;  /* the first error: -ENOMEM, or -EINVAL for bad syntax or a value that no line
                       can hold */
} Edit;

/* Free the text. */
void edit_done(Edit *edit);

/* The last value of this key, which the caller frees; NULL if there is none, or on an error. */
char *edit_get(const char *text, const char *key);

/* Set the key to this value, unless it has it already. The key's former lines become comments, and
 * the new line follows the last of them. If `value` is NULL, no new line is added. */
void edit_set(Edit *edit, const char *key, const char *value);

/* Delete the lines of the key. */
void edit_delete(Edit *edit, const char *key);

/* Copy the key's value from the text `other`, if it is set there. */
void edit_copy(Edit *edit, const char *other, const char *key);
