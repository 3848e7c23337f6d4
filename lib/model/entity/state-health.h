/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Applies lib/model/health.h to what clients of the API see. */

#include "lib/model/entity/entity.h"
#include "lib/model/health.h"

/* The health of a state from the API. It leaves out `is_unready`: a rollout asks here whether a process
 * runs, and learns from its wait whether that has passed. */
HealthVerdict unit_state_health(const UnitState *state, Expectation expectation);
