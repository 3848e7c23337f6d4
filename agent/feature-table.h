/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The agent's features. agent/core/feature.h says how they plug in. */

#include "agent/core/feature.h"

/* All features, in the order in which their hooks run; ends with NULL. */
extern const AgentFeature *const agent_features[];

/* Each is defined in the file that feature-table.c names beside it. */
extern const AgentFeature announce_feature, boot_feature, deadline_feature, predecessor_feature,
        handover_feature, wait_feature, dependencies_feature, silence_feature, templates_feature,
        ports_feature, unstarted_feature, socket_feature, mark_feature, timer_feature, job_feature,
        pod_feature, tries_feature, provisional_feature, check_wait_feature, after_feature,
        lock_feature, note_feature, differing_feature, wait_for_feature, job_wait_for_feature,
        followers_feature, found_feature, data_check_feature, data_use_feature, local_data_feature,
        record_data_feature, restore_time_feature, held_secrets_feature, hold_feature,
        together_feature, stop_order_feature, job_former_feature, job_once_feature, keeper_feature,
        triggers_feature, blocked_feature, conflicts_feature, due_feature, awaited_update_feature,
        images_feature;

/* Take over from a state that an earlier run reported whether the healthy period is still due. */
void agent_provisional_adopt(AgentUnit *unit, const StateRecord *state);

/* Has the unit yet to be up for the healthy period of its last request? */
bool agent_owes_period(const AgentUnit *unit);

/* Is the unit up, with its healthy period still to be completed? */
bool agent_is_provisional(const AgentUnit *unit);

/* A run that the daemon's earlier run has announced stays so, whether or not its ports listen. */
void agent_announce_adopt(AgentUnit *unit, const StateRecord *state);

/* Does the unit's healthy period wait for a port to listen? The unit is marked when one does. */
bool agent_awaits_ports(const AgentUnit *unit);

/* Ask the kernel again about those ports. */
void agent_renew_ports(AgentUnit *unit);

/* Take note of the state that an earlier run of the daemon has reported (order/mark.c). */
void agent_mark_adopt(AgentUnit *unit, const StateRecord *state);

/* Is the unit's start part of the batch that order/together.c is gathering or sending? */
bool agent_is_gathered(const AgentUnit *unit);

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

/* Like agent_conflict_of_start(), and asks systemd if that is unknown. The answer marks the unit. */
AgentConflict agent_check_start(AgentUnit *unit);

/* Is the unit down, and does its own WaitFor= delay its start, or is it about to? Then returns the
 * reason, which may be empty, and is borrowed until the next decision; else NULL (order/wait-for.c). */
const char *agent_wait_for_reason(const AgentUnit *unit);

/* The cause of that reason, if it is not empty. */
WaitCause agent_wait_for_cause(const AgentUnit *unit);

/* Does any unit here have such a reason? */
bool agent_wait_for_holds_any(const Agent *agent);

/* Call every turn: while this machine is leaving, move to the next stage when it is time
 * (moves/leave.c). */
void agent_leave_turn(Agent *agent);
