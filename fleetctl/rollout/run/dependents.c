/* SPDX-License-Identifier: Apache-2.0 */

/* Lists the copies that systemd restarts together with an update's units, before the request that
 * causes it. Afterwards, nobody could tell them from copies that have failed by themselves. recover.c
 * brings them back.
 *
 * The users of a service with several copies are awaited in each turn (users/users.h). Those of a
 * single unit are awaited only at the end, since they may work again once a later step has passed. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/entity/service.h"

static void take_word(const char **rest, char *word, size_t n_room) {
        const size_t n_bytes = strcspn(*rest, " ");

        (void)snprintf(word, n_room, "%.*s", (int)n_bytes, *rest);
        *rest += n_bytes + strspn(*rest + n_bytes, " ");
}

DependentName dependent_name(const char *entry) {
        DependentName name;

        take_word(&entry, name.unit, sizeof(name.unit));
        take_word(&entry, name.machine, sizeof(name.machine));
        take_word(&entry, name.hash, sizeof(name.hash));
        return name;
}

static char *format_entry(const UnitState *copy) {
        return xformat("%s %s %s", copy->name, copy->machine_id, copy->hash ?: "");
}

/* An earlier deployment may have listed the copy with another content. It would be restarted twice. */
static void add_entry(Run *run, const char *entry) {
        UpdateProgress *progress = run_progress(run);
        const char *hash = strrchr(entry, ' ') ?: entry + strlen(entry);

        for (size_t i = progress->dependents.n_items; i-- > 0;) {
                const char *other = progress->dependents.items[i];

                if (strncmp(other, entry, (size_t)(hash - entry) + 1) != 0 || streq(other, entry))
                        continue;
                if (strlist_has(&progress->awaited, other))
                        run_add_progress(run, &progress->awaited, entry);
                dependent_forget(progress, other);
        }
        run_add_progress(run, &progress->dependents, entry);
}

void run_add_dependent(Run *run, const UnitState *copy) {
        _cleanup_(freep) char *entry = format_entry(copy);

        add_entry(run, entry);
}

void run_await_dependent(Run *run, const char *entry) {
        add_entry(run, entry);
        run_add_progress(run, &run_progress(run)->awaited, entry);
}

void run_await_copy(Run *run, const UnitState *copy) {
        _cleanup_(freep) char *entry = format_entry(copy);

        run_await_dependent(run, entry);
}

void dependent_forget(UpdateProgress *progress, const char *entry) {
        strlist_remove(&progress->awaited, entry);
        strlist_remove(&progress->dependents, entry);
}

/* --- which copies depend on the steps --- */

static bool lists_dependents(const RolloutPolicy *policy) {
        return policy->is_update && !policy->no_block;
}

/* Has a former owner of the update made the step's request? */
static bool is_taken_over(const Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;

        return change->is_begun && !policy->is_take_back &&
               (change->workload == WORKLOAD_SERVICE || change->workload == WORKLOAD_ON_DEMAND);
}

/* A job's run restarts nothing, but its stop or restart does. */
static bool stops_dependents(const Step *step, const RolloutPolicy *policy) {
        if (step->change->workload == WORKLOAD_JOB && policy->runs != RUNS_MAY_END)
                return step->change->run == JOB_RUN_ENDED;
        return step_restarts(step) && !step->keeps_running;
}

bool step_has_dependents(const Step *step, const RolloutPolicy *policy) {
        const Unit *unit = step->change->current;

        if (users_matter(step, policy))
                return true;
        return lists_dependents(policy) && unit_desired(unit) != JOB_STATE_INACTIVE &&
               (stops_dependents(step, policy) || is_taken_over(step, policy)) &&
               (unit->machine_id || found_is_global(unit));
}

/* One pass over the states of the steps' machines. */
typedef struct Neighbours {
        const Rollout *rollout;
        const Page *states;
        Graph graph;
} Neighbours;

/* A question about a step and a copy that needs its unit. */
typedef bool (*StepTest)(const Neighbours *neighbours, const Step *step, const UnitState *copy);

static Neighbours neighbours_make(const Run *run, const Page *states) {
        Neighbours neighbours = { &run->rollout, states };

        graph_make(states, &neighbours.graph);
        return neighbours;
}

static void neighbours_done(Neighbours *neighbours) {
        graph_done(&neighbours->graph);
}

