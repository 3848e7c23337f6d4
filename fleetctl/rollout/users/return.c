/* SPDX-License-Identifier: Apache-2.0 */

/* Takes the users that a step has stopped through their stages, which are drawn in users.h. */

#include <sys/param.h>

#include "fleetctl/rollout/users/users.h"
#include "lib/base/collections/foreach.h"

static void set_listed(const User *user, LeftState state) {
        left_down_list_set(user->unit->left_down, user->machine, state);
}

static void set_stage(User *user, UserStage stage) {
        user->by->all_users->clock++;
        user->stage = stage;
        if (stage == USER_IDLE)
                user->by = NULL;
}

/* The step's copy on this machine, or NULL. */
static Copy *find_copy(const Step *step, const char *machine) {
        for (size_t i = 0; i < step_count_machines(step); i++)
                if (streq(step_copy(step, i)->wait.unit.machine_id ?: machine, machine))
                        return step_copy(step, i);
        return NULL;
}

/* --- the beginning --- */

static void attach(Step *step, User *user, bool is_restarted) {
        const Step *own = user->own;
        Copy *copy = own && own->global.is_held ? find_copy(own, user->machine) : NULL;

        if (!user->by) {
                user->was_running = (is_restarted && user->is_steady) ||
                                    (!user_is_left_down(user) && !user->is_excused);
                user->must_return = is_restarted &&
                                    (user->is_steady || (user->was_running && user->is_expected));
                set_listed(user, user->was_running ? LEFT_REPLACED : LEFT_AWAITED);
        }
        user->by = step;
        user->passed_for = NULL;
        user->was_tried = true;
        set_stage(user, user->was_running || user->is_steady ? USER_STOPPED : USER_DOWN);
        user->started_at = is_restarted ? step->all_users->clock : 0;
        /* Its own step knows nothing of this start. */
        if (copy && copy->stage == STAGE_PASSED)
                copy->stage = STAGE_UNTOUCHED;
}

void users_note_request(Step *step, const char *machine) {
        const bool restarts = step_restarts(step) || (step->state == STEP_TO_REVERT &&
                                                      step->change->kind != CHANGE_CONTENT);

        if (step->users.n_items > 0)
                copies_done(&step->others);
        FOREACH_USER (user, &step->users) {
                if (machine && !streq(machine, user->machine))
                        continue;
                if (user_is_left_down(user) ||
                    (restarts &&
                     (health_is_up(user->health) || user->is_expected || user->is_excused))) {
                        attach(step, user, restarts);
                        user->must_return |= step->change->is_begun && !restarts;
                } else if (!user->is_expected)
                        users_note_down(step->all_users,
                                        &(UnitState){ user->unit->node.key, user->machine,
                                                      .facts = user->facts,
                                                      .is_stopped = user->is_stopped },
                                        user->health);
        }
}

bool users_retry(Step *step) {
        bool any = false;

        FOREACH_USER (user, &step->users) {
                if (user->by || user->was_tried || !user_is_left_down(user))
                        continue;
                attach(step, user, false);
                /* The former owner of the update may have been waiting for it. */
                user->must_return = step->change->is_begun &&
                                    global_has_reached(step, user->machine);
                any = true;
        }
        return any;
}

/* --- outcomes --- */

/* Its machine is lost, or somebody has stopped it. */
static void forget(User *user) {
        user->health = HEALTH_IDLE;
        user->is_expected = false;
        set_listed(user, LEFT_NONE);
        set_stage(user, USER_IDLE);
}

/* Does the user's failure count against the step that waits for it? A way back has no other content. */
static bool is_required(const User *user, const RolloutPolicy *policy) {
        return user->must_return && user->by->state == STEP_UNDER_WAY && !policy->is_take_back;
}

