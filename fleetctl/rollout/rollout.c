/* SPDX-License-Identifier: Apache-2.0 */

/* Decides which steps begin next. What a step then does is in step.c. */

#include "fleetctl/rollout/rollout.h"

#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-name.h"

/* --- counting --- */

/* May the copy be up only between two crashes? */
static bool is_unsteady(const Step *step) {
        const Health before = step->change->health;

        if (step->global.phase == GLOBAL_NONE && turn_has_left_down(step))
                return true;
        if (step->change->is_global)
                return left_down_has(step, step->change->machine);
        return step == step->service->unsteady || step->change->left_down.n_items > 0 ||
               !health_is_up(before) ||
               (step->health == HEALTH_RECOVERED && before != HEALTH_RECOVERED);
}

static Rank rank_of(const Step *step, const RolloutPolicy *policy) {
        if (policy->order == ROLLOUT_BY_DEPENDENCIES && unit_name_is_template(step->change->name))
                return RANK_TEMPLATE;
        if (!step_is_at_stake(step, policy))
                return RANK_FIRST;
        return step->is_unsteady ? RANK_UNSTEADY : RANK_AT_STAKE;
}

/* Has the step ended and left a replica down on its machine? */
static bool has_left_down(const Step *step) {
        const Copy *failed = copies_find(&step->copies, STAGE_FAILED);

        if (step->state == STEP_LEFT)
                return health_is_failing(step->health) &&
                       change_expectation(step->change) == EXPECT_START;
        return step->state == STEP_FAILED && !(failed && (failed->wait.end == WAIT_END_UNPLACED ||
                                                          failed->wait.end == WAIT_END_SILENT));
}

static bool is_up(const Step *step) {
        if (step->state == STEP_WAITING || step->state == STEP_LEFT)
                return health_is_up(step->health);
        return step->state == STEP_DONE && step->copies.n_items > 0;
}

static void count_down(Service *group, const Change *change) {
        group->down = change->name;
        group->n_down++;
        group->n_busy++;
}

/* A unit that was sent in one request with a unit that it needs shares that unit's failure, and is
 * reverted too. If both have failed, the dependent unit is not blamed even for an optional dependency:
 * it may need the other unit in a way that only systemd knows. */
static void share_failures(const Step *step, const RolloutPolicy *policy) {
        if (step->global.phase == GLOBAL_NONE && policy_reverts(policy) &&
            !step->service->has_failed && step->state != STEP_WAITING &&
            turn_follows(step, step_goes_back))
                step->service->has_failed = step->service->is_blameless = true;
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies) {
                const Service *needed = dependency->step->service;

                if (needed->has_lost_dependent && step->service->has_failed)
                        continue;
                if (step->went_along && dependency->is_tied && needed != step->service &&
                    needed->has_failed && (dependency->must_succeed || step->service->has_failed))
                        step->service->has_failed = step->service->is_blameless = true;
        }
}

/* Units that are replaced together keep the same place in the orders of their services. */
static void mark_unsteady(Rollout *rollout) {
        FOREACH_STEP (step, rollout)
                step->is_unsteady = is_unsteady(step) && step_is_at_stake(step, rollout->policy);
        for (bool any = true; any;) {
                any = false;
                FOREACH_STEP (step, rollout)
                        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies,
                                          step->n_dependencies) {
                                Step *other = dependency->step;

                                if (step->is_unsteady != other->is_unsteady &&
                                    (dependency->is_tied ||
                                     other->service->group == step->service->group))
                                        any = step->is_unsteady = other->is_unsteady = true;
                        }
        }
}

static void note_first_copy(const Step *step, const RolloutPolicy *policy) {
        Service *service = step->service;

        if (service->first == FIRST_PASSED || !step_is_at_stake(step, policy))
                return;
        if (step->state == STEP_DONE)
                service->first = FIRST_PASSED;
        else if (step_is_under_way(step))
                service->first = FIRST_UNDER_WAY;
}

