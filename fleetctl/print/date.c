/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>
#include <time.h>

#include "fleetctl/print/text.h"
#include "lib/base/env.h"

static const char *format(uint64_t at_s, bool has_seconds, char text[static DATE_BYTES]) {
        time_t at = (time_t)at_s;
        struct tm local;

        if (at_s == 0 || (uint64_t)at != at_s || !localtime_r(&at, &local) ||
            strftime(text, DATE_BYTES, has_seconds ? "%F %T" : "%F %H:%M", &local) == 0)
                text[0] = '\0';
        return text;
}

const char *date_format(uint64_t at_s, char text[static DATE_BYTES]) {
        return format(at_s, false, text);
}

const char *date_format_exact(uint64_t at_s, char text[static DATE_BYTES]) {
        return format(at_s, true, text);
}

const char *date_format_near(uint64_t at_s, char text[static DATE_BYTES]) {
        static const char *const days[] = { "today", "yesterday" };
        const uint64_t now_s = env_system_wall_s();
        char at[DATE_BYTES], day[DATE_BYTES];
        const size_t n = strcspn(date_format(at_s, at), " ");

        for (uint64_t i = 0; n > 0 && i < sizeof(days) / sizeof(*days); i++)
                if (strncmp(date_format(now_s - i * 24 * 60 * 60, day), at, n) == 0) {
                        (void)snprintf(text, DATE_BYTES, "%s%.8s", days[i], at + n);
                        return text;
                }
        return date_format(at_s, text);
}

uint64_t date_now_ms(void) {
        return env_wall_us(env_system()) / US_PER_MS;
}
