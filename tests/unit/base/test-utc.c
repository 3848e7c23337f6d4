/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/macro.h"
#include "lib/base/utc.h"
#include "tests/unit/fault.h"

START_TEST(test_every_day_until_2038) {
        for (int64_t at_s = 0; at_s <= INT32_MAX; at_s += 24 * 60 * 60 - 7) {
                struct tm date;

                ck_assert_ptr_nonnull(gmtime_r(&(time_t){ (time_t)at_s }, &date));
                ck_assert_int_eq(utc_seconds(&date), at_s);
        }
}
END_TEST

/* 2100 is no leap year. */
START_TEST(test_later_days) {
        ck_assert_int_eq(utc_seconds(&(struct tm){ .tm_year = 200, .tm_mon = 1, .tm_mday = 28 }),
                         4107456000);
        ck_assert_int_eq(utc_seconds(&(struct tm){ .tm_year = 200, .tm_mon = 2, .tm_mday = 1 }),
                         4107542400);
        ck_assert_int_eq(utc_seconds(&(struct tm){ .tm_year = 8099, .tm_mon = 11, .tm_mday = 31 }),
                         253402214400);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_every_day_until_2038, test_later_days };

        return tests_run("base utc", tests, ELEMENTSOF(tests));
}
