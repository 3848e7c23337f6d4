/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A systemd that may hang, for the agent's other files. */

#include "agent/agent-private.h"

/* Call once a turn, before the decisions, while the host is ready: marks the units whose ping was
 * answered, and all states when they become stale or current. */
void agent_silence_turn(Agent *agent);

/* Call with each step that is planned. Returns true if the step must wait for a sign of life from
 * systemd; the unit is marked when that has come. */
bool agent_silence_defers(AgentUnit *unit, AgentStep step);
