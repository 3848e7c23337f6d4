/* SPDX-License-Identifier: Apache-2.0 */

/* The reads and writes for the users of a rollout's steps (users/users.h). */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/entity/service.h"

enum { READ_RETRY_MS = 10 * 1000 };

static int list(Client *client, ListKind kind, ListScope scope, Page *ret_page, Diag *diag) {
        const Deadline deadline = deadline_begin(READ_RETRY_MS);
        int r;

        do {
                page_done(ret_page);
                r = client_list(client, kind, scope, ret_page, diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

static int read_services(const Run *run, ListKind kind, const StrList *names, Page *ret_page,
                         Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };

        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items)
                name_add_family(*name, &prefixes);
        return list(run->cli->client, kind, (ListScope){ .units = &prefixes }, ret_page, diag);
}

/* The store cannot be searched for the units that need a given one, so whole machines are read. */
static int read_machines(const Run *run, Page *ret_states, Diag *diag) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        Client *client = run->cli->client;

        FOREACH_STEP (step, &run->rollout) {
                if (!users_matter(step, run->rollout.policy))
                        continue;
                if (step->global.phase != GLOBAL_NONE)
                        return list(client, LIST_STATES, (ListScope){ 0 }, ret_states, diag);
                xstrlist_add_once(&machines,
                                  step->change->machine ?: step->change->current->machine_id);
        }
        if (machines.n_items == 0)
                return 0;
        return list(client, LIST_STATES, (ListScope){ .machines = &machines }, ret_states, diag);
}

int run_find_users(Run *run, Diag *diag) {
        _cleanup_(snapshot_done) Snapshot services = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page beside = { 0 };
        const bool is_whole = run->snapshot->is_whole;
        const Page *states = is_whole ? &run->snapshot->states : &beside;
        int r = is_whole ? 0 : read_machines(run, &beside, diag);

        if (r == 0)
                rollout_list_needing(&run->rollout, states, &names);
        if (names.n_items > 0 && !is_whole)
                r = read_services(run, LIST_UNITS_TO_CHANGE, &names, &services.units, diag)
                            ?: read_services(run, LIST_STATES, &names, &services.states, diag);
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
        r = read_services(run, LIST_UNITS_TO_CHANGE, &names, &units, diag);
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

/* Would a start pull in a unit that has failed, or that an admin has stopped? A job has ended. */
static bool lacks_another(Client *client, const UnitState *state) {
        _cleanup_(strlist_done) StrList needed = { 0 };
        _cleanup_(snapshot_done) Snapshot others = { 0 };
        _cleanup_(graph_done) Graph graph = { 0 };
        _cleanup_(page_done) Page beside = { 0 };
        const StrList machines = { (char **)&state->machine_id, 1 };

        if (list(client, LIST_STATES, (ListScope){ .machines = &machines }, &beside, &(Diag){ 0 }) <
            0)
                return true;
        graph_make(&beside, &graph);
        graph_list_earlier(&graph, state->machine_id, state->name, GRAPH_NEEDS, &needed);
        if (needed.n_items > 0 && snapshot_read(client, &needed, &others, &(Diag){ 0 }) < 0)
                return true;
        FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items) {
                const UnitState *other = states_find(&others.states, *name, state->machine_id);
                const Health health = other ? unit_state_health(other, EXPECT_START).health
                                            : HEALTH_UP;

                if (health_is_failing(health) ||
                    (!health_is_up(health) &&
                     unit_desired(snapshot_unit(&others, *name)) != JOB_STATE_LAUNCHED))
                        return true;
        }
        return false;
}

/* A copy that is down has failed. Of one that is up, nothing is known. */
static WaitEnd give_up(const User *user, int error, const Diag *diag) {
        (void)cli_fail("Cannot restart %s: %s", user->unit->node.key, diag_cause(diag, error));
        return user->stage == USER_RESTARTED ? WAIT_END_FAILED : WAIT_END_SILENT;
}

/* Returns how the wait for the copy ends without a restart, or WAIT_END_NONE. */
static WaitEnd try_restart(Client *client, const User *user, Unit request) {
        const StrList names = { &(char *){ (char *)request.name }, 1 };
        _cleanup_(snapshot_done) Snapshot now = { 0 };
        const UnitState *state;
        const Unit *unit;
        Diag diag = { 0 };
        int r = list(client, LIST_UNITS_TO_CHANGE, (ListScope){ .units = &names }, &now.units,
                     &diag);

        r = r ?: client_get_state_on(client, request.name, user->machine, &now.states, &diag);
        if (r < 0)
                return give_up(user, r, &diag);
        unit = snapshot_unit(&now, request.name);
        state = states_find(&now.states, request.name, user->machine);
        if (!unit || unit_desired(unit) != user->unit->desired)
                return WAIT_END_UNPLACED;
        /* If it was running, systemd's own restart has just pulled in all that it needs. */
        if (state && (!user->by || !user->was_running || state->is_stopped) &&
            lacks_another(client, state))
                return WAIT_END_FAILED;

        request.left_down = left_down_list_to_store(user->unit->left_down);
        request.replaces_generation = unit->generation;
        r = client_set_units(client, &request, 1, &diag);
        return r < 0 ? give_up(user, r, &diag) : WAIT_END_NONE;
}

void run_restart_user(const Run *run, const Request *request) {
        const WaitEnd end = try_restart(run->cli->client, request->user, request->unit);
        const Copies *awaited = &request->step->others;

        FOREACH_IN_ARRAY (Copy, copy, awaited->items, awaited->n_items)
                if (copy->user == request->user) {
                        copy->wait.end = end;
                        copy_conclude(copy);
                }
}

/* Returns whether the copy is down, or may be again soon. */
static bool retry_copy(Client *client, const Unit *unit, const UnitState *state, bool may_restart) {
        const Health health = unit_state_health(state, EXPECT_START).health;
        const char *machine = found_is_global(unit) ? state->machine_id : NULL;
        Unit request = user_restart_request(unit->name, machine, unit_desired(unit));
        UpdateOptions options;

        (void)update_options_read(unit->options, &options, NULL);
        if (user_has_lasted(state, options.healthy_ms, env_system_wall_s()) ||
            health == HEALTH_ENDED ||
            ((machine || request.starts_once) && !strlist_has(&unit->left_down, state->machine_id)))
                return false;
        if (may_restart && health == HEALTH_FAILED && !lacks_another(client, state)) {
                request.healthy_ms = unit->healthy_ms;
                request.left_down = unit->left_down;
                request.replaces_generation = unit->generation;
                (void)client_set_units(client, &request, 1, &(Diag){ 0 });
        }
        return true;
}

bool rollout_retry_user(Client *client, const char *service, bool may_restart) {
        _cleanup_(snapshot_done) Snapshot snapshot = { 0 };
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        bool is_down = false;

        client_want_facts(client);
        name_add_family(service, &prefixes);
        if (snapshot_read(client, &prefixes, &snapshot, &(Diag){ 0 }) < 0)
                return true;
        FOREACH_IN_ARRAY (const UnitState, state, snapshot.states.states,
                          snapshot.states.n_states) {
                const Unit *unit = state->name ? snapshot_unit(&snapshot, state->name) : NULL;

                if (unit && state->machine_id && streq(service_name(unit->name).text, service) &&
                    unit_keeps_running(unit, state))
                        is_down |= retry_copy(client, unit, state, may_restart);
        }
        return is_down;
}
