/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the daemon can ask of single features of the agent, or tell them. */

#include "agent/agent.h"
#include "lib/model/usage.h"

/* usage.c: the memory and CPU time of this machine and its units, measured when somebody asks. */

enum { AGENT_USAGES_MAX = 2048 }; /* most units listed; fits a record even with the longest names */

/* Fill an empty list, sorted, which the caller frees even after an error. `root` is as for
 * lib/host/memory-use.h. Units of a user's service manager (`is_user`) are not measured. Returns 0
 * or -ENOMEM. */
[[nodiscard]] int agent_usages(const Agent *agent, const char *root, bool is_user,
                               Usages *ret_usages);

/* health/unstarted.c: the units that an unhealthy machine offers to other machines. It still starts
 * them as soon as it can, because the leader moves only those that fit elsewhere. If the machine
 * recovers during such a move, the new machine waits as usual until the unit has ended here
 * (agent/moves/await-predecessor.c). */

/* List the units that are scheduled here and that systemd was not asked to start; empty while the host
 * is healthy. The list is cut short at REFUSALS_MAX, or if memory runs out. The caller frees it. */
Refusals agent_list_unstarted(const Agent *agent);

/* restore/followers.c: after a restore, Exclusive units wait for the machines that may still use the
 * former store. */

/* On a machine that serves the store: has the store been restored on another machine? */
typedef enum AgentSuccession {
        SUCCESSION_NONE,
        SUCCESSION_UNKNOWN, /* still asking: no Exclusive unit may be loaded here */
        SUCCESSION_FOUND,   /* it has: the Exclusive units here are also stopped */
} AgentSuccession;

/* Tell the agent whether the store was restored on another machine. */
void agent_set_succession(Agent *agent, AgentSuccession succession);

/* Stop watching for machines that have yet to follow a restore, as when the agent closes. */
void agent_followers_close(Agent *agent);

/* restore/found.c: units that were on this machine before a restore, and that the restored store does
 * not have here. */

/* The units of that kind that the leader should place here (MachineRecord.found). Borrowed.
 * AgentOptions.on_refused is called when the list changes. */
const Refusals *agent_found(const Agent *agent);