static void count(Rollout *rollout) {
        turn_settle(&rollout->dependents, rollout->policy);
        mark_unsteady(rollout);
        FOREACH_STEP (step, rollout)
                share_failures(step, rollout->policy);
        FOREACH_IN_ARRAY (Service, service, rollout->services, rollout->n_services) {
                memset(service->n_open, 0, sizeof(service->n_open));
                service->n_up = service->n_busy = service->n_down = 0;
                service->first = FIRST_AHEAD;
                service->group->is_broken |= service->has_failed;
        }
        FOREACH_STEP (step, rollout) {
                Service *service = step->service;

                service->n_open[rank_of(step, rollout->policy)] += !step_has_ended(step);
                service->n_up += is_up(step);
                note_first_copy(step, rollout->policy);
                if (step_has_ended(step) && step->is_down)
                        count_down(service->group, step->change);
                else
                        service->group->n_busy += step_is_under_way(step) || has_left_down(step);
        }
        for (size_t i = 0; i < rollout->n_later; i++)
                if (rollout->later[i].is_down)
                        count_down(rollout->later[i].service->group, rollout->later[i].change);
        /* Replicas that stay as they are have no steps. */
        FOREACH_IN_ARRAY (Service, service, rollout->services, rollout->n_services)
                service->n_up += service->had_replicas && !service->is_replaced;
}

static bool any_step(const Rollout *rollout, bool (*is)(const Step *step)) {
        FOREACH_STEP (step, rollout)
                if (is(step))
                        return true;
        return false;
}

static bool is_of_failed_service(const Step *step) {
        return step->service->has_failed;
}

static bool has_gone_wrong(const Step *step) {
        return step->service->has_failed || step->state == STEP_LEFT ||
               step->state == STEP_INTERRUPTED;
}

/* --- failures --- */

static bool has_succeeded(const Step *step) {
        return step->state == STEP_DONE || step->state == STEP_EXCUSED;
}

static bool stops_all(const RolloutPolicy *policy) {
        return policy->on_failure == FAILURE_STOPS_ALL || policy->on_failure == FAILURE_REVERTS_ALL;
}

/* Has something failed that the step depends on? `has_failures`: has any step gone wrong? */
static bool is_blocked(const Rollout *rollout, const Step *step, bool has_failures) {
        const Change *change = step->change;

        if (change->is_begun)
                return false;
        if (has_failures && (stops_all(rollout->policy) || change->predecessors.n_items > 0))
                return true;
        if (step->service->group->is_broken || change->unfinished_job)
                return true;
        if (step->service->group->n_down >= step->n_parallel &&
            step_is_at_stake(step, rollout->policy))
                return true;
        for (size_t i = 0; i < step->n_dependencies; i++) {
                const Step *other = step->dependencies[i].step;

                if (step->dependencies[i].is_pulled && other->state == STEP_LEFT)
                        return true;
                if (!step->dependencies[i].must_succeed)
                        continue;
                if (has_gone_wrong(other) ||
                    (other->state == STEP_EXCUSED && step_is_gate(other, rollout->policy)))
                        return true;
        }
        return false;
}

/* Skipping one step may rule out another, earlier or later in the list, so this repeats. */
static void skip_blocked(Rollout *rollout) {
        for (bool any = true; any;) {
                const bool has_failures = any_step(rollout, has_gone_wrong);

                any = false;
                FOREACH_STEP (step, rollout)
                        if (step->state == STEP_WAITING &&
                            is_blocked(rollout, step, has_failures)) {
                                step->state = STEP_LEFT;
                                any = true;
                        }
        }
}

/* A service that has given up a domain gets it back if the service that was to take it cannot. */
static void share_failures_of_heirs(Rollout *rollout) {
        for (bool any = true; any;) {
                any = false;
                FOREACH_STEP (step, rollout)
                        FOREACH_IN_ARRAY (const Dependency, heir, step->heirs, step->n_heirs)
                                if (has_succeeded(step) && !step->service->has_failed &&
                                    has_gone_wrong(heir->step))
                                        any = step->service->has_failed =
                                                step->service->is_blameless = true;
        }
}

/* May a step that has one copy stop it now, as far as dependents are concerned? */
static TurnRoom find_room(Step *step, const RolloutPolicy *policy) {
        if (step->global.phase != GLOBAL_NONE || policy->names_machines)
                return ROOM_FREE;
        return turn_find_room(step, (MachineRange){ step->change->machine, step->change->machine });
}

/* Reverts the remaining instances of failed services. Running instances are reverted `n_parallel` at a
 * time, after the failed ones. */
