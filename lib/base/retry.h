/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Polling until a deadline, for programs that block:
 *
 *     for (Retry retry = retry_for(us, ms); attempt() == -EAGAIN && retry_pause(&retry);) */

#include <poll.h>

#include "lib/base/env.h"

/* The deadline, by env_now_us(), and the pause between attempts. */
typedef struct Retry {
        uint64_t until_us;
        int pause_ms;
} Retry;

/* Returns a Retry whose deadline is `timeout_us` from now. */
static inline Retry retry_for(uint64_t timeout_us, int pause_ms) {
        return (Retry){ env_system_us() + timeout_us, pause_ms };
}

/* Return false if the deadline has passed; otherwise pause, and return true. */
static inline bool retry_pause(const Retry *retry) {
        if (env_system_us() >= retry->until_us)
                return false;
        (void)poll(NULL, 0, retry->pause_ms);
        return true;
}
