/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The step of a running global unit, which gets its new content machine by machine. */

#include "fleetctl/rollout/step.h"

/* Turn the step into one that proceeds machine by machine. Returns 0, or -EBADMSG if the cluster names
 * no valid former content. */
[[nodiscard]] int global_init(Step *step, const RolloutPolicy *policy);

/* As step_advance() and step_take_machines(). */
void global_advance(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Another unit has failed: if the update is between two contents, give its machines the former one. */
void global_revert(Step *step, const RolloutPolicy *policy, Requests *requests);
void global_take_machines(Step *step, const RolloutPolicy *policy, const StrList *machines,
                          const Page *states);

/* Is the step clearing away an unfinished update, because it brings a third content? */
bool global_is_making_way(const Step *step);

/* Does the machine have the content that the step brings? */
bool global_has_reached(const Step *step, const char *machine);

/* Will the step's next turns change the machine's content? Without `may_advance`, only turns that take
 * a content back count. */
bool global_will_change(const Step *step, const RolloutPolicy *policy, const char *machine,
                        bool may_advance);

/* Check whether the step has copies that are not yet updated; record their current health. */
bool global_is_observed(const Step *step);
void global_observe(Step *step, const Page *states);
