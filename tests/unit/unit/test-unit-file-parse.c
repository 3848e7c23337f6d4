/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>

#include "lib/unit/unit-file.h"
#include "tests/unit/fault.h"

/* A text, and its canonical form. */
typedef struct ParseRow {
        const char *text;
        const char *canonical;
} ParseRow;

static const ParseRow parse_rows[] = {
        { "", "" },
        { "[Unit]\n", "" },
        { "[Unit]\nA=b\n", "[Unit]\nA=b\n" },
        { "[Unit]\nA=b", "[Unit]\nA=b\n" },
        { "\xef\xbb\xbf[Unit]\nA=b\n", "[Unit]\nA=b\n" },

        /* White space around names and values is dropped; inside them it stays. */
        { "  [Unit]  \n  A b  =  c  d  \n", "[Unit]\nA b=c  d\n" },
        { "[Unit]\n\n\n\tA=\tb\t\n", "[Unit]\nA=b\n" },
        { "[Unit]\nA=\vb\f\n", "[Unit]\nA=\vb\f\n" },
        { "[ Unit ]\nA=b\n", "[ Unit ]\nA=b\n" },
        { "[a] [b]\nA=b\n", "[a] [b]\nA=b\n" },
        { "[]\n=\n", "[]\n=\n" },
        { "[Unit]\nA=\nA=   \n", "[Unit]\nA=\nA=\n" },
        { "[Unit]\nA=b=c\n", "[Unit]\nA=b=c\n" },
        { "[Unit]\nA=[b]\n", "[Unit]\nA=[b]\n" },
        { "[Unit]\nA=b # no comment\n", "[Unit]\nA=b # no comment\n" },

        /* A comment ends with its line, whatever is in it. */
        { "[Unit]\n#A=b\n ;B=c\nC=d\n", "[Unit]\nC=d\n" },
        { "[Unit]\n# a \\\nB=c\nC=d\n", "[Unit]\nB=c\nC=d\n" },
        { "# a \\\n[Unit]\n# a \\ \nB=c\n", "[Unit]\nB=c\n" },
        { "[Unit]\n# a \\", "" },
        { "# [1]\n[Unit]\n# caf\xe9 \xff\nA=b\n", "[Unit]\nA=b\n" },

        /* Continued values keep backslash and newline; an empty line ends them with one newline. */
        { "[S]\nA=b \\\n  c \\\n  d  \nE=f\n", "[S]\nA=b \\\n  c \\\n  d\nE=f\n" },
        { "[S]\nA=x\\\n\nB=y\n", "[S]\nA=x\\\n\nB=y\n" },
        { "[S]\nA=x\\\n   \t\nB=y\n", "[S]\nA=x\\\n\nB=y\n" },
        { "[S]\nA=x\\\n\\\n\nB=y\n", "[S]\nA=x\\\n\\\n\nB=y\n" },
        { "[S]\nA=x\\\n[T]\n", "[S]\nA=x\\\n[T]\n" },
        { "[S]\nA=\\\nB=y\n", "[S]\nA=\\\nB=y\n" },

        /* Comments between their lines are left out. */
        { "[S]\nA=x \\\n  # c\n  y\nB=z\n", "[S]\nA=x \\\n  y\nB=z\n" },
        { "[S]\nA=x \\\n# c \\\n;\n  y \\\n#\n  z\n", "[S]\nA=x \\\n  y \\\n  z\n" },
        { "[S]\nA=x\\\n#c\n", "[S]\nA=x\\\n\n" },
        { "[S]\nA=x\\\n#c\n\nB=y\n", "[S]\nA=x\\\n\nB=y\n" },
        { "[S]\nA=x\\\n y # no comment\n", "[S]\nA=x\\\n y # no comment\n" },

        /* Names and headers can be continued, too. */
        { "[S]\nA \\\n = \\\n b\n", "[S]\nA=\\\n b\n" },
        { "\\\n[S] \\\n\nA=b\n\\\n\\\nC=d\n", "[S]\nA=b\nC=d\n" },

        /* A backslash at the end of the file continues the value with nothing. */
        { "[S]\nA=x\\", "[S]\nA=x\\\n\n" },
        { "[S]\nA=x\\\n", "[S]\nA=x\\\n\n" },

        /* A backslash before blanks, or behind another one, continues nothing, and neither does its
         * printed form. */
        { "[S]\nA=x\\  \nB=y\n", "[S]\nA=x\\ \nB=y\n" },
        { "[S]\nA=x\\\n y\\\t\nB=y\n", "[S]\nA=x\\\n y\\ \nB=y\n" },
        { "[S]\nA=x\\\\\nB=y\n", "[S]\nA=x\\\\ \nB=y\n" },
        { "[S]\nA=x\\\\\\\ny\n", "[S]\nA=x\\\\\\\ny\n" },

        /* CR LF is a newline, and so are LF CR and CR. */
        { "[S]\r\nA=b\r\nC=d \\\r\n  e\r\nF=x\\\r\n\r\n", "[S]\nA=b\nC=d \\\n  e\nF=x\\\n\n" },
        { "[S]\rA=b\rC=d \\\r  e\r\rF=x", "[S]\nA=b\nC=d \\\n  e\nF=x\n" },
        { "[S]\n\rA=b \\\n\r c\n\rD=e", "[S]\nA=b \\\n c\nD=e\n" },

        /* Sections are merged in order of first appearance; options keep their order. */
        { "[S]\nB=1\n[U]\nA=2\n[S]\nA=3\nB=4\n", "[S]\nB=1\nA=3\nB=4\n\n[U]\nA=2\n" },
        { "[B]\nx=1\n[A]\nx=2\n[B]\nx=3\n[A]\nx=4\n", "[B]\nx=1\nx=3\n\n[A]\nx=2\nx=4\n" },
        { "[s]\nA=1\n[S]\na=2\n", "[s]\nA=1\n\n[S]\na=2\n" },

        { "[S]\nA=caf\xc3\xa9 \xe2\x82\xac\n", "[S]\nA=caf\xc3\xa9 \xe2\x82\xac\n" },
};

