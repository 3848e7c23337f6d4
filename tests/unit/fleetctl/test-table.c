/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/print/table.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* A row is an array of two texts. */
static void append_context(Cell *cell, const void *) {
        cell_append(cell, cell->context);
}

static const Column columns[] = {
        { "machine", cell_of_text },
        { "ip", cell_of_text, sizeof(const char *) },
        { "metadata", append_context },
};

static char *render(const char *fields, const char *const (*rows)[2], size_t n_rows,
                    bool with_header) {
        _cleanup_(table_done) Table table = { 0 };
        char *text = NULL;
        size_t n_bytes;
        FILE *out;

        ck_assert_int_eq(table_init(&table, columns, ELEMENTSOF(columns), fields, NULL), 0);
        for (size_t i = 0; i < n_rows; i++)
                table_add_row(&table, rows[i], "k=v");

        out = open_memstream(&text, &n_bytes);
        ck_assert_ptr_nonnull(out);
        table_print(&table, with_header, out);
        ck_assert_int_eq(fclose(out), 0);
        return text;
}

/* The example of section 2.4 of tests/compatibility.md: cells are padded with tabs to the next stop,
 * except the last. */
START_TEST(test_contract_example) {
        static const char *const rows[][2] = { { "106e6da3...", "10.77.0.12" } };
        _cleanup_(freep) char *text = render("machine,ip,metadata", rows, 1, true);

        ck_assert_str_eq(text, "MACHINE\t\tIP\t\tMETADATA\n106e6da3...\t10.77.0.12\tk=v\n");
}
END_TEST

/* A cell of 7 characters fits one tab stop, one of 8 needs the next. The header counts only if it
 * is shown. */
START_TEST(test_width_at_the_stop) {
        static const char *const seven[][2] = { { "1234567", "x" } };
        static const char *const eight[][2] = { { "12345678", "x" }, { "1", "y" } };
        static const char *const one[][2] = { { "x", "1" } };
        _cleanup_(freep) char *a = render("machine,ip", seven, 1, true);
        _cleanup_(freep) char *b = render("machine,ip", eight, 2, true);
        _cleanup_(freep) char *c = render("metadata,ip", one, 1, true);
        _cleanup_(freep) char *d = render("metadata,ip", one, 1, false);

        ck_assert_str_eq(a, "MACHINE\tIP\n1234567\tx\n");
        ck_assert_str_eq(b, "MACHINE\t\tIP\n12345678\tx\n1\t\ty\n");
        ck_assert_str_eq(c, "METADATA\tIP\nk=v\t\t1\n");
        ck_assert_str_eq(d, "k=v\t1\n");
}
END_TEST

/* Width counts characters, not bytes; an empty cell shows "-"; control characters cannot break a
 * line. */
START_TEST(test_cell_texts) {
        static const char *const rows[][2] = { { "\xc3\xa4\xc3\xb6\xc3\xbc\xc3\x9f"
                                                 "567",
                                                 "" },
                                               { "a\tb\n\033c", "x" } };
        _cleanup_(freep) char *text = render("machine,ip", rows, 2, false);

        ck_assert_str_eq(text, "\xc3\xa4\xc3\xb6\xc3\xbc\xc3\x9f"
                               "567\t-\na b  c\tx\n");
}
END_TEST

/* A table without rows has just the header. Columns come in the order requested, even twice. */
START_TEST(test_empty_and_order) {
        _cleanup_(freep) char *text = render("ip,machine,ip", NULL, 0, true);

        ck_assert_str_eq(text, "IP\tMACHINE\tIP\n");
}
END_TEST

/* Unknown fields, and an empty list of fields, yield the messages of fleet 1.0. */
START_TEST(test_bad_fields) {
        static const struct {
                const char *fields, *message;
        } cases[] = {
                { "", "Must define output format" },
                { "ip,bogus", "Invalid key in output format: \"bogus\"\nThe fields are: machine, "
                              "ip, metadata" },
                { "ip,",
                  "Invalid key in output format: \"\"\nThe fields are: machine, ip, metadata" },
                { "IP",
                  "Invalid key in output format: \"IP\"\nThe fields are: machine, ip, metadata" },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(table_done) Table table = { 0 };
                Diag diag = { 0 };

                ck_assert_int_eq(
                        table_init(&table, columns, ELEMENTSOF(columns), cases[i].fields, &diag),
                        -EINVAL);
                ck_assert_str_eq(diag.message, cases[i].message);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_contract_example, test_width_at_the_stop, test_cell_texts,
                test_empty_and_order,  test_bad_fields,
        };

        return tests_run("table", tests, ELEMENTSOF(tests));
}
