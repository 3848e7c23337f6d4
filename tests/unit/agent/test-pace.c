/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/core/pace.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Rate limits: a burst after a pause, then one event per interval. A late event is not followed by
 * two at once. */

enum { INTERVAL = 100, BURST = 4 };

/* Returns how many events happen from `from_us` to `to_us` if one is tried every microsecond. */
static unsigned count(Pace *pace, uint64_t from_us, uint64_t to_us) {
        unsigned n = 0;

        for (uint64_t now_us = from_us; now_us <= to_us; now_us++)
                while (pace->due_us <= now_us) {
                        pace_take(pace, now_us, INTERVAL, BURST);
                        n++;
                }
        return n;
}

START_TEST(test_burst_then_one_per_interval) {
        Pace pace = { 0 };

        ck_assert_uint_eq(count(&pace, 10000, 10000), BURST + 1);
        ck_assert_uint_eq(pace.due_us, 10000 + INTERVAL);
        ck_assert_uint_eq(count(&pace, 10001, 10000 + INTERVAL - 1), 0);
        ck_assert_uint_eq(count(&pace, 10000 + INTERVAL, 10000 + 10 * INTERVAL), 10);
}
END_TEST

/* A pause restores as much as it lasted, and at most a burst. */
START_TEST(test_rest) {
        Pace pace = { 0 };

        (void)count(&pace, 10000, 10000);
        ck_assert_uint_eq(count(&pace, 10000 + 3 * INTERVAL, 10000 + 3 * INTERVAL), 3);
        ck_assert_uint_eq(count(&pace, 10000 + 100 * INTERVAL, 10000 + 100 * INTERVAL), BURST + 1);
}
END_TEST

/* Urgent events are recorded before they are due. They must not add up to a long silence. */
START_TEST(test_early_events_are_no_debt) {
        Pace pace = { 0 };

        (void)count(&pace, 10000, 10000);
        for (uint64_t now_us = 10001; now_us <= 10005; now_us++)
                pace_take(&pace, now_us, INTERVAL, BURST);
        ck_assert_uint_eq(pace.due_us, 10005 + INTERVAL);
}
END_TEST

/* Times do not underflow when the clock starts at zero. */
START_TEST(test_early_clock) {
        Pace pace = { 0 };

        ck_assert_uint_eq(count(&pace, 1, 1), 1);
        ck_assert_uint_eq(pace.due_us, INTERVAL);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_burst_then_one_per_interval, test_rest,
                                       test_early_events_are_no_debt, test_early_clock };

        return tests_run("pace", tests, ELEMENTSOF(tests));
}