static void revert_others(Rollout *rollout) {
        FOREACH_STEP (step, rollout) {
                Service *group = step->service->group;
                const bool has_found_machine = step->state == STEP_DEFERRED &&
                                               step_copy(step, 0)->was_seen;
                const bool is_at_stake = step_is_at_stake(step, rollout->policy) ||
                                         has_found_machine ||
                                         (is_up(step) &&
                                          (step->change->desired == JOB_STATE_LAUNCHED ||
                                           step->change->workload == WORKLOAD_ON_DEMAND));

                if (!step->service->has_failed || step->revert != REVERT_NONE ||
                    (!has_succeeded(step) && step->state != STEP_DEFERRED) ||
                    !step_can_revert(step, rollout->policy))
                        continue;
                if (!turn_asks_for(step, rollout->policy) &&
                    ((is_at_stake && group->n_busy >= step->n_parallel) || turn_is_led(step) ||
                     find_room(step, rollout->policy) != ROOM_FREE))
                        continue;
                step_revert(step);
                group->n_busy++;
        }
}

/* A failed deployment does not await the copies that are under way. One that is in its StopDelay=,
 * or pulls its image, would start the rejected build. A copy that starts first is awaited, since it
 * may be the only one that serves by now. */
static void revert_under_way(Rollout *rollout, Requests *requests) {
        const RolloutPolicy *policy = rollout->policy;

        if (policy->on_failure != FAILURE_REVERTS_ALL || !any_step(rollout, is_of_failed_service))
                return;
        FOREACH_STEP (step, rollout) {
                if (step->state != STEP_UNDER_WAY || step->question != QUESTION_NONE ||
                    !step_is_accepted(step) || step->global.is_held)
                        continue;
                if (step->global.phase != GLOBAL_NONE)
                        global_revert(step, policy, requests);
                else if (!change_starts_first(step->change) && step_can_revert(step, policy))
                        step_revert(step);
        }
}

/* --- turns --- */

static bool waits_for(const Step *step, const RolloutPolicy *policy, bool only_gates) {
        if (step_awaits_trial(step))
                return true;
        for (size_t i = 0; i < step->n_dependencies; i++) {
                const Step *other = step->dependencies[i].step;

                if (step->dependencies[i].is_tied && other->has_ties && other->is_beginning)
                        continue;
                if (step_is_gate(other, policy)
                            ? !step_has_ended(other) || other->state == STEP_DEFERRED
                            : !only_gates && !step_has_ended(other))
                        return true;
        }
        return false;
}

/* Is it the step's turn, as far as the other replicas are concerned? */
static bool has_turn(const Step *step, const RolloutPolicy *policy) {
        const Service *service = step->service;
        const Rank rank = rank_of(step, policy);

        for (Rank earlier = RANK_FIRST; earlier < rank; earlier++)
                if (service->n_open[earlier] > 0)
                        return false;
        if (rank == RANK_FIRST || rank == RANK_TEMPLATE)
                return true;
        /* So that a broken version reaches only one copy. */
        if (service->first == FIRST_UNDER_WAY && step_has_default_pace(step, policy))
                return false;
        return service->group->n_busy < (left_down_count(step) > 0 ? 1 : step->n_parallel);
}

static bool is_due(Step *step, const RolloutPolicy *policy) {
        if (step->global.phase != GLOBAL_NONE && turn_is_led(step))
                return false;
        if (policy->no_block || step->change->is_begun ||
            (step->change->kind == CHANGE_CREATE && !step->is_staged &&
             step->change->predecessors.n_items == 0))
                return true;
        return !waits_for(step, policy, false) && has_turn(step, policy) &&
               find_room(step, policy) == ROOM_FREE;
}

static LeftStop count_copies(const Rollout *rollout, const Step *next) {
        LeftStop stop = { .n_stopped = 1 };

        FOREACH_STEP (step, rollout) {
                if (step->left_down != next->left_down)
                        continue;
                stop.n_copies++;
                stop.n_running += is_up(step) &&
                                  (step == next ||
                                   left_down_can_rely_on(step, step->change->machine));
        }
        return stop;
}

/* Ends the restart of a global unit if it has failed again on too many of the copies left down. */
static void spare_running_copies(Rollout *rollout) {
        const RolloutPolicy *policy = rollout->policy;

        FOREACH_STEP (step, rollout) {
                size_t n_least;

                if (step->state != STEP_WAITING || !step->change->machine ||
                    policy->names_machines || left_down_count(step) == 0 ||
                    rank_of(step, policy) != RANK_AT_STAKE || !has_turn(step, policy))
                        continue;
                n_least = left_down_least_parallel(step, count_copies(rollout, step));
                if (n_least > step->n_parallel) {
                        step->left_down->n_needed = n_least;
                        step->state = STEP_LEFT;
                        return;
                }
        }
}

