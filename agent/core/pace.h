/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A rate limit: an event may happen once per interval on average, with a short burst after a pause.
 * Pure. */

#include <stdint.h>

/* A rate limit; zero it to start with a full burst. */
typedef struct Pace {
        uint64_t due_us; /* earliest time of the next event */
} Pace;

/* Record an event at `now_us`. The next one is due an interval after this one was due, but never
 * more than `burst` intervals behind the clock. So after a pause, `burst` + 1 events may follow
 * each other at once. An event that could not wait for its time delays the next one by one interval
 * at most, so none ever waits longer. */
static inline void pace_take(Pace *pace, uint64_t now_us, uint64_t interval_us, unsigned burst) {
        uint64_t rest_us = burst * interval_us;
        uint64_t earliest_us = now_us > rest_us ? now_us - rest_us : 0;

        if (pace->due_us < earliest_us)
                pace->due_us = earliest_us;
        if (pace->due_us > now_us)
                pace->due_us = now_us;
        pace->due_us += interval_us;
}
