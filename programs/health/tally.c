/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/health/tally.h"

#include "lib/base/backoff.h"

bool tally_is_failing(const Tally *tally) {
        return tally->verdict >= CHECK_FAILING;
}

static uint64_t limit_us(const Tally *tally, const HealthCheck *check) {
        return tally->passed_us + (uint64_t)check->interval_ms * check->n_failures * US_PER_MS +
               US_PER_S;
}

uint64_t tally_deadline_us(const Tally *tally, const HealthCheck *check, uint64_t now_us) {
        const uint64_t own_us = now_us + (uint64_t)check->timeout_ms * US_PER_MS;
        uint64_t cut_us = limit_us(tally, check);

        if (cut_us < now_us + TALLY_TIMEOUT_MIN_US)
                cut_us = now_us + TALLY_TIMEOUT_MIN_US;
        return tally_is_failing(tally) || tally->is_reloading || own_us < cut_us ? own_us : cut_us;
}

void tally_pass(Tally *tally, uint64_t now_us) {
        if (tally->verdict != CHECK_PASSING)
                tally->since_us = now_us;
        if (now_us - tally->since_us >= TALLY_STABLE_US)
                tally->n_restarts = 0;
        tally->verdict = CHECK_PASSING;
        tally->n_failures = 0;
        tally->passed_us = now_us;
}

void tally_give_up(Tally *tally, uint64_t now_us) {
        if (!tally_is_failing(tally))
                tally->since_us = now_us;
        if (tally->verdict != CHECK_HOPELESS)
                tally->verdict = tally->n_restarts >= TALLY_HOPELESS ? CHECK_HOPELESS
                                                                     : CHECK_FAILING;
}

void tally_renew(Tally *tally, uint64_t now_us) {
        tally->verdict = CHECK_STARTING;
        tally->n_failures = 0;
        tally->passed_us = now_us;
}

void tally_fail(Tally *tally, const HealthCheck *check, bool has_timed_out, uint64_t now_us) {
        if (tally->is_reloading)
                return;
        if (tally->verdict != CHECK_STARTING)
                tally->n_failures += tally->n_failures < check->n_failures;
        else if (now_us + US_PER_S >= limit_us(tally, check))
                tally->n_failures = check->n_failures;
        if (tally->n_failures >= check->n_failures ||
            (has_timed_out && now_us + TALLY_TIMEOUT_MIN_US > limit_us(tally, check)))
                tally_give_up(tally, now_us);
}

bool tally_set_reloading(Tally *tally, bool is_reloading, uint64_t now_us) {
        const bool has_ended = tally->is_reloading && !is_reloading;

        tally->is_reloading = is_reloading;
        if (has_ended)
                tally->passed_us = now_us;
        return has_ended;
}

static uint64_t pause_us(const Tally *tally) {
        return tally->n_restarts == 0 ? 0
                                      : backoff_us(tally->n_restarts, US_PER_S, CHECK_PAUSE_MAX_US);
}

bool tally_wants_restart(const Tally *tally, const HealthCheck *check, uint64_t now_us) {
        return check->restarts && !tally->is_reloading && tally_is_failing(tally) &&
               now_us >= tally->since_us + pause_us(tally);
}

void tally_restart(Tally *tally, uint64_t now_us) {
        tally->n_restarts++;
        tally->since_us = now_us;
}

uint64_t tally_fall(Tally *tally, uint64_t now_us) {
        const uint64_t us = pause_us(tally);

        if (us > 0)
                tally_give_up(tally, now_us);
        tally_restart(tally, now_us);
        return us;
}
