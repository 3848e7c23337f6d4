/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Units that work together leave this machine together. A copy that its own successor has relieved
 * (AgentWait.is_relieved) may have to stay for another unit, its keeper, whose successor does not work
 * yet. A relieved unit keeps no running one, so these waits have no cycle.
 *
 * Each keeper_await_*() returns the keeper or NULL, and has the unit marked when that may change. */

#include "agent/copies/wait.h"

/* For a relieved unit: the keeper would be stopped with it. Or the two are related by dependencies,
 * order or MachineOf=, directly or not. */
const AgentUnit *keeper_await_dependency(AgentUnit *unit);

/* The same, but of the related units only one counts that names this unit in its own file. */
const AgentUnit *keeper_await_user(AgentUnit *unit);

/* For a relieved unit with an idle successor: the keeper goes to that machine, and may start it. */
const AgentUnit *keeper_await_fellow(AgentUnit *unit);

/* The unit is relieved, or its wait has ended: mark those that may have stayed for it. */
void keeper_release(const AgentUnit *unit);

/* Make `awaited` the unit's keeper; NULL for none. Returns `awaited`. */
const AgentUnit *keeper_await(AgentUnit *unit, const AgentUnit *awaited);
