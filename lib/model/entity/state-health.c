/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/state-health.h"

#include "lib/base/macro.h"

static StateRecord record_of(const UnitState *state) {
        /* The API merges the record's `why` and `waits` into `why`, so separate them again. */
        const bool waits = wait_cause_is_of_units(state->wait_cause) ||
                           (state->wait_cause == WAIT_CAUSE_OTHER &&
                            streq_optional(state->active, "active"));

        return (StateRecord){ .active = state->active,
                              .sub = state->sub,
                              .why = state->is_differing || waits ? NULL : state->why,
                              .waits = waits && state->wait_cause != WAIT_CAUSE_EXPIRED ? state->why
                                                                                        : NULL,
                              .fell = state->fell,
                              .is_stopped = state->is_stopped };
}

HealthVerdict unit_state_health(const UnitState *state, Expectation expectation) {
        const StateRecord record = record_of(state);

        return health_judge(&record, expectation);
}

uint64_t unit_state_left_ms(const UnitState *state, uint32_t healthy_ms, uint64_t up_ms) {
        StateRecord record = record_of(state);

        record.facts = state->facts;
        return health_left_ms(&record, healthy_ms, up_ms);
}

bool unit_state_has_lasted(const UnitState *state, uint32_t healthy_ms, uint64_t now_s) {
        /* A crash in the last seconds may not have been reported yet. */
        const uint64_t since_s = (uint64_t)state->facts.since_s + HEALTH_OVERDUE_MS / 1000;

        return state->facts.since_s > 0 && since_s <= now_s &&
               unit_state_left_ms(state, healthy_ms, (now_s - since_s) * 1000) == 0;
}
