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
 * otherwise it would block every new version on all the others. */

#include <assert.h>
#include <sys/param.h>

#include "fleetctl/rollout/global/private.h"
#include "lib/base/collections/foreach.h"

static size_t count_wanted(const Step *step, const RolloutPolicy *policy) {
        const size_t n_machines = step_count_machines(step);

        return policy->n_canaries > 0 && !global_is_revert(step)
                       ? MIN(policy->n_canaries, n_machines)
                       : n_machines;
}

/* Updates and awaits the next machines from `first` on, and any later ones already updated. */
static void take_turn(Step *step, const RolloutPolicy *policy, size_t first, Requests *requests) {
        Global *global = &step->global;
        size_t end = MIN(first + step->n_parallel, count_wanted(step, policy));

        if (end > global->n_reached)
                global_move_to(step, policy, end, requests);
        global->phase = GLOBAL_ADVANCING;
        global->i_turn = first;
        step_await(step, policy, first, global->n_reached);
}

/* Resumes an unfinished update. Awaits its last machines, which may never have been checked. */
static void resume(Step *step, const RolloutPolicy *policy) {
        Global *global = &step->global;

        global->phase = GLOBAL_ADVANCING;
        global->i_turn = global_last_turn(step, 0);
        global->n_kept = step->change->is_unconfirmed ? 0 : global->n_reached;
        for (size_t i = 0; i < global->i_turn; i++)
                step_await(step, policy, i, i + 1);
        step_set_stage(step, 0, global->i_turn, STAGE_PASSED);
        step_await(step, policy, global->i_turn, global->n_reached);
}

static void end(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const bool is_paused = policy->n_canaries > 0 && !global_is_revert(step);
        const bool has_set = step->change->changes_set && step->change->current->former;
        Copy *copy;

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

                if (step->change->is_marked && copy->goal == JOB_STATE_LAUNCHED &&
                    (health_is_failing(copy->health) || copy->health == HEALTH_ENDED))
                        global_restart_copy(step, policy, i, requests);
        }
}

/* A copy in a crash loop is up now and then. */
static bool is_down_at(const Step *step, size_t i_machine, bool or_recovered) {
        const Health health = i_machine < step_count_machines(step)
                                      ? step_copy(step, i_machine)->health
                                      : HEALTH_UP;

        if (health == HEALTH_ENDED)
                return !file_has_other_condition(step->change->file, NULL);
        return health_is_failing(health) || health == HEALTH_STARTING ||
               health == HEALTH_STOPPING || (or_recovered && health == HEALTH_RECOVERED);
}

/* An earlier try has left copies down at the limit. If they were checked last, each try would take
 * another machine down. So they are a turn of their own, in which no running copy is touched. `phase`
 * gives the direction. Returns false if there are none. */
static bool retry_turn(Step *step, const RolloutPolicy *policy, GlobalPhase phase,
                       Requests *requests) {
        Global *global = &step->global;
        const size_t limit = global->n_reached;
        size_t first = limit, end = limit;

        while (first > 0 && is_down_at(step, first - 1, false))
                first--;
        while (is_down_at(step, end, false))
                end++;
        if (first == end) {
                first -= first > 0 && is_down_at(step, first - 1, true);
                end += is_down_at(step, end, true);
        }
        /* global_begin() has already given the first machine the content. */
        if (!step->change->was_left_down || first == end ||
            (global->phase == GLOBAL_BEGUN && first > 0))
                return false;

        for (size_t i = first; i < end; i++) {
                Copy *copy = step_copy(step, i);
                const bool has_content = (i < limit) == (phase == GLOBAL_ADVANCING);

                copy->was_deferred = true;
                step_await(step, policy, i, i + 1);
                copy_await(copy, copy->healthy_ms, false);
                if (has_content && global->phase == GLOBAL_NEW)
                        global_restart_copy(step, policy, i, requests);
        }
        global->phase = phase;
        global->i_turn = first;
        global->needs_pass = true;
        if (phase == GLOBAL_ADVANCING)
                global_move_to(step, policy, end, requests);
        else
                global_move_back(step, policy, first, requests);
        return true;
}

/* One copy is enough, since another may have been failing all along. */
static CopiesOutcome end_retry_turn(Step *step, CopiesOutcome outcome) {
        Copy *excused = copies_find(&step->copies, STAGE_EXCUSED);

        step->global.needs_pass = false;
        FOREACH_IN_ARRAY (Copy, copy, step->copies.items, step->copies.n_items)
                copy->was_deferred &= copy->stage != STAGE_PASSED;
        if (!excused || copies_find(&step->copies, STAGE_PASSED))
                return outcome;
        excused->stage = STAGE_FAILED;
        return COPIES_FAILED;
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
        } else if (!step->change->current->former ||
                   /* Taking an unfinished update of a job back would run the old version. */
                   (is_other && step->change->workload == WORKLOAD_JOB)) {
                global_begin(step, policy, requests);
        } else if (is_other) {
                if (!streq(step->global.former, step->change->becomes) ||
                    !retry_turn(step, policy, GLOBAL_TAKING_BACK, requests))
                        global_take_back_turn(step, policy, requests);
        } else if (!retry_turn(step, policy, GLOBAL_ADVANCING, requests)) {
                resume(step, policy);
                restart_failed(step, policy, requests);
        }
}

static StepState final_state(Step *step) {
        if (global_is_revert(step))
                return STEP_REVERTED;
        return copies_find(&step->copies, STAGE_EXCUSED) ? STEP_EXCUSED : STEP_DONE;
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
        else if (global->phase == GLOBAL_BEGUN) {
                if (!retry_turn(step, policy, GLOBAL_ADVANCING, requests))
                        take_turn(step, policy, 0, requests);
        } else if (global->phase != GLOBAL_ADVANCING && global->phase != GLOBAL_ENDING)
                step->state = final_state(step);
        else if (global->n_reached < count_wanted(step, policy))
                take_turn(step, policy, global->n_reached, requests);
        else
                end(step, policy, requests);
}

void global_advance(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const size_t n_requests = requests->n_items;

        assert(step->global.phase != GLOBAL_NONE);

        /* A copy that had passed has since failed, or must be awaited again. */
        if (step->state == STEP_DONE && copies_advance(&step->copies) != COPIES_PASSED)
                step->state = STEP_UNDER_WAY;

        /* Requests borrow the step's hashes, so they are sent before the next decision. */
        while (step->question == QUESTION_NONE && requests->n_items == n_requests &&
               (step->state == STEP_UNDER_WAY || step->state == STEP_REVERTING)) {
                CopiesOutcome outcome = copies_advance(&step->copies);

                if (outcome == COPIES_OPEN)
                        break;
                if (step->global.needs_pass)
                        outcome = end_retry_turn(step, outcome);
                advance(step, policy, outcome, requests);
        }
}
