/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the features of this folder offer to the rest of the agent. */

#include "agent/core/feature.h"

/* The features of this folder; agent/feature-table.c says what each does. */
extern const AgentFeature check_wait_feature, provisional_feature, silence_feature,
        unstarted_feature;

/* Take over from a state that an earlier run reported whether the healthy period is still due. */
void agent_provisional_adopt(AgentUnit *unit, const StateRecord *state);
