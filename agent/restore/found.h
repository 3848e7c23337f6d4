/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Units that were on this machine before a restore, and that the restored store does not have here. */

#include "agent/agent.h"

/* Those that the leader should place here (MachineRecord.found). Borrowed. A change is announced by
 * AgentOptions.on_refused. */
const Refusals *agent_found(const Agent *agent);
