/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Text from units and machines, made safe to show. */

#include <stddef.h>
#include <stdio.h>

#include "lib/base/buf.h"

/* Append the bytes as they are, except for those that could control a terminal or mislead its reader:
 * control characters, characters that reverse the direction of writing, and invalid UTF-8 appear as
 * \x1b and the like. The ASCII characters in `kept`, such as "\t\n", stay. */
void text_append(Buf *out, const char *bytes, size_t n_bytes, const char *kept);

/* Append a string likewise, but with a space for each control character of ASCII, as in tables. */
void text_append_flat(Buf *out, const char *text);

/* Print a line at once, as text_append_flat() makes it. */
void text_print_line(FILE *stream, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Append a string as text_append() does, padded or cut to exactly `n_columns` of a terminal; "~" marks
 * a cut. What the locale's LC_CTYPE cannot show appears as "?". */
void text_append_cell(Buf *out, const char *text, size_t n_columns);