/* Does the copy need a unit that is restarted by a step for which `test` holds? NULL accepts all. */
static bool needs_step(Neighbours *neighbours, const UnitState *copy, StepTest test) {
        _cleanup_(strlist_done) StrList needed = { 0 };

        if (copy->name && copy->machine_id && copy->relations.needs)
                graph_list_earlier(&neighbours->graph, copy->machine_id, copy->name, GRAPH_NEEDS,
                                   &needed);
        FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items) {
                const Step *step = rollout_find_step(neighbours->rollout, *name);

                if (step && step_has_dependents(step, neighbours->rollout->policy) &&
                    (!test || test(neighbours, step, copy)))
                        return true;
        }
        return false;
}

static bool has_restarted(const Neighbours *neighbours, const Step *step, const UnitState *copy) {
        return (step_is_accepted(step) || is_taken_over(step, neighbours->rollout->policy)) &&
               (step->global.phase != GLOBAL_PAUSED || global_has_reached(step, copy->machine_id));
}

/* Has the copy failed only after a former owner's request? Both times are by one machine's clock. */
static bool has_taken_down(const Neighbours *neighbours, const Step *step, const UnitState *copy) {
        const UnitState *own = states_find(neighbours->states, step->change->name,
                                           copy->machine_id);

        return is_taken_over(step, neighbours->rollout->policy) && own && own->facts.since_s > 0 &&
               streq_optional(own->hash, step->change->becomes) &&
               (copy->facts.restarts_since_s ?: copy->facts.ended_s) >= own->facts.since_s;
}

/* Does the copy need one of these units? */
static bool needs_any(Graph *graph, const UnitState *state, const StrList *names) {
        _cleanup_(strlist_done) StrList needed = { 0 };

        if (state->name && state->machine_id && state->relations.needs)
                graph_list_earlier(graph, state->machine_id, state->name, GRAPH_NEEDS, &needed);
        FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items)
                if (strlist_has(names, *name))
                        return true;
        return false;
}

/* --- before the first request --- */

static void note_down(Run *run, const UnitState *state) {
        users_note_down(&run->rollout.users, state, user_health(state));
}

/* Only another crash shows that a copy which is up is in a loop. A deployment's way back does not wait
 * for that, since the way forward has listed the copies that it has restarted. */
static int examine(Run *run, const Page *states, Diag *diag) {
        _cleanup_(neighbours_done) Neighbours neighbours = neighbours_make(run, states);
        const uint64_t now_us = env_system_us(), now_s = env_system_wall_s();
        const RolloutPolicy *policy = run->rollout.policy;

        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                const Deadline until = { now_us, (uint64_t)user_doubt_s(state, now_s) * 1000 };
                int r = until.span_ms > 0 ? RUN_END_CRASH : RUN_END_NONE;

                if (!needs_step(&neighbours, state, NULL) ||
                    needs_step(&neighbours, state, has_taken_down))
                        continue;
                if (until.span_ms > 0 && !(policy->is_deployment && policy->is_take_back)) {
                        (void)printf("Waiting to see whether %s crashes again\n", state->name);
                        (void)fflush(stdout);
                        r = run_watch_copy(run->cli->client, state, until, diag);
                }
                if (r < 0)
                        return r;
                if (r == RUN_END_CRASH || !users_expect(&run->rollout.users, state, now_s))
                        note_down(run, state);
        }
        return 0;
}

static void mark_needed(Neighbours *neighbours, const UnitState *copy) {
        _cleanup_(strlist_done) StrList needed = { 0 };

        graph_list_earlier(&neighbours->graph, copy->machine_id, copy->name, GRAPH_NEEDS, &needed);
        FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items) {
                Step *step = rollout_find_step(neighbours->rollout, *name);

                if (step)
                        step->is_needed |= health_is_up(user_health(copy));
        }
}

int run_find_down_dependents(Run *run, const Page *states, Diag *diag) {
        _cleanup_(neighbours_done) Neighbours neighbours = neighbours_make(run, states);
        _cleanup_(page_done) Page with_facts = { 0 };
        bool needs_facts = false;

        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (needs_step(&neighbours, state, NULL)) {
                        run->has_dependents = true;
                        mark_needed(&neighbours, state);
                        needs_facts |= user_health(state) != HEALTH_UP;
                }
        if (!needs_facts)
                return 0;
        client_want_facts(run->cli->client);
        return run_read_neighbours(run, &with_facts, diag) ?: examine(run, &with_facts, diag);
}

