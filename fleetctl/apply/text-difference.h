/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What differs between two texts, line by line. Pure. */

#include "lib/base/buf.h"

/* Append each changed place: a heading with `name` and the line number in the new text, then the removed
 * and the added lines, safe for a terminal. The result is correct, but not always the shortest. Errors as
 * buf_append(). */
int text_difference_print(const char *name, const char *old_text, const char *new_text, Buf *out);
