/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Formats text for people. The first functions make text from units and machines safe to show. */

#include <stdint.h>
#include <stdio.h>

#include "lib/base/buf.h"

/* Append the bytes as they are, except for those that could control a terminal or mislead its reader:
 * control characters, characters that reverse the direction of writing, and invalid UTF-8 appear as
 * \x1b and the like. The ASCII characters in `kept`, such as "\t\n", stay. */
void text_append(Buf *out, const char *bytes, size_t n_bytes, const char *kept);

/* Like text_append(), but each ASCII control character becomes a space, as tables need. */
void text_append_flat(Buf *out, const char *text);

/* Print and flush one line, made safe by text_append_flat(). */
void text_print_line(FILE *stream, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Append a string as text_append() does, padded or cut to exactly `n_columns` of a terminal; "~" marks
 * a cut. What the locale's LC_CTYPE cannot show appears as "?". */
void text_append_cell(Buf *out, const char *text, size_t n_columns);

/* --- date.c: points in time, for people. */

enum { DATE_BYTES = 32 /* with the NUL */ };

/* The current time, in milliseconds since the epoch. */
uint64_t date_now_ms(void);

/* Write seconds since the epoch as local time, "2026-03-01 14:05". Returns `text`, which is empty
 * for 0. */
const char *date_format(uint64_t at_s, char text[static DATE_BYTES]);

/* Like date_format(), but with seconds: "2026-03-01 14:05:09". */
const char *date_format_exact(uint64_t at_s, char text[static DATE_BYTES]);

/* As date_format(), but "today 14:05" and "yesterday 14:05". */
const char *date_format_near(uint64_t at_s, char text[static DATE_BYTES]);

/* --- label.c: labels for output. A machine is named by its ID and address (section 2.4 of
 * tests/compatibility.md), a folder by its path. */

enum { LABEL_ID_SHORT = 8 }; /* characters shown of a shortened machine ID, before "..." */

/* A folder's name for messages: `path`, or "the folder" if the path is only dots and slashes. */
const char *label_folder(const char *path);

/* Append "0c1f1a2b..." or, with `full`, the whole ID. */
void label_append_id(Buf *out, const char *machine_id, bool full);

/* Append the ID and, if there is an address, "/ADDRESS". `address` may be NULL. */
void label_append(Buf *out, const char *machine_id, const char *address, bool full);