/* --- of single units --- */

void run_await_dependents_of(Run *run, const Page *states, const StrList *names) {
        _cleanup_(graph_done) Graph graph = { 0 };

        graph_make(states, &graph);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                if (!needs_any(&graph, state, names))
                        continue;
                if (users_expect(&run->rollout.users, state, env_system_wall_s()))
                        run_await_copy(run, state);
                else
                        note_down(run, state);
        }
}

static bool restarts_single(const Request *request, const RolloutPolicy *policy) {
        return request->kind == REQUEST_CHANGE && step_has_dependents(request->step, policy) &&
               stops_dependents(request->step, policy) &&
               request->step->change->current->machine_id && !users_matter(request->step, policy);
}

static int note_of_singles(Run *run, const Requests *requests, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 }, machines = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        int r;

        FOREACH_IN_ARRAY (const Request, request, requests->items, requests->n_items)
                if (restarts_single(request, run->rollout.policy)) {
                        xstrlist_add(&names, request->step->change->name);
                        xstrlist_add_once(&machines, request->step->change->current->machine_id);
                }
        if (names.n_items == 0 || !run->has_dependents)
                return 0;
        client_want_facts(run->cli->client);
        r = run_list(run->cli->client, LIST_STATES, (ListScope){ .machines = &machines }, &states,
                     diag);
        if (r == 0)
                run_await_dependents_of(run, &states, &names);
        return r;
}

/* --- of services with several copies --- */

/* Those that have passed leave the list, so that it does not grow with the cluster. */
static void note_users(Run *run) {
        UpdateProgress *progress = run_progress(run);
        const Users *users = &run->rollout.users;

        for (size_t i = progress->dependents.n_items; i-- > 0;) {
                const char *entry = progress->dependents.items[i];
                const DependentName name = dependent_name(entry);
                const User *user = users_find(users, name.unit, name.machine);

                if (user && user_has_passed(user) && !strlist_has(&progress->awaited, entry))
                        dependent_forget(progress, entry);
        }
        FOREACH_USER (user, &users->copies)
                if (user->must_return && (user->by || user_is_left_down(user)))
                        run_add_dependent(run, &(UnitState){ user->unit->node.key, user->machine,
                                                             user->hash });
}

/* --- both --- */

int run_note_dependents(Run *run, const Requests *requests, Diag *diag) {
        const RolloutPolicy *policy = run->rollout.policy;
        bool is_way_back = policy->is_take_back;

        if (!lists_dependents(policy))
                return 0;
        if (policy->is_deployment)
                note_users(run);
        FOREACH_IN_ARRAY (const Request, request, requests->items, requests->n_items)
                is_way_back |= request->kind == REQUEST_REVERT;
        if (!is_way_back)
                return note_of_singles(run, requests, diag);
        (void)note_of_singles(run, requests, &(Diag){ 0 });
        return 0;
}

/* --- after the last request --- */

bool run_is_awaited(Run *run, const UnitState *copy) {
        _cleanup_(freep) char *prefix = xformat("%s %s ", copy->name, copy->machine_id);
        const StrList *entries = &run_progress(run)->awaited;

        FOREACH_IN_ARRAY (char *, entry, entries->items, entries->n_items)
                if (begins_with(*entry, prefix))
                        return true;
        return false;
}

/* It may have been started between a request and the restart, as while an image was pulled. A
 * deployment's next round has the instances that were added to its own services. */
static bool is_unjudged(Run *run, const UnitState *state) {
        const RolloutPolicy *policy = run->rollout.policy;
        const Users *users = &run->rollout.users;
        const User *user = users_find(users, state->name, state->machine_id);
        const Step *own = rollout_find_step(&run->rollout, state->name);

        if (own ? step_is_accepted(own)
                : policy->is_deployment &&
                            strlist_has(&policy->update->services, service_name(state->name).text))
                return false;
        return !(user && user->was_tried) && user_health(state) != HEALTH_WAITING &&
               !users_was_down(users, state) && !users_was_failing(users, state->name) &&
               !run_is_awaited(run, state);
}

