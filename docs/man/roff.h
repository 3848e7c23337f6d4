/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes text as man(7) source. */

#include <stdio.h>

/* Write text within a line, escaped so that every character appears as it is. */
void roff_word(FILE *out, const char *text);

/* Write text with line breaks as paragraphs: empty lines separate them, and indented lines stay as
 * they are. */
void roff_text(FILE *out, const char *text);

/* Write a tagged paragraph: `tag` in bold, then `text` as with roff_text(). */
void roff_item(FILE *out, const char *tag, const char *text);
