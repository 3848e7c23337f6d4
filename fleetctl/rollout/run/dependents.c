/* SPDX-License-Identifier: Apache-2.0 */

/* Lists the copies that systemd restarts together with an update's units, before the request that
 * causes it. Afterwards, nobody could tell them from copies that have failed by themselves. recover.c
 * brings them back.
 *
 * The users of a service with several copies are awaited in each turn (users/users.h). Those of a
 * single unit are awaited only at the end, since they may work again once a later step has passed. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/run/private.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"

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

static void add_entry(Run *run, StrList *entries, const char *entry) {
        run->has_unsaved |= !strlist_has(entries, entry);
        xstrlist_add_once(entries, entry);
}

static char *format_entry(const UnitState *copy) {
        return xformat("%s %s %s", copy->name, copy->machine_id, copy->hash ?: "");
}

void run_add_dependent(Run *run, const UnitState *copy) {
        _cleanup_(freep) char *entry = format_entry(copy);

        add_entry(run, &run_progress(run)->dependents, entry);
}

void run_await_dependent(Run *run, const char *entry) {
        add_entry(run, &run_progress(run)->dependents, entry);
        add_entry(run, &run_progress(run)->awaited, entry);
}

void dependent_forget(UpdateProgress *progress, const char *entry) {
        strlist_remove(&progress->awaited, entry);
        strlist_remove(&progress->dependents, entry);
}

/* --- of single units --- */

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

static bool has_dependents(const Page *states, const StrList *names) {
        _cleanup_(graph_done) Graph graph = { 0 };

        graph_make(states, &graph);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (needs_any(&graph, state, names))
                        return true;
        return false;
}

/* Is it up, and not merely between two crashes? */
static bool is_steady(const UnitState *state) {
        return health_is_up(unit_state_health(state, EXPECT_START).health) &&
               (!state->fell || user_has_lasted(state, 0, env_system_wall_s()));
}

void run_await_dependents_of(Run *run, const Page *states, const StrList *names) {
        _cleanup_(graph_done) Graph graph = { 0 };

        graph_make(states, &graph);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (is_steady(state) && needs_any(&graph, state, names)) {
                        _cleanup_(freep) char *entry = format_entry(state);

                        run_await_dependent(run, entry);
                }
}

/* A job's run restarts nothing, but its stop does. */
static bool stops_dependents(const Request *request, const RolloutPolicy *policy) {
        const Step *step = request->step;
        const Change *change = step->change;

        if (request->kind != REQUEST_CHANGE || !change->current || !change->current->machine_id ||
            users_matter(step, policy))
                return false;
        return change->workload == WORKLOAD_JOB ? change->ends_run
                                                : step_restarts(step) && !step->keeps_running;
}

static int note_of_singles(Run *run, const Requests *requests, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 }, machines = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        int r;

        FOREACH_IN_ARRAY (const Request, request, requests->items, requests->n_items)
                if (stops_dependents(request, run->rollout.policy)) {
                        xstrlist_add(&names, request->step->change->name);
                        xstrlist_add_once(&machines, request->step->change->current->machine_id);
                }
        if (names.n_items == 0 ||
            (run->snapshot->is_whole && !has_dependents(&run->snapshot->states, &names)))
                return 0;
        client_want_facts(run->cli->client);
        r = run_list(run->cli->client, LIST_STATES, (ListScope){ .machines = &machines }, &states,
                     diag);
        if (r == 0)
                run_await_dependents_of(run, &states, &names);
        return r;
}

/* --- of services with several copies --- */

static bool has_passed_as_user(const Users *users, const DependentName *name) {
        HashNode *node = hash_map_get(&users->units, name->unit);
        const UserUnit *unit = container_of_optional(node, UserUnit, node);

        for (size_t i = 0; unit && i < unit->copies.n_items; i++) {
                const User *user = unit->copies.items[i];

                if (streq(user->machine, name->machine))
                        return user_has_passed(user);
        }
        return false;
}

/* Those that have passed leave the list, so that it does not grow with the cluster. */
static void note_users(Run *run) {
        UpdateProgress *progress = run_progress(run);
        const Users *users = &run->rollout.users;

        for (size_t i = progress->dependents.n_items; i-- > 0;) {
                const char *entry = progress->dependents.items[i];
                const DependentName name = dependent_name(entry);

                if (has_passed_as_user(users, &name) && !strlist_has(&progress->awaited, entry))
                        dependent_forget(progress, entry);
        }
        /* One that has only just crashed is down for a reason of its own. */
        FOREACH_USER (user, &users->copies)
                if (user->by ? user->must_return ||
                                       (user->was_running && user->health != HEALTH_RECOVERED)
                             : user->must_return && user_is_left_down(user))
                        run_add_dependent(run, &(UnitState){ user->unit->node.key, user->machine,
                                                             user->hash });
}

/* --- both --- */

int run_note_dependents(Run *run, const Requests *requests, Diag *diag) {
        const RolloutPolicy *policy = run->rollout.policy;
        bool is_way_back = policy->is_take_back;

        if (!policy->is_update || policy->order != ROLLOUT_BY_DEPENDENCIES || policy->no_block)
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

/* Has the rollout itself decided on the copy? */
static bool is_settled(const Rollout *rollout, const char *unit, bool is_awaited) {
        const Change *change = changes_search(rollout->changes, unit);
        const Step *own = rollout_find_step(rollout, unit);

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