static char *print_file(const UnitFile *file) {
        _cleanup_(buf_done) Buf out = buf_make(4 * UNIT_FILE_MAX_BYTES);

        ck_assert_int_eq(unit_file_print(file, &out), 0);
        return buf_take_string(&out);
}

/* Every construct has the right canonical form, and that form parses to itself. */
START_TEST(test_unit_file_parses) {
        for (size_t i = 0; i < ELEMENTSOF(parse_rows); i++) {
                const ParseRow *row = &parse_rows[i];
                _cleanup_(unit_file_freep) UnitFile *file = NULL, *again = NULL;
                _cleanup_(freep) char *printed = NULL, *printed_again = NULL;

                ck_assert_int_eq(unit_file_parse(row->text, strlen(row->text), &file, NULL), 0);
                printed = print_file(file);
                ck_assert_str_eq(printed, row->canonical);

                ck_assert_int_eq(unit_file_parse(printed, strlen(printed), &again, NULL), 0);
                printed_again = print_file(again);
                ck_assert_str_eq(printed_again, printed);
                ck_assert(unit_file_equals(file, again));
        }
}
END_TEST

/* Options keep the order of the file, with their sections. */
START_TEST(test_options_in_file_order) {
        static const char text[] = "[S]\nB=1\n[U]\nA=2\n[S]\nC=3\n";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_uint_eq(file->n_options, 3);
        ck_assert_str_eq(file->options[1].section, "U");
        ck_assert_str_eq(file->options[2].section, "S");
        ck_assert_str_eq(file->options[2].name, "C");
        ck_assert_str_eq(file->options[2].value, "3");
}
END_TEST

/* A text that is no unit file, and the error message. */
typedef struct ErrorRow {
        const char *text;
        const char *message;
} ErrorRow;

static const ErrorRow error_rows[] = {
        { "[Unit]\nA=b\n[Service\nC=d\n", "line 3: unable to find end of section" },
        { "[Unit", "line 1: unable to find end of section" },
        { "[Unit] ab\nA=b\n", "line 1: found garbage after section name" },
        { "[Unit]\nA=b\n[S] # y\n", "line 3: found garbage after section name" },
        { "[S]\nA=b \\\n c\n# d \\\n\n[T\n", "line 6: unable to find end of section" },
        { "\r\n\r\n\n\n[T\n", "line 5: unable to find end of section" },
        { "[X-Fleet]\nExclusive\n", "line 2: an option needs a \"=\"" },
        { "[X-Fleet]\n# a\nGlobal \\\n# b\n true", "line 3: an option needs a \"=\"" },
        { "\n\xff", "line 2: text is not valid UTF-8" },
        { "[S]\nA=\xc3\x28\n", "line 2: text is not valid UTF-8" },
        { "[S]\nA=\xed\xa0\x80\n", "line 2: text is not valid UTF-8" },
        { "[S]\nA=\xc3\n\xa9=b\n", "line 2: text is not valid UTF-8" },
};

