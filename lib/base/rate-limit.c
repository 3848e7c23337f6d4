/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/rate-limit.h"

#include "lib/base/env.h"

enum { PERIOD_US = 60 * US_PER_S };

bool rate_limit_pass(RateLimit *limit, unsigned n_max, uint64_t now_us, unsigned *ret_n_dropped) {
        *ret_n_dropped = 0;
        if (limit->n_events == 0 || now_us - limit->since_us >= PERIOD_US) {
                if (limit->n_events > n_max)
                        *ret_n_dropped = limit->n_events - n_max;
                *limit = (RateLimit){ .since_us = now_us };
        }
        return ++limit->n_events <= n_max;
}
