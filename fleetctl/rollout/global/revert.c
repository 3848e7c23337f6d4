/* SPDX-License-Identifier: Apache-2.0 */

/* What follows when the new content of a global unit has failed. */

#include <sys/param.h>

#include "fleetctl/rollout/global/private.h"
#include "lib/base/collections/foreach.h"

static void give_back_turn(Step *step, const RolloutPolicy *policy, size_t first,
                           Requests *requests) {
        step_await_former(step, first, step->global.n_reached, step->healthy_ms);
        global_move_back(step, policy, first, requests);
}

/* While copies are left down, the first turn has all those next to the limit, and no running one. */
static size_t first_to_give_back(const Step *step) {
        const Global *global = &step->global;
        size_t first = global->n_reached;

        if (left_down_count(step) == 0)
                return global->i_turn;
        while (first > MIN(global->n_kept, global->i_turn) && !global_is_running(step, first - 1))
                first--;
        return first;
}

static void give_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const size_t end = step->global.n_reached;
        size_t first = first_to_give_back(step);

        while (first < end && global_find_room(step, first, end) != ROOM_FREE)
                first++;
        step->global.is_held = false;
        step->global.phase = GLOBAL_GIVING_BACK;
        step->state = STEP_REVERTING;
        step_set_stage(step, 0, step_count_machines(step), STAGE_UNTOUCHED);
        give_back_turn(step, policy, first, requests);
}

static void note_failure(Step *step) {
        const Copy *failed = copies_find(&step->copies, STAGE_FAILED);
        Global *global = &step->global;
        size_t i = 0;

        while (failed && i + 1 < step_count_machines(step) && step_copy(step, i + 1) <= failed)
                i++;
        step->failure = failed ? failed->wait.end : WAIT_END_UNPLACED;
        step->spared.is_final = !failed && step->spared.copy;
        if (step->spared.is_final)
                step->failure = WAIT_END_FAILED;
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

void global_revert(Step *step, const RolloutPolicy *policy, Requests *requests) {
        if (step->global.phase != GLOBAL_ADVANCING ||
            step_fallback(step, policy) != FALLBACK_SERVICE)
                return;
        if (copies_find(&step->copies, STAGE_FAILED))
                note_failure(step);
        step->revert = REVERT_ALL;
        step->global.n_kept = 0;
        step->global.n_touched = step->global.n_reached;
        give_back(step, policy, requests);
}

void global_follow_failure(Step *step, const RolloutPolicy *policy, Requests *requests) {
        if (step->global.phase != GLOBAL_ADVANCING || !policy_reverts(policy)) {
                step->state = STEP_INTERRUPTED;
                return;
        }
        step->revert = REVERT_ALL;
        step->global.n_touched = step->global.n_reached;
        give_back(step, policy, requests);
}

/* All machines already have the failed content, so the old content is rolled out like an update. */
static void revert_all(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;

        if (step_fallback(step, policy) != FALLBACK_SERVICE || change->current->former ||
            step->global.n_reached < step_count_machines(step))
                return;

        for (size_t i = 0; i < step_count_machines(step); i++) {
                Copy *copy = step_copy(step, i);

                copy->was_deferred = copy->stage == STAGE_FAILED || copy->stage == STAGE_EXCUSED;
                /* It had passed. Its revert risks nothing, and shows whether the old content starts. */
                if (copy->stage == STAGE_FAILED && health_is_up(copy->health)) {
                        copy->health = HEALTH_FAILED;
                        left_down_set(step, global_machine_id(step, i), LEFT_UNTRIED);
                }
        }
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
        if (step_fallback(step, policy) == FALLBACK_NONE || global->phase == GLOBAL_TAKING_BACK)
                return;
        if (global->phase == GLOBAL_ENDED) {
                revert_all(step, policy, requests);
                return;
        }
        global->n_kept = step_fallback(step, policy) == FALLBACK_SERVICE
                                 ? MIN(global->n_kept, global->i_failed)
                                 : global->i_failed;
        give_back(step, policy, requests);
}

void global_spare(Step *step, const RolloutPolicy *policy, size_t begin, size_t end,
                  Requests *requests) {
        Global *global = &step->global;

        if (global_retry_left_down(step, policy, requests))
                return;
        /* The advice must be for these machines, not for the last turn that was considered. */
        if (begin < end)
                (void)global_find_room(step, begin, end);
        if (left_down_count(step) > 0)
                step->left_down->n_needed = global_least_parallel(step, begin, end);
        for (size_t i = 0; i < step_count_machines(step); i++)
                if (left_down_has(step, global_machine_id(step, i))) {
                        step_copy(step, i)->stage = STAGE_FAILED;
                        step_copy(step, i)->wait.end = WAIT_END_FAILED;
                }
        /* No machine has the new content, so that gets no verdict. */
        if (global->phase != GLOBAL_ADVANCING)
                global->phase = GLOBAL_TAKING_BACK;
        global->i_turn = global->n_reached;
        global_fail(step, policy, requests);
}

void global_require_pass(Step *step) {
        Copy *excused = copies_find(&step->copies, STAGE_EXCUSED);
        Global *global = &step->global;

        if (!excused || !excused->was_deferred ||
            (copies_find(&step->copies, STAGE_PASSED) && left_down_count(step) == 0))
                return;
        excused->stage = STAGE_FAILED;
        note_failure(step);
        global->i_failed = 0;
        global->n_failed = global->n_touched = step_count_machines(step);
}

void global_fail_everywhere(Step *step, const RolloutPolicy *policy, Requests *requests) {
        global_require_pass(step);
        if (step->state == STEP_FAILED && step->change->trouble == TROUBLE_MAY_END)
                revert_all(step, policy, requests);
}

void global_advance_giving_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Copy *failed;

        /* A machine that is lost gets the former content when it returns. */
        while ((failed = copies_find(&step->copies, STAGE_FAILED)) &&
               (failed->wait.end == WAIT_END_UNPLACED || failed->wait.end == WAIT_END_SILENT))
                failed->stage = STAGE_EXCUSED;
        if (!failed && step->global.n_reached > step->global.n_kept) {
                const size_t first = global_turn_begin(step, step->global.n_kept);

                if (first < step->global.n_reached)
                        give_back_turn(step, policy, first, requests);
                else if (!global_retry_left_down(step, policy, requests))
                        step->state = STEP_FAILED;
                return;
        }

        step->state = failed || left_down_count(step) > 0 ? STEP_FAILED : STEP_REVERTED;
        FOREACH_IN_ARRAY (const Copy, copy, step->copies.items, step->copies.n_items)
                if (copy->stage == STAGE_EXCUSED && !copy->was_deferred)
                        step->state = STEP_FAILED;
}