static void pass(User *user, const RolloutPolicy *policy) {
        UserService *service = user->unit->service;
        Step *own = user->own;

        /* Its former content has only lacked that of the unit that it needs. */
        if (own && own->state == STEP_FAILED && own->former && own->global.phase == GLOBAL_NONE)
                own->state = STEP_REVERTED;
        if (is_required(user, policy) && !global_is_making_way(user->by))
                user->passed_for = user->by;
        service->proven_at = MAX(service->proven_at, user->started_at);
        /* Their own steps may yet take them down, and this start says nothing about that. */
        FOREACH_USER (other, &service->copies)
                if (other == user || !user_is_left_down(other))
                        other->ran_at = user->by->all_users->clock;
        forget(user);
        user->health = HEALTH_UP;
        user->is_steady = user->is_expected = true;
        user->has_failed = user->is_excused = false;
}

static void leave_down(User *user, const Users *users) {
        if (user->was_running)
                user->lost_at = users->clock;
        user->health = HEALTH_FAILED;
        user->is_steady = user->is_expected = false;
        set_listed(user, user->is_excused ? LEFT_NONE : LEFT_TRIED);
}

static void fail_copy(Copy *copy) {
        copy->stage = STAGE_FAILED;
        copy->wait.end = WAIT_END_FAILED;
}

static void blame(Step *step, const User *user) {
        Copy *copy = find_copy(step, user->machine);

        if (!copy || (step->state != STEP_UNDER_WAY &&
                      (step->state != STEP_DONE || step != user->passed_for)))
                return;
        fail_copy(copy);
        /* Its own content is yet to come. */
        if (global_is_making_way(step))
                return;
        step->lost_user = user->unit->node.key;
        step->service->has_lost_user = true;
}

static void lose(User *user, const RolloutPolicy *policy) {
        const UserUnit *unit = user->unit;
        Step *step = user->by;

        if (is_required(user, policy)) {
                Copy *own = user->stage == USER_UPDATING ? find_copy(user->own, user->machine)
                                                         : NULL;

                blame(step, user);
                /* Several units that it needs may have been replaced together. */
                FOREACH_IN_ARRAY (const Dependency, needed, unit->needed, unit->n_needed)
                        if (step_restarts(needed->step) && !global_is_making_way(step) &&
                            (step->is_early ||
                             (!unit->is_global && !needed->step->change->is_global)))
                                blame(needed->step, user);
                if (own && own->stage == STAGE_EXCUSED && user->own->state == STEP_UNDER_WAY)
                        fail_copy(own);
        }
        leave_down(user, step->all_users);
        set_stage(user, USER_IDLE);
}

/* For a user without a machine: is that because the step has moved its unit? */
static bool is_left_behind(const User *user) {
        return user->must_return && !user->unit->is_global && user->by->change->may_move;
}

static void take_end(User *user, const RolloutPolicy *policy, WaitEnd end) {
        /* These say nothing about the step. A copy leaves the list once its machine counts as lost. */
        user->must_return &= end != WAIT_END_SILENT &&
                             (end != WAIT_END_WAITING || user->stage == USER_RESTARTED);
        if (user->unit->desired == JOB_STATE_INACTIVE ||
            (end == WAIT_END_UNPLACED && !is_left_behind(user)))
                forget(user);
        else if (end == WAIT_END_REACHED)
                pass(user, policy);
        /* A restart would only join the start that hangs. */
        else if (user->stage == USER_STOPPED &&
                 (end == WAIT_END_FAILED ||
                  (end == WAIT_END_TIMEOUT && user_can_be_updated(user, policy)))) {
                set_listed(user, LEFT_AWAITED);
                set_stage(user, USER_DOWN);
        } else
                lose(user, policy);
}

/* Returns false while a copy is awaited. */
static bool take_waits(Step *step, const RolloutPolicy *policy) {
        if (copies_excuse(&step->others) == COPIES_OPEN)
                return false;
        FOREACH_IN_ARRAY (const Copy, copy, step->others.items, step->others.n_items)
                if (copy->user->by == step && !user_is_being_updated(copy->user, step))
                        take_end(copy->user, policy, copy->wait.end);
        copies_done(&step->others);
        return true;
}

