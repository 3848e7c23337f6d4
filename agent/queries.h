/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the daemon can ask of single features of the agent, or tell them. */

#include "agent/agent.h"
#include "lib/model/usage.h"

/* usage.c: the memory and CPU time of this machine and its units, measured when somebody asks. */

enum { AGENT_USAGES_MAX = 2048 }; /* units; with the longest names they still fit into a record */

/* Fill an empty list, sorted, which the caller frees even after an error. `root` is as for
 * lib/host/memory-use.h. Units of a user's service manager (`is_user`) are not measured. Returns 0
 * or -ENOMEM. */
int agent_usages(const Agent *agent, const char *root, bool is_user, Usages *ret_usages);

/* health/unstarted.c: the units that an unhealthy machine offers to others. It starts them as soon as
 * it can, because the leader takes away only those that fit elsewhere. If it recovers while one is
 * being taken away, that is an ordinary move: the next machine waits until the unit has ended here
 * (agent/moves/await-predecessor.c). */

/* List the units that are scheduled here and that systemd was not asked to start; none while the host
 * is healthy. What exceeds REFUSALS_MAX, or the memory, is left for a later call. The caller frees
 * the list. */
Refusals agent_list_unstarted(const Agent *agent);

/* restore/followers.c: after a restore, Exclusive units wait for the machines that may still use the
 * former store. */

/* What a machine with the store knows of a restore on another one. */
typedef enum AgentSuccession {
        SUCCESSION_NONE,
        SUCCESSION_UNKNOWN, /* it is asking: no Exclusive unit comes to this machine */
        SUCCESSION_FOUND,   /* there was one: they stop, too */
} AgentSuccession;

/* Say what is known. */
void agent_set_succession(Agent *agent, AgentSuccession succession);

/* Why no Exclusive unit may come to this machine now, or NULL. Borrowed until the loop runs. */
const char *agent_why_no_exclusive(const Agent *agent);

/* The agent is closing. */
void agent_followers_close(Agent *agent);

/* restore/found.c: units that were on this machine before a restore, and that the restored store does
 * not have here. */

/* Those that the leader should place here (MachineRecord.found). Borrowed. A change is announced by
 * AgentOptions.on_refused. */
const Refusals *agent_found(const Agent *agent);