/* Leaves a step alone if it would stop a dependent of which too many copies are down. Those may yet
 * pass while another step is under way. */
static void spare_dependents(Rollout *rollout) {
        const RolloutPolicy *policy = rollout->policy;
        Step *spared = NULL;

        if (rollout->dependents.copies.n_items == 0 || any_step(rollout, step_is_under_way))
                return;
        FOREACH_STEP (step, rollout) {
                if (step->state != STEP_WAITING || waits_for(step, policy, false) ||
                    !has_turn(step, policy))
                        continue;
                if (step->change->is_begun || find_room(step, policy) != ROOM_NONE)
                        return;
                spared = spared ?: step;
        }
        if (!spared)
                return;
        spared->service->group->is_broken = true;
        /* The dependents that are down may need the former content of the copies that have passed. */
        if (policy_reverts(policy))
                spared->service->has_failed = spared->service->has_lost_dependent = true;
}

/* One pass over the steps that wait. */
typedef struct Turn {
        Rollout *rollout;
        Requests *requests;
        size_t n_begun;
} Turn;

static void begin_step(Turn *turn, Step *step) {
        Rollout *rollout = turn->rollout;

        step_begin(step, rollout->policy, rollout->changes, turn->requests);
        step->service->group->n_busy += step_is_under_way(step);
        note_first_copy(step, rollout->policy);
        step->is_beginning = step->state == STEP_UNDER_WAY;
        turn->n_begun++;
}

static bool is_tied_to_beginning(const Step *step) {
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (dependency->is_tied && dependency->step->has_ties &&
                    dependency->step->is_beginning)
                        return true;
        return false;
}

/* Marks the waiting steps that may share a request with a beginning step, even indirectly. */
static void mark_tied(Rollout *rollout) {
        for (bool any = true; any;) {
                any = false;
                FOREACH_STEP (step, rollout)
                        if (step->state == STEP_WAITING && !step->is_beginning &&
                            is_tied_to_beginning(step))
                                any = step->is_beginning = true;
        }
}

/* Unmarks the steps that still wait for something else. Returns the first marked step, or NULL. */
static Step *next_tied(Rollout *rollout) {
        Step *next = NULL;

        for (bool any = true; any;) {
                any = false;
                next = NULL;
                FOREACH_STEP (step, rollout) {
                        if (step->state != STEP_WAITING || !step->is_beginning)
                                continue;
                        step->is_beginning = is_tied_to_beginning(step) &&
                                             is_due(step, rollout->policy);
                        any |= !step->is_beginning;
                        next = next ?: step;
                }
        }
        return next;
}

/* Begins the step, and in the same request the dependent steps on its machine that are ready. Otherwise
 * systemd might restart these units twice, the first time in their old version. */
static void turn_begin(Turn *turn, Step *step) {
        begin_step(turn, step);
        if (!step->has_ties)
                return;
        mark_tied(turn->rollout);
        for (Step *other; (other = next_tied(turn->rollout));) {
                other->went_along = true;
                begin_step(turn, other);
        }
}

/* Limits how many units `restart` has under way. UpdateParallel= applies only within a service. */
static bool turn_has_room(const Turn *turn, const Step *step) {
        const RolloutPolicy *policy = turn->rollout->policy;
        size_t n = 0;

        if (policy->order != ROLLOUT_BY_COMMAND_LINE || policy->no_block)
                return true;
        FOREACH_STEP (other, turn->rollout) {
                if (!step_is_under_way(other))
                        continue;
                if (!policy->parallel.is_given && other->service != step->service)
                        return false;
                n++;
        }
        return n < step->n_parallel;
}

static void begin_followers(Turn *turn) {
        FOREACH_STEP (step, turn->rollout)
                if (step->state == STEP_WAITING && turn_asks_for(step, turn->rollout->policy))
                        begin_step(turn, step);
}

static bool is_stopping_dependents(const Step *step) {
        return step_is_under_way(step) && step->dependents.n_items > 0;
}

static bool is_going_by_machine(const Step *step) {
        return step_is_under_way(step) && step->global.phase != GLOBAL_NONE;
}

/* A global step keeps its place from machine to machine, so no other may stop its dependents. */
static bool keeps_dependents(const Step *step) {
        return is_going_by_machine(step) && step->dependents.n_items > 0;
}

