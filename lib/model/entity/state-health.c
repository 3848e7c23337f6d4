/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/state-health.h"

#include "lib/model/readiness.h"

HealthVerdict unit_state_health(const UnitState *state, Expectation expectation) {
        /* The API merges the record's `why` and `waits` into `why`, so separate them again. */
        const bool waits = wait_for_is_reason(state->why) ||
                           (state->why && begins_with(state->why, "waits ") &&
                            streq_optional(state->active, "active"));
        const StateRecord record = { .active = state->active,
                                     .sub = state->sub,
                                     .why = state->is_differing || waits ? NULL : state->why,
                                     .waits = waits && !wait_for_is_at(state->why, WAIT_FOR_EXPIRED)
                                                      ? state->why
                                                      : NULL,
                                     .fell = state->fell,
                                     .is_stopped = state->is_stopped };

        return health_judge(&record, expectation);
}
