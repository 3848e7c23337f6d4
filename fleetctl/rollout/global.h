/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The step of a running global unit, which gets its new content machine by machine. Pure. */

#include "fleetctl/rollout/step.h"

/* Turn the step into one that proceeds machine by machine. Returns 0, or -EBADMSG if the cluster names
 * no valid former content. */
int global_init(Step *step);

/* As step_advance() and step_take_machines(). */
void global_advance(Step *step, const RolloutPolicy *policy, Requests *requests);
void global_take_machines(Step *step, const RolloutPolicy *policy, const StrList *machines,
                          const Page *states);

/* Is the step on its way to a content that is neither of the two in the cluster? */
bool global_is_making_way(const Step *step);

/* Does it have copies whose turn is yet to come? If so, record their current health. */
bool global_is_observed(const Step *step);
void global_observe(Step *step, const Page *states);

/* Answer QUESTION_RECORD with the unit as the cluster has it after the first request. */
void global_take_record(Step *step, const RolloutPolicy *policy, const Unit *unit);
