/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Applies lib/model/health.h to what clients of the API see. */

#include "lib/model/entity/entity.h"
#include "lib/model/health.h"

/* The health of a state from the API. It leaves out `is_unready`: a rollout asks here whether a process
 * runs, and learns from its wait whether that has passed. */
HealthVerdict unit_state_health(const UnitState *state, Expectation expectation);

/* As health_left_ms(). The state must have facts. */
uint64_t unit_state_left_ms(const UnitState *state, uint32_t healthy_ms, uint64_t up_ms);

/* Has the copy lasted, by the time that its machine reports for its start? False for a state without
 * facts. `now_s` is in seconds since the epoch. */
bool unit_state_has_lasted(const UnitState *state, uint32_t healthy_ms, uint64_t now_s);