static void begin_plain(Turn *turn) {
        const bool are_kept = any_step(turn->rollout, keeps_dependents);

        FOREACH_STEP (step, turn->rollout) {
                if (step->state != STEP_WAITING || step->global.phase != GLOBAL_NONE ||
                    step->change->predecessors.n_items > 0 ||
                    (are_kept && step->dependents.n_items > 0) ||
                    !is_due(step, turn->rollout->policy))
                        continue;
                if (!turn_has_room(turn, step))
                        return;
                turn_begin(turn, step);
        }
}

static bool global_has_room(const Rollout *rollout, const Step *step) {
        if (rollout->policy->order != ROLLOUT_BY_DEPENDENCIES)
                return !any_step(rollout, step_is_under_way);
        return step->dependents.n_items == 0 || !any_step(rollout, is_stopping_dependents);
}

/* Begins the global units that are updated machine by machine. */
static void begin_global(Turn *turn) {
        FOREACH_STEP (step, turn->rollout)
                if (step->state == STEP_WAITING && step->global.phase != GLOBAL_NONE &&
                    global_has_room(turn->rollout, step) && is_due(step, turn->rollout->policy))
                        turn_begin(turn, step);
}

/* Begins the steps that need pruned units to make room. These run only once all else is idle. */
static void begin_swaps(Turn *turn) {
        FOREACH_STEP (step, turn->rollout)
                if (step->state == STEP_WAITING && step->change->predecessors.n_items > 0 &&
                    is_due(step, turn->rollout->policy))
                        turn_begin(turn, step);
}

static void resume_deferred(Turn *turn) {
        FOREACH_STEP (step, turn->rollout)
                if (step->state == STEP_DEFERRED) {
                        step_resume(step);
                        turn->n_begun++;
                }
}

/* The waiting steps all wait for each other, so one must begin. Prefer, in this order: a step that
 * waits for no job, a job, a step that takes no further replica down, a member of the cycle. */
static void break_cycle(Turn *turn) {
        const RolloutPolicy *policy = turn->rollout->policy;
        Step *best = NULL;
        int best_score = -1;
        TurnRoom room;

        FOREACH_STEP (step, turn->rollout) {
                int score;

                if (step->state != STEP_WAITING || step_awaits_trial(step))
                        continue;
                /* It only waits for dependents that are returning. */
                if (!waits_for(step, policy, false) && has_turn(step, policy) &&
                    find_room(step, policy) == ROOM_BUSY)
                        return;
                score = 8 * !waits_for(step, policy, true) + 4 * step_is_gate(step, policy) +
                        2 * has_turn(step, policy) + rollout_is_in_cycle(turn->rollout, step);
                if (score > best_score) {
                        best = step;
                        best_score = score;
                }
        }
        room = best ? find_room(best, policy) : ROOM_BUSY;
        if (room == ROOM_FREE)
                turn_begin(turn, best);
        else if (room == ROOM_NONE) {
                best->state = STEP_LEFT;
                turn->n_begun++;
        }
}

static void begin_turn(Rollout *rollout, Requests *requests) {
        static void (*const when_idle[])(Turn * turn) = { begin_swaps, resume_deferred,
                                                          break_cycle };
        const bool is_idle = !any_step(rollout, step_is_under_way);
        Turn turn = { .rollout = rollout, .requests = requests };

        begin_followers(&turn);
        if (rollout->policy->order == ROLLOUT_BY_DEPENDENCIES ||
            !any_step(rollout, is_going_by_machine))
                begin_plain(&turn);
        if (turn.n_begun == 0 || rollout->policy->order == ROLLOUT_BY_DEPENDENCIES)
                begin_global(&turn);
        for (size_t i = 0; is_idle && turn.n_begun == 0 && i < ELEMENTSOF(when_idle); i++)
                when_idle[i](&turn);
        rollout->n_turns += turn.n_begun > 0;
        FOREACH_STEP (step, rollout)
                step->is_beginning = false;
}

/* --- the whole rollout --- */

