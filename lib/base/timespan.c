/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/timespan.h"

#include <ctype.h>

#include "lib/base/macro.h"

/* Seconds must come first: unused names in the other rows are "", too, and "" means seconds. */
static const struct {
        uint64_t us;
        char names[5][8];
} units[] = {
        { 1000000, { "", "s", "sec", "second", "seconds" } },
        { 1, { "us", "usec", "µs", "μs" } },
        { 1000, { "ms", "msec" } },
        { 60000000, { "m", "min", "minute", "minutes" } },
        { 3600000000, { "h", "hr", "hour", "hours" } },
        { 86400000000, { "d", "day", "days" } },
        { 604800000000, { "w", "week", "weeks" } },
        { 2629800000000, { "M", "month", "months" } },
        { 31557600000000, { "y", "year", "years" } },
};

/* Returns the microseconds in the time unit of this name, or 0 if there is no such unit. */
static uint64_t unit_us(const char *name, size_t n_bytes) {
        for (size_t i = 0; i < ELEMENTSOF(units); i++)
                for (size_t k = 0; k < ELEMENTSOF(units[i].names); k++)
                        if (strlen(units[i].names[k]) == n_bytes &&
                            memcmp(units[i].names[k], name, n_bytes) == 0)
                                return units[i].us;
        return 0;
}

static int read_term(const char **text, double *ret_us) {
        static const char blanks[] = " \t";
        const char *number = *text, *name;
        size_t n_name;
        uint64_t us;
        char *end;

        if (!isdigit((unsigned char)*number) && *number != '.')
                return -EINVAL;
        name = number + strspn(number, "0123456789.");
        *ret_us = strtod(number, &end);
        if (end != name)
                return -EINVAL;

        name += strspn(name, blanks);
        n_name = strcspn(name, " \t.0123456789");
        us = unit_us(name, n_name);
        if (us == 0)
                return -EINVAL;
        *ret_us *= (double)us;
        *text = name + n_name + strspn(name + n_name, blanks);
        return 0;
}

int timespan_parse(const char *text, uint64_t *ret_us) {
        static const double most_us = 9e18;
        double sum_us = 0;

        if (streq(text, "infinity")) {
                *ret_us = UINT64_MAX;
                return 0;
        }

        do {
                double term_us;
                int r = read_term(&text, &term_us);

                if (r < 0)
                        return r;
                sum_us += term_us;
        } while (*text);

        *ret_us = sum_us >= most_us ? UINT64_MAX : (uint64_t)sum_us;
        return 0;
}
