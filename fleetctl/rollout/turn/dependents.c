/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/turn/dependents.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/rollout.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/unit/activation.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/quadlet.h"

enum { SAME_TURN_S = 1 }; /* the copies of one turn start within this time after their marks */

void dependents_done(Dependents *dependents) {
        FOREACH_DEPENDENT (copy, &dependents->copies) {
                free(copy->name);
                free(copy->machine);
                free(copy);
        }
        free(dependents->copies.items);
        snapshot_done(&dependents->services);
}

/* --- what a step stops --- */

/* The restart of a global unit has a step for each machine. */
static Step *find_step(const Rollout *rollout, const char *name, const char *machine) {
        Step *found = rollout_find_step(rollout, name);

        for (size_t i = 0; !found && i < rollout->n_steps; i++)
                if (streq_optional(rollout->steps[i].change->machine, machine) &&
                    streq(rollout->steps[i].change->name, name))
                        found = &rollout->steps[i];
        return found;
}

static void append(DependentList *list, Dependent *copy) {
        *XARRAY_APPEND(list->items, list->n_items) = copy;
}

Dependent *rollout_add_dependent(Rollout *rollout, const char *name, const char *machine) {
        Dependent *copy;

        FOREACH_DEPENDENT (known, &rollout->dependents.copies)
                if (streq(known->name, name) && streq(known->machine, machine))
                        return known;
        copy = xcalloc(1, sizeof(*copy));
        *copy = (Dependent){ .all = &rollout->dependents,
                             .name = xstrdup(name),
                             .machine = xstrdup(machine),
                             .service = service_name(name),
                             .change = changes_search(rollout->changes, name),
                             .own = find_step(rollout, name, machine) };
        append(&rollout->dependents.copies, copy);
        if (copy->own)
                append(&copy->own->as_dependent, copy);
        return copy;
}

/* The agent stops a service for the change of its socket. */
static void add_socket(Graph *graph, const Change *change, const Page *states) {
        _cleanup_(freep) char *service = change_find_service_of_socket(change);
        size_t n_copies = 0;
        const UnitState *copies = service ? states_of_unit(states, service, &n_copies) : NULL;

        FOREACH_IN_ARRAY (const UnitState, copy, copies, n_copies)
                if (copy->machine_id)
                        graph_add_need(graph, copy, change->name);
}

/* Lists the units that the copy needs, and that a step of another service restarts. */
static void list_needed(const Rollout *rollout, Graph *graph, const UnitState *copy,
                        StrList *ret_names) {
        _cleanup_(strlist_done) StrList all = { 0 };

        if (copy->name && copy->machine_id)
                graph_list_earlier(graph, copy->machine_id, copy->name, GRAPH_NEEDS, &all);
        FOREACH_IN_ARRAY (char *, name, all.items, all.n_items) {
                const Step *step = find_step(rollout, *name, copy->machine_id);

                if (step && step->reach != REACH_NONE &&
                    !streq(step->service->name, service_name(copy->name).text))
                        xstrlist_add(ret_names, *name);
        }
}

/* A changed unit shares its turns with all changed units that it needs. So that one step leads these
 * turns, the others count as needing that one. */
static void join_needed(const Rollout *rollout, Graph *graph, const UnitState *copy) {
        _cleanup_(strlist_done) StrList needed = { 0 };
        Step *first = NULL;

        list_needed(rollout, graph, copy, &needed);
        FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items) {
                Step *step = find_step(rollout, *name, copy->machine_id);

                if (step->reach != REACH_TURNS || !step_may_follow(step))
                        continue;
                if (first && !rollout_leads_to(rollout, first, step)) {
                        graph_add_need(graph, &(UnitState){ *name, copy->machine_id },
                                       first->change->name);
                        continue;
                }
                if (first)
                        graph_add_need(graph, &(UnitState){ first->change->name, copy->machine_id },
                                       *name);
                first = step;
        }
}

void rollout_find_dependents(Rollout *rollout, const Page *states) {
        _cleanup_(graph_done) Graph graph = { 0 };

        graph_make(states, &graph);
        FOREACH_STEP (step, rollout)
                add_socket(&graph, step->change, states);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                const Step *own = state->name ? rollout_find_step(rollout, state->name) : NULL;

                if (own && step_may_follow(own))
                        join_needed(rollout, &graph, state);
        }
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                _cleanup_(strlist_done) StrList needed = { 0 };

                list_needed(rollout, &graph, state, &needed);
                FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items) {
                        Step *step = find_step(rollout, *name, state->machine_id);
                        Dependent *copy = rollout_add_dependent(rollout, state->name,
                                                                state->machine_id);

                        if (step->reach == REACH_TURNS)
                                append(&step->dependents, copy);
                        else
                                copy->is_reached = true;
                }
        }
        FOREACH_STEP (step, rollout)
                FOREACH_DEPENDENT (copy, &step->dependents)
                        if (copy->own && step_may_follow(copy->own))
                                rollout_link_follower(rollout, step, copy->own);
        rollout_plan_trial(rollout);
}

