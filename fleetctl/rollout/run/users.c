/* SPDX-License-Identifier: Apache-2.0 */

/* The reads and writes for the users of a rollout's steps (users/users.h). */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"

enum { STOP_S = 10 * 60 }; /* a stop may take at least this long */

int run_list(Client *client, ListKind kind, ListScope scope, Page *ret_page, Diag *diag) {
        const Deadline deadline = deadline_begin(RUN_READ_RETRY_MS);
        int r;

        do {
                page_done(ret_page);
                r = client_list(client, kind, scope, ret_page, diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

int run_read_services(const Run *run, ListKind kind, const StrList *names, Page *ret_page,
                      Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };

        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items)
                name_add_family(*name, &prefixes);
        return run_list(run->cli->client, kind, (ListScope){ .units = &prefixes }, ret_page, diag);
}

/* The store cannot be searched for the units that need a given one, so whole machines are read. */
int run_read_neighbours(const Run *run, Page *ret_states, Diag *diag) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        Client *client = run->cli->client;

        FOREACH_STEP (step, &run->rollout) {
                if (!step_has_dependents(step, run->rollout.policy))
                        continue;
                if (step->global.phase != GLOBAL_NONE ||
                    (!step->change->machine && !step->change->current->machine_id))
                        return run_list(client, LIST_STATES, (ListScope){ 0 }, ret_states, diag);
                xstrlist_add_once(&machines,
                                  step->change->machine ?: step->change->current->machine_id);
        }
        if (machines.n_items == 0)
                return 0;
        return run_list(client, LIST_STATES, (ListScope){ .machines = &machines }, ret_states,
                        diag);
}

int run_find_users(Run *run, Diag *diag) {
        _cleanup_(snapshot_done) Snapshot services = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page beside = { 0 };
        const bool is_whole = run->snapshot->is_whole;
        const Page *states = is_whole ? &run->snapshot->states : &beside;
        int r = is_whole ? 0 : run_read_neighbours(run, &beside, diag);

        r = r ?: run_find_down_dependents(run, states, diag);
        if (r == 0)
                rollout_list_needing(&run->rollout, states, &names);
        if (names.n_items > 0 && !is_whole)
                r = run_read_services(run, LIST_UNITS_TO_CHANGE, &names, &services.units, diag)
                            ?: run_read_services(run, LIST_STATES, &names, &services.states, diag);
        if (r < 0 || names.n_items == 0)
                return r;
        rollout_find_users(&run->rollout, states, is_whole ? run->snapshot : &services);
        if (run->rollout.users.copies.n_items == 0)
                return 0;
        client_want_facts(run->cli->client);
        return run_observe(run, diag);
}

int run_read_users(const Run *run, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page units = { 0 };
        const Users *users = &run->rollout.users;
        int r;

        FOREACH_USER (user, &users->copies)
                if (user->by || user_is_left_down(user))
                        xstrlist_add_once(&names, user->unit->node.key);
        if (names.n_items == 0)
                return 0;
        r = run_read_services(run, LIST_UNITS_TO_CHANGE, &names, &units, diag);
        if (r == 0)
                users_take_records(users, &names, &units);
        return r;
}

/* Returns false if another try may help. */
static bool store_list(Client *client, const char *name, StrList machines) {
        const StrList names = { &(char *){ (char *)name }, 1 };
        const VersionVerdict verdict = { .has_started = true, .left_down = machines };

        return client->owner.is_lost ||
               !is_transient(client_put_verdicts(client, &names, &verdict, &(Diag){ 0 }));
}

