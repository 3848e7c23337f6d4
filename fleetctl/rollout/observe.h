/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a rollout learns from the states that the machines report: which replicas are down before their
 * turn, and whether those that have passed still run. Pure. */

#include "fleetctl/rollout/rollout.h"

/* Append the name prefixes of the units whose states matter to the rollout now; with `and_awaited`,
 * also of those that it waits for. */
void rollout_list_observed(const Rollout *rollout, bool and_awaited, StrList *ret_prefixes);

/* Called for a copy that has failed after it had passed. The arguments are borrowed. */
typedef void (*RolloutOnFailure)(const UnitState *state, const char *why, void *userdata);

/* Process a sorted list with the states of these units. Returns whether rollout_decide() has something
 * to do. */
bool rollout_observe(Rollout *rollout, const Page *states, RolloutOnFailure on_failure,
                     void *userdata);
