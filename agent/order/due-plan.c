/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/order/due-plan.h"

#include "lib/base/backoff.h"

constexpr uint64_t PAUSE_FIRST_US = 10 * US_PER_S;
constexpr uint64_t PAUSE_MAX_US = 120 * US_PER_S;

/* systemd may have started the unit before the needed one was ready, so one failure proves nothing. */
enum { FAILURES_EXCUSED = 1 };

DueState due_obstacle(DueTie tie, DueCopy other, bool is_retry) {
        if (other == DUE_COPY_BUSY)
                return DUE_REQUEST;
        if (tie == DUE_TIE_CONFLICT)
                return DUE_NONE;
        if (other == DUE_COPY_STOPPED)
                return DUE_STOPPED;
        if (other == DUE_COPY_GONE || (other == DUE_COPY_FAILED && tie == DUE_TIE_NEEDED))
                return DUE_NEED;
        return other == DUE_COPY_UP && is_retry ? DUE_REQUEST : DUE_NONE;
}

DuePlan due_plan(const DueSituation *situation) {
        const DueState trying = situation->n_failures > FAILURES_EXCUSED ? DUE_FAILED
                                                                         : DUE_STARTING;

        if (situation->copy == DUE_COPY_PASSED)
                return (DuePlan){ DUE_NONE };
        if (situation->copy >= DUE_COPY_BUSY)
                return (DuePlan){ trying };
        if (situation->obstacle != DUE_NONE)
                return (DuePlan){ situation->obstacle };
        return (DuePlan){ situation->conflict ?: trying, .starts = !situation->is_pausing };
}

uint64_t due_pause_us(unsigned n_failures) {
        if (n_failures <= FAILURES_EXCUSED)
                return 0;
        return backoff_us(n_failures - FAILURES_EXCUSED - 1, PAUSE_FIRST_US, PAUSE_MAX_US);
}
