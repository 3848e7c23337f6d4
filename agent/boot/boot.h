/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The schedule on disk, and the boot from it: what the rest of the agent calls. Without
 * AgentOptions.disk, all of these do nothing. */

#include "agent/core/feature.h"

/* The feature of this folder; agent/feature-table.c says what it does. */
extern const AgentFeature boot_feature;

/* Make the feature's state. `assign` gives a unit an assignment, as the store would. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int agent_boot_new(Agent *agent, const AgentOptions *options,
                                 void (*assign)(AgentUnit *unit, const Record *record));

/* Start the timer that limits the wait for the store. Call when the agent starts. */
void agent_boot_start(Agent *agent);

/* The store has begun to list the schedule: nothing more is taken from the disk. */
void agent_boot_end(Agent *agent);

/* Call when the machine is shutting down and has no unit left. Returns true while it must wait to learn
 * which units the leader has moved. A timer wakes the loop when that wait ends. */
bool agent_boot_awaits_leader(Agent *agent);

/* Call when the agent closes. Agent.scope stays open until the last write of the file has ended. */
void agent_boot_close(Agent *agent);

/* Free the state. */
void agent_boot_free(Agent *agent);