void run_store_users(const Run *run) {
        Client *client = run->cli->client;

        /* An instance's own request has listed it, and its verdict comes only at the end. */
        FOREACH_STEP (step, &run->rollout) {
                if (step->change->is_global || step->is_unlisted || !left_down_is_over(step))
                        continue;
                /* Such a start does not show that it keeps running. */
                if (!run->rollout.policy->is_update && step->healthy_ms == 0)
                        continue;
                step->is_unlisted = store_list(client, step->change->name, (StrList){ 0 });
                if (step->as_user)
                        strlist_done(&step->as_user->stored);
        }
        FOREACH_IN_MAP (UserUnit, unit, &run->rollout.users.units, node) {
                const StrList machines = left_down_list_to_store(unit->left_down);

                if (strlist_equals(&machines, &unit->stored) ||
                    !store_list(client, unit->node.key, machines))
                        continue;
                strlist_done(&unit->stored);
                must(strlist_copy(&machines, &unit->stored));
        }
}

/* --- restarts --- */

/* The stop itself changes the state, at the latest by the deadline of an update. */
bool copy_is_stopped(const Unit *unit, const UnitState *state) {
        UpdateOptions options;

        if (unit_desired(unit) == JOB_STATE_LAUNCHED || unit->is_on_demand)
                return false;
        if (unit->stopped_s == 0 || !unit->options)
                return true;
        (void)update_options_read(unit->options, &options, NULL);
        return state->facts.since_s <= unit->stopped_s + MAX(options.timeout_ms / 1000, STOP_S);
}

/* An earlier stop may still be the update's fault, as by BindsTo= on a unit that has crashed. */
bool copy_is_kept_down(const Unit *unit, const UnitState *state) {
        UpdateOptions options;

        if (!unit || !unit->options || !state || !stop_cause_lasts(state->stop_cause))
                return false;
        (void)update_options_read(unit->options, &options, NULL);
        return state->facts.run_ms == 0 || state->facts.run_ms >= options.healthy_ms;
}

bool run_is_after_stop(const Run *run, const Unit *unit) {
        const uint64_t began_s = (env_wall_us(env_system()) - (env_system_us() - run->began_us)) /
                                 US_PER_S;

        return run->began_us > 0 && unit->stopped_s <= began_s;
}

/* A unit that has failed only when the copy pulled it in is part of that copy's start. So is one that
 * is loaded for this purpose. */
static Obstacle obstacle_of(const Unit *unit, const UnitState *state, const UnitState *copy) {
        const Health health = state ? unit_state_health(state, EXPECT_START).health : HEALTH_UP;
        const bool is_job = unit && unit->options && unit_runs_once(unit->options);

        if (!unit || !state || health_is_up(health))
                return OBSTACLE_NONE;
        if (!is_job && state->stop_cause == STOP_CAUSE_PENDING)
                return OBSTACLE_PENDING;
        if (!is_job && copy_is_kept_down(unit, state))
                return OBSTACLE_STOPPED;
        if (copy_is_stopped(unit, state))
                return is_job && !copy->is_stopped ? OBSTACLE_UNSAFE : OBSTACLE_STOPPED;
        if (health_is_failing(health) && (state->why || unit->has_failed || unit->healthy_ms > 0))
                return OBSTACLE_UNSAFE;
        return OBSTACLE_NONE;
}

/* `awaited` has the units for which a wait has been announced. */
static int find_obstacle(Client *client, const UnitState *state, Page *ret_beside, StrList *awaited,
                         Diag *diag) {
        _cleanup_(strlist_done) StrList needed = { 0 };
        _cleanup_(graph_done) Graph graph = { 0 };
        _cleanup_(page_done) Page units = { 0 };
        const StrList machines = { (char **)&state->machine_id, 1 };
        Obstacle worst = OBSTACLE_NONE;
        int r = run_list(client, LIST_STATES, (ListScope){ .machines = &machines }, ret_beside,
                         diag);

        if (r < 0)
                return r;
        graph_make(ret_beside, &graph);
        graph_list_earlier(&graph, state->machine_id, state->name, GRAPH_NEEDS, &needed);
        if (needed.n_items > 0)
                r = run_list(client, LIST_UNITS_TO_CHANGE, (ListScope){ .units = &needed }, &units,
                             diag);
        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items) {
                const Obstacle obstacle = obstacle_of(
                        page_find_unit(&units, *name),
                        states_find(ret_beside, *name, state->machine_id), state);

                worst = MAX(worst, obstacle);
                if (obstacle != OBSTACLE_PENDING || strlist_has(awaited, *name))
                        continue;
                xstrlist_add(awaited, *name);
                (void)printf("Waiting for systemd to stop or restart %s, which %s needs\n", *name,
                             state->name);
                (void)fflush(stdout);
        }
        return (int)worst;
}

