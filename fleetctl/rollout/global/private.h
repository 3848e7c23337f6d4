/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of this folder share. advance.c has the overview. Machines are given by index. */

#include "fleetctl/rollout/step.h"

/* --- machines.c */

/* The ID of a machine. Borrowed. */
const char *global_machine_id(const Step *step, size_t i_machine);

/* Note a copy's health before its turn. One that is failing is checked last. */
void global_set_health(Copy *copy, Health health);

/* The first machine of the last turn, leaving out the first `n_kept` machines. */
size_t global_last_turn(const Step *step, size_t n_kept);

/* --- requests.c */

/* Moves the limit to `n_reached` machines, with one request for each machine that changes. */
void global_move_to(Step *step, const RolloutPolicy *policy, size_t n_reached, Requests *requests);

/* Reverts the machines from `begin` on. With none left, the record is as before the update. */
void global_move_back(Step *step, const RolloutPolicy *policy, size_t begin, Requests *requests);

/* Is the step bringing back the former content, after all machines had the new one? */
bool global_is_revert(const Step *step);

/* Stores the new content, for the first machine or for those that an earlier update has reached. */
void global_begin(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Ends the update in the record: all machines get the content that the updated machines have. */
void global_request_end(Step *step, const char *set, Requests *requests);

/* Restarts one copy with the content that it has. */
void global_restart_copy(Step *step, const RolloutPolicy *policy, size_t i_machine,
                         Requests *requests);

/* --- revert.c */

/* Ends the step as failed, or begins its revert. */
void global_fail(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Takes the next decision in GLOBAL_GIVING_BACK. */
void global_advance_giving_back(Step *step, const RolloutPolicy *policy, Requests *requests);

/* --- unfinished.c */

/* Gives the last of the updated machines the former content. */
void global_take_back_turn(Step *step, const RolloutPolicy *policy, Requests *requests);

/* An unfinished update has left two contents in the record, which has no room for a third. First try to
 * take that update back. If its old content fails, our content directly replaces its new content; but
 * if that would stop too many copies at once, the unfinished update is completed first. */
void global_make_way(Step *step, const RolloutPolicy *policy, bool has_failed, Requests *requests);

/* The requested content is the record's former one. At the end, restart it where it had failed. */
void global_advance_taking_back(Step *step, const RolloutPolicy *policy, Requests *requests);
