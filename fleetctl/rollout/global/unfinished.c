/* SPDX-License-Identifier: Apache-2.0 */

/* Clears away an earlier, unfinished update of a global unit to other content. */

#include <sys/param.h>

#include "fleetctl/rollout/global/private.h"

/* Returns false if the turn would take too many copies down. */
static bool take_back_turn(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;

        global->i_turn = global_turn_begin(step, 0);
        if (global->n_reached > 0 && global->i_turn == global->n_reached)
                return false;
        step_await(step, policy, global->i_turn, global->n_reached);
        global_move_back(step, policy, global->i_turn, requests);
        return true;
}

bool global_is_making_way(const Step *step) {
        const Global *global = &step->global;

        return global->phase == GLOBAL_COMPLETING ||
               (global->phase == GLOBAL_TAKING_BACK &&
                !streq(global->former, step->change->becomes));
}

/* Resets the copies. One that failed in the last turn counts as failed before the new content. */
static void forget_turn(Step *step) {
        for (size_t i = 0; i < step_count_machines(step); i++) {
                Copy *copy = step_copy(step, i);

                if (copy->stage == STAGE_FAILED)
                        global_set_health(copy, HEALTH_FAILED);
                copy->wait.end = WAIT_END_NONE;
        }
        step_set_stage(step, 0, step_count_machines(step), STAGE_UNTOUCHED);
}

/* Returns as take_back_turn(). */
static bool complete_turn(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const size_t first = global->n_reached;
        const size_t end = global_turn_end(step, first, step_count_machines(step));

        if (first < end) {
                global->phase = GLOBAL_COMPLETING;
                step_await(step, policy, first, end);
                global_move_to(step, policy, end, requests);
                return true;
        }
        if (first < step_count_machines(step) || !global_may_replace(step, 0, 1))
                return false;

        /* The earlier update is complete, so its content becomes the former content. */
        global->phase = GLOBAL_TAKING_BACK;
        global->n_reached = 0;
        memcpy(global->former, global->content, UNIT_HASH_BYTES);
        global_request_end(step, NULL, requests);
        return true;
}

/* Takes a turn back, or one that completes the update. Returns false if none is possible. */
static bool clear_turn(Step *step, const RolloutPolicy *policy, bool has_failed,
                       Requests *requests) {
        if (!step->global.stored_upto)
                return false;
        if (step->global.phase == GLOBAL_COMPLETING)
                return !has_failed && complete_turn(step, policy, requests);
        if (!has_failed && (take_back_turn(step, policy, requests) ||
                            global_retry_left_down(step, policy, requests)))
                return true;
        return policy->n_canaries == 0 && complete_turn(step, policy, requests);
}

/* If one more running copy must be risked, our content is the most likely to start. */
static bool is_at_risk(const Step *step, const RolloutPolicy *policy) {
        const Global *global = &step->global;

        if (global->phase != GLOBAL_TAKING_BACK || policy->n_canaries > 0 || global->n_reached == 0)
                return false;
        return (left_down_count(step) > 0 && global_is_running(step, global->n_reached - 1)) ||
               (turn_has_left_down(step) &&
                turn_stops_any(step, global_machine_id(step, global->n_reached - 1)));
}

/* A copy that fails with the content of the earlier update says nothing about ours. */
static void begin_third(Step *step, const RolloutPolicy *policy, Requests *requests) {
        for (size_t i = 0; i < step->global.n_reached; i++)
                global_set_health(step_copy(step, i), step_copy(step, i)->health);
        global_begin(step, policy, requests);
}

/* Fails a copy that an earlier turn has taken back, and that has crashed since it passed. */
static void fail_crashed(const Step *step) {
        for (size_t i = step->global.n_reached; i < step_count_machines(step); i++) {
                Copy *copy = step_copy(step, i);

                if (copy->is_started && copy->stage == STAGE_UNTOUCHED &&
                    health_is_failing(copy->health) &&
                    !left_down_has(step, global_machine_id(step, i))) {
                        copy->stage = STAGE_FAILED;
                        copy->wait.end = WAIT_END_FAILED;
                }
        }
}

void global_make_way(Step *step, const RolloutPolicy *policy, bool has_failed, Requests *requests) {
        const Global *global = &step->global;
        const size_t n_first = MAX(global->n_reached, 1);
        const Copy *failed;

        if (policy->n_canaries > 0)
                fail_crashed(step);
        failed = copies_find(&step->copies, STAGE_FAILED);
        /* Give up: a silent machine does not show which content is bad, and an update of canaries would
         * not reach the failed copy. */
        if (failed && (failed->wait.end == WAIT_END_SILENT || policy->n_canaries > 0)) {
                step->global.phase = GLOBAL_TAKING_BACK;
                global_fail(step, policy, requests);
                return;
        }
        forget_turn(step);
        if ((has_failed || !global->stored_upto || is_at_risk(step, policy)) &&
            global_may_replace(step, 0, n_first))
                begin_third(step, policy, requests);
        else if (!clear_turn(step, policy, has_failed, requests))
                global_spare(step, policy, 0, n_first, requests);
}

void global_advance_taking_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;
        const size_t n_reached = step->global.n_reached;

        if (step->global.stored_upto) {
                if (!take_back_turn(step, policy, requests))
                        global_spare(step, policy, n_reached - 1, n_reached, requests);
                return;
        }
        if (global_retry_left_down(step, policy, requests))
                return;

        step->global.phase = GLOBAL_ENDED;
        for (size_t i = 0; i < step_count_machines(step); i++) {
                Copy *copy = step_copy(step, i);

                if (!copy->was_deferred || copy->goal != JOB_STATE_LAUNCHED ||
                    left_down_has(step, global_machine_id(step, i)))
                        continue;
                step_await(step, policy, i, i + 1);
                copy_await(copy, copy->healthy_ms, false);
                global_restart_copy(step, policy, i, requests);
        }
        if (change->changes_set)
                requests_add(requests, step, REQUEST_OTHER,
                             &(Unit){ .name = change->name, .set = policy->set });
}
