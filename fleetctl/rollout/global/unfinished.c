/* SPDX-License-Identifier: Apache-2.0 */

/* Clears away an earlier, unfinished update of a global unit to other content. */

#include <sys/param.h>

#include "fleetctl/rollout/global/private.h"

void global_take_back_turn(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;

        global->phase = GLOBAL_TAKING_BACK;
        global->i_turn = global_last_turn(step, 0);
        step_await(step, policy, global->i_turn, global->n_reached);
        global_move_back(step, policy, global->i_turn, requests);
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

static void complete_turn(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const size_t first = global->n_reached;
        const size_t end = MIN(first + step->n_parallel, step_count_machines(step));

        if (first < end) {
                global->phase = GLOBAL_COMPLETING;
                step_await(step, policy, first, end);
                global_move_to(step, policy, end, requests);
                return;
        }

        /* The earlier update is complete, so its content becomes the former content. */
        global->phase = GLOBAL_TAKING_BACK;
        global->n_reached = 0;
        memcpy(global->former, global->content, UNIT_HASH_BYTES);
        global_request_end(step, NULL, requests);
}

void global_make_way(Step *step, const RolloutPolicy *policy, bool has_failed, Requests *requests) {
        const Global *global = &step->global;
        const Copy *failed = copies_find(&step->copies, STAGE_FAILED);
        size_t n_up = 0;

        /* Give up: a silent machine does not show which content is bad, and an update of canaries would
         * not reach the failed copy. */
        if (failed && (failed->wait.end == WAIT_END_SILENT || policy->n_canaries > 0)) {
                step->global.phase = GLOBAL_TAKING_BACK;
                global_fail(step, policy, requests);
                return;
        }
        forget_turn(step);
        if (global->phase == GLOBAL_COMPLETING) {
                if (has_failed)
                        global_begin(step, policy, requests);
                else
                        complete_turn(step, policy, requests);
                return;
        }
        if (global->n_reached > 0 && !has_failed) {
                global_take_back_turn(step, policy, requests);
                return;
        }

        for (size_t i = 0; i < global->n_reached; i++)
                n_up += !health_is_failing(step_copy(step, i)->health);
        if (n_up > step->n_parallel)
                complete_turn(step, policy, requests);
        else
                global_begin(step, policy, requests);
}

void global_advance_taking_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;

        if (step->global.n_reached > 0) {
                global_take_back_turn(step, policy, requests);
                return;
        }

        step->global.phase = GLOBAL_ENDED;
        for (size_t i = 0; i < step_count_machines(step); i++) {
                Copy *copy = step_copy(step, i);

                if (!copy->was_deferred || copy->goal != JOB_STATE_LAUNCHED)
                        continue;
                step_await(step, policy, i, i + 1);
                copy_await(copy, copy->healthy_ms, false);
                global_restart_copy(step, policy, i, requests);
        }
        if (change->changes_set)
                requests_add(requests, step, REQUEST_OTHER,
                             &(Unit){ .name = change->name, .set = policy->set });
}
