/* SPDX-License-Identifier: Apache-2.0 */

/* Takes one unit through its states, which are drawn in step.h. Pure. */

#include "fleetctl/rollout/step.h"

#include <assert.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/turn/turn.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-name.h"

void step_done(Step *step) {
        copies_done(&step->copies);
        copies_done(&step->others);
        unit_versions_done(&step->versions);
        free(step->dependencies);
        free(step->heirs);
        free(step->dependents.items);
        free(step->as_dependent.items);
        free(step->global.upto);
}

void requests_add(Requests *requests, Step *step, RequestKind kind, const Unit *unit) {
        *XARRAY_APPEND(requests->items, requests->n_items) = (Request){ *unit, step, kind };
}

/* --- what a step is --- */

bool step_is_gate(const Step *step, const RolloutPolicy *policy) {
        return policy->runs == RUNS_GATE && step->change->workload == WORKLOAD_JOB;
}

bool step_is_at_stake(const Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;

        if (change->predecessors.n_items > 0)
                return true;
        if (change_is_restart(change))
                return health_is_up(step->health);
        if (change->kind != CHANGE_CONTENT ||
            (change->difference == UNIT_CHANGE_NOTHING && !change->may_move))
                return false;
        /* Instances of a job run in turn, so that after one failure the others are not run. */
        if (change->workload == WORKLOAD_JOB)
                return change->runs && !step->keeps_running;
        if (change->former_workload == WORKLOAD_ON_DEMAND)
                return health_is_up(step->health);
        /* `load` is meant to stop running units, so that is no loss. */
        if (policy->order != ROLLOUT_BY_DEPENDENCIES && change->desired != JOB_STATE_LAUNCHED)
                return false;
        return unit_desired(change->current) == JOB_STATE_LAUNCHED && health_is_up(step->health);
}

static bool is_swap(const Step *step) {
        return step->change->predecessors.n_items > 0;
}

bool step_may_follow(const Step *step) {
        const Change *change = step->change;

        if (is_swap(step) || step->keeps_running || !left_down_applies(change) ||
            (change->is_global && step->global.phase == GLOBAL_NONE))
                return false;
        return change->is_begun || (change->kind == CHANGE_CONTENT && step_restarts(step));
}

bool step_follows(const Step *step, const Step *leader) {
        for (size_t i = 0; i < step->n_dependencies; i++)
                if (step->dependencies[i].leads && step->dependencies[i].step == leader)
                        return true;
        return false;
}

/* This matters on a reload: if systemd does not find the running command in the new file, it skips the
 * remaining commands. */
static bool has_several_commands(const UnitFile *file) {
        static const char *const keys[] = { "ExecStartPre", "ExecStart", "ExecStartPost" };
        size_t n = 0;

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                FOREACH_OPTION_IN_FORCE (option, file, "Service", keys[i])
                        n += strstr(option->value, " ; ") ? 2 : 1;
        return n > 1;
}

/* Would the request end a run in progress, if there is one? */
static bool would_end_run(const Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;

        return policy->runs != RUNS_MAY_END && change->run != JOB_RUN_ENDED &&
               (change->kind == CHANGE_CONTENT || change->kind == CHANGE_STATE) &&
               (change->former_workload == WORKLOAD_JOB ||
                change->former_workload == WORKLOAD_TRIGGERED) &&
               (!step->keeps_running || change->may_move ||
                ((change->differs || change->difference == UNIT_CHANGE_RESTART) &&
                 has_several_commands(change->current->options)));
}

/* --- requests --- */

void step_note_requested(Step *step) {
        step->request = step_is_accepted(step) ? STEP_REQUEST_ACCEPTED : STEP_REQUEST_PENDING;
}

void step_note_unsent(Step *step) {
        step->request = step_is_accepted(step) ? STEP_REQUEST_OTHER : STEP_REQUEST_NONE;
}

void step_note_accepted(Step *step) {
        step->request = step_is_requested(step) ? STEP_REQUEST_ACCEPTED : STEP_REQUEST_OTHER;
}