static void take_update(User *user, const RolloutPolicy *policy) {
        const Copy *copy = find_copy(user->own, user->machine);

        if (!copy || copy->stage < STAGE_PASSED || copy->wait.end == WAIT_END_NONE)
                set_stage(user, USER_DOWN);
        else
                take_end(user, policy, copy->wait.end);
}

/* Returns false while another step works on a user. */
static bool take_updates(Step *step, const RolloutPolicy *policy) {
        bool is_open = false;

        FOREACH_USER (user, &step->users) {
                const bool is_ours = user->by == step;

                if (!user->by && step->global.phase == GLOBAL_NONE)
                        continue;
                if (user_is_being_updated(user, step) ||
                    (user->by && user->by->order > step->order)) {
                        /* As when both were sent in one request. */
                        if (is_ours && !user->unit->is_global && user->own->went_along &&
                            user->own->state == STEP_UNDER_WAY)
                                user->stage = USER_UPDATING;
                        is_open = true;
                } else if (is_ours && user->stage == USER_UPDATING) {
                        if (user_can_be_updated(user, policy))
                                is_open = true;
                        else
                                take_update(user, policy);
                }
        }
        return !is_open;
}

/* --- the next try --- */

static bool needs_update(const Step *step, const User *user, const RolloutPolicy *policy) {
        return user->by == step &&
               (user->stage == USER_DOWN ||
                (user->stage == USER_STOPPED && user->unit->service->is_early)) &&
               user_can_be_updated(user, policy);
}

static void ask(User *user) {
        user->own->is_early = user->unit->service->is_early = true;
        set_stage(user, USER_UPDATING);
        user->started_at = user->by->all_users->clock;
}

/* The user's new content may need that of another unit, which then follows the step, too. Returns
 * false if there is none. */
static bool ask_for_needed(Step *step, const User *user, const RolloutPolicy *policy) {
        FOREACH_IN_ARRAY (const Dependency, needed, user->unit->needed, user->unit->n_needed) {
                if (needed->step == step || !needed->step->as_user)
                        continue;
                FOREACH_USER (other, &needed->step->as_user->copies) {
                        User trial = *other;

                        trial.by = step;
                        if ((other->by && other->by != step) ||
                            !streq(other->machine, user->machine) ||
                            !user_can_be_updated(&trial, policy) ||
                            !users_link(step->all_users, other, step))
                                continue;
                        attach(step, other, true);
                        ask(other);
                        return true;
                }
        }
        return false;
}

/* Asks for the update of one service. That with the most users goes first, since the others may be
 * among them. Returns false if there is none. */
static bool ask_for_update(Step *step, const RolloutPolicy *policy) {
        const User *first = NULL;

        FOREACH_USER (user, &step->users)
                if (needs_update(step, user, policy) &&
                    (!first || user->own->users.n_items > first->own->users.n_items))
                        first = user;
        if (!first || ask_for_needed(step, first, policy))
                return first;
        FOREACH_USER (user, &step->users)
                if (user->unit->service == first->unit->service &&
                    needs_update(step, user, policy) &&
                    (user == first || user->unit->n_needed < 2)) {
                        set_listed(user, LEFT_AWAITED);
                        ask(user);
                }
        return true;
}

Unit user_restart_request(const char *name, const char *machine, JobState desired) {
        const bool starts_once = desired == JOB_STATE_LOADED;

        return (Unit){
                .name = name,
                .machine_id = machine,
                .restart = machine || !starts_once,
                .desired_state = starts_once && !machine ? job_state_to_string(desired) : NULL,
                .starts_once = starts_once,
                .skips_jobs = true,
                .awaits_runs = true,
                .keeps_update = true,
        };
}

static void restart(Step *step, User *user, Requests *requests) {
        const UserUnit *unit = user->unit;
        Unit request = user_restart_request(unit->node.key, unit->is_global ? user->machine : NULL,
                                            unit->desired);

        request.healthy_ms = unit->watched_ms;
        requests_add(requests, step, REQUEST_USER, &request);
        requests->items[requests->n_items - 1].user = user;
        user->started_at = ++step->all_users->clock;
}

