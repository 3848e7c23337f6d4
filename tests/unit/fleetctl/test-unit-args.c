/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/units/args.h"

#include <errno.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Each word yields a name and a file; a unit named twice counts once. */
START_TEST(test_names_and_paths) {
        static const char *const words[] = { "foo", "dir/bar", "../x/baz@1.service", "foo.service",
                                             "/abs/t.target" };
        _cleanup_(strlist_done) StrList list = { 0 }, names = { 0 }, paths = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(words); i++)
                ck_assert_int_eq(strlist_add(&list, words[i]), 0);
        ck_assert_int_eq(unit_args_read(&list, &names, &paths, NULL), 0);

        ck_assert_uint_eq(names.n_items, 4);
        ck_assert_uint_eq(paths.n_items, 4);
        ck_assert_str_eq(names.items[0], "foo.service");
        ck_assert_str_eq(paths.items[0], "foo.service");
        ck_assert_str_eq(names.items[1], "bar.service");
        ck_assert_str_eq(paths.items[1], "dir/bar.service");
        ck_assert_str_eq(names.items[2], "baz@1.service");
        ck_assert_str_eq(paths.items[2], "../x/baz@1.service");
        ck_assert_str_eq(names.items[3], "t.target");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_names_and_paths };

        return tests_run("unit-args", tests, ELEMENTSOF(tests));
}