/* Must an on-demand service be started again? Yes if it was activated, but not if it is idle. */
static bool starts_once(const Step *step, Health health) {
        const Change *change = step->change;

        return change->workload == WORKLOAD_ON_DEMAND &&
               change->former_workload == WORKLOAD_ON_DEMAND && !step->keeps_running &&
               (change->is_tried || health_is_up(health) || health_is_failing(health) ||
                health == HEALTH_STARTING || step->presence == PRESENCE_EXCLUDED);
}

/* The leader plans without states, so each further request must say that there is a copy to keep. */
static bool keeps_waiting(const Change *change) {
        return change->held_at && change->options.starts_first;
}

/* Other content for a failed copy is a restart, because a mere start would not restart the units that
 * need this one, and podman cannot replace a container while another is in its network. */
static bool restarts_when_failed(const Step *step) {
        const Change *change = step->change;

        return change->kind == CHANGE_CONTENT && step->has_running_users &&
               change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED &&
               !change->is_global;
}

Unit step_request(const Step *step, const RolloutPolicy *policy, Health health) {
        const Change *change = step->change;
        const bool has_content = change_brings_content(change) &&
                                 !(step->is_staged && step_is_requested(step));
        /* If the unit's machine is lost, send no healthy period: that would delay the failover. */
        const bool is_stranded = change->current && change->current->machine_id &&
                                 step->presence == PRESENCE_NONE;
        Unit unit = {
                .name = change->name,
                .options = has_content ? change->file : NULL,
                .restart = change->kind == CHANGE_RESTART,
                .machine_id = change->machine,
                .set = change->changes_set ? policy->set : NULL,
                .by = has_content ? policy->by : NULL,
                .keeps_running = step->keeps_running,
                .starts_once = starts_once(step, health),
                .starts_first = keeps_waiting(change) ||
                                (change_starts_first(change) && health_is_up(health)),
                .seen_generation = change->seen_generation,
                .has_run = change_has_run(change),
                .is_proven = change->is_proven,
                .home = change->home,
                .data_of = change->data_of,
        };

        if (change->kind != CHANGE_SET && !unit.restart)
                unit.desired_state = job_state_to_string(change->desired);
        unit.restart |= health_is_failing(health) && restarts_when_failed(step);
        if (policy->order == ROLLOUT_BY_DEPENDENCIES)
                unit.replaces = change->kind == CHANGE_CREATE && !has_content ? change->becomes
                                                                              : change->replaces;
        if (policy->is_update && !policy->no_block && change->kind != CHANGE_SET && !is_stranded &&
            (change->desired == JOB_STATE_LAUNCHED || unit.starts_once))
                unit.healthy_ms = step->healthy_ms;
        return unit;
}

void step_stage(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Unit unit = step_request(step, policy, step->health);

        assert(step->is_staged && !step_is_requested(step));

        unit.desired_state = job_state_to_string(JOB_STATE_LOADED);
        unit.healthy_ms = 0;
        step_note_requested(step);
        requests_add(requests, step, REQUEST_OTHER, &unit);
}

/* Makes the one copy of a unit that is not global, or asks for the machines of one that is. */
static void locate(Step *step, bool is_global) {
        copies_done(&step->copies);
        if (!is_global || step->change->machine)
                step_add_machine(step, step->change->machine, step->health);
        else
                step->question = QUESTION_MACHINES;
}

/* May the other units proceed if this one finds no machine? */
static bool may_lack_machine(const Step *step) {
        return (unit_name_is_instance(step->change->name) || step->change->is_stranded) &&
               !step->change->is_global && step->presence == PRESENCE_NONE && !is_swap(step);
}

static bool takes_no_turn_as_loaded(const Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;

        return policy->order == ROLLOUT_BY_DEPENDENCIES && change->kind == CHANGE_CONTENT &&
               change->desired == JOB_STATE_LAUNCHED &&
               unit_desired(change->current) != JOB_STATE_LAUNCHED;
}

/* A service that a job has stopped stays down until the update reaches it (rule 3), even if it has its
 * content already. */
static bool may_await_request(const Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;

        if (change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED ||
            change->is_global)
                return false;
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (step_is_gate(dependency->step, policy) && step_is_requested(dependency->step))
                        return true;
        return false;
}