/* --- whether a copy has returned --- */

/* Not for a oneshot, nor for what a timer or a path starts. */
static bool keeps_running(const Unit *unit, const UnitState *state) {
        if (unit_runs_once(unit->options) || unit_is_remaining_oneshot(unit->options) ||
            quadlet_is_resource(quadlet_kind(unit->name)))
                return false;
        return unit_desired(unit) == JOB_STATE_LAUNCHED ||
               (state && !unit_relations_have_trigger(&state->relations));
}

/* Has neither this command nor another one stopped the unit? */
static bool is_wanted(const Dependent *copy) {
        const Change *change = copy->change;

        if (change && change->kind != CHANGE_LATER &&
            (change->kind == CHANGE_PRUNE || change->desired < copy->desired))
                return false;
        return copy->record && unit_desired(copy->record) >= copy->desired &&
               keeps_running(copy->record, copy->seen);
}

static bool is_listed(const Dependent *copy) {
        return strlist_has(&copy->record->left_down, copy->machine);
}

static bool is_looping(const UnitState *state) {
        return state->fell && state->facts.n_restarts > 1;
}

/* The mark says when a copy has passed. One that has none, being only loaded or having had a request of
 * its own, is timed here. */
static void time_run(Dependent *copy, bool is_first, uint64_t now_us, uint64_t now_s) {
        const UnitState *state = copy->seen;
        const uint32_t healthy_ms = copy->pace.healthy_ms;
        const bool is_up = health_is_up(unit_state_health(state, EXPECT_START).health) &&
                           !state->is_unready;

        if (!is_up || state->facts.since_s != copy->since_s) {
                copy->up_us = is_up ? now_us : 0;
                copy->has_passed = false;
        }
        copy->since_s = state->facts.since_s;
        if (!is_up)
                return;
        copy->up_us = copy->up_us ?: now_us;
        if (is_first && unit_state_has_lasted(state, healthy_ms, now_s))
                copy->has_passed = true;
        else if (!is_listed(copy) && (copy->is_due || (is_first && !is_looping(state))))
                copy->has_passed = state->due.state == DUE_NONE;
        copy->has_passed |= unit_state_left_ms(state, healthy_ms,
                                               (now_us - copy->up_us) / US_PER_MS) == 0;
}

/* Neither a stop by somebody else nor the end of this update is worth waiting for. */
static DependentState judge_due(const UnitState *state) {
        const DueState due = state->due.state;

        if (due == DUE_STOPPED || due == DUE_UPDATE)
                return DEPENDENT_APART;
        /* A retry is in its healthy period. */
        if (due == DUE_FAILED && !state->is_unready && streq_optional(state->active, "active") &&
            state->facts.n_restarts == 0)
                return DEPENDENT_RETURNING;
        return due_is_pending(due) || due == DUE_RUN ? DEPENDENT_RETURNING : DEPENDENT_DOWN;
}

static DependentState judge(const Dependent *copy) {
        const UnitState *state = copy->seen;
        Health health;

        /* It has to follow a unit that has moved. */
        if (!state && copy->was_up && !found_is_global(copy->record))
                return copy->record->why ? DEPENDENT_DOWN : DEPENDENT_RETURNING;
        if (!state)
                return DEPENDENT_APART;
        if (!copy->is_due && copy->has_passed)
                return DEPENDENT_UP;
        if (!state->due.had_passed && !copy->was_up && !is_listed(copy))
                return DEPENDENT_APART;
        if (copy->is_due)
                return judge_due(state);

        health = unit_state_health(state, EXPECT_START).health;
        if (health == HEALTH_ENDED && dependent_is_excluded(state))
                return DEPENDENT_DOWN;
        if (health == HEALTH_ENDED)
                return state->is_stopped || copy->desired != JOB_STATE_LAUNCHED ? DEPENDENT_APART
                                                                                : DEPENDENT_DOWN;
        return health == HEALTH_FAILED ||
                               (is_looping(state) && state->facts.n_restarts > copy->n_restarts)
                       ? DEPENDENT_DOWN
                       : DEPENDENT_RETURNING;
}

