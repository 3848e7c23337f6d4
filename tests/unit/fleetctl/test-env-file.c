/* SPDX-License-Identifier: Apache-2.0 */

#include <check.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/env-file.h"
#include "lib/base/collections/foreach.h"
#include "tests/unit/fault.h"

/* `expected` has "LINE NAME<VALUE>REFERENCE;" for each entry, or is the error. */
static void check_file(const char *text, const char *expected) {
        _cleanup_(env_file_done) EnvFile file = { 0 };
        _cleanup_(buf_done) Buf got = xbuf_make();
        Diag diag;

        if (env_file_parse("f", text, strlen(text), &file, &diag) < 0) {
                ck_assert_str_eq(diag.message, expected);
                return;
        }
        FOREACH_IN_ARRAY (EnvEntry, entry, file.entries, file.n_entries) {
                _cleanup_(freep) char *reference = env_entry_find_reference(entry);

                xbuf_printf(&got, "%u %s<%s>%s;", entry->line, entry->name, entry->value ?: "bare",
                            reference ?: "");
        }
        ck_assert_str_eq(got.data ?: "", expected);
}

START_TEST(test_env_entries) {
        check_file("", "");
        check_file("\xef\xbb\xbf# a\r\n\r\n  export\tA = 1 # b\r\nb.c: x#y=z",
                   "3 A<1>;4 b.c<x#y=z>;");
        check_file("A\r\nB # c=d\nC=\nD= # e\nE", "1 A<bare>;2 B<bare>;3 C<>;4 D<>;5 E<bare>;");
        check_file("A=\"1\nB=2\n# 3\" # c\nC='\n'\nD=4", "1 A<1\nB=2\n# 3>;4 C<\n>;6 D<4>;");
        check_file("A='it\\'s'\nB=\"\\\"b\\\"\"\nC=it's", "1 A<it's>;2 B<\"b\">;3 C<it's>;");
        check_file("A=\"\\t\\\\\\d\"\nB='\\t\\\\'\nC=\\t", "1 A<\t\\\\d>;2 B<\\t\\\\>;3 C<\\t>;");
}
END_TEST

START_TEST(test_env_references) {
        check_file("A=${B:-c}\nD=\"x$e\"", "1 A<${B:-c}>${B};2 D<x$e>$e;");
        check_file("A='$B'\nC=\"\\${D}\"\nE=$$F $1 $", "1 A<$B>;2 C<${D}>;3 E<$$F $1 $>;");
}
END_TEST

START_TEST(test_env_faults) {
        _cleanup_(env_file_done) EnvFile file = { 0 };

        check_file("\nA=\"1\nB=2\\", "f:2: the value of A has no closing quote");
        check_file("A='1'2", "f:1: there is text after the closing quote");
        check_file("A=1\ntwo words", "f:2: write NAME=VALUE");
        ck_assert_int_eq(env_file_parse("f", "A\0=\0", 4, &file, NULL), -EINVAL);
}
END_TEST

START_TEST(test_a_declaration_keeps_its_backslashes) {
        _cleanup_(env_entry_done) EnvEntry entry = { 0 };

        ck_assert_int_eq(env_entry_parse_line("A=\"C:\\temp\"", &entry, NULL), 0);
        ck_assert_str_eq(entry.value, "C:\\temp");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_env_entries, test_env_references, test_env_faults,
                                       test_a_declaration_keeps_its_backslashes };

        return tests_run("fleetctl env-file", tests, ELEMENTSOF(tests));
}
