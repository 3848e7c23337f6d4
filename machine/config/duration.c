/* SPDX-License-Identifier: Apache-2.0 */

/* Parses durations with integers only, so that 0.1s is exactly 100000 microseconds. The sum is kept in
 * nanoseconds, the smallest unit that can be written. */

#include <ctype.h>
#include <stdckdint.h>

#include "lib/base/macro.h"
#include "machine/config/config.h"

typedef struct DurationUnit {
        const char *name;
        uint64_t ns;
} DurationUnit;

/* Longer names come before the shorter ones that they begin with. */
static const DurationUnit units[] = {
        { "ns", 1 },           { "us", 1000 },      { "\xc2\xb5s", 1000 }, /* U+00B5, micro sign */
        { "\xce\xbcs", 1000 },                                             /* U+03BC, Greek mu */
        { "ms", 1000000 },     { "s", 1000000000 }, { "m", 60000000000 },  { "h", 3600000000000 },
};

static const DurationUnit *read_unit(const char **text) {
        for (size_t i = 0; i < ELEMENTSOF(units); i++)
                if (begins_with(*text, units[i].name)) {
                        *text += strlen(units[i].name);
                        return &units[i];
                }
        return NULL;
}

static int read_term(const char **text, uint64_t *sum_ns) {
        /* Digits after the ninth of a fraction are dropped: 10^-9 of an hour is only 3.6 us. */
        const uint64_t scale_max = 1000000000;
        uint64_t whole = 0, fraction = 0, scale = 1, ns;
        bool has_digits = isdigit((unsigned char)**text);
        const DurationUnit *unit;

        for (; isdigit((unsigned char)**text); (*text)++)
                if (ckd_mul(&whole, whole, 10) || ckd_add(&whole, whole, **text - '0'))
                        return -ERANGE;

        if (**text == '.')
                (*text)++;
        for (; isdigit((unsigned char)**text); (*text)++) {
                has_digits = true;
                if (scale < scale_max) {
                        fraction = 10 * fraction + (uint64_t)(**text - '0');
                        scale *= 10;
                }
        }

        unit = has_digits ? read_unit(text) : NULL;
        if (!unit)
                return -EINVAL;

        if (ckd_mul(&ns, whole, unit->ns) || ckd_add(sum_ns, *sum_ns, ns))
                return -ERANGE;
        /* fraction * unit->ns / scale, in two parts, since the product may exceed 64 bits. */
        ns = fraction * (unit->ns / scale) + fraction * (unit->ns % scale) / scale;
        return ckd_add(sum_ns, *sum_ns, ns) ? -ERANGE : 0;
}

int duration_parse(const char *text, uint64_t *ret_us) {
        bool is_negative = *text == '-';
        uint64_t sum_ns = 0;

        if (*text == '-' || *text == '+')
                text++;
        if (streq(text, "0")) {
                *ret_us = 0;
                return 0;
        }
        do {
                int r = read_term(&text, &sum_ns);

                if (r < 0)
                        return r;
        } while (*text);
        if (is_negative && sum_ns > 0)
                return -ERANGE;

        *ret_us = sum_ns / 1000;
        return 0;
}