int run_find_obstacle(Client *client, const UnitState *state, Page *ret_beside, Diag *diag) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        const Deadline deadline = deadline_begin((uint64_t)STOP_S * 1000);
        int r;

        while ((r = find_obstacle(client, state, ret_beside, &awaited, diag)) == OBSTACLE_PENDING) {
                if (deadline_has_passed(&deadline))
                        return OBSTACLE_UNSAFE;
                r = client_waits(client, diag);
                if (r < 0)
                        return r;
                sleep_ms(RUN_POLL_MS);
        }
        return r == OBSTACLE_NONE && awaited.n_items > 0 ? OBSTACLE_PENDING : r;
}

/* A copy that is down has failed. Of one that is up, nothing is known. */
static WaitEnd give_up(const User *user, int error, const Diag *diag) {
        (void)cli_fail("Cannot restart %s: %s", user->unit->node.key, diag_cause(diag, error));
        return user->stage == USER_RESTARTED ? WAIT_END_FAILED : WAIT_END_SILENT;
}

/* Returns how the wait for the copy ends without a restart, or WAIT_END_NONE. */
static WaitEnd try_restart(const Run *run, const User *user, Unit request) {
        const StrList names = { &(char *){ (char *)request.name }, 1 };
        _cleanup_(snapshot_done) Snapshot now = { 0 };
        _cleanup_(page_done) Page beside = { 0 };
        const UnitState *state;
        Client *client = run->cli->client;
        const Unit *unit;
        bool is_stopped;
        Diag diag = { 0 };
        int r = run_list(client, LIST_UNITS_TO_CHANGE, (ListScope){ .units = &names }, &now.units,
                         &diag);

        r = r ?: client_get_state_on(client, request.name, user->machine, &now.states, &diag);
        if (r < 0)
                return give_up(user, r, &diag);
        unit = snapshot_unit(&now, request.name);
        state = states_find(&now.states, request.name, user->machine);
        is_stopped = unit && state && copy_is_stopped(unit, state);
        if (is_stopped && user->must_return && run_is_after_stop(run, unit))
                return WAIT_END_FAILED;
        if (!unit || unit_desired(unit) != user->unit->desired || is_stopped) {
                user->unit->desired = JOB_STATE_INACTIVE;
                return WAIT_END_UNPLACED;
        }
        /* If it was running, systemd's own restart has just pulled in all that it needs. */
        if (state && (!user->by || !user->was_running || state->is_stopped))
                r = run_find_obstacle(client, state, &beside, &diag);
        if (r != OBSTACLE_NONE)
                return r == OBSTACLE_PENDING ? try_restart(run, user, request) : WAIT_END_FAILED;

        request.left_down = left_down_list_to_store(user->unit->left_down);
        request.replaces_generation = unit->generation;
        r = client_set_units(client, &request, 1, &diag);
        return r < 0 ? give_up(user, r, &diag) : WAIT_END_NONE;
}

void run_restart_user(const Run *run, const Request *request) {
        const WaitEnd end = try_restart(run, request->user, request->unit);
        const Copies *awaited = &request->step->others;

        FOREACH_IN_ARRAY (Copy, copy, awaited->items, awaited->n_items)
                if (copy->user == request->user) {
                        copy->wait.end = end;
                        copy_conclude(copy);
                }
}
