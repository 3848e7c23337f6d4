/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A service leaves this machine only when nothing here can start it any more: neither its socket or
 * path, nor the end of a oneshot. */

#include "agent/copies/wait.h"

/* For a service that does not run: return the unit that may still start it here, or NULL. That unit
 * becomes its keeper (keeper.h). */
const AgentUnit *trigger_await(AgentUnit *service);

/* Is it a leaving oneshot with OnSuccess= or OnFailure= that runs, or has run and is still loaded? */
bool trigger_has_handlers(const AgentUnit *unit);

/* Is `trigger` a running socket or path that needs this service? If both leave, it stops first. */
bool trigger_listens_for(const AgentUnit *trigger, const AgentUnit *service);