/* Not if an update has started it with a content that has not passed: that update decides on it. */
static bool must_return(const Unit *unit, const UnitState *state) {
        if (!unit || !unit_keeps_running(unit, state) || unit->has_failed || unit->healthy_ms > 0)
                return false;
        return unit_desired(unit) == JOB_STATE_LAUNCHED ||
               (copy_has_socket(state) && user_health(state) != HEALTH_ENDED);
}

/* Of a global unit's copies that have been up for a minute, one stands for all. */
static void await_late(Run *run, const UnitState *const *copies, size_t n_copies,
                       const Page *units) {
        const char *last = "";

        for (size_t i = 0; i < n_copies; i++) {
                const UnitState *state = copies[i];

                if (!must_return(page_find_unit(units, state->name), state) ||
                    (streq(last, state->name) && user_health(state) == HEALTH_UP &&
                     user_has_settled(state, env_system_wall_s())))
                        continue;
                last = state->name;
                run_await_copy(run, state);
        }
}

/* As with systemctl, the copies that were down stay down: their start could pull in a unit that an
 * admin has stopped. Only their machine knows the exceptions (agent/units/stop-cause.c). */
static void warn_of_stopped(Run *run, Neighbours *neighbours) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const Page *states = neighbours->states;

        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                const bool waits = state->wait_cause == WAIT_CAUSE_CONFLICT;

                if (!streq_optional(state->active, "inactive") ||
                    !(state->is_stopped || state->why) ||
                    !needs_step(neighbours, state, has_restarted) ||
                    rollout_find_step(&run->rollout, state->name) || run_is_awaited(run, state) ||
                    !(waits || users_was_down(&run->rollout.users, state)) ||
                    strlist_has(&names, state->name))
                        continue;
                xstrlist_add(&names, state->name);
                if (waits)
                        text_print_line(stderr, "warning: %s is down, and %s", state->name,
                                        state->why);
                else
                        cli_warn(
                                "%s was down before the restart, and still is; unless that is intended, run: fleetctl start %s",
                                state->name, state->name);
        }
}

int run_find_late_dependents(Run *run, Diag *diag) {
        _cleanup_(neighbours_done) Neighbours neighbours = { 0 };
        _cleanup_(freep) const UnitState **copies = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(snapshot_done) Snapshot now = { 0 };
        size_t n_copies = 0;
        int r;

        if (!lists_dependents(run->rollout.policy) ||
            (!run->result.has_asked && !run->has_dependents))
                return 0;
        client_want_facts(run->cli->client);
        r = run_read_neighbours(run, &now.states, diag);
        if (r < 0)
                return r;
        neighbours = neighbours_make(run, &now.states);
        warn_of_stopped(run, &neighbours);
        copies = xcalloc(now.states.n_states, sizeof(UnitState *));
        FOREACH_IN_ARRAY (const UnitState, state, now.states.states, now.states.n_states)
                if (needs_step(&neighbours, state, has_restarted) && is_unjudged(run, state)) {
                        copies[n_copies++] = state;
                        xstrlist_add_once(&names, state->name);
                }
        if (n_copies > 0)
                r = run_read_services(run, LIST_UNITS_TO_CHANGE, &names, &now.units, diag);
        if (r == 0)
                await_late(run, copies, n_copies, &now.units);
        return r;
}

/* Has the rollout itself decided on the copy? */
static bool is_settled(const Rollout *rollout, const char *unit, bool is_awaited) {
        const Change *change = changes_search(rollout->changes, unit);
        const Step *own = rollout_find_step(rollout, unit);

        if (!rollout_has_succeeded(rollout, true))
                return own && step_is_accepted(own) && own->state != STEP_DONE;
        if (change && change->kind == CHANGE_PRUNE)
                return true;
        FOREACH_STEP (step, rollout)
                if ((step == own || strlist_has(&step->change->containers, unit)) &&
                    step_restarts(step) && step->global.phase != GLOBAL_PAUSED &&
                    (step->state == STEP_DONE || !is_awaited))
                        return true;
        return false;
}

void run_forget_settled(Run *run) {
        UpdateProgress *progress = run_progress(run);

        for (size_t i = progress->dependents.n_items; i-- > 0;) {
                const char *entry = progress->dependents.items[i];

                if (is_settled(&run->rollout, dependent_name(entry).unit,
                               strlist_has(&progress->awaited, entry)))
                        dependent_forget(progress, entry);
        }
}
