/* SPDX-License-Identifier: Apache-2.0 */

/* What follows when the new content of a global unit has failed. */

#include <sys/param.h>

#include "fleetctl/rollout/global/private.h"
#include "lib/base/collections/foreach.h"

static void give_back_turn(Step *step, const RolloutPolicy *policy, size_t first,
                           Requests *requests) {
        step_await_former(step, first, step->global.n_reached,
                          step->change->desired == JOB_STATE_LAUNCHED ? step->healthy_ms : 0);
        global_move_back(step, policy, first, requests);
}

static void give_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        step->global.phase = GLOBAL_GIVING_BACK;
        step->state = STEP_REVERTING;
        step_set_stage(step, 0, step_count_machines(step), STAGE_UNTOUCHED);
        give_back_turn(step, policy, step->global.i_turn, requests);
}

void global_revert(Step *step, const RolloutPolicy *policy, Requests *requests) {
        if (step->global.phase != GLOBAL_ADVANCING || step->change->workload == WORKLOAD_JOB)
                return;
        step->revert = REVERT_ALL;
        step->global.n_kept = 0;
        step->global.n_touched = step->global.n_reached;
        give_back(step, policy, requests);
}

static void note_failure(Step *step) {
        const Copy *failed = copies_find(&step->copies, STAGE_FAILED);
        Global *global = &step->global;
        size_t i = 0;

        while (failed && i + 1 < step_count_machines(step) && step_copy(step, i + 1) <= failed)
                i++;
        step->failure = failed ? failed->wait.end : WAIT_END_UNPLACED;
        step->service->has_failed = true;
        step->state = STEP_FAILED;
        global->n_touched = global->n_reached;
        if (global->phase == GLOBAL_TAKING_BACK) {
                global->i_failed = i;
                global->n_failed = failed != NULL;
                return;
        }
        global->i_failed = MIN(i, global->i_turn);
        global->n_failed = i < global->i_turn ? 1 : global->n_reached - global->i_turn;
}

/* All machines already have the failed content, so the old content is rolled out like an update. */
static void revert_all(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;

        if (policy->on_failure != FAILURE_REVERTS || change->current->former ||
            step->global.n_reached < step_count_machines(step))
                return;

        for (size_t i = 0; i < step_count_machines(step); i++)
                step_copy(step, i)->was_deferred = step_copy(step, i)->stage == STAGE_FAILED ||
                                                   step_copy(step, i)->stage == STAGE_EXCUSED;
        step->state = STEP_REVERTING;
        step->former = change->current->options;
        memcpy(step->global.former, change->becomes, UNIT_HASH_BYTES);
        global_begin(step, policy, requests);
}

void global_fail(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;

        if (global_is_revert(step)) {
                step->state = STEP_FAILED;
                return;
        }
        note_failure(step);
        if (step->change->workload == WORKLOAD_JOB || global->phase == GLOBAL_TAKING_BACK)
                return;
        if (global->phase == GLOBAL_ENDED) {
                revert_all(step, policy, requests);
                return;
        }
        if (policy->on_failure == FAILURE_STOPS_SERVICE && step->failure != WAIT_END_SILENT)
                return;

        global->n_kept = policy->on_failure == FAILURE_REVERTS
                                 ? MIN(global->n_kept, global->i_failed)
                                 : global->i_failed;
        give_back(step, policy, requests);
}

void global_advance_giving_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Copy *failed;

        /* A machine that is lost gets the former content when it returns. */
        while ((failed = copies_find(&step->copies, STAGE_FAILED)) &&
               (failed->wait.end == WAIT_END_UNPLACED || failed->wait.end == WAIT_END_SILENT))
                failed->stage = STAGE_EXCUSED;
        if (!failed && step->global.n_reached > step->global.n_kept) {
                give_back_turn(step, policy, global_last_turn(step, step->global.n_kept), requests);
                return;
        }

        step->state = failed ? STEP_FAILED : STEP_REVERTED;
        FOREACH_IN_ARRAY (const Copy, copy, step->copies.items, step->copies.n_items)
                if (copy->stage == STAGE_EXCUSED && !copy->was_deferred)
                        step->state = STEP_FAILED;
}