/* Once the rollout has stopped, a step still notes its outcome, but sends no request. */
static void advance_stopped(Rollout *rollout, Step *step) {
        RolloutPolicy policy = *rollout->policy;
        Requests dropped = { 0 };

        if (!step_is_under_way(step) || step->question != QUESTION_NONE ||
            copies_find(step_awaited(step), STAGE_AWAITED))
                return;
        if (step->global.phase != GLOBAL_NONE || step->state == STEP_PREPARING) {
                step->state = STEP_INTERRUPTED;
                return;
        }

        policy.on_failure = FAILURE_STOPS_SERVICE;
        step_advance(step, &policy, rollout->changes, &dropped);
        if (dropped.n_items > 0 || step->state == STEP_TO_REVERT) {
                step->state = STEP_FAILED;
                step->question = QUESTION_NONE;
        }
        free(dropped.items);
}

static bool is_way_back(const RolloutPolicy *policy, const Request *request) {
        return policy->is_rollback || request->kind == REQUEST_REVERT ||
               request->step->service->has_failed;
}

/* The requests of a stored update need not say so. */
static bool must_spare_runs(const RolloutPolicy *policy, const Request *request) {
        return policy->runs != RUNS_MAY_END && !policy->update && !request->unit.keeps_running &&
               request->step->change->kind != CHANGE_SET &&
               (request->unit.starts_once || request->step->change->desired == JOB_STATE_LAUNCHED);
}

/* systemd would run a job again for each unit that requires it, unless the unit's request says that
 * the job has just run, or must not run. */
static void note_jobs(const Rollout *rollout, Requests *requests) {
        const Changes *changes = rollout->changes;
        bool has_run_job = false;

        FOREACH_STEP (step, rollout)
                has_run_job |= step_is_gate(step, rollout->policy) && step_is_accepted(step) &&
                               step->state == STEP_DONE && !step->keeps_running;
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                has_run_job |= change->workload == WORKLOAD_JOB &&
                               (rollout->policy->is_rollback ||
                                (rollout->policy->runs == RUNS_GATE && change->is_begun));
        FOREACH_IN_ARRAY (Request, request, requests->items, requests->n_items) {
                if (request->kind == REQUEST_DEPENDENT)
                        continue;
                request->unit.awaits_runs = must_spare_runs(rollout->policy, request);
                if (request->unit.starts_once)
                        request->unit.skips_jobs = is_way_back(rollout->policy, request);
                if (request->step->change->desired != JOB_STATE_LAUNCHED)
                        continue;
                request->unit.follows_job = has_run_job;
                request->unit.skips_jobs = is_way_back(rollout->policy, request);
                /* Another try at a former content must not leave its users unable to start. */
                request->unit.skips_jobs |= rollout->policy->is_update &&
                                            (request->step->change->kind == CHANGE_STATE ||
                                             request->step->change->kind == CHANGE_RESTART) &&
                                            change_is_skipped_oneshot(request->step->change);
        }
}

/* Was the step's revert requested before this process took the update over? A global unit that still
 * has two contents is in the middle of its revert, which global/ handles. */
static bool is_reverted_already(const Step *step) {
        const Change *change = step->change;

        return step->state == STEP_WAITING && step->service->had_failed && change->is_begun &&
               change_needs_request(change) && !(change->current && change->current->former);
}

static void advance_steps(Rollout *rollout, Requests *requests) {
        const RolloutPolicy *policy = rollout->policy;

        count(rollout);

        FOREACH_STEP (step, rollout) {
                if (rollout->is_stopped)
                        advance_stopped(rollout, step);
                else if (is_reverted_already(step))
                        step_continue_revert(step);
                else if (step->state == STEP_WAITING && step->is_staged && !step_is_requested(step))
                        step_stage(step, policy, requests);
                else
                        step_advance(step, policy, rollout->changes, requests);
        }
}

void rollout_decide(Rollout *rollout, Requests *requests) {
        advance_steps(rollout, requests);
        /* Steps and those of their dependents wait for each other, whatever their order in the list. */
        for (uint64_t clock = 0; requests->n_items == 0 && clock != rollout->dependents.clock;) {
                clock = rollout->dependents.clock;
                advance_steps(rollout, requests);
        }
        if (rollout->is_stopped)
                return;

        count(rollout);
        spare_running_copies(rollout);
        spare_dependents(rollout);
        skip_blocked(rollout);
        share_failures_of_heirs(rollout);
        count(rollout);
        revert_under_way(rollout, requests);
        revert_others(rollout);
        rollout_review_trial(rollout);
        begin_turn(rollout, requests);
        note_jobs(rollout, requests);
}

