/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/state-health.h"

#include "lib/base/macro.h"

HealthVerdict unit_state_health(const UnitState *state, Expectation expectation) {
        /* The API merges the record's `why` and `waits` into `why`, so separate them again. */
        const bool waits = wait_cause_is_of_units(state->wait_cause) ||
                           (state->wait_cause == WAIT_CAUSE_OTHER &&
                            streq_optional(state->active, "active"));
        const StateRecord record = { .active = state->active,
                                     .sub = state->sub,
                                     .why = state->is_differing || waits ? NULL : state->why,
                                     .waits = waits && state->wait_cause != WAIT_CAUSE_EXPIRED
                                                      ? state->why
                                                      : NULL,
                                     .fell = state->fell,
                                     .is_stopped = state->is_stopped };

        return health_judge(&record, expectation);
}
