/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/deadline.h"

#include <errno.h>
#include <poll.h>

#include "lib/base/env.h"

enum { PAUSE_MIN_MS = 50, PAUSE_MAX_MS = 1000, PAUSE_SHARE = 10 /* a tenth of the time so far */ };

static uint64_t passed_ms(const Deadline *deadline) {
        return (env_system_us() - deadline->begin_us) / US_PER_MS;
}

Deadline deadline_begin(uint64_t span_ms) {
        return (Deadline){ env_system_us(), span_ms };
}

bool deadline_has_passed(const Deadline *deadline) {
        return passed_ms(deadline) >= deadline->span_ms;
}

void sleep_ms(unsigned ms) {
        (void)poll(NULL, 0, (int)ms);
}

bool deadline_pause(const Deadline *deadline) {
        uint64_t pause_ms = PAUSE_MIN_MS + passed_ms(deadline) / PAUSE_SHARE;

        if (deadline_has_passed(deadline))
                return false;
        sleep_ms(pause_ms < PAUSE_MAX_MS ? (unsigned)pause_ms : PAUSE_MAX_MS);
        return true;
}

/* -EPROTO counts too: while a machine reboots, a TLS handshake may break off, or a proxy may answer. */
bool is_transient(int result) {
        return result == -EHOSTUNREACH || result == -ETIME || result == -EAGAIN ||
               result == -EPROTO;
}

bool deadline_retries(const Deadline *deadline, int result) {
        return is_transient(result) && deadline_pause(deadline);
}