static void await_user(Step *step, User *user, Requests *requests) {
        const UserUnit *unit = user->unit;
        Copy *copy = copies_add(&step->others, unit->node.key,
                                unit->is_global ? user->machine : NULL, unit->desired);

        /* A wait would take a crash from before, however long ago, for a failure of this start. */
        if (user->stage == USER_DOWN || user->health == HEALTH_RECOVERED)
                restart(step, user, requests);
        if (user->stage == USER_DOWN)
                set_stage(user, USER_RESTARTED);
        copy->user = user;
        copy->healthy_ms = unit->pace.healthy_ms;
        copy->wait.unit.must_run = true;
}

/* Returns false if no user is left to wait for. */
static bool await_users(Step *step, Requests *requests) {
        FOREACH_USER (user, &step->users) {
                if (user->by != step)
                        continue;
                if (user->unit->desired == JOB_STATE_INACTIVE)
                        forget(user);
                else
                        await_user(step, user, requests);
        }
        FOREACH_IN_ARRAY (Copy, copy, step->others.items, step->others.n_items)
                copy_await(copy, step->others.n_items > 1 ? 0 : copy->healthy_ms, true);
        return step->others.n_items > 0;
}

/* A start that has passed shows that the copies that were lost before it are down because of their
 * machines. Or their database has returned since, so they are started once more. */
static void excuse_lost(Step *step, UserService *service, Requests *requests) {
        FOREACH_USER (user, &service->copies) {
                if (user->by || MAX(user->lost_at, user->ran_at) >= service->proven_at ||
                    !user_is_left_down(user))
                        continue;
                set_listed(user, LEFT_NONE);
                user->is_excused = true;
                if ((user->health == HEALTH_FAILED || user->health == HEALTH_STARTING) &&
                    user->unit->desired != JOB_STATE_INACTIVE &&
                    (!user->own || step_has_ended(user->own)))
                        restart(step, user, requests);
        }
        service->proven_at = 0;
}

CopiesOutcome users_advance(Step *step, const RolloutPolicy *policy, Requests *requests) {
        bool is_open;

        if (step->users.n_items == 0)
                return COPIES_PASSED;
        is_open = !take_waits(step, policy) || !take_updates(step, policy);
        if (copies_find(&step->copies, STAGE_FAILED))
                return COPIES_FAILED;
        if (is_open || ask_for_update(step, policy) || await_users(step, requests))
                return COPIES_OPEN;
        FOREACH_USER (user, &step->users)
                if (user->unit->service->proven_at > 0)
                        excuse_lost(step, user->unit->service, requests);
        return COPIES_PASSED;
}

bool users_require_followers(Step *step) {
        FOREACH_USER (user, &step->users)
                if (user->own && user->own->is_early && user_is_left_down(user))
                        blame(step, user);
        return copies_find(&step->copies, STAGE_FAILED);
}

/* Once its own step has begun, that one watches it. */
static bool has_failed_late(const User *user) {
        return user->passed_for && (!user->own || user->own->state == STEP_WAITING) &&
               (health_is_failing(user->health) || user->health == HEALTH_RECOVERED);
}

void users_settle(Users *users) {
        FOREACH_USER (user, &users->copies) {
                const Step *own = user->own;

                if (user->by && step_has_ended(user->by)) {
                        copies_done(&user->by->others);
                        leave_down(user, users);
                        set_stage(user, USER_IDLE);
                } else if (has_failed_late(user)) {
                        blame(user->passed_for, user);
                        user->passed_for = NULL;
                        users->clock++;
                        leave_down(user, users);
                } else if (!user->by && !user->unit->is_global && user->lost_at == 0 && own &&
                           own->state == STEP_FAILED && health_is_up(own->change->health)) {
                        /* An instance has no list of its own in its step. */
                        user->was_running = true;
                        users->clock++;
                        leave_down(user, users);
                }
        }
}
