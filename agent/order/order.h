/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the features of this folder offer to the rest of the agent. */

#include "agent/core/feature.h"

/* The features of this folder; agent/feature-table.c says what each does. */
extern const AgentFeature after_feature, awaited_update_feature, blocked_feature, conflicts_feature,
        due_feature, hold_feature, job_wait_for_feature, mark_feature, together_feature,
        wait_for_feature;

/* Take note of the state that an earlier run of the daemon has reported (order/mark.c). */
void agent_mark_adopt(AgentUnit *unit, const StateRecord *state);

/* Will systemd get the start of `unit` in the same batch as that of `other`, if `other` passes the
 * filters now? With a NULL `other`, any batch counts. */
bool agent_starts_with(const AgentUnit *unit, const AgentUnit *other);

/* Is its request that of an update, or one that the machine carries out by itself, as after a boot? */
bool agent_is_by_update(const AgentUnit *unit);

/* What order/conflicts.c knows about a start. */
typedef enum AgentConflict {
        AGENT_CONFLICT_NONE,
        AGENT_CONFLICT_UNKNOWN, /* systemd has yet to say whether it would end a run */
        AGENT_CONFLICT_FOUND,   /* it waits for a run */
} AgentConflict;

/* Returns what is known of the unit's start. One that has begun has no conflict. */
AgentConflict agent_conflict_of_start(const AgentUnit *unit);

/* DUE_RUN or DUE_CONFLICT if the unit's start waits for what it would stop; else DUE_NONE. */
DueState agent_conflict_state(const AgentUnit *unit);

/* Would the step end a run? Asks systemd if that is unknown. The answer marks the unit. */
AgentConflict agent_check_step(AgentUnit *unit, AgentStep step);

/* Is the unit down, and does its own WaitFor= delay its start, or is it about to? Then returns the
 * reason, which may be empty, and is borrowed until the next decision; else NULL (order/wait-for.c). */
const char *agent_wait_for_reason(const AgentUnit *unit);

/* The cause of that reason, if it is not empty. */
WaitCause agent_wait_for_cause(const AgentUnit *unit);

/* Does any unit here have such a reason? */
bool agent_wait_for_holds_any(const Agent *agent);
