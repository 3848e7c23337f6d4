/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The answers that outlive a boot, as part of the schedule on disk (docs/reference/boot.md).
 *
 * Beside each answer KEY, the file KEY.saved holds the last answer that had endpoints. The current
 * answer is not worth keeping: when machines lose power or shut down one after the other, the
 * remaining ones see it become empty. But after a boot without the store, all units run where they
 * ran before. The schedule on disk holds these files as one text, with a line "=KEY" before the
 * lines of each. */

#include "lib/base/buf.h"

enum { SAVED_MAX_BYTES = 2 * 1024 * 1024 }; /* limit of the packed text; more names are left out */

/* Make these lines the saved answer of a name; NULL removes it. Returns 1 if that changed it, 0, or an
 * error of file_write(). */
[[nodiscard]] int saved_set(const char *directory, const char *key, const char *lines);

/* The lines of a name's saved answer, which the caller frees; NULL if they cannot be read. */
char *saved_get(const char *directory, const char *key);

/* Append the text of all saved answers. Returns 0, or as buf_append(). */
[[nodiscard]] int saved_pack(const char *directory, Buf *out);

/* Call `fn` for each name in a text of saved_pack(), even a damaged one. `lines` has no final NUL. */
void saved_each(const char *text,
                void (*fn)(const char *key, const char *lines, size_t n_bytes, void *userdata),
                void *userdata);

/* Write each entry of a text of saved_pack() both as an answer and as a saved answer. Returns the
 * number of names, or the error of the last file that could not be written. */
[[nodiscard]] int saved_unpack(const char *directory, const char *text);