static void request_change(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;
        const bool needs_request = change->kind == CHANGE_AWAIT ? may_await_request(step, policy)
                                                                : change->kind != CHANGE_NONE;
        Unit unit = step_request(step, policy, step->health);

        /* Fail if another request came in since the snapshot: it may have begun a run, or started a
         * replica. */
        if (would_end_run(step, policy) || takes_no_turn_as_loaded(step, policy))
                unit.replaces_generation = change->current->generation;
        if (needs_request) {
                requests_add(requests, step, REQUEST_CHANGE, &unit);
                step_note_requested(step);
        }
        /* Nothing to wait for; for example, a rollback gives a job content but does not run it. */
        if (policy->no_block || change->kind == CHANGE_SET ||
            change->desired == JOB_STATE_INACTIVE ||
            (change->workload == WORKLOAD_JOB && policy->runs == RUNS_ARE_LEFT &&
             (step->keeps_running || change->kind == CHANGE_NONE))) {
                step->state = STEP_DONE;
                return;
        }

        step->state = STEP_UNDER_WAY;
        locate(step, change->is_global);
        if (step->question != QUESTION_NONE)
                return;

        step_await(step, policy, 0, 1);
        step_copy(step, 0)->was_seen = step->presence != PRESENCE_NONE;
        step_copy(step, 0)->wait.ends_unplaced = may_lack_machine(step) &&
                                                 step->service->is_replaced;
        /* A copy of a global unit that had failed before must not block the other copies. */
        step_copy(step, 0)->was_deferred = change->machine && health_is_failing(step->health);
        left_down_note_request(step, step_copy(step, 0));
        turn_note_request(step, change->machine);
}

static void carry_out(Step *step, const RolloutPolicy *policy, Requests *requests) {
        copies_done(&step->others);
        if (step->global.phase != GLOBAL_NEW) {
                request_change(step, policy, requests);
                return;
        }
        step->state = STEP_UNDER_WAY;
        step->question = QUESTION_MACHINES;
}

/* --- preparing --- */

/* Unloads the pruned units that make room for the step, or restores them, and awaits that. */
static void request_predecessors(Step *step, const Changes *changes, bool is_return,
                                 Requests *requests) {
        const StrList *names = &step->change->predecessors;

        copies_done(&step->others);
        for (size_t i = 0; i < names->n_items; i++) {
                const Change *old = changes_search(changes, names->items[i]);
                const JobState before = change_is_swapped_out(old) ? JOB_STATE_LAUNCHED
                                                                   : unit_desired(old->current);
                const JobState goal = is_return ? before : JOB_STATE_INACTIVE;
                /* A healthy period, however short, marks the unit as unloaded only to make room; see
                 * change_is_swapped_out(). */
                const bool is_marked = !is_return && before == JOB_STATE_LAUNCHED;
                const Unit unit = { .name = old->name,
                                    .desired_state = job_state_to_string(goal),
                                    .healthy_ms = is_marked ? 1 : 0,
                                    .replaces = old->replaces };

                /* Do not launch a job again, since that would repeat its run. */
                if (is_return && old->former_workload == WORKLOAD_JOB)
                        continue;
                copy_await(copies_add(&step->others, old->name, NULL, goal), 0, false);
                requests_add(requests, step, REQUEST_OTHER, &unit);
        }
}

static void await_run(Step *step) {
        const Change *change = step->change;
        Copy *copy = copies_add(&step->others, change->name, NULL, JOB_STATE_LAUNCHED);

        copy_await(copy, 0, true);
        copy->wait.voice = WAIT_SAYS_TIMEOUTS;
        /* Poll, except for a placed job: there a wait also covers a run that has yet to begin. */
        if (change->former_workload != WORKLOAD_JOB || !change->current->machine_id)
                copy->stage = STAGE_POLLED;
}

void step_begin(Step *step, const RolloutPolicy *policy, const Changes *changes,
                Requests *requests) {
        assert(step->state == STEP_WAITING);

        if (!is_swap(step) && !would_end_run(step, policy)) {
                carry_out(step, policy, requests);
                return;
        }

        step->state = STEP_PREPARING;
        if (is_swap(step))
                request_predecessors(step, changes, false, requests);
        else
                await_run(step);
}

