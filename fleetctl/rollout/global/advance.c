/* SPDX-License-Identifier: Apache-2.0 */

/* Updates a global unit machine by machine. Its record names the last machine that has the new content
 * (docs/reference/api.md). Each turn advances that limit by `n_parallel` machines:
 *
 *     new -> [taking back other content] -> begun -> advancing <-> ending -> ended
 *                   |            ^                    |     |
 *                   v            |                    |     +--> paused after the canaries
 *                 [completing that]                   v
 *                                                  giving back, from the last machine down
 *
 * The remaining work is always read from the cluster, so an interrupted command can be run again.
 *
 * A machine on which the unit had failed before says nothing about the new content. It is checked last;
 * otherwise it would block every new version on all the others. But see left-down.h. */

#include <assert.h>
#include <sys/param.h>

#include "fleetctl/rollout/global/private.h"

static size_t count_wanted(const Step *step, const RolloutPolicy *policy) {
        const size_t n_machines = step_count_machines(step);

        return policy->n_canaries > 0 && !global_is_revert(step)
                       ? MIN(policy->n_canaries, n_machines)
                       : n_machines;
}

/* Updates and awaits the next machines from `first` on, and any later ones already updated. */
static void take_turn(Step *step, const RolloutPolicy *policy, size_t first, Requests *requests) {
        Global *global = &step->global;
        const size_t end = global_turn_end(step, first, count_wanted(step, policy));

        global->phase = GLOBAL_ADVANCING;
        if (end == first && first == global->n_reached) {
                global_spare(step, policy, first, first + 1, requests);
                return;
        }
        if (end > global->n_reached)
                global_move_to(step, policy, end, requests);
        global->i_turn = first;
        step_await(step, policy, first, global->n_reached);
}

/* Resumes an unfinished update. Awaits its last machines, which may never have been checked. */
static void resume(Step *step, const RolloutPolicy *policy) {
        Global *global = &step->global;

        global->phase = GLOBAL_ADVANCING;
        global->i_turn = global_last_turn(step, 0);
        while (global->i_turn > 0 &&
               left_down_has(step, global_machine_id(step, global->i_turn - 1)))
                global->i_turn--;
        global->n_kept = step->change->is_unconfirmed ? 0 : global->n_reached;
        for (size_t i = 0; i < global->i_turn; i++)
                step_await(step, policy, i, i + 1);
        step_set_stage(step, 0, global->i_turn, STAGE_PASSED);
        step_await(step, policy, global->i_turn, global->n_reached);
}

/* Resumes a way back. Its copies that are down are tried again later, and the others have passed. */
static void resume_way_back(Step *step) {
        Global *global = &step->global;

        global->phase = GLOBAL_ADVANCING;
        global->i_turn = global->n_kept = global->n_reached;
        for (size_t i = 0; i < global->n_reached; i++)
                if (global_is_running(step, i))
                        step_copy(step, i)->stage = STAGE_PASSED;
}

/* The copies that have failed before another one passed may only have lacked their database. */
static void restart_excused(Step *step, const RolloutPolicy *policy, Requests *requests) {
        for (size_t i = 0; left_down_count(step) == 0 && i < step->global.n_reached; i++) {
                const Copy *copy = step_copy(step, i);

                if (!copy->was_deferred ||
                    (copy->stage != STAGE_EXCUSED && copy->stage != STAGE_UNTOUCHED))
                        continue;
                step_copy(step, i)->health = HEALTH_FAILED;
                step_await(step, policy, i, i + 1);
                global_restart_copy(step, policy, i, requests);
        }
}

/* Is the step left to a way back if it fails, or part of one? */
static bool is_whole(const Step *step, const RolloutPolicy *policy) {
        return policy->on_failure == FAILURE_REVERTS_ALL || step->global.is_way_back;
}

