/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Text tables with columns that the user selects (section 2.4 of tests/compatibility.md). */

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* A column that a table can have. */
typedef struct Column {
        const char *name; /* as in --fields; in capitals in the header */
        /* Appends the text of one cell; an empty cell shows "-".  */
        void (*append)(Buf *cell, const void *row, const void *context);
        size_t offset; /* without append(): of a string in the row, which may be NULL */
} Column;

/* A table being filled. Created by table_init(). */
typedef struct Table {
        const Column **columns; /* owned array of borrowed columns, in the order selected */
        size_t n_columns;
        char **cells; /* owned, row by row */
        size_t n_cells;
} Table;

/* Select the columns of `all` that the comma-separated `fields` name. Returns 0, or
 * -EINVAL with the message of fleet 1.0 for an empty or unknown field. The caller calls
 * table_done(). */
int table_init(Table *table, const Column *all, size_t n_all, const char *fields, Diag *diag);

/* Free everything and zero the table. */
void table_done(Table *table);

/* Is this column selected? */
bool table_has_column(const Table *table, const char *name);

/* Append a row. `row` and `context` are passed to each column's append(). */
void table_add_row(Table *table, const void *row, const void *context);

/* Print the table. Cells are padded with tabs to the next multiple of 8 columns, except the last in
 * each row. */
void table_print(const Table *table, bool with_header, FILE *out);
