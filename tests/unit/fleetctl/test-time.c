/* SPDX-License-Identifier: Apache-2.0 */

/* The times that --since and --until take. */

#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "fleetctl/options/flags.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Monday, 2026-03-30 08:00 in Central Europe, the day after the clocks went forward. */
#define NOW_MS  INT64_C(1774850400000)
#define HOUR_MS INT64_C(3600000)

START_TEST(test_times_of_journalctl) {
        static const struct {
                const char *text;
                int64_t ago_ms;
        } rows[] = {
                { "now", 0 },
                { "-2h", 2 * HOUR_MS },
                { "-1h 30min", 3 * HOUR_MS / 2 },
                { "2 hours ago", 2 * HOUR_MS },
                { "+1h", -HOUR_MS },
                { "1h left", -HOUR_MS },
                { "03:30", 9 * HOUR_MS / 2 },
                { "7:59:58.25", 1750 },
                { "05:00 UTC", HOUR_MS },
                { "today", 8 * HOUR_MS },
                { "yesterday", 31 * HOUR_MS },
                { "yesterday 22:00", 10 * HOUR_MS },
                { "tomorrow", -16 * HOUR_MS },
                { "2026-03-30", 8 * HOUR_MS },
                { "26-03-30 07:00", HOUR_MS },
                { "Mon 2026-03-30 07:00:00", HOUR_MS },
                { "2026-03-30T05:00:00Z", HOUR_MS },
                { "2026-03-30T01:00:00-04:00", HOUR_MS },
                { "Mar 30 07:00:00", HOUR_MS },
                { "Dec 31 07:00", HOUR_MS * 89 * 24 },
                { "@1774850399", 1000 },
                { "-100y", NOW_MS - 1 },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                uint64_t at_ms = 0;

                ck_assert_msg(time_parse(rows[i].text, NOW_MS, &at_ms) == 0 &&
                                      NOW_MS - (int64_t)at_ms == rows[i].ago_ms,
                              "%s: %lld", rows[i].text, (long long)(NOW_MS - (int64_t)at_ms));
        }
}
END_TEST

START_TEST(test_other_words_are_no_times) {
        static const char *const texts[] = { "",       "-",          "2h",           " ago",
                                             "25:00",  "2026-02-30", "-infinity",    "todayx",
                                             "03:12x", "yesterday ", "-2 fortnights" };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                ck_assert_msg(time_parse(texts[i], NOW_MS, &(uint64_t){ 0 }) == -EINVAL, "%s",
                              texts[i]);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_times_of_journalctl, test_other_words_are_no_times };

        if (setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1) < 0)
                return EXIT_FAILURE;
        tzset();
        tests_ignore_leaks(); /* libc keeps the zone */
        return tests_run("fleetctl time", tests, ELEMENTSOF(tests));
}
