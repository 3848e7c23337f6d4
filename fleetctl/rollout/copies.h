/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The copies of a step: which are awaited, how strictly, and what their outcomes add up to. Pure. */

#include "fleetctl/rollout/step.h"

/* What the copies of a step add up to. */
typedef enum CopiesOutcome {
        COPIES_OPEN,
        COPIES_PASSED, /* none has failed; some may be deferred or excused */
        COPIES_FAILED,
} CopiesOutcome;

/* Free the array and zero the struct. */
void copies_done(Copies *copies);

/* Append an untouched copy. `name` is borrowed; `machine` is copied, and may be NULL. Pointers to
 * the others become invalid. Returns the copy. */
Copy *copies_add(Copies *copies, const char *name, const char *machine, JobState goal);

/* The first copy at this stage, or NULL. */
Copy *copies_find(const Copies *copies, CopyStage stage);

/* Evaluate the copies, and begin to await those that are next. */
CopiesOutcome copies_advance(Copies *copies);

/* Await a copy, with this period. A quiet one's success is not printed. */
void copy_await(Copy *copy, uint32_t healthy_ms, bool is_quiet);

/* The wait for a copy has ended as `wait.end` says. */
void copy_conclude(Copy *copy);

/* Append the copies of the step's unit and its containers on one machine, or with NULL anywhere. */
void step_add_machine(Step *step, const char *machine, Health health);

/* Put the machine that was added last at this position. */
void step_move_last_machine(Step *step, size_t i_machine);

/* The number of the step's machines, and the copy of its own unit on one of them. */
size_t step_count_machines(const Step *step);
Copy *step_copy(const Step *step, size_t i_machine);

/* Does `file` have a condition that `other` lacks? Both may be NULL. */
bool file_has_other_condition(const UnitFile *file, const UnitFile *other);

/* Await the copies on the machines from `begin` to `end`, which have been given the new content; or the
 * former one. */
void step_await(Step *step, const RolloutPolicy *policy, size_t begin, size_t end);
void step_await_former(Step *step, size_t begin, size_t end, uint32_t healthy_ms);

/* Set the stage of the copies on these machines without awaiting them: untouched, or passed earlier. */
void step_set_stage(Step *step, size_t begin, size_t end, CopyStage stage);