static void restore(Step *step, const Changes *changes, Requests *requests) {
        step->state = STEP_RESTORING;
        request_predecessors(step, changes, true, requests);
}

static void advance_preparing(Step *step, const RolloutPolicy *policy, const Changes *changes,
                              Requests *requests) {
        const CopiesOutcome outcome = copies_advance(&step->others);
        const Copy *run = step->others.items;

        if (outcome == COPIES_OPEN)
                return;
        if (is_swap(step) && outcome == COPIES_FAILED) {
                step->service->has_failed = true;
                restore(step, changes, requests);
                return;
        }
        if (is_swap(step)) {
                carry_out(step, policy, requests);
                return;
        }

        /* Another command has run the failed job again, and it has succeeded. */
        if (run->wait.end == WAIT_END_REACHED && step->change->kind == CHANGE_STATE &&
            step->change->workload == WORKLOAD_JOB && step->change->current->machine_id &&
            !change_has_run(step->change))
                step->state = STEP_DONE;
        /* A global job that only differs from a restored store is not run again: its machines install
         * the stored content by themselves. */
        else if (run->wait.end != WAIT_END_TIMEOUT && change_only_differs(step->change) &&
                 step->change->is_global && step->change->workload == WORKLOAD_JOB)
                step->state = STEP_DONE;
        else if (run->wait.end == WAIT_END_TIMEOUT && step->change->run != JOB_RUN_LIMITED) {
                step->service->has_failed |= policy->on_failure == FAILURE_REVERTS_ALL;
                step->failure = WAIT_END_TIMEOUT;
                step->state = STEP_LEFT;
        } else
                carry_out(step, policy, requests);
}

/* --- failing --- */

void step_revert(Step *step) {
        step->state = STEP_TO_REVERT;
        step->revert = REVERT_ALL;
        step->question = QUESTION_FORMER;
        turn_note_request(step, NULL);
}

static void fail(Step *step, const RolloutPolicy *policy, WaitEnd end) {
        step->failure = end;
        step->service->has_failed = true;
        if (step_can_revert(step, policy))
                step_revert(step);
        else
                step->state = STEP_FAILED;
}

void step_take_former(Step *step, UnitFile *former, JobState desired) {
        assert(step->question == QUESTION_FORMER);

        step->question = QUESTION_NONE;
        step->former = former;
        step->revert = desired == step->change->desired ? REVERT_ALL : REVERT_CONTENT;
        if (former)
                must(unit_file_hash(former, step->former_hash));
}

/* The desired state that goes with the former content. */
static JobState former_desired(const Step *step) {
        const Change *change = step->change;

        /* A content that has never had a machine would take the place that the pruned unit needs. */
        if (is_swap(step) && (change->kind != CHANGE_CONTENT || change->data_of.n_items > 0 ||
                              !change_has_state(change) ||
                              (!change->runs && change->former_workload != WORKLOAD_ON_DEMAND)))
                return JOB_STATE_INACTIVE;
        return change->kind == CHANGE_CONTENT ? unit_desired(change->current) : change->desired;
}

static void await_former(Step *step, const Unit *unit, JobState goal) {
        const Copy *before = step->copies.n_items > 0 ? step_copy(step, 0) : NULL;
        /* With StopWhenUnneeded=, the unit stays stopped until its users are started afterwards. */
        const bool must_run = before && before->wait.unit.must_run &&
                              !(step->former &&
                                unit_file_is_true(step->former, "Unit", "StopWhenUnneeded"));

        locate(step, goal != JOB_STATE_INACTIVE && found_is_global(unit));
        if (step->question != QUESTION_NONE)
                return;

        step_copy(step, 0)->goal = goal;
        step_copy(step, 0)->wait.unit.must_run = must_run && goal == JOB_STATE_LAUNCHED;
        step_copy(step, 0)->wait.ends_unplaced = may_lack_machine(step);
        step_await_former(step, 0, 1,
                          goal == JOB_STATE_LAUNCHED || unit->starts_once ? step->healthy_ms : 0);
}

