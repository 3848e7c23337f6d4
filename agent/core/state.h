/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reports the states of this machine's units to the store. */

#include "agent/core/unit.h"

/* The unit's state as it would be reported now; its strings are borrowed. */
StateRecord agent_current_state(const AgentUnit *unit);

/* Write the due states if the pace allows, there is a lease, and no write is in progress. */
void agent_write_states(Agent *agent);

/* The agent is closing: write the due states, for at most a second. Then `flushed` runs, here or from
 * the loop. */
void agent_flush_states(Agent *agent, void (*flushed)(Agent *agent));

/* Take note of a state record in the store. Returns true if it comes from an earlier run of the daemon
 * since this boot; then the unit takes over what that run did. */
bool agent_adopt_state(AgentUnit *unit, const Record *record);

/* Does the store have the unit's endpoint, or is that being written? */
static inline bool agent_may_be_announced(const AgentUnit *unit) {
        return unit->is_announced || (unit->report != AGENT_REPORT_IDLE && unit->sent_announced);
}

/* Someone else changed this machine's states: list them again soon and report what differs. */
void agent_repair_states(Agent *agent);
