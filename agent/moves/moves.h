/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the features of this folder offer to the rest of the agent. */

#include "agent/core/feature.h"

/* The features of this folder; agent/feature-table.c says what each does. */
extern const AgentFeature handover_feature, keeper_feature, predecessor_feature, stop_order_feature,
        tries_feature, triggers_feature;

/* Call every turn: while this machine is leaving, move to the next stage when it is time
 * (moves/leave.c). */
void agent_leave_turn(Agent *agent);
