/* SPDX-License-Identifier: Apache-2.0 */

/* Finds the services that a rollout has not changed, but may have taken down together with the
 * changed ones. Only systemd knows their dependencies, so this file goes by their states. Pure. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/rollout.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

static bool looks_after_others(const Rollout *rollout) {
        const RolloutPolicy *policy = rollout->policy;

        return policy->order == ROLLOUT_BY_DEPENDENCIES && !policy->no_block &&
               !rollout->is_stopped;
}

/* May stopped services be started again? Not while a unit is left failed, since they might start it,
 * too. A failed new unit is no obstacle: none can need it, and its Conflicts= may have stopped them. */
static bool may_bring_back(const Rollout *rollout) {
        bool has_stopped_any = false;

        if (!looks_after_others(rollout))
                return false;
        FOREACH_STEP (step, rollout) {
                const Change *change = step->change;
                const bool is_new = change->is_placed || change->kind == CHANGE_CREATE;

                if (step->state == STEP_INTERRUPTED ||
                    (step->state == STEP_FAILED && !step->service->is_blameless && !is_new))
                        return false;
                has_stopped_any |= (step_is_accepted(step) || change->is_begun) &&
                                   (step->service->is_replaced || step->state == STEP_FAILED);
        }
        return has_stopped_any;
}

/* Was the unit a running service? A unit to be pruned counts only if the rollout has failed. */
static bool ran_before(const Rollout *rollout, const Change *change) {
        if (change->kind == CHANGE_PRUNE)
                return !rollout_has_succeeded(rollout, true) &&
                       change_expectation(change) == EXPECT_START &&
                       (health_is_up(change->health) || change->is_stopped);
        return change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED &&
               health_is_up(change->health);
}

void rollout_list_unwatched(const Rollout *rollout, bool has_pruned, StrList *ret_names) {
        const Changes *changes = rollout->changes;
        const char *last = NULL; /* to skip further copies of a global unit, which are adjacent */

        if (!has_pruned && !may_bring_back(rollout))
                return;
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                const Step *step = rollout_find_step(rollout, change->name);

                if (ran_before(rollout, change) &&
                    (has_pruned || !step || step->state == STEP_LEFT ||
                     step->service->is_blameless) &&
                    !streq_optional(last, change->name)) {
                        xstrlist_add(ret_names, change->name);
                        last = change->name;
                }
        }
}

/* An instance that `scale` has added belongs to the set of its template. */
static bool is_in_set(const Snapshot *snapshot, const char *name, const char *set) {
        const Unit *unit = snapshot_unit(snapshot, service_name(name).text)
                                   ?: snapshot_unit(snapshot, name);

        return unit && streq_optional(unit->set, set);
}

bool rollout_ran_in_set(const Rollout *rollout, const Snapshot *snapshot, const UnitState *copy) {
        const UnitState *before = states_find(&snapshot->states, copy->name, copy->machine_id);

        return before && health_is_up(unit_state_health(before, EXPECT_START).health) &&
               is_in_set(snapshot, copy->name, rollout->policy->update->set);
}

void rollout_list_users(const Rollout *rollout, const Snapshot *snapshot, StrList *ret_names) {
        _cleanup_(graph_done) Graph graph = { 0 };
        const RolloutPolicy *policy = rollout->policy;

        if (!policy->is_deployment || !may_bring_back(rollout))
                return;
        graph_make(&snapshot->states, &graph);
        FOREACH_IN_ARRAY (const UnitState, state, snapshot->states.states,
                          snapshot->states.n_states) {
                _cleanup_(strlist_done) StrList needed = { 0 };

                if (!state->name || !state->machine_id || !state->relations.needs ||
                    !health_is_up(unit_state_health(state, EXPECT_START).health) ||
                    rollout_find_step(rollout, state->name) ||
                    !is_in_set(snapshot, state->name, policy->update->set))
                        continue;
                graph_list_earlier(&graph, state->machine_id, state->name, GRAPH_NEEDS, &needed);
                FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items)
                        if (rollout_find_step(rollout, *name))
                                xstrlist_add_once(ret_names, state->name);
        }
}