static void end(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const bool is_paused = policy->n_canaries > 0 && !global_is_revert(step);
        const bool has_set = step->change->changes_set && step->change->current->former;
        Copy *copy;

        if (!is_paused && global_retry_left_down(step, policy, requests))
                return;
        /* The record keeps both contents, so that the way back can try each on these copies. */
        if (is_whole(step, policy) && left_down_count(step) > 0) {
                global->phase = GLOBAL_ADVANCING;
                global_spare(step, policy, global->n_reached, global->n_reached, requests);
                return;
        }

        if (global->phase != GLOBAL_ENDING)
                restart_excused(step, policy, requests);
        /* List the machines again, or the last request would restart a newly joined one unwatched. */
        if (!is_paused && global->phase != GLOBAL_ENDING && global->stored_upto) {
                global->phase = GLOBAL_ENDING;
                step->question = QUESTION_MACHINES;
                return;
        }

        while ((copy = copies_find(&step->copies, STAGE_DEFERRED)))
                copy_await(copy, copy->healthy_ms, false);
        global->phase = is_paused ? GLOBAL_PAUSED : GLOBAL_ENDED;
        step_note_requested(step);
        if (!is_paused)
                global_request_end(step, has_set ? policy->set : NULL, requests);
}

/* Restarts the copies that an earlier, failed update to this content has left down. */
static void restart_failed(Step *step, const RolloutPolicy *policy, Requests *requests) {
        for (size_t i = step->global.i_turn; i < step->global.n_reached; i++) {
                const Copy *copy = step_copy(step, i);
                const bool is_left = left_down_has(step, global_machine_id(step, i));
                const bool has_ended = health_is_failing(copy->health) ||
                                       copy->health == HEALTH_ENDED;
                /* A revert that has failed leaves its content without a verdict. */
                const bool is_from_earlier = is_left && !step->change->is_begun &&
                                             (has_ended || !step->change->is_unconfirmed);

                if ((step->change->is_marked || is_from_earlier) &&
                    copy->goal == JOB_STATE_LAUNCHED &&
                    (has_ended || (copy->health != HEALTH_UP && is_left)))
                        global_restart_copy(step, policy, i, requests);
        }
}

/* The new content failed before this process took the update over. Continues the revert, which either
 * moves the limit back or rolls the old content out (revert_all()). */
static void continue_revert(Step *step, const RolloutPolicy *policy, Requests *requests) {
        if (streq(step->global.former, step->change->becomes)) {
                step->state = STEP_REVERTING;
                step->former = step->change->current->options;
                memcpy(step->former_hash, step->global.content, UNIT_HASH_BYTES);
                resume(step, policy);
                return;
        }
        resume(step, policy);
        global_fail(step, policy, requests);
}

static void advance_new(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const bool is_other = !streq(step->global.content, step->change->becomes);

        if (step->service->had_failed && step->change->current->former) {
                continue_revert(step, policy, requests);
        } else if (step->change->kind == CHANGE_STATE) {
                /* All machines are back already. */
                step->global.phase = GLOBAL_TAKING_BACK;
        } else if (!step->change->current->former ||
                   /* Taking an unfinished update of a job back would run the old version. */
                   (is_other && step->change->workload == WORKLOAD_JOB)) {
                if (global_may_replace(step, 0, 1))
                        global_begin(step, policy, requests);
                else
                        global_spare(step, policy, 0, 1, requests);
        } else if (is_other) {
                step->global.phase = GLOBAL_TAKING_BACK;
        } else if (step->global.is_way_back && left_down_count(step) > 0) {
                resume_way_back(step);
        } else {
                resume(step, policy);
                restart_failed(step, policy, requests);
        }
}

static void conclude(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const bool has_excused = copies_find(&step->copies, STAGE_EXCUSED);
        const bool is_down = has_excused && !copies_find(&step->copies, STAGE_PASSED);

        if (global_is_revert(step)) {
                step->state = is_down ? STEP_FAILED : STEP_REVERTED;
                return;
        }
        step->state = has_excused ? STEP_EXCUSED : STEP_DONE;
        /* A deployment succeeds despite excused copies. */
        if (is_whole(step, policy))
                global_require_pass(step);
        else if (is_down && step->global.phase == GLOBAL_ENDED)
                global_fail_everywhere(step, policy, requests);
}

