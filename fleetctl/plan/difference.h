/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What differs between two contents of a unit, directive by directive, and between two attached
 * files, line by line. Pure. */

#include "lib/base/buf.h"
#include "lib/unit/unit-file.h"

/* A line that only one of the two files has. */
typedef struct DifferentLine {
        const UnitOption *option; /* borrowed from its file */
        bool is_new;              /* is it in the new file? */
} DifferentLine;

/* The differing lines, sorted by section and name, old lines before new ones, then by value. There are
 * none if the files have the same lines in any order. A zeroed struct is empty. */
typedef struct Difference {
        DifferentLine *lines; /* owned array */
        size_t n_lines;
} Difference;

/* Free the lines and zero the struct. */
void difference_done(Difference *difference);

/* Compare two files, which must outlive the result. */
void difference_find(const UnitFile *old_file, const UnitFile *new_file,
                     Difference *ret_difference);

/* Do the two differences consist of the same lines? */
bool difference_equals(const Difference *a, const Difference *b);

/* Append the lines with their values as text, each after `indent` and "- " or "+ ". Control
 * characters become blanks. */
void difference_print(const Difference *difference, const char *indent, Buf *out);

/* Append a line after `indent` for each directive that differs, without its value; but with the
 * variable's name if it is Environment=, and the file's if it is File=. */
void difference_print_names(const Difference *difference, const char *indent, Buf *out);

/* Append each place where two texts differ: a heading with `name` and the line number in the new
 * text, then the removed and the added lines, safe for a terminal. The result is correct, but not
 * always the shortest. */
void text_difference_print(const char *name, const char *old_text, const char *new_text, Buf *out);
