/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/patience.h"

#include <errno.h>
#include <poll.h>

#include "lib/base/env.h"

enum { PAUSE_MIN_MS = 50, PAUSE_MAX_MS = 1000, PAUSE_SHARE = 10 /* of the time so far */ };

static uint64_t passed_ms(const Patience *patience) {
        return (env_now_us(env_system()) - patience->begin_us) / US_PER_MS;
}

Patience patience_begin(uint64_t span_ms) {
        return (Patience){ env_now_us(env_system()), span_ms };
}

bool patience_is_over(const Patience *patience) {
        return passed_ms(patience) >= patience->span_ms;
}

void patience_rest(unsigned ms) {
        (void)poll(NULL, 0, (int)ms);
}

bool patience_pause(const Patience *patience) {
        uint64_t pause_ms = PAUSE_MIN_MS + passed_ms(patience) / PAUSE_SHARE;

        if (patience_is_over(patience))
                return false;
        patience_rest(pause_ms < PAUSE_MAX_MS ? (unsigned)pause_ms : PAUSE_MAX_MS);
        return true;
}

/* A machine that reboots breaks connections and tunnels in many ways, so the final errors are listed. */
bool patience_retries(const Patience *patience, int result) {
        return result < 0 && result != -EREMOTEIO && result != -EOPNOTSUPP && result != -EBADMSG &&
               result != -ENOMEM && patience_pause(patience);
}
