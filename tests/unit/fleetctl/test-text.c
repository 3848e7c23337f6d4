/* SPDX-License-Identifier: Apache-2.0 */

/* Text from others stays text, and fits its column. */

#include <locale.h>

#include "fleetctl/print/text.h"
#include "tests/unit/fault.h"

START_TEST(test_text_cannot_steer_a_terminal) {
        /* NOLINTNEXTLINE(misc-misleading-bidirectional): it is the subject of the test */
        static const char text[] = "\033[2J\xc2\x9b ä\xff\t\n\0\x7f\xe2\x80\xae<b>";
        _cleanup_(buf_done) Buf out = buf_make(1024);

        text_append(&out, text, sizeof(text) - 1, "\t");
        ck_assert_str_eq(out.data, "\\x1b[2J\\xc2\\x9b ä\\xff\t\\x0a\\x00\\x7f\\xe2\\x80\\xae<b>");

        buf_clear(&out);
        text_append_flat(&out, text);
        ck_assert_str_eq(out.data, " [2J\\xc2\\x9b ä\\xff  ");
}
END_TEST

START_TEST(test_cells_have_their_width) {
        static const struct {
                const char *locale, *text, *cell;
        } rows[] = {
                { "C.UTF-8", "", "    " },       { "C.UTF-8", "äbcd", "äbcd" },
                { "C.UTF-8", "abcde", "abc~" },  { "C.UTF-8", "日本", "日本" },
                { "C.UTF-8", "日本語", "日~ " }, { "C.UTF-8", "\033", "\\x1b" },
                { "C", "äb", "?b  " },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf out = buf_make(1024);

                ck_assert_ptr_nonnull(setlocale(LC_CTYPE, rows[i].locale));
                text_append_cell(&out, rows[i].text, 4);
                ck_assert_str_eq(out.data, rows[i].cell);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_text_cannot_steer_a_terminal,
                                       test_cells_have_their_width };

        return tests_run("fleetctl text", tests, ELEMENTSOF(tests));
}
