/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The agent's features. agent/core/feature.h says how they plug in. */

#include "agent/core/feature.h"

/* All features, in the order in which their hooks run; ends with NULL. */
extern const AgentFeature *const agent_features[];