static void request_revert(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;
        const JobState goal = former_desired(step);
        const Unit unit = {
                .name = change->name,
                .options = step->former,
                .restart = step->failure == WAIT_END_FAILED && step->revert == REVERT_ALL &&
                           goal == JOB_STATE_LAUNCHED && restarts_when_failed(step),
                .desired_state = step->revert == REVERT_CONTENT ? NULL : job_state_to_string(goal),
                .replaces = change->becomes,
                .by = step->former ? policy->by : NULL,
                .keeps_running = step->keeps_running,
                .starts_once = starts_once(step, step->health) && step->revert != REVERT_CONTENT,
                /* If this copy has not failed, it serves clients, so start the old version first. */
                .starts_first = (keeps_waiting(change) && step->failure == WAIT_END_TIMEOUT) ||
                                (change_starts_first(change) && step->failure == WAIT_END_NONE),
        };

        if (!step->former && (!is_swap(step) || step->revert == REVERT_CONTENT)) {
                step->state = step->failure != WAIT_END_NONE ? STEP_FAILED : STEP_DONE;
                return;
        }

        step->state = STEP_REVERTING;
        requests_add(requests, step, REQUEST_REVERT, &unit);
        /* Start the socket again: systemd stops it when its service keeps failing. */
        if (unit.starts_once && change->activator && step->failure != WAIT_END_NONE)
                requests_add(requests, step, REQUEST_OTHER,
                             &(Unit){ .name = change->activator->name,
                                      .desired_state = change->activator->desired_state });
        if (step->revert != REVERT_CONTENT && (goal != JOB_STATE_INACTIVE || is_swap(step)))
                await_former(step, &unit, goal);
        else
                copies_done(&step->copies);
}

/* The copy of a unit that is back at its former content may still be starting. */
void step_continue_revert(Step *step) {
        const Change *change = step->change;

        step->state = STEP_REVERTING;
        step->revert = REVERT_ALL;
        step->global.phase = GLOBAL_NONE;
        (void)turn_revisit(step);
        if (change->kind != CHANGE_CONTENT)
                return;
        step->former = change->current->options;
        if (unit_desired(change->current) != JOB_STATE_INACTIVE)
                await_former(step, change->current, unit_desired(change->current));
}

static void give_way(Step *step, Requests *requests) {
        const Unit unit = { .name = step->change->name,
                            .desired_state = job_state_to_string(JOB_STATE_INACTIVE),
                            .replaces = step->change->becomes };

        copies_done(&step->copies);
        step->state = STEP_LEFT;
        requests_add(requests, step, REQUEST_OTHER, &unit);
}

/* --- outcomes --- */

void step_resume(Step *step) {
        Copy *copy = step_copy(step, 0);

        assert(step->state == STEP_DEFERRED);

        step->state = STEP_UNDER_WAY;
        copy->wait.ends_unplaced = false;
        copy_await(copy, copy->healthy_ms, false);
}

static StepState passed_state(Step *step) {
        if (copies_find(&step->copies, STAGE_DEFERRED))
                return STEP_DEFERRED;
        return copies_find(&step->copies, STAGE_EXCUSED) ? STEP_EXCUSED : STEP_DONE;
}

static void advance_under_way(Step *step, const RolloutPolicy *policy, Requests *requests) {
        CopiesOutcome outcome = copies_advance(&step->copies);
        Copy *failed;

        if (outcome != COPIES_OPEN && step->state != STEP_DONE)
                left_down_note_outcomes(step);
        if (outcome == COPIES_PASSED && step->state == STEP_UNDER_WAY)
                outcome = turn_advance(step, policy, requests);
        failed = copies_find(&step->copies, STAGE_FAILED);
        if (outcome == COPIES_OPEN)
                step->state = STEP_UNDER_WAY;
        else if (outcome == COPIES_PASSED)
                step->state = passed_state(step);
        else if (failed->wait.end != WAIT_END_UNPLACED || !may_lack_machine(step) ||
                 (!failed->wait.ends_unplaced && step->service->n_up == 0 &&
                  !step->change->is_stranded))
                fail(step, policy, failed->wait.end);
        else if (failed->wait.ends_unplaced) {
                failed->stage = STAGE_DEFERRED;
                step->state = STEP_DEFERRED;
        } else {
                failed->stage = STAGE_EXCUSED;
                step->state = STEP_EXCUSED;
        }
}

