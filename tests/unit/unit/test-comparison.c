/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "lib/unit/options/requirements.h"
#include "tests/unit/fault.h"

START_TEST(test_texts_that_are_no_comparison) {
        static const char *const texts[] = { "",    "a",    "=b",   "a=",     "!=b", " >=1",
                                             "a>=", "a<= ", "a==b", "a!=b=c", "a>1" };
        MetadataComparison comparison;

        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                ck_assert_msg(comparison_parse(texts[i], &comparison) == -EINVAL, "%s", texts[i]);
}
END_TEST

START_TEST(test_values_that_are_compared) {
        static const struct {
                const char *text, *value;
                bool holds;
        } rows[] = {
                { "a=b", "b", true },         { "a=b", NULL, false },
                { "a= b", "b", false },       { "a!=b", NULL, true },
                { "a\t!= b", "b", false },    { "a>=-2", "-1", true },
                { "a>=9", "010", true },      { "a<=5", "", false },
                { "a<=5", NULL, false },      { "a>=5", "5.4.2", true },
                { "a>=5", "4.9.3", false },   { "a<=5", "5.0.0", true },
                { "a<=5", "5.0.1", false },   { "a>=5.4", "5.10", true },
                { "a>=5.4", "5", false },     { "a>=5.4.2", "6.0", true },
                { "a>=5", "6.", false },      { "a>=5", "6..1", false },
                { "a>=5", "6.1-rc1", false }, { "a>=-1", "-1.5", false },
                { "a>=+5", " 5", true },      { "a>=5", "99999999999999999999", false },
                { "a>=x", "1", false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                MetadataComparison comparison;

                ck_assert_int_eq(comparison_parse(rows[i].text, &comparison), 0);
                ck_assert_str_eq(comparison.key, "a");
                ck_assert_msg(comparison_holds(&comparison, rows[i].value) == rows[i].holds,
                              "row %zu", i);
                comparison_done(&comparison);
        }
}
END_TEST

START_TEST(test_preferences_that_are_refused) {
        static const struct {
                const char *key, *value, *message;
        } rows[] = {
                { "MachineMetadata", "memory>=8G",
                  "MachineMetadata=: only integers and versions can be compared, as in "
                  "memory>=8192 or podman>=5.4" },
                { "MachineMetadata", "podman>=5.4", "" },
                { "MachineMetadata", "cores<=%i", "" },
                { "MachineMetadata", "arch!=arm64", "" },
                { "Spread", "a b c", "" },
                { "Spread", "a b c d", "Spread has more than the maximum of 3 keys" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(requirements_freep) Requirements *requirements = NULL;
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                Diag diag = { 0 };

                ck_assert_int_eq(unit_file_new(&file), 0);
                ck_assert_int_eq(unit_file_add(file, "X-Fleet", rows[i].key, rows[i].value), 0);
                ck_assert_int_eq(requirements_new(&requirements, file, NULL), 0);
                ck_assert_int_eq(requirements_check(requirements, file, &diag),
                                 *rows[i].message ? -EINVAL : 0);
                ck_assert_str_eq(diag.message, rows[i].message);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_texts_that_are_no_comparison,
                                       test_values_that_are_compared,
                                       test_preferences_that_are_refused };

        return tests_run("comparison", tests, ELEMENTSOF(tests));
}
