/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/options/flags.h"

#include <stdio.h>
#include <time.h>

#include "lib/base/macro.h"
#include "lib/base/timespan.h"
#include "lib/unit/options/exclusive.h"

enum { TEXT_BYTES = 128 };

static bool cut_suffix(char *text, const char *suffix) {
        const size_t n = strlen(text), n_suffix = strlen(suffix);

        if (n <= n_suffix || !streq(text + n - n_suffix, suffix))
                return false;
        text[n - n_suffix] = '\0';
        return true;
}

static int add_span(const char *span, int sign, int64_t *at_ms) {
        uint64_t span_us;

        if (timespan_parse(span, &span_us) < 0 || span_us == UINT64_MAX)
                return -EINVAL;
        *at_ms += sign * (int64_t)(span_us / 1000);
        return 0;
}

/* Like strptime(3), but success advances `*text`, and a failure changes nothing. */
static bool read_format(const char **text, const char *format, struct tm *fields) {
        struct tm copy = *fields;
        const char *end = strptime(*text, format, &copy);

        if (!end)
                return false;
        *fields = copy;
        *text = end;
        return true;
}

static bool read_word(const char **text, const char *word) {
        if (!begins_with(*text, word))
                return false;
        *text += strlen(word);
        return true;
}

/* On entry, `day` is today. If the text begins with a day, stores it in `day` and returns 1. Otherwise
 * returns 0, or -EINVAL for a date that does not exist. */
static int read_day(const char **text, struct tm *day) {
        const struct tm today = *day;
        struct tm normal;

        if (read_word(text, "today"))
                return 1;
        if (read_word(text, "yesterday") || read_word(text, "tomorrow")) {
                day->tm_mday += (*text)[-1] == 'y' ? -1 : 1;
                return 1;
        }
        if (read_format(text, "%b %d", day))
                day->tm_year -= day->tm_mon > today.tm_mon; /* a later month means last year */
        else if (!read_format(text, "%y-%m-%d", day) && !read_format(text, "%Y-%m-%d", day) &&
                 !read_format(text, "%a %Y-%m-%d", day))
                return 0;

        normal = *day;
        (void)timegm(&normal);
        return normal.tm_mday == day->tm_mday ? 1 : -EINVAL;
}

static bool read_clock(const char **text, struct tm *fields, int64_t *ret_ms) {
        if (!read_format(text, "%H:%M:%S", fields))
                return read_format(text, "%H:%M", fields);
        if (**text == '.')
                for (int64_t scale = 100; *++*text >= '0' && **text <= '9'; scale /= 10)
                        *ret_ms += scale * (**text - '0');
        return true;
}

static int parse_calendar(char *copy, int64_t *at_ms) {
        const bool is_utc = cut_suffix(copy, " UTC");
        const time_t now = (time_t)(*at_ms / 1000);
        struct tm fields, zone = { 0 };
        const char *text = copy;
        int64_t fraction_ms = 0;
        bool has_zone;
        int has_day;

        if (!(is_utc ? gmtime_r(&now, &fields) : localtime_r(&now, &fields)))
                return -EINVAL;
        fields.tm_hour = fields.tm_min = fields.tm_sec = 0;
        has_day = read_day(&text, &fields);
        if (has_day < 0)
                return has_day;
        if ((!has_day || read_word(&text, " ") || read_word(&text, "T")) &&
            !read_clock(&text, &fields, &fraction_ms))
                return -EINVAL;
        has_zone = is_utc || read_format(&text, "%z", &zone);
        if (*text)
                return -EINVAL;

        fields.tm_isdst = -1;
        *at_ms = 1000 * (int64_t)(has_zone ? timegm(&fields) - zone.tm_gmtoff : mktime(&fields)) +
                 fraction_ms;
        return 0;
}

int time_parse(const char *text, uint64_t now_ms, uint64_t *ret_ms) {
        int64_t at_ms = text[0] == '@' ? 0 : (int64_t)now_ms;
        char copy[TEXT_BYTES];
        int r = 0;

        if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy))
                return -EINVAL;
        if (text[0] == '-' || text[0] == '+' || text[0] == '@')
                r = add_span(text + 1, text[0] == '-' ? -1 : 1, &at_ms);
        else if (cut_suffix(copy, " ago"))
                r = add_span(copy, -1, &at_ms);
        else if (cut_suffix(copy, " left"))
                r = add_span(copy, 1, &at_ms);
        else if (!streq(text, "now"))
                r = parse_calendar(copy, &at_ms);
        if (r == 0)
                *ret_ms = at_ms > 0 ? (uint64_t)at_ms : 1;
        return r;
}
