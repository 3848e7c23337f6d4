/* SPDX-License-Identifier: Apache-2.0 */

/* The requests that change a global unit's record, and the step's view of that record. */

#include <assert.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/global/private.h"

static void note_request(Step *step, size_t i_machine) {
        left_down_note_request(step, step_copy(step, i_machine));
        turn_note_request(step, global_machine_id(step, i_machine));
}

/* Requests the new content for the first `n_reached` machines. `i_machine` is the machine whose content
 * changes as a result. */
static void request_reach(Step *step, const RolloutPolicy *policy, size_t n_reached,
                          size_t i_machine, Requests *requests) {
        Global *global = &step->global;
        Unit unit = { .name = step->change->name,
                      .replaces = global->content,
                      .former = global->former,
                      .replaces_upto = global->stored_upto,
                      .upto = n_reached > 0 ? global_machine_id(step, n_reached - 1) : NULL };

        if (i_machine < step_count_machines(step)) {
                const Unit whole = step_request(step, policy, step_copy(step, i_machine)->health);

                note_request(step, i_machine);
                unit.starts_once = whole.starts_once;
                unit.has_run = whole.has_run;
                unit.healthy_ms = n_reached > global->n_reached ||
                                                  global->phase == GLOBAL_TAKING_BACK
                                          ? whole.healthy_ms
                                          : 0;
        }
        global->stored_upto = unit.upto;
        global->n_reached = n_reached;
        step_note_requested(step);
        requests_add(requests, step, REQUEST_OTHER, &unit);
}

void global_move_to(Step *step, const RolloutPolicy *policy, size_t n_reached, Requests *requests) {
        const Global *global = &step->global;

        while (global->n_reached < n_reached)
                request_reach(step, policy, global->n_reached + 1, global->n_reached, requests);
        while (global->n_reached > n_reached)
                request_reach(step, policy, global->n_reached - 1, global->n_reached - 1, requests);
}

void global_move_back(Step *step, const RolloutPolicy *policy, size_t begin, Requests *requests) {
        if (step->global.n_reached == 0)
                request_reach(step, policy, 0, SIZE_MAX, requests);
        else
                global_move_to(step, policy, begin, requests);
}

bool global_is_revert(const Step *step) {
        return step->former;
}

void global_begin(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const size_t n_reached = global->n_reached > 0 && !global_is_revert(step)
                                         ? global->n_reached
                                         : 1;
        Unit unit = step_request(step, policy, step_copy(step, 0)->health);

        unit.replaces = n_reached == global->n_reached && !global_is_revert(step)
                                ? step->change->replaces
                                : global->former;
        free(global->upto);
        global->upto = xstrdup(global_machine_id(step, n_reached - 1));
        memcpy(global->content, global_is_revert(step) ? step->former_hash : step->change->becomes,
               UNIT_HASH_BYTES);
        unit.options = global_is_revert(step) ? step->former : unit.options;
        unit.former = global->former;
        unit.upto = global->upto;
        /* Another command may have begun the same update, and be further along by now. */
        unit.replaces_upto = global->stored_upto ?: "none";
        global->stored_upto = global->upto;

        for (size_t i = 0; i < n_reached; i++)
                note_request(step, i);
        step_set_stage(step, 0, step_count_machines(step), STAGE_UNTOUCHED);
        global->phase = GLOBAL_BEGUN;
        global->n_reached = n_reached;
        global->n_kept = 0;
        if (step->change->may_move || step->change->current->former)
                step->question = QUESTION_MACHINES;
        step_note_requested(step);
        requests_add(requests, step, global_is_revert(step) ? REQUEST_REVERT : REQUEST_OTHER,
                     &unit);
}

void global_request_end(Step *step, const char *set, Requests *requests) {
        Global *global = &step->global;
        const Unit unit = { .name = step->change->name,
                            .replaces = global->content,
                            .replaces_upto = global->stored_upto,
                            .former = global->content,
                            .set = set };

        global->stored_upto = NULL;
        requests_add(requests, step, REQUEST_OTHER, &unit);
}

void global_restart_copy(Step *step, const RolloutPolicy *policy, size_t i_machine,
                         Requests *requests) {
        const Unit whole = step_request(step, policy, step_copy(step, i_machine)->health);

        note_request(step, i_machine);
        step_note_requested(step);
        requests_add(requests, step, REQUEST_OTHER,
                     &(Unit){ .name = step->change->name,
                              .machine_id = global_machine_id(step, i_machine),
                              .restart = true,
                              .starts_once = whole.starts_once,
                              .healthy_ms = whole.healthy_ms });
}