/* Errors name the line and the fault, and no file is returned. */
START_TEST(test_unit_file_parse_errors) {
        for (size_t i = 0; i < ELEMENTSOF(error_rows); i++) {
                const ErrorRow *row = &error_rows[i];
                size_t n_bytes = strlen(row->text);
                UnitFile *file = NULL;
                Diag diag = { 0 };

                ck_assert_int_eq(unit_file_parse(row->text, n_bytes, &file, &diag), -EBADMSG);
                ck_assert_str_eq(diag.message, row->message);
                ck_assert_int_eq(unit_file_parse(row->text, n_bytes, &file, NULL), -EBADMSG);
                ck_assert_ptr_null(file);
        }
}
END_TEST

/* Options know their line, and so does the first line that systemd ignores. */
START_TEST(test_lines) {
        static const struct {
                const char *text;
                unsigned option, ignored;
        } rows[] = {
                { "[S]\nA=b\n", 2, 0 },
                { "# c\n\n[S]\r\n# c \\\r\n\\\r\n A \\\r\n =b\r\n", 5, 0 },
                { "\xef\xbb\xbf# c\r\n[S]\r\nA=b\r\n", 3, 0 },
                { "junk\nA=b\n[S]\nA=b\n", 4, 1 },
                { "\n junk [S]\n[S]\nA=b\n", 4, 2 },
                { "[S]\nA=b\nnonsense\nmore\n", 2, 3 },
                { "[S]\nA=b\nnonsense", 2, 3 },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = NULL;

                ck_assert_int_eq(unit_file_parse(rows[i].text, strlen(rows[i].text), &file, NULL),
                                 0);
                ck_assert_uint_eq(file->n_options, 1);
                ck_assert_uint_eq(file->options[0].line, rows[i].option);
                ck_assert_uint_eq(file->ignored_line, rows[i].ignored);
        }
}
END_TEST

/* A NUL ends a line, in a comment, too; behind a newline it belongs to that. */
START_TEST(test_nul) {
        static const char text[] = "[S]\0# a\0A=b\0C=d \\\n\0 e\r\n\0\0F=g";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *printed = NULL;

        ck_assert_int_eq(unit_file_parse(text, sizeof(text) - 1, &file, NULL), 0);
        printed = print_file(file);
        ck_assert_str_eq(printed, "[S]\nA=b\nC=d \\\n e\nF=g\n");
        ck_assert_uint_eq(file->options[2].line, 7);
}
END_TEST

/* A line may be as long as the file, and the file as long as its limit; one byte more is a separate
 * error. */
START_TEST(test_size_limit) {
        _cleanup_(freep) char *text = malloc(UNIT_FILE_MAX_BYTES + 1);
        UnitFile *file = NULL;
        Diag diag = { 0 };

        memset(text, 'x', UNIT_FILE_MAX_BYTES + 1);
        memcpy(text, "[S]\nA=", 6);
        ck_assert_int_eq(unit_file_parse(text, UNIT_FILE_MAX_BYTES, &file, &diag), 0);
        ck_assert_uint_eq(strlen(file->options[0].value), UNIT_FILE_MAX_BYTES - 6);
        file = unit_file_free(file);

        ck_assert_int_eq(unit_file_parse(text, UNIT_FILE_MAX_BYTES + 1, &file, &diag), -EFBIG);
        ck_assert_ptr_null(file);
        ck_assert_ptr_nonnull(strstr(diag.message, "1048577"));
}
END_TEST

/* An empty text gives a file without options. */
START_TEST(test_unit_file_parse_nothing) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(NULL, 0, &file, NULL), 0);
        ck_assert_uint_eq(file->n_options, 0);
}
END_TEST

static int run_parse(void *) {
        static const char text[] = "# c\n[Unit]\nA=b\n[S]\nC=d \\\n e\nF=x\\\n\nG=y\\ \n[T]\nH=\n";
        UnitFile *file = NULL;
        int r;

        r = unit_file_parse(text, strlen(text), &file, NULL);
        fault_assert((r == 0) == (file != NULL));
        unit_file_free(file);
        return r;
}

/* Without memory there is an error, no file, and nothing left behind. */
START_TEST(test_unit_file_parse_survives_oom) {
        ck_assert_uint_gt(fault_sweep(run_parse, NULL), 20);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_unit_file_parses,
                                       test_options_in_file_order,
                                       test_unit_file_parse_errors,
                                       test_lines,
                                       test_nul,
                                       test_size_limit,
                                       test_unit_file_parse_nothing,
                                       test_unit_file_parse_survives_oom };

        return tests_run("unit-file-parse", tests, ELEMENTSOF(tests));
}
