/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The answers that outlive a boot, as part of the schedule on disk (docs/boot.md).
 *
 * Beside the answer KEY lies KEY.saved, the last one that had endpoints. Machines that lose power or
 * shut down one after the other empty the answers of the rest, and after a boot without the store their
 * units run where they did before. That schedule has these files as one text: for each a line "=KEY", and
 * then its lines. */

#include "lib/base/buf.h"

enum { SAVED_MAX_BYTES = 2 * 1024 * 1024 }; /* of that text; names that do not fit are left out */

/* Make these lines the saved answer of a name; NULL removes it. Returns 1 if that changed it, 0, or an
 * error of file_write(). */
int saved_set(const char *directory, const char *key, const char *lines);

/* Append the text of all saved answers. Returns 0, or as buf_append(). */
int saved_pack(const char *directory, Buf *out);

/* Call `fn` for each name in such a text, which may be anything. `lines` is not terminated. */
void saved_each(const char *text,
                void (*fn)(const char *key, const char *lines, size_t n_bytes, void *userdata),
                void *userdata);

/* Make those in the text the answers, and the saved ones. Returns how many names it has, or the error of
 * the last file that could not be written. */
int saved_unpack(const char *directory, const char *text);