/* Awaits the former content, then restores any pruned units that had made room for the step. */
static void advance_reverting(Step *step, const RolloutPolicy *policy, const Changes *changes,
                              Requests *requests) {
        const bool is_restoring = step->state == STEP_RESTORING;
        const CopiesOutcome outcome = copies_advance(is_restoring ? &step->others : &step->copies);

        if (outcome == COPIES_OPEN ||
            (outcome == COPIES_PASSED && turn_advance(step, policy, requests) == COPIES_OPEN))
                return;
        if (is_swap(step) && !is_restoring)
                restore(step, changes, requests);
        else
                step->state = outcome == COPIES_PASSED ? STEP_REVERTED : STEP_FAILED;
}

/* Did the step's wait end only because the unit is still held up by WaitFor= or a run? */
static bool is_still_waiting(const Step *step) {
        bool any = false;

        for (size_t i = 0; step->state == STEP_UNDER_WAY && i < step->copies.n_items; i++) {
                const Copy *copy = &step->copies.items[i];

                if (copy->stage == STAGE_AWAITED ||
                    (copy->stage == STAGE_FAILED && copy->wait.end != WAIT_END_WAITING))
                        return false;
                any |= copy->stage == STAGE_FAILED;
        }
        return any;
}

void step_advance(Step *step, const RolloutPolicy *policy, const Changes *changes,
                  Requests *requests) {
        if (step->question != QUESTION_NONE)
                return;
        if (step->gave_way_to && step->state != STEP_LEFT) {
                give_way(step, requests);
                return;
        }
        /* A unit that is still waiting shows nothing about its content. Its request stays in force,
         * so no other replica may get a request, or they would all restart together. */
        if (is_still_waiting(step)) {
                step->state = STEP_INTERRUPTED;
                step->failure = WAIT_END_WAITING;
                step->service->group->is_broken = true;
                return;
        }
        if (step->state == STEP_PREPARING)
                advance_preparing(step, policy, changes, requests);
        else if (step->global.phase != GLOBAL_NONE)
                global_advance(step, policy, requests);
        else if (step->state == STEP_UNDER_WAY && step->copies.n_items == 0 &&
                 step->change->is_by_machine && !step_is_requested(step))
                request_change(step, policy, requests);
        else if (step->state == STEP_UNDER_WAY || step->state == STEP_DEFERRED ||
                 step->state == STEP_DONE)
                advance_under_way(step, policy, requests);
        else if (step->state == STEP_TO_REVERT)
                request_revert(step, policy, requests);
        else if (step->state == STEP_REVERTING || step->state == STEP_RESTORING)
                advance_reverting(step, policy, changes, requests);
}

void step_take_machines(Step *step, const RolloutPolicy *policy, const StrList *machines,
                        const Page *states) {
        const Expectation expectation = change_expectation(step->change);

        assert(step->question == QUESTION_MACHINES);

        step->question = QUESTION_NONE;
        if (!machines) {
                step->failure = WAIT_END_FAILED;
                step->service->has_failed = true;
                step->state = STEP_FAILED;
                return;
        }
        if (step->global.phase != GLOBAL_NONE) {
                global_take_machines(step, policy, machines, states);
                return;
        }

        for (size_t i = 0; i < machines->n_items; i++) {
                const UnitState *state = states_find(states, step->change->name,
                                                     machines->items[i]);

                step_add_machine(step, machines->items[i],
                                 state ? unit_state_health(state, expectation).health
                                       : HEALTH_IDLE);
        }
        if (step->state == STEP_REVERTING)
                step_await_former(step, 0, machines->n_items, 0);
        else
                step_await(step, policy, 0, machines->n_items);
        /* A unit that was running has failed if its new content fits on no machine. */
        if (step->state == STEP_UNDER_WAY && machines->n_items == 0 &&
            step_is_at_stake(step, policy))
                fail(step, policy, WAIT_END_UNPLACED);
}
