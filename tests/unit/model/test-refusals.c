/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/machine.h"

#include <errno.h>
#include <stdio.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* A refusal is about one request, and a later one of the same unit takes its place. */
START_TEST(test_one_per_unit) {
        Refusals refusals = { 0 }, copy;

        ck_assert_int_eq(refusals_set(&refusals, "a.service", 3, "x"), 0);
        ck_assert_int_eq(refusals_set(&refusals, "b.service", 4, "y"), 0);
        ck_assert_int_eq(refusals_set(&refusals, "a.service", 5, "z"), 0);
        ck_assert_int_eq(refusals_copy(&refusals, &copy), 0);
        refusals_done(&refusals);
        ck_assert_uint_eq(copy.n_entries, 2);
        ck_assert_ptr_null(refusals_get(&copy, "a.service", 3));
        ck_assert_str_eq(refusals_get(&copy, "a.service", 5), "z");
        ck_assert_str_eq(refusals_get(&copy, "b.service", 4), "y");
        ck_assert_ptr_null(refusals_get(&copy, "c.service", 4));
        refusals_done(&copy);
}
END_TEST

/* A full list takes no further unit, and keeps those that it has. */
START_TEST(test_full_of_refusals) {
        Refusals refusals = { 0 };
        char name[32];

        for (int i = 0; i <= REFUSALS_MAX; i++) {
                (void)snprintf(name, sizeof(name), "u%d.service", i);
                ck_assert_int_eq(refusals_set(&refusals, name, 1, "x"),
                                 i < REFUSALS_MAX ? 0 : -ENOSPC);
        }
        ck_assert_int_eq(refusals_set(&refusals, "u0.service", 2, "x"), 0);
        ck_assert_uint_eq(refusals.n_entries, REFUSALS_MAX);
        refusals_done(&refusals);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_one_per_unit, test_full_of_refusals };

        return tests_run("model refusals", tests, ELEMENTSOF(tests));
}
