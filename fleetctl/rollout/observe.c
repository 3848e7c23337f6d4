/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/rollout.h"

#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"

#include "lib/unit/unit-name.h"

/* One poll of the states. */
typedef struct Observer {
        const Page *states;
        RolloutOnFailure on_failure;
        void *userdata;
        bool has_news;
} Observer;

static bool has_period(const Copy *copy) {
        return copy->healthy_ms > 0 || copy->wait.unit.must_run;
}

/* Must the copy stay healthy after it has passed? Not if it kept its process, because then the rollout
 * has not affected it. */
static bool is_watched(const Step *step, const Copy *copy) {
        const Change *change = step->change;

        if ((step->state != STEP_UNDER_WAY && step->state != STEP_DONE &&
             step->state != STEP_DEFERRED) ||
            global_is_making_way(step) ||
            (copy->stage != STAGE_PASSED && copy->stage != STAGE_DEFERRED) ||
            (copy->stage == STAGE_DEFERRED && copy->was_deferred))
                return false;
        if (change->kind == CHANGE_CONTENT && change->runs && !change->may_move &&
            change->difference == UNIT_CHANGE_NOTHING && !change->current->former)
                return false;
        return has_period(copy) ||
               (copy->is_started && step_is_requested(step) && change->workload != WORKLOAD_JOB);
}

static Expectation expectation_of(const Copy *copy) {
        if (!has_period(copy))
                return EXPECT_START;
        /* A deferred copy may have found a machine, and not be started yet. */
        return copy->wait.unit.must_run && copy->stage == STAGE_PASSED ? EXPECT_RUNNING
                                                                       : EXPECT_STABLE;
}

/* Is the copy awaited with a healthy period, for a content that this rollout has given it? */
static bool awaits_period(const Step *step, const Copy *copy) {
        return step->state == STEP_UNDER_WAY && step->request == STEP_REQUEST_ACCEPTED &&
               change_brings_content(step->change) && copy->stage == STAGE_AWAITED &&
               copy->wait.unit.name == step->change->name && copy->wait.unit.healthy_ms > 1;
}

static bool is_observed(const Step *step, const RolloutPolicy *policy) {
        if (!policy->is_update)
                return false;
        if (step->state == STEP_WAITING)
                return step->service->is_replaced || step->change->workload == WORKLOAD_ON_DEMAND ||
                       (step->change->kind == CHANGE_CONTENT &&
                        change_expectation(step->change) == EXPECT_START);
        for (size_t i = 0; i < step->copies.n_items; i++)
                if (is_watched(step, &step->copies.items[i]))
                        return true;
        return copies_find(&step->others, STAGE_POLLED) || global_is_observed(step);
}

/* Is the step in a wait that ends whenever another step may begin? */
static bool may_lose_period(const Step *step, bool has_waiting) {
        FOREACH_IN_ARRAY (const Copy, copy, step->copies.items, step->copies.n_items)
                if (has_waiting && awaits_period(step, copy))
                        return true;
        return false;
}

void rollout_list_observed(const Rollout *rollout, bool and_awaited, StrList *ret_prefixes) {
        bool has_waiting = false;

        FOREACH_STEP (step, rollout)
                has_waiting |= step->state == STEP_WAITING;

        FOREACH_STEP (step, rollout) {
                const StrList *containers = &step->change->containers;

                if (!is_observed(step, rollout->policy) && !may_lose_period(step, has_waiting) &&
                    !(and_awaited && step->state != STEP_WAITING && !step_has_ended(step)))
                        continue;
                name_add_family(step->change->name, ret_prefixes);
                for (size_t i = 0; i < containers->n_items; i++)
                        name_add_family(containers->items[i], ret_prefixes);
        }
}

static void await_again(Observer *observer, Copy *copy) {
        copy->was_seen = false;
        copy_await(copy, copy->healthy_ms, true);
        observer->has_news = true;
}

static void observe_passed(Observer *observer, const Step *step, Copy *copy) {
        const Unit *unit = &copy->wait.unit;
        const UnitState *state = states_find(observer->states, unit->name, unit->machine_id);
        HealthVerdict verdict = { HEALTH_WAITING };

        if (state)
                verdict = unit_state_health(state, expectation_of(copy));
        /* Another command has changed the unit; send.c detects that. A failed restart still counts. */
        if (state && unit->name == step->change->name &&
            !streq_optional(state->hash, step->change->becomes) &&
            (step->change->kind != CHANGE_RESTART || verdict.health != HEALTH_FAILED)) {
                /* Or the old content is back because a move was undone, so wait for the new. */
                if (copy->stage == STAGE_PASSED && copy->was_seen && !unit->machine_id &&
                    streq_optional(state->hash, step->change->replaces))
                        await_again(observer, copy);
                return;
        }
        copy->was_seen |= state != NULL;

        /* Another unit has taken it down, so the last read judges it (run/check.c). */
        if (state && state->due.state != DUE_NONE && state->is_stopped)
                return;
        /* systemd may be restarting the unit along with another; wait to find out. */
        if (verdict.health == HEALTH_FAILED && state->is_stopped && copy->stage == STAGE_PASSED)
                await_again(observer, copy);
        else if (verdict.health == HEALTH_FAILED) {
                observer->on_failure(state, verdict.why, observer->userdata);
                copy->wait.end = WAIT_END_FAILED;
                copy->stage = STAGE_FAILED;
                observer->has_news = true;
        } else if (copy->stage == STAGE_PASSED && copy->was_seen &&
                   (copy->goal == JOB_STATE_LAUNCHED || !state) && !health_is_up(verdict.health) &&
                   verdict.health != HEALTH_ENDED) {
                /* The unit is moving, or its machine is lost; wait to find out which. */
                await_again(observer, copy);
        }
}

