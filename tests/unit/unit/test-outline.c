/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/outline.h"

#include <errno.h>

#include "lib/unit/options/requirements.h"
#include "tests/unit/fault.h"

static Buf text_of(const char *string) {
        Buf text = buf_make(1000);

        ck_assert_int_eq(buf_append_string(&text, string), 0);
        return text;
}

/* The hash of a unit depends on this. The texts are all sequences of four pieces. */
START_TEST(test_normal_text_is_that_of_the_parsed_file) {
        static const char *const pieces[] = { "[X-Fleet]\n", "[A]\n", "[]\n",    "Global=y\n",
                                              "=\n",         "=",     " b = 1 ", "c=\\ \n",
                                              "\\\n",        "#d=\n" };
        const size_t n = ELEMENTSOF(pieces);

        for (size_t number = 0; number < n * n * n * n; number++) {
                _cleanup_(buf_done) Buf text = text_of("[A]\n"), expected = text_of("");
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                int r = 0;

                for (size_t i = 0, rest = number; r == 0 && i < 4; i++, rest /= n)
                        r = buf_append_string(&text, pieces[rest % n]);
                r = r ?: unit_file_parse(text.data, text.n_bytes, &file, NULL);
                r = r ?: requirements_spell_out(file);
                r = r ?: unit_file_print(file, &expected);
                ck_assert_int_eq(unit_text_normalize(&text), r);
                if (r == 0)
                        ck_assert_str_eq(text.data ?: "", expected.data);
        }
}
END_TEST

START_TEST(test_outline_lacks_only_short_options) {
        static const char text[] =
                "[A]\n=\nab=\nPod=\nignored\na=b\na=bc\n[X-Fleet]\na=\nGlobal=y\n";
        _cleanup_(unit_outline_done) UnitOutline outline = { 0 };
        _cleanup_(buf_done) Buf out = buf_make(1000);

        ck_assert_int_eq(unit_outline_parse(text, strlen(text), &outline, NULL), 0);
        ck_assert_int_eq(unit_file_print(&outline.file, &out), 0);
        ck_assert_str_eq(out.data, "[A]\n=\nPod=\na=bc\n\n[X-Fleet]\na=\nGlobal=true\n");
        ck_assert_uint_eq(outline.file.options[2].line, 7);
        ck_assert_uint_eq(outline.file.ignored_line, 5);
}
END_TEST

static int run_normalize(void *context) {
        _cleanup_(buf_done) Buf text = buf_make(1000);

        return buf_append_string(&text, context) ?: unit_text_normalize(&text);
}

START_TEST(test_normalizing_survives_oom) {
        char text[] = "[A]\na=1\n[B]\nb=2\n[A]\nc=3\nd=4\n";

        ck_assert_uint_gt(fault_sweep(run_normalize, text), 5);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_normal_text_is_that_of_the_parsed_file,
                                       test_outline_lacks_only_short_options,
                                       test_normalizing_survives_oom };

        return tests_run("outline", tests, ELEMENTSOF(tests));
}