static bool is_down_everywhere(const UserService *service) {
        bool was_left = false;

        FOREACH_USER (user, &service->copies) {
                if (health_is_up(user->health) && !user_is_left_down(user))
                        return false;
                was_left |= user->was_tried && user_is_left_down(user);
        }
        return was_left;
}

const char *rollout_find_missing_user(const Rollout *rollout, const Snapshot *snapshot) {
        const RolloutPolicy *policy = rollout->policy;

        FOREACH_IN_MAP (const UserService, service, &rollout->users.services, node) {
                const User *first = service->copies.items[0];

                if (policy->is_deployment && !policy->is_take_back && !first->own &&
                    is_down_everywhere(service) &&
                    is_in_set(snapshot, first->unit->node.key, policy->update->set))
                        return service->node.key;
        }
        return NULL;
}

void rollout_list_activators(const Rollout *rollout, StrList *ret_names) {
        if (!looks_after_others(rollout))
                return;
        FOREACH_STEP (step, rollout) {
                const Change *change = step->change;
                const bool has_recovered = step->state == STEP_REVERTED ||
                                           (step->state == STEP_DONE &&
                                            (change_has_failed(change) || change->is_marked));
                /* The socket follows its service, and may fail on the new machine. */
                const bool may_have_moved = step->state == STEP_DONE && change->may_move;

                if ((has_recovered || may_have_moved) && change->workload == WORKLOAD_ON_DEMAND &&
                    change->activator && !rollout_find_step(rollout, change->activator->name))
                        xstrlist_add_once(ret_names, change->activator->name);
        }
}

/* `machine` selects one copy of a global unit, and is otherwise NULL. */
static void add_if_down(Changes *changes, const Snapshot *snapshot, const char *name,
                        const char *machine, bool is_suspect) {
        const Unit *unit = snapshot_unit(snapshot, name);
        const UnitState *state = states_find(&snapshot->states, name, machine);
        Change change = {
                .name = name, .machine = machine, .current = unit, .desired = JOB_STATE_LAUNCHED
        };
        Health health;

        if ((!state && !is_suspect) || unit_desired(unit) != JOB_STATE_LAUNCHED || !unit->options)
                return;
        change.file = unit->options;
        health = state ? unit_state_health(state, EXPECT_START).health : HEALTH_WAITING;
        /* Do not restart a failed unit in its healthy period: that failure belongs to the update. */
        if (is_suspect || state->is_stopped || (health == HEALTH_FAILED && !unit->healthy_ms))
                change.kind = machine ? CHANGE_RESTART : CHANGE_STATE;
        else if (health == HEALTH_STARTING)
                change.kind = CHANGE_AWAIT;
        else
                return;
        changes_add(changes, &change);
}

/* The copies of a global unit that were up before, although it still runs elsewhere. */
static void add_copies_if_down(Changes *changes, const Snapshot *snapshot, const Page *before,
                               const char *name) {
        const Unit *unit = snapshot_unit(snapshot, name);
        size_t n_states;
        const UnitState *states = states_of_unit(before, name, &n_states);

        if (!unit || !found_is_global(unit))
                return;
        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (unit_state_health(state, EXPECT_START).health == HEALTH_UP)
                        add_if_down(changes, snapshot, name, state->machine_id, false);
}

void unwatched_find_changes(const StrList *names, const StrList *activators, const Page *before,
                            const Snapshot *snapshot, Changes *ret_changes) {
        for (size_t i = 0; i < names->n_items; i++) {
                const char *name = names->items[i];
                const size_t n_changes = ret_changes->n_items;

                add_if_down(ret_changes, snapshot, name, NULL, strlist_has(activators, name));
                if (ret_changes->n_items == n_changes)
                        add_copies_if_down(ret_changes, snapshot, before, name);
        }
        changes_examine(ret_changes, snapshot);
}
