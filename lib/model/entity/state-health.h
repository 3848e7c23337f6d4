/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Applies lib/model/health.h to what clients of the API see. */

#include "lib/model/entity/entity.h"
#include "lib/model/health.h"

/* The health of a state from the API. */
HealthVerdict unit_state_health(const UnitState *state, Expectation expectation);