/* Takes one decision. */
static void advance(Step *step, const RolloutPolicy *policy, CopiesOutcome outcome,
                    Requests *requests) {
        const Global *global = &step->global;

        if (global->phase == GLOBAL_GIVING_BACK)
                global_advance_giving_back(step, policy, requests);
        else if (global_is_making_way(step))
                global_make_way(step, policy, outcome == COPIES_FAILED, requests);
        else if (outcome == COPIES_FAILED || step->copies.n_items == 0)
                global_fail(step, policy, requests);
        else if (global->phase == GLOBAL_NEW)
                advance_new(step, policy, requests);
        else if (global->phase == GLOBAL_TAKING_BACK)
                global_advance_taking_back(step, policy, requests);
        else if (global->phase == GLOBAL_BEGUN)
                take_turn(step, policy, 0, requests);
        else if (global->phase != GLOBAL_ADVANCING && global->phase != GLOBAL_ENDING)
                conclude(step, policy, requests);
        else if (global->n_reached < count_wanted(step, policy))
                take_turn(step, policy, global->n_reached, requests);
        else
                end(step, policy, requests);
}

bool global_will_change(const Step *step, const RolloutPolicy *policy, const char *machine,
                        bool may_advance) {
        const Global *global = &step->global;
        size_t i = 0;

        while (i < step_count_machines(step) && !streq(global_machine_id(step, i), machine))
                i++;
        if (global->phase == GLOBAL_GIVING_BACK)
                return i >= global->n_kept && i < global->n_reached;
        if (global->phase == GLOBAL_ADVANCING)
                return may_advance && i >= global->n_reached && i < count_wanted(step, policy);
        if (global_is_making_way(step))
                return may_advance ||
                       (global->phase == GLOBAL_TAKING_BACK && i < global->n_reached);
        return global->phase == GLOBAL_TAKING_BACK && may_advance && i < global->n_reached;
}

static bool is_between_turns(const Global *global) {
        return global->phase == GLOBAL_ADVANCING || global->phase == GLOBAL_GIVING_BACK ||
               global->phase == GLOBAL_TAKING_BACK || global->phase == GLOBAL_COMPLETING;
}

/* Takes one decision for a step that follows another, and whose last turn has passed. */
static void follow(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;

        global->i_turn = global->n_reached;
        if (step->state == STEP_UNDER_WAY && !policy->is_take_back &&
            turn_follows(step, step_goes_back))
                global_follow_failure(step, policy, requests);
        else if (turn_is_led(step) && !turn_asks_for(step, policy))
                global->is_held = true;
        else
                advance(step, policy, COPIES_PASSED, requests);
}

/* The copies that a step takes back may work only once the step that it follows has done the same. */
static bool is_out_of_step(const Step *step) {
        if (step->global.phase == GLOBAL_GIVING_BACK)
                return turn_is_led(step);
        return global_is_making_way(step) && turn_follows(step, global_is_making_way);
}

void global_advance(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const size_t n_requests = requests->n_items;

        assert(step->global.phase != GLOBAL_NONE);

        /* A copy that had passed has since failed, or must be awaited again. */
        if (step->state == STEP_DONE && copies_advance(&step->copies) != COPIES_PASSED)
                step->state = STEP_UNDER_WAY;

        /* Requests borrow the step's hashes, so they are sent before the next decision. */
        step->global.is_held = false;
        while (step->question == QUESTION_NONE && requests->n_items == n_requests &&
               !step->global.is_held &&
               (step->state == STEP_UNDER_WAY || step->state == STEP_REVERTING)) {
                CopiesOutcome outcome = copies_advance(&step->copies);

                if (outcome != COPIES_OPEN)
                        left_down_note_outcomes(step);
                if (outcome == COPIES_FAILED && is_out_of_step(step))
                        outcome = copies_excuse(&step->copies);
                if (outcome == COPIES_PASSED && step->global.phase != GLOBAL_BEGUN)
                        outcome = turn_advance(step, policy, requests);
                if (outcome == COPIES_OPEN)
                        break;
                if (outcome == COPIES_PASSED && step->n_leaders > 0 &&
                    is_between_turns(&step->global))
                        follow(step, policy, requests);
                else
                        advance(step, policy, outcome, requests);
        }
}