static bool has_run_in_progress(const Page *states, const char *name) {
        size_t n_states;
        const UnitState *state = states_of_unit(states, name, &n_states);

        for (size_t i = 0; i < n_states; i++) {
                Health health = unit_state_health(&state[i], EXPECT_FINISH).health;

                if (health == HEALTH_STARTING ||
                    (health_is_up(health) && !streq_optional(state[i].sub, "exited")))
                        return true;
        }
        return false;
}

static void observe_step(Observer *observer, Step *step) {
        const Change *change = step->change;
        Copy *polled = copies_find(&step->others, STAGE_POLLED);

        if (polled && !has_run_in_progress(observer->states, change->name)) {
                polled->stage = STAGE_PASSED;
                observer->has_news = true;
        }
        if (step->state == STEP_WAITING && change->current) {
                const UnitState *state = states_find(observer->states, change->name,
                                                     change->machine);

                if (state)
                        step->health = change_pod_health(change, change_health(change, state),
                                                         observer->states);
                else if (step->presence != PRESENCE_NONE)
                        step->health = HEALTH_WAITING;
                step->presence = presence_of(state);
        }
        for (size_t i = 0; i < step->copies.n_items; i++)
                if (is_watched(step, &step->copies.items[i]))
                        observe_passed(observer, step, &step->copies.items[i]);
        if (global_is_observed(step))
                global_observe(step, observer->states);
}

/* Is the unit down? Once its new content has passed, only a failure counts. A clean exit does not count
 * if a condition may have skipped the unit. */
static bool is_down(const Change *change, const Page *states, bool has_passed) {
        const UnitState *state = states_find(states, change->name, change->machine);
        const bool is_on_demand = change->former_workload == WORKLOAD_ON_DEMAND;
        Health health;

        if (!state || change->is_global ||
            (!is_on_demand && change_expectation(change) != EXPECT_START))
                return false;
        health = unit_state_health(state, EXPECT_START).health;
        if (is_on_demand || (has_passed && streq_optional(state->hash, change->becomes)) ||
            health_is_failing(health))
                return health_is_failing(health);
        if (health == HEALTH_ENDED)
                return !file_has_other_condition(change->current->options, NULL);
        return health == HEALTH_STARTING || health == HEALTH_STOPPING;
}

bool rollout_observe(Rollout *rollout, const Page *states, RolloutOnFailure on_failure,
                     void *userdata) {
        Observer observer = { states, on_failure, userdata };

        FOREACH_STEP (step, rollout) {
                if (is_observed(step, rollout->policy))
                        observe_step(&observer, step);
                step->is_down = is_down(step->change, states, step->state == STEP_DONE);
        }
        for (size_t i = 0; i < rollout->n_later; i++)
                rollout->later[i].is_down = is_down(rollout->later[i].change, states, false);
        return observer.has_news;
}

static void observe_period(const Step *step, Copy *copy, const Page *states, uint64_t now_us) {
        const UnitState *state = states_find(states, step->change->name,
                                             copy->wait.unit.machine_id);
        uint64_t up_ms;

        if (!state || state->is_unready || !streq_optional(state->hash, step->change->becomes) ||
            unit_state_health(state, EXPECT_START).health != HEALTH_UP)
                copy->up_us = 0;
        else if (copy->up_us == 0)
                copy->up_us = now_us;
        up_ms = copy->up_us > 0 ? (now_us - copy->up_us) / US_PER_MS : 0;
        copy->wait.unit.healthy_ms = up_ms < copy->healthy_ms ? copy->healthy_ms - (uint32_t)up_ms
                                                              : 1;
}

void rollout_observe_periods(const Rollout *rollout, const Page *states, uint64_t now_us) {
        FOREACH_STEP (step, rollout)
                FOREACH_IN_ARRAY (Copy, copy, step->copies.items, step->copies.n_items)
                        if (awaits_period(step, copy))
                                observe_period(step, copy, states, now_us);
}

/* --- instances that may be in a crash loop --- */

void rollout_list_troubled(const Rollout *rollout, StrList *ret_prefixes) {
        const RolloutPolicy *policy = rollout->policy;

        FOREACH_STEP (step, rollout) {
                const Change *change = step->change;

                if (policy->is_update && !policy->no_block && step->service->is_replaced &&
                    unit_name_is_instance(change->name) && !change->is_global &&
                    (change->health == HEALTH_RECOVERED ||
                     (!policy->is_take_back && (change->is_marked || change->is_unconfirmed))))
                        name_add_family(change->name, ret_prefixes);
        }
}

static uint32_t since_s(const Step *step, const Page *states) {
        const UnitState *state = step ? states_find(states, step->change->name, NULL) : NULL;

        return state ? state->facts.since_s : 0;
}

void rollout_find_unsteady(Rollout *rollout, const Page *states, uint64_t now_s) {
        FOREACH_STEP (step, rollout) {
                const UnitState *state = states_find(states, step->change->name, NULL);

                if (state && !step->change->is_global && step_is_at_stake(step, rollout->policy) &&
                    !unit_state_has_lasted(state, step->healthy_ms, now_s) &&
                    state->facts.since_s > since_s(step->service->unsteady, states))
                        step->service->unsteady = step;
        }
}
