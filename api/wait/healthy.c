/* SPDX-License-Identifier: Apache-2.0 */

/* Times the healthy period of units that are up. Many programs fail only after systemd counts their
 * start as a success, when they read their configuration or open their port. Within the period, judge.c
 * notices if a unit fails or restarts unexpectedly; after it, the unit has reached the client's target.
 *
 * A silent machine does not prove that a unit is healthy. If the unit's machine times the period, too,
 * its state is provisional until it reports again, and that report is awaited. */

#include "api/wait/wait.h"

/* How long the unit's machine keeps the state provisional; 0 if that is not known. A move has a period
 * of its own, which the leader times. */
static uint32_t machine_period_ms(const WaitUnit *unit) {
        return unit->placement.from ? 0 : unit->record.healthy_ms;
}

/* Has the unit been up this long? If not, it is evaluated again when it has. */
static bool has_lasted(WaitUnit *unit, uint64_t ms) {
        const uint64_t now_us = loop_now_us(wait_loop(unit->wait));

        if (unit->up_since_us == 0)
                unit->up_since_us = now_us;
        if (now_us - unit->up_since_us >= ms * US_PER_MS)
                return true;
        wait_mark_at(unit->wait, unit->up_since_us + ms * US_PER_MS);
        return false;
}

static WaitOutcome await_report(WaitUnit *unit, const char **ret_why) {
        const uint32_t period_ms = machine_period_ms(unit);

        if (period_ms == 0) {
                unit->up_since_us = 0;
                return WAIT_PENDING;
        }
        /* The deadline counts from the first provisional state. */
        if (unit->machine_timed_ms == 0)
                unit->up_since_us = 0;
        unit->machine_timed_ms = period_ms;
        if (!has_lasted(unit, (uint64_t)period_ms + HEALTH_OVERDUE_MS))
                return WAIT_PENDING;
        *ret_why = health_why_silent;
        return WAIT_FAILED;
}

WaitOutcome wait_time_health(WaitUnit *unit, WaitOutcome outcome, const char **ret_why) {
        const StateRecord *state = wait_unit_state(unit);

        if (outcome != WAIT_UP || state->generation != unit->up_generation)
                unit->up_since_us = unit->machine_timed_ms = 0;
        if (outcome != WAIT_UP)
                return outcome;

        unit->up_generation = state->generation;
        /* A machine that says what it waits for is not silent. */
        if (state->is_provisional && state->waits && !state->is_stale) {
                unit->up_since_us = 0;
                unit->machine_timed_ms = machine_period_ms(unit);
                *ret_why = state->waits;
                return WAIT_HELD_UP;
        }
        if (state->is_provisional)
                return await_report(unit, ret_why);
        return unit->machine_timed_ms >= unit->healthy_ms || has_lasted(unit, unit->healthy_ms)
                       ? WAIT_REACHED
                       : WAIT_PENDING;
}
