/* SPDX-License-Identifier: Apache-2.0 */

/* Prints tables as fleet 1.0 did (section 2.4 of tests/compatibility.md): a column is as wide as its
 * longest cell plus a blank, rounded up to a tab stop, and cells are padded with tabs. Scripts can
 * split lines at the tabs, and people see columns. Widths count UTF-8 characters, not bytes.
 *
 * Cells may hold text from unit files and machines, so control characters become blanks: a cell
 * must not break its line or send commands to the terminal. */

#include "fleetctl/print/table.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/array.h"
#include "lib/base/macro.h"

enum { TAB_WIDTH = 8 };

void cell_append(Cell *cell, const char *text) {
        xbuf_append_string(&cell->text, text ?: "");
}

void cell_append_time(Cell *cell, uint64_t at_s) {
        char text[DATE_BYTES];

        cell_append(cell, date_format_exact(at_s, text));
}

void cell_of_text(Cell *cell, const void *value) {
        cell_append(cell, *(const char *const *)value);
}

void cell_of_number(Cell *cell, const void *value) {
        cell_printf(cell, "%" PRIu64, *(const uint64_t *)value);
}

void cell_of_time(Cell *cell, const void *value) {
        cell_append_time(cell, *(const uint64_t *)value);
}

void cell_of_list(Cell *cell, const void *value) {
        _cleanup_(freep) char *text = must_have(strlist_join(value, ","));

        cell_append(cell, text);
}

void table_done(Table *table) {
        for (size_t i = 0; i < table->n_cells; i++)
                free(table->cells[i]);
        free(table->cells);
        free(table->columns);
        *table = (Table){ 0 };
}

static const Column *column_find(const Column *all, size_t n_all, const char *name,
                                 size_t n_bytes) {
        for (size_t i = 0; i < n_all; i++)
                if (strlen(all[i].name) == n_bytes && memcmp(all[i].name, name, n_bytes) == 0)
                        return &all[i];
        return NULL;
}

static int fail_unknown(const Column *all, size_t n_all, const char *field, Diag *diag) {
        _cleanup_(buf_done) Buf names = xbuf_make();

        for (size_t i = 0; i < n_all; i++)
                xbuf_printf(&names, "%s%s", i > 0 ? ", " : "", all[i].name);
        return diag_set(diag, -EINVAL, "Invalid key in output format: \"%.*s\"\nThe fields are: %s",
                        (int)strcspn(field, ","), field, names.data);
}

int table_init(Table *table, const Column *all, size_t n_all, const char *fields, Diag *diag) {
        *table = (Table){ 0 };
        if (fields[0] == '\0')
                return diag_set(diag, -EINVAL, "Must define output format");

        for (const char *field = fields;;) {
                size_t n = strcspn(field, ",");
                const Column *column = column_find(all, n_all, field, n);

                if (!column)
                        return fail_unknown(all, n_all, field, diag);
                *XARRAY_APPEND(table->columns, table->n_columns) = column;
                table->needs |= column->needs;
                if (field[n] == '\0')
                        return 0;
                field += n + 1;
        }
}

bool table_has_column(const Table *table, const char *name) {
        for (size_t i = 0; i < table->n_columns; i++)
                if (streq(table->columns[i]->name, name))
                        return true;
        return false;
}

static bool is_printable_ascii(const char *text) {
        while (*text >= ' ' && *text <= '~')
                text++;
        return !*text;
}

static char *make_cell(const Column *column, const void *row, const void *context) {
        _cleanup_(buf_done) Buf safe = xbuf_make();
        Cell cell = { xbuf_make(), context };
        char *text;

        column->append(&cell, (const char *)row + column->offset);
        if (cell.text.n_bytes == 0)
                cell_append(&cell, "-");
        if (!is_printable_ascii(cell.text.data))
                text_append_flat(&safe, cell.text.data);

        /* Keep an exact-size copy: a Buf is several times as large as most cells. */
        text = xstrdup(safe.data ?: cell.text.data);
        buf_done(&cell.text);
        return text;
}

void table_add_row(Table *table, const void *row, const void *context) {
        assert(table->n_columns > 0);

        must(ARRAY_RESERVE(table->cells, table->n_cells + table->n_columns));
        for (size_t i = 0; i < table->n_columns; i++)
                table->cells[table->n_cells++] = make_cell(table->columns[i], row, context);
}

/* Counts UTF-8 characters: all bytes except continuation bytes (RFC 3629). */
static size_t text_width(const char *text) {
        size_t width = 0;

        for (; *text; text++)
                width += ((unsigned char)*text & 0xC0) != 0x80;
        return width;
}

static void print_cell(const Table *table, const size_t *widths, size_t i, const char *text,
                       FILE *out) {
        const size_t column = i % table->n_columns;

        (void)fputs(text, out);
        if (column + 1 == table->n_columns)
                (void)fputc('\n', out);
        else
                for (size_t at = text_width(text); at < widths[column]; at += TAB_WIDTH)
                        (void)fputc('\t', out);
}

static size_t column_width(const Table *table, size_t column, bool with_header) {
        size_t longest = with_header ? strlen(table->columns[column]->name) : 0;

        for (size_t i = column; i < table->n_cells; i += table->n_columns) {
                size_t width = text_width(table->cells[i]);

                if (width > longest)
                        longest = width;
        }
        return (longest + TAB_WIDTH) / TAB_WIDTH * TAB_WIDTH;
}

void table_print(const Table *table, bool with_header, FILE *out) {
        _cleanup_(freep) size_t *widths = xcalloc(table->n_columns, sizeof(*widths));

        for (size_t i = 0; i < table->n_columns; i++)
                widths[i] = column_width(table, i, with_header);

        for (size_t i = 0; with_header && i < table->n_columns; i++) {
                _cleanup_(freep) char *header = xstrdup(table->columns[i]->name);

                for (char *c = header; *c; c++)
                        *c = (char)toupper((unsigned char)*c);
                print_cell(table, widths, i, header, out);
        }
        for (size_t i = 0; i < table->n_cells; i++)
                print_cell(table, widths, i, table->cells[i], out);
}

void json_print(const Schema *schema, const void *value) {
        _cleanup_(buf_done) Buf json = xbuf_make();

        must(schema_append(schema, value, &json));
        (void)puts(json.data);
}

void table_print_rows(Table *table, const Options *options, TableRows rows) {
        _cleanup_(buf_done) Buf json = xbuf_make();

        for (size_t i = 0; i < rows.n_items; i++) {
                const void *row = (const char *)rows.items + i * rows.item_bytes;

                if (options->is_json) {
                        xbuf_append_string(&json, i > 0 ? "," : "");
                        must(schema_append(rows.schema, row, &json));
                } else {
                        table_add_row(table, row, options);
                }
        }
        if (options->is_json)
                (void)printf("[%s]\n", json.data ?: "");
        else
                table_print(table, !options->no_legend, stdout);
}

void table_print_fixed(const Column *columns, size_t n_columns, TableRows rows, bool with_header) {
        _cleanup_(table_done) Table table = { 0 };

        for (size_t i = 0; i < n_columns; i++)
                *XARRAY_APPEND(table.columns, table.n_columns) = &columns[i];
        table_print_rows(&table, &(Options){ .no_legend = !with_header }, rows);
}
