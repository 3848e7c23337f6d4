/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads the text of a unit file from a client, using only a few times as much memory as the text. A
 * UnitFile can take 50 times as much, because even a line of two bytes is an option.
 *
 * Both functions spell out booleans as requirements_spell_out() does, and return like
 * unit_file_parse(). */

#include "lib/unit/unit-file.h"

/* A unit file reduced to the options that can matter to fleet. All zero is empty. */
typedef struct UnitOutline {
        UnitFile file; /* only to be read: it borrows its strings from `strings` */
        char *strings; /* owned */
        char *end;     /* the NUL of the last string */
} UnitOutline;

/* Fill an empty outline. It gets every section, but omits options too short to be one that fleet reads.
 * The caller must free the outline even after an error. */
[[nodiscard]] int unit_outline_parse(const char *text, size_t n_bytes, UnitOutline *outline,
                                     Diag *diag);

/* Free everything; it is empty afterwards. */
void unit_outline_done(UnitOutline *outline);

/* Replace a text by the canonical form of all its options. Also returns -ENOBUFS, like buf_append(). */
[[nodiscard]] int unit_text_normalize(Buf *text);