/* That is no failure of the copy, and ends when the other unit gives way or is repaired. */
static bool awaits_other(const Dependent *copy) {
        return copy->is_due &&
               (copy->seen->due.state == DUE_CONFLICT || copy->seen->due.state == DUE_NEED);
}

/* The deadline runs once the turn's own copies have passed. */
static void apply_deadline(Dependent *copy, uint64_t now_us) {
        const bool is_in_turn = copy->stage != TURN_NONE;

        if (copy->state != DEPENDENT_RETURNING ||
            (is_in_turn && copies_find(&copy->by->copies, STAGE_AWAITED)))
                copy->away_us = 0;
        else if (copy->away_us == 0)
                copy->away_us = now_us;
        if (copy->state == DEPENDENT_RETURNING &&
            (copy->is_given_up || (copy->away_us > 0 && copy->pace.timeout_ms > 0 &&
                                   now_us - copy->away_us >= copy->pace.timeout_ms * US_PER_MS))) {
                copy->state = DEPENDENT_DOWN;
                copy->is_given_up = true;
        }
        copy->is_given_up |= copy->state == DEPENDENT_DOWN && !is_in_turn && !awaits_other(copy);
        if (copy->state == DEPENDENT_UP) {
                copy->was_up = true;
                copy->is_given_up = copy->is_excused = false;
        }
}

static void observe(Dependent *copy, const RolloutPolicy *policy, uint64_t now_us, uint64_t now_s) {
        const Snapshot *services = &copy->all->services;
        const Unit *record = snapshot_unit(services, copy->name);
        const bool is_first = copy->desired == JOB_STATE_INACTIVE;
        UpdateOptions options;

        copy->record = record && record->options ? (Unit *)record : NULL;
        copy->seen = NULL;
        copy->state = DEPENDENT_APART;
        if (!copy->record)
                return;
        copy->seen = states_find(&services->states, copy->name,
                                 found_is_global(record) ? copy->machine : record->machine_id);
        if (is_first)
                copy->desired = unit_desired(record);
        (void)update_options_read(record->options, &options, NULL);
        copy->pace = rollout_pace(policy, &options, true);
        if (copy->seen)
                time_run(copy, is_first, now_us, now_s);
        copy->is_due = copy->seen && copy->seen->due.state != DUE_NONE;
        if (is_wanted(copy))
                copy->state = judge(copy);
        copy->n_restarts = copy->seen ? copy->seen->facts.n_restarts : 0;
        apply_deadline(copy, now_us);
}

/* The other copies of their services count for the limit, too. */
static void add_replicas(Rollout *rollout) {
        _cleanup_(strlist_done) StrList services = { 0 };
        const Page *states = &rollout->dependents.services.states;

        FOREACH_DEPENDENT (copy, &rollout->dependents.copies)
                xstrlist_add_once(&services, copy->service.text);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name && state->machine_id &&
                    strlist_has(&services, service_name(state->name).text))
                        (void)rollout_add_dependent(rollout, state->name, state->machine_id);
}

/* An earlier command may have shown that a copy is down because of its machine. */
static void excuse_by_time(Dependent *copy) {
        if (!copy->is_due || copy->was_up || copy->seen->due.since_s == 0)
                return;
        FOREACH_DEPENDENT (other, &copy->all->copies)
                copy->is_excused |= other->state == DEPENDENT_UP &&
                                    dependents_are_alike(copy, other) &&
                                    other->since_s > copy->seen->due.since_s + SAME_TURN_S;
}

bool rollout_observe_dependents(Rollout *rollout, Snapshot *services) {
        const uint64_t now_us = env_system_us(), now_s = env_system_wall_s();
        Dependents *dependents = &rollout->dependents;
        const bool has_new = dependents->n_observed < dependents->copies.n_items;
        bool has_news = false;

        snapshot_done(&dependents->services);
        dependents->services = *services;
        *services = (Snapshot){ 0 };
        if (has_new)
                add_replicas(rollout);
        dependents->n_observed = dependents->copies.n_items;
        FOREACH_DEPENDENT (copy, &dependents->copies) {
                const DependentState before = copy->state;

                observe(copy, rollout->policy, now_us, now_s);
                has_news |= copy->state != before && copy->state != DEPENDENT_RETURNING;
        }
        FOREACH_DEPENDENT (copy, &dependents->copies)
                if (has_new && copy->record)
                        excuse_by_time(copy);
        return has_news;
}
