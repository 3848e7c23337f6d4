/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* After a restore, Exclusive units wait for the machines that may still use the former store. */

#include "agent/agent.h"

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
