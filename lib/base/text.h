/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Small operations on text: formatting, digests, booleans, and checks of UTF-8, which is all that unit
 * files and JSON can hold. */

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

/* Returns a new string, which the caller frees; NULL if out of memory. */
char *text_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
char *text_vformat(const char *format, va_list args) __attribute__((format(printf, 1, 0)));

/* Add more bytes to a digest (FNV-1a). It detects accidental changes, but is not cryptographic. */
uint64_t text_digest(uint64_t digest, const void *bytes, size_t n_bytes);

/* Replace each byte that is not printable ASCII by '?', so that text from a peer can neither forge a
 * line of the log nor control a terminal. */
void text_mask(char *text);

/* Parse a boolean as systemd does. Returns 1 for 1, yes, y, true, t and on, 0 for their opposites, in
 * upper or lower case, or -EINVAL for anything else. */
[[nodiscard]] int boolean_parse(const char *text);

/* Parse a decimal number from 1 to INT64_MAX, without leading zeros, such as that of a version or an
 * update. Returns 0 for any other text. */
uint64_t number_parse(const char *text);

/* Is `word` one of `words`, which are separated by spaces? `words` may be NULL, for none. */
bool text_has_word(const char *words, const char *word);

/* The length of the byte order mark with which the string begins: 3 or 0. */
size_t utf8_mark_bytes(const char *text);

/* The length of the UTF-8 sequence at `text`, of which `n_bytes` bytes can be read; 0 if it is
 * invalid, cut off, or a NUL. Reads no byte after the first one that does not fit, so for a
 * NUL-terminated string any `n_bytes` from 4 up will do. */
size_t utf8_sequence_bytes(const char *text, size_t n_bytes);

/* The length of the incomplete UTF-8 sequence at the end of the text, or 0 (RFC 3629, section 3). */
uint8_t utf8_unfinished_bytes(const char *text, size_t n_bytes);
