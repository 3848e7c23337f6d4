/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Exclusive units: their locks, and stopping them in time. */

#include "agent/core/unit.h"

/* Does this machine have or want a lock for the unit? */
bool agent_has_lock(const AgentUnit *unit);

/* Does the assignment have Exclusive content for a unit that runs without the guard, or under a lock
 * with another stop time? */
bool agent_lacks_lock(const AgentUnit *unit);

/* Is the unit on this machine, with content that is Exclusive? Reads its file. */
bool agent_is_exclusive_here(const AgentUnit *unit);

/* The unit is no longer allowed here: have it stopped and unloaded. */
void agent_bar(AgentUnit *unit);

/* Take over the lock recorded in held/<machine>/<unit>. */
void agent_adopt_lock(AgentUnit *unit, const Record *record);

/* Would the guard let systemd start the unit now? True for a unit that is not Exclusive. The unit
 * is marked for work when that becomes so. */
bool agent_exclusive_is_ready(const AgentUnit *unit);

/* Is it an Exclusive unit that may have been stopped before this run of the daemon took over: by the
 * guard, or by an earlier run, which has then unloaded it? */
bool agent_exclusive_has_lapsed(const AgentUnit *unit);

/* The lease was lost: stop the Exclusive units here at once. */
void agent_exclusive_lost(Agent *agent);

/* The agent is closing: stop watching the deadline. */
void agent_exclusive_close(Agent *agent);
