/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of this folder share. advance.c has the overview. Machines are given by index. */

#include "fleetctl/rollout/turn/turn.h"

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

/* --- turns.c */

/* Is the copy up, and not one that an update has left down? */
bool global_is_running(const Step *step, size_t i_machine);

/* The least `n_parallel` with which the copies from `begin` up to `end` may be replaced together; and
 * whether the step may do that. */
size_t global_least_parallel(const Step *step, size_t begin, size_t end);
bool global_may_replace(Step *step, size_t begin, size_t end);

/* As turn_find_room(), for these machines. */
TurnRoom global_find_room(Step *step, size_t begin, size_t end);

/* The end of the turn that advances from `begin`, at most `limit`; the first machine of the turn that
 * goes back, at least `n_kept`. The turn is empty if it would take too many copies down. */
size_t global_turn_end(Step *step, size_t begin, size_t limit);
size_t global_turn_begin(Step *step, size_t n_kept);

/* Tries one of the copies that earlier commands have left down, with the content that it has, or else
 * their dependents. Returns false if all have been tried. */
bool global_retry_left_down(Step *step, const RolloutPolicy *policy, Requests *requests);

/* --- revert.c */

/* The copies from `begin` up to `end` are next, but may not be replaced. Tries a copy that was left
 * down, and fails once all have been tried. */
void global_spare(Step *step, const RolloutPolicy *policy, size_t begin, size_t end,
                  Requests *requests);

/* Ends the step as failed if a copy was excused, and no start has passed. */
void global_require_pass(Step *step);

/* The new content has reached all machines, and has passed on none. Ends the step as failed, or begins
 * its revert if a copy could have recovered. */
void global_fail_everywhere(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Ends the step as failed, or begins its revert. */
void global_fail(Step *step, const RolloutPolicy *policy, Requests *requests);

/* The step follows one that has failed. */
void global_follow_failure(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Takes the next decision in GLOBAL_GIVING_BACK. */
void global_advance_giving_back(Step *step, const RolloutPolicy *policy, Requests *requests);

/* --- unfinished.c */

/* An unfinished update has left two contents in the record, which has no room for a third. First try to
 * take that update back. If its old content fails, our content directly replaces its new content; but
 * if that would stop too many copies at once, the unfinished update is completed first. */
void global_make_way(Step *step, const RolloutPolicy *policy, bool has_failed, Requests *requests);

/* The requested content is the record's former one. At the end, restart it where it had failed. */
void global_advance_taking_back(Step *step, const RolloutPolicy *policy, Requests *requests);
