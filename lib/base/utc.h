/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include <stdint.h>
#include <time.h>

/* timegm(3) for a normalized date from the year 1 on. It also works beyond 2038 where time_t has 32
 * bits: an authority's certificate lasts a hundred years. */
static inline int64_t utc_seconds(const struct tm *date) {
        /* Count years from March, so that a leap day is the last day of its year. */
        const int64_t year = (int64_t)date->tm_year + 1900 - (date->tm_mon < 2);
        const int64_t day_of_year = (153 * ((date->tm_mon + 10) % 12) + 2) / 5 + date->tm_mday - 1;
        const int64_t days_before_1970 = 719468;
        const int64_t day = 365 * year + year / 4 - year / 100 + year / 400 + day_of_year -
                            days_before_1970;

        return ((day * 24 + date->tm_hour) * 60 + date->tm_min) * 60 + date->tm_sec;
}
