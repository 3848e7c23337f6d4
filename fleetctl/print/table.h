/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Text tables with columns that the user selects (section 2.4 of tests/compatibility.md). */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/options/options.h"
#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/model/json/schema.h"

/* A cell that is being written. If it stays empty, it shows "-". */
typedef struct Cell {
        Buf text;
        const void *context; /* as given to table_add_row() */
} Cell;

/* A column that a table can have. */
typedef struct Column {
        const char *name; /* as in --fields; in capitals in the header */
        void (*append)(Cell *cell, const void *value); /* writes the cell for `value` */
        size_t offset;  /* of `value` in the row; with 0, `value` is the row itself */
        unsigned needs; /* caller-defined flags: which data to fetch for this column */
} Column;

/* Append to a cell: text (may be NULL), formatted text, or epoch seconds (0 = none) as local time. */
void cell_append(Cell *cell, const char *text);
#define cell_printf(cell, ...) xbuf_printf(&(cell)->text, __VA_ARGS__)
void cell_append_time(Cell *cell, uint64_t at_s);

/* Initializes `append` and `offset` of a Column, and checks that the row's member has this type. */
/* clang-format off */
#define COLUMN_OF(append, type, Row, member) \
        append, _Generic(((Row *)NULL)->member, type: offsetof(Row, member))
/* clang-format on */

/* In a Column: show a member as a string, a number or a time. The functions are for these macros. */
#define COLUMN_TEXT(Row, member)   COLUMN_OF(cell_of_text, const char *, Row, member)
#define COLUMN_NUMBER(Row, member) COLUMN_OF(cell_of_number, uint64_t, Row, member)
#define COLUMN_TIME(Row, member)   COLUMN_OF(cell_of_time, uint64_t, Row, member)
void cell_of_text(Cell *cell, const void *value);
void cell_of_number(Cell *cell, const void *value);
void cell_of_time(Cell *cell, const void *value);

/* Append the strings of a StrList, separated by commas. */
void cell_of_list(Cell *cell, const void *value);

/* A table being filled. Created by table_init(). */
typedef struct Table {
        const Column **columns; /* owned array of borrowed columns, in the order selected */
        size_t n_columns;
        char **cells; /* owned, row by row */
        size_t n_cells;
        unsigned needs; /* the `needs` of all selected columns, ORed */
} Table;

/* Select the columns of `all` that the comma-separated `fields` name. Returns 0, or -EINVAL with the
 * message of fleet 1.0 for an empty or unknown field. The caller calls table_done(). */
[[nodiscard]] int table_init(Table *table, const Column *all, size_t n_all, const char *fields,
                             Diag *diag);

/* Free everything and zero the table. */
void table_done(Table *table);

/* Is this column selected? */
bool table_has_column(const Table *table, const char *name);

/* Append a row. Each column's append() finds `context` in its cell. */
void table_add_row(Table *table, const void *row, const void *context);

/* Print the table. Cells are padded with tabs to the next multiple of 8 columns, except the last in
 * each row. */
void table_print(const Table *table, bool with_header, FILE *out);

/* Print a value that the API has sent as a line of JSON. */
void json_print(const Schema *schema, const void *value);

/* A borrowed array of values that the API has sent. */
typedef struct TableRows {
        const Schema *schema;
        const void *items;
        size_t n_items, item_bytes;
} TableRows;

/* Print the rows as --output says: as a JSON array, or in the table, with `options` as context. */
void table_print_rows(Table *table, const Options *options, TableRows rows);

/* Print rows in a table that always has all of these columns. The schema is not needed. */
void table_print_fixed(const Column *columns, size_t n_columns, TableRows rows, bool with_header);
