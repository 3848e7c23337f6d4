/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The schedule on disk, and the boot from it: what the rest of the agent calls. Without
 * AgentOptions.disk, all of these do nothing. */

#include "agent/core/unit.h"

/* Make the feature's state. `assign` gives a unit an assignment, as the store would. Returns 0 or
 * -ENOMEM. */
int agent_boot_new(Agent *agent, const AgentOptions *options,
                   void (*assign)(AgentUnit *unit, const Record *record));

/* The agent starts: so does the wait for the store. */
void agent_boot_start(Agent *agent);

/* The store has begun to list the schedule: nothing more is taken from the disk. */
void agent_boot_end(Agent *agent);

/* The machine shuts down and has no unit left. Must it stay a moment, to learn which of them the leader
 * has moved? The loop turns when that is over. */
bool agent_boot_awaits_leader(Agent *agent);

/* The agent is closing. Its scope waits for the last write. */
void agent_boot_close(Agent *agent);

/* Free the state. */
void agent_boot_free(Agent *agent);