void rollout_stop(Rollout *rollout, const Request *unsent, size_t n_unsent) {
        rollout->is_stopped = true;
        FOREACH_STEP (step, rollout)
                rollout->has_further_turns |= step->state == STEP_WAITING;
        for (size_t i = 0; i < n_unsent; i++) {
                Step *step = unsent[i].step;

                if (unsent[i].kind == REQUEST_CHANGE || step->state == STEP_WAITING) {
                        step->state = STEP_LEFT;
                        if (!step->is_staged || unsent[i].kind != REQUEST_CHANGE)
                                step_note_unsent(step);
                } else if (step->state != STEP_LEFT)
                        step->state = unsent[i].kind == REQUEST_REVERT ? STEP_FAILED
                                                                       : STEP_INTERRUPTED;
                if (unsent[i].kind == REQUEST_REVERT)
                        step->former = NULL;
                step->question = QUESTION_NONE;
                copies_done(&step->others);
                if (step->global.phase == GLOBAL_NONE)
                        copies_done(&step->copies);
        }
        FOREACH_STEP (step, rollout)
                if (step->state == STEP_WAITING)
                        step->state = STEP_LEFT;
}

/* Is a failed step ready for its verdict? The verdict lets the leader move the unit, so the revert must
 * be requested first. */
static bool is_settled(const Step *step) {
        /* A dependency from the same request may still turn out to have caused the failure. */
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (step->went_along && dependency->is_tied &&
                    dependency->step->state == STEP_UNDER_WAY &&
                    copies_find(&dependency->step->copies, STAGE_AWAITED))
                        return false;
        if (step->state == STEP_REVERTING)
                return step->global.phase == GLOBAL_NONE;
        return step->state == STEP_REVERTED || step->state == STEP_FAILED;
}

StepVerdict rollout_verdict(const Rollout *rollout, const Step *step, bool is_final) {
        const Change *change = step->change;
        const Unit request = step_request(step, rollout->policy, step->health);
        const bool is_awaited = (step_is_requested(step) &&
                                 (request.healthy_ms > 0 || request.starts_once)) ||
                                change->is_unconfirmed;

        if (!rollout->policy->is_update || rollout->policy->no_block || !change->file ||
            step->state == STEP_LEFT || step->state == STEP_INTERRUPTED ||
            !(is_settled(step) || (is_final && step_has_ended(step))))
                return VERDICT_NONE;
        if (step->service->has_failed && !step->service->is_blameless &&
            step->global.phase != GLOBAL_TAKING_BACK && change->kind != CHANGE_RESTART &&
            step->revert != REVERT_CONTENT &&
            (step->failure != WAIT_END_UNPLACED || step->revert != REVERT_NONE))
                return VERDICT_FAILED;
        /* revert_under_way() has cut its trial short, so no rollback may take it for passed. */
        if (rollout->policy->on_failure == FAILURE_REVERTS_ALL && step->revert == REVERT_ALL &&
            !step->service->has_failed)
                return VERDICT_FAILED;
        /* No verdict in a paused update: if a later copy fails, these copies are reverted, too. */
        if (rollout->policy->update && rollout->policy->update->state == UPDATE_PAUSING &&
            !step->service->has_failed && changes_count(rollout->changes, CHANGE_LATER) > 0)
                return VERDICT_NONE;
        /* The rollout has learned nothing new about the content. */
        if (!has_succeeded(step) || rollout->is_stopped) {
                if (!is_awaited ||
                    (step->global.phase == GLOBAL_TAKING_BACK &&
                     (left_down_count(step) > 0 || step->spared.copy)) ||
                    (rollout->is_stopped && !step->service->has_failed))
                        return VERDICT_NONE;
                if (change->is_marked && !change_brings_content(change))
                        return VERDICT_FAILED;
                return VERDICT_PASSED;
        }
        /* The verdict also empties the stored list of copies that are left down. */
        return is_awaited || change->is_marked || left_down_is_over(step) ? VERDICT_PASSED
                                                                          : VERDICT_NONE;
}

bool rollout_is_over(const Rollout *rollout) {
        FOREACH_STEP (step, rollout)
                if (!step_has_ended(step) || (step->state == STEP_DEFERRED && !rollout->is_stopped))
                        return false;
        return true;
}

bool rollout_has_succeeded(const Rollout *rollout, bool or_excused) {
        FOREACH_STEP (step, rollout)
                if (or_excused ? !has_succeeded(step) : step->state != STEP_DONE)
                        return false;
        return !rollout->is_stopped;
}
