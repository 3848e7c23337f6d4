/* SPDX-License-Identifier: Apache-2.0 */

/* Finds the users of a rollout's steps by what systemd reports, and keeps their health up to date. */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/rollout.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/activation.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

void users_done(Users *users) {
        FOREACH_USER (user, &users->copies) {
                free(user->machine);
                free(user);
        }
        FOREACH_IN_MAP (UserUnit, unit, &users->units, node) {
                left_down_done(&unit->own_list);
                strlist_done(&unit->stored);
                free(unit->copies.items);
                free(unit->needed);
        }
        FOREACH_IN_MAP (UserService, service, &users->services, node)
                free(service->copies.items);
        hash_map_free_all(&users->units);
        hash_map_free_all(&users->services);
        hash_map_free_all(&users->down);
        strlist_done(&users->failing);
        free(users->copies.items);
}

bool users_matter(const Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;

        if (!policy->is_update || policy->no_block || change->predecessors.n_items > 0 ||
            unit_desired(change->current) == JOB_STATE_INACTIVE ||
            change->workload != change->former_workload)
                return false;
        if (change->workload != WORKLOAD_ON_DEMAND && !step_restarts_job(step) &&
            (change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED))
                return false;
        if (change->is_global)
                return step_restarts_by_machine(step);
        return unit_name_is_instance(change->name) && change->current->machine_id &&
               step->service->is_replaced;
}

/* --- the search --- */

/* One pass over the states. */
typedef struct Search {
        Rollout *rollout;
        Graph graph;
        HashMap restarts; /* CopyStep.node */
} Search;

/* The step that restarts one copy of a global unit. */
typedef struct CopyStep {
        HashNode node; /* first; by "MACHINE/UNIT" */
        Step *step;
} CopyStep;

static void search_done(Search *search) {
        graph_done(&search->graph);
        hash_map_free_all(&search->restarts);
}

/* The agent stops a service for the change of its socket, and systemd then stops its users. */
static void add_socket(Graph *graph, const Change *change, const Page *states) {
        _cleanup_(freep) char *service = NULL;
        const UnitState *copies;
        size_t n_copies;

        if (!change->file || !streq_optional(strrchr(change->name, '.'), ".socket"))
                return;
        must(unit_activates(change->file, change->name, &service));
        if (!service)
                return;
        copies = states_of_unit(states, service, &n_copies);
        FOREACH_IN_ARRAY (const UnitState, copy, copies, n_copies)
                if (copy->machine_id)
                        graph_add_need(graph, copy, change->name);
}

static void search_init(Search *search, const Page *states) {
        graph_make(states, &search->graph);
        FOREACH_STEP (step, search->rollout)
                add_socket(&search->graph, step->change, states);
        FOREACH_STEP (step, search->rollout) {
                _cleanup_(freep) char *key = xformat("%s/%s", step->change->machine ?: "",
                                                     step->change->name);
                CopyStep *entry;

                if (!step->change->machine || hash_map_get(&search->restarts, key))
                        continue;
                entry = must_have(hash_map_put_new(&search->restarts, key, sizeof(*entry)));
                entry->step = step;
        }
}

static Step *find_step(const Search *search, const char *machine, const char *name) {
        _cleanup_(freep) char *key = xformat("%s/%s", machine, name);
        HashNode *node = hash_map_get(&search->restarts, key);

        return node ? container_of(node, CopyStep, node)->step
                    : rollout_find_step(search->rollout, name);
}

/* Lists the units that the copy needs, and whose steps look after their users. */
static void list_needed(Search *search, const UnitState *state, StrList *ret_names) {
        _cleanup_(strlist_done) StrList all = { 0 };

        if (state->name && state->machine_id && state->relations.needs)
                graph_list_earlier(&search->graph, state->machine_id, state->name, GRAPH_NEEDS,
                                   &all);
        FOREACH_IN_ARRAY (char *, name, all.items, all.n_items) {
                const Step *step = find_step(search, state->machine_id, *name);

                if (step && users_matter(step, search->rollout->policy) &&
                    !streq(step->service->name, service_name(state->name).text))
                        xstrlist_add(ret_names, *name);
        }
}

void rollout_list_needing(Rollout *rollout, const Page *states, StrList *ret_names) {
        _cleanup_(search_done) Search search = { rollout };

        search_init(&search, states);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                _cleanup_(strlist_done) StrList needed = { 0 };

                list_needed(&search, state, &needed);
                if (needed.n_items > 0)
                        xstrlist_add_once(ret_names, state->name);
        }
}

/* --- the table --- */

static bool has_type(const char *name, const char *suffix) {
        return streq_optional(strrchr(name, '.'), suffix);
}

/* systemd orders a unit after the one that activates it. */
static bool is_after(const UnitState *state, const char *suffix) {
        const size_t n_bytes = strlen(suffix);

        for (const char *at = state->relations.after; at && (at = strstr(at, suffix));
             at += n_bytes)
                if (at[n_bytes] == ' ' || at[n_bytes] == '\0')
                        return true;
        return false;
}

bool copy_has_socket(const UnitState *state) {
        return is_after(state, ".socket");
}

bool unit_keeps_running(const Unit *unit, const UnitState *state) {
        if (!unit || !unit->options || unit_runs_once(unit->options) ||
            unit_is_remaining_oneshot(unit->options) ||
            quadlet_is_resource(quadlet_kind(unit->name)))
                return false;
        if (unit_desired(unit) == JOB_STATE_LOADED)
                return state && (copy_has_socket(state) ||
                                 (!is_after(state, ".timer") && !is_after(state, ".path")));
        return unit_desired(unit) == JOB_STATE_LAUNCHED;
}

/* Only the step of a service can begin early (early.c). */
static bool can_follow(const Unit *unit, const UnitState *state) {
        return (has_type(unit->name, ".service") ||
                quadlet_kind(unit->name) == QUADLET_CONTAINER) &&
               (unit_desired(unit) == JOB_STATE_LAUNCHED || copy_has_socket(state));
}

/* Not the old copy of a unit that moves, nor a unit that the rollout stops. */
static bool is_user(const Rollout *rollout, const Unit *unit, const UnitState *state) {
        const Change *change = unit ? changes_search(rollout->changes, unit->name) : NULL;
        const Step *own = unit ? rollout_find_step(rollout, unit->name) : NULL;

        return unit && unit_keeps_running(unit, state) &&
               (can_follow(unit, state) || !own || own->keeps_running) &&
               (found_is_global(unit) || streq_optional(unit->machine_id, state->machine_id)) &&
               (!change || change->kind == CHANGE_LATER ||
                (change->kind != CHANGE_PRUNE && change->desired == unit_desired(unit)));
}

static void append(UserList *list, User *user) {
        *XARRAY_APPEND(list->items, list->n_items) = user;
}

static void take_record(UserUnit *unit, const Unit *record) {
        char hash[UNIT_HASH_BYTES];

        must(unit_file_hash(record->options, hash));
        /* Another command has brought this content, and decides on it. */
        if (!streq(hash, unit->hash))
                FOREACH_USER (user, &unit->copies)
                        if (user->by && !user->own) {
                                user->must_return = false;
                                user->stage = USER_RESTARTED;
                        }
        memcpy(unit->hash, hash, sizeof(hash));
        unit->watched_ms = record->healthy_ms;
}

static UserUnit *add_unit(Rollout *rollout, const Unit *record, const Step *own) {
        Users *users = &rollout->users;
        const ServiceName name = service_name(record->name);
        HashNode *service = hash_map_get(&users->services, name.text);
        UserUnit *unit = must_have(hash_map_put_new(&users->units, record->name, sizeof(*unit)));
        UpdateOptions options;

        service = service
                          ?: must_have(hash_map_put_new(&users->services, name.text,
                                                        sizeof(UserService)));
        unit->service = container_of(service, UserService, node);
        unit->desired = unit->found_desired = unit_desired(record);
        take_record(unit, record);
        unit->is_global = found_is_global(record);
        (void)update_options_read(record->options, &options, NULL);
        unit->pace = rollout_pace(rollout->policy, &options, true);

        left_down_init(&unit->own_list, &record->left_down);
        unit->left_down = own && own->left_down ? own->left_down : &unit->own_list;
        must(strlist_copy(&unit->left_down->machines, &unit->stored));
        return unit;
}

static User *add_user(Rollout *rollout, const Unit *record, const char *machine, Step *own) {
        HashNode *node = hash_map_get(&rollout->users.units, record->name);
        UserUnit *unit = node ? container_of(node, UserUnit, node) : add_unit(rollout, record, own);
        User *user = xcalloc(1, sizeof(*user));

        *user = (User){ .unit = unit, .machine = xstrdup(machine), .own = own };
        append(&rollout->users.copies, user);
        append(&unit->service->copies, user);
        append(&unit->copies, user);
        if (own)
                own->as_user = unit;
        return user;
}

static bool is_in_the_middle(const Step *step) {
        return step && step->change->is_begun && step->global.phase != GLOBAL_NONE;
}

static bool is_linked(const User *user, const Step *step) {
        FOREACH_USER (known, &step->users)
                if (known == user)
                        return true;
        return false;
}

bool users_link(Users *users, User *user, Step *step) {
        UserUnit *unit = user->unit;

        /* The update of a socket stops its service until the next connection. */
        if (unit->desired == JOB_STATE_LOADED && has_type(step->change->name, ".socket"))
                return false;
        if (is_linked(user, step))
                return true;
        append(&step->users, user);
        step->all_users = users;
        if (step->change->machine)
                return true;
        FOREACH_IN_ARRAY (const Dependency, needed, unit->needed, unit->n_needed)
                if (needed->step == step)
                        return true;
        *XARRAY_APPEND(unit->needed, unit->n_needed) = (Dependency){ step };
        /* The former owner of the update had begun both. */
        if (is_in_the_middle(step) && user->own && user->own->change->is_begun)
                user->own->is_early = unit->service->is_early = true;
        return true;
}

User *users_find(const Users *users, const char *name, const char *machine) {
        HashNode *node = hash_map_get(&users->units, name);
        const UserUnit *unit = container_of_optional(node, UserUnit, node);

        for (size_t i = 0; unit && i < unit->copies.n_items; i++)
                if (!unit->is_global || streq(unit->copies.items[i]->machine, machine))
                        return unit->copies.items[i];
        return NULL;
}

/* The other copies of their services count for the limit, too. */
static void add_replicas(const Search *search, const Snapshot *services) {
        const Users *users = &search->rollout->users;

        FOREACH_IN_ARRAY (const UnitState, state, services->states.states,
                          services->states.n_states) {
                const Unit *record = state->name ? snapshot_unit(services, state->name) : NULL;

                if (record && state->machine_id &&
                    hash_map_get(&users->services, service_name(state->name).text) &&
                    !users_find(users, state->name, state->machine_id) &&
                    is_user(search->rollout, record, state))
                        add_user(search->rollout, record, state->machine_id,
                                 find_step(search, state->machine_id, state->name));
        }
}

/* If a user needs several units that change, each may have to follow another (ask_for_needed()). */
static void add_needed(const Search *search, const Page *states) {
        Rollout *rollout = search->rollout;

        FOREACH_STEP (step, rollout) {
                size_t n_states;
                const UnitState *own = states_of_unit(states, step->change->name, &n_states);
                bool is_shared = false;

                FOREACH_USER (user, &step->users)
                        is_shared |= user->own && user->unit->n_needed > 1;
                if (!is_shared || step->as_user || step->change->kind != CHANGE_CONTENT)
                        continue;
                FOREACH_IN_ARRAY (const UnitState, state, own, n_states)
                        if (state->machine_id && is_user(rollout, step->change->current, state))
                                add_user(rollout, step->change->current, state->machine_id, step);
        }
}

void rollout_find_users(Rollout *rollout, const Page *states, const Snapshot *services) {
        _cleanup_(search_done) Search search = { rollout };

        search_init(&search, states);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                _cleanup_(strlist_done) StrList needed = { 0 };
                const Unit *record;
                User *user;

                list_needed(&search, state, &needed);
                record = needed.n_items > 0 ? snapshot_unit(services, state->name) : NULL;
                if (!is_user(rollout, record, state))
                        continue;
                user = add_user(rollout, record, state->machine_id,
                                find_step(&search, state->machine_id, state->name));
                FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items)
                        users_link(&rollout->users, user,
                                   find_step(&search, state->machine_id, *name));
        }
        add_replicas(&search, services);
        add_needed(&search, states);
}

/* --- news --- */

/* The restart of a global unit has another step for the user's new machine. */
static void move(Rollout *rollout, User *user, const char *machine) {
        LeftDown *list = user->unit->left_down;
        const LeftState left = left_down_list_get(list, user->machine);

        FOREACH_STEP (old, rollout) {
                if (!streq_optional(old->change->machine, user->machine) || !is_linked(user, old))
                        continue;
                FOREACH_STEP (step, rollout)
                        if (streq_optional(step->change->machine, machine) &&
                            streq(step->change->name, old->change->name))
                                users_link(&rollout->users, user, step);
        }
        left_down_list_set(list, user->machine, LEFT_NONE);
        free(user->machine);
        user->machine = xstrdup(machine);
        user->passed_for = NULL;
        left_down_list_set(list, machine, left);
}

/* Follows what other commands have done to the copy. */
static void observe_changes(Rollout *rollout, User *user, const UnitState *state) {
        if (state->machine_id && !streq(state->machine_id, user->machine))
                move(rollout, user, state->machine_id);
        if (health_is_up(user->health))
                user->unit->desired = user->unit->found_desired;
        if (!state->hash || !unit_hash_is_valid(state->hash) || streq(state->hash, user->hash))
                return;
        if (*user->hash)
                memcpy(user->unit->hash, state->hash, UNIT_HASH_BYTES);
        memcpy(user->hash, state->hash, UNIT_HASH_BYTES);
        user->passed_for = NULL;
}

/* A state is no older than the change that was seen, whatever its machine's clock says. */
static UnitState correct_age(User *user, UnitState state, uint64_t now_s) {
        if (user->facts.since_s > 0 && user->facts.since_s != state.facts.since_s)
                user->changed_s = (uint32_t)now_s;
        user->facts = state.facts;
        state.facts.since_s = MAX(state.facts.since_s, user->changed_s);
        return state;
}

static void observe(Rollout *rollout, User *user, const UnitState *state, uint64_t now_s) {
        LeftDown *list = user->unit->left_down;
        const UnitState dated = state ? correct_age(user, *state, now_s) : (UnitState){ 0 };
        const bool has_lasted = state &&
                                unit_state_has_lasted(&dated, user->unit->pace.healthy_ms, now_s);

        user->health = state ? unit_state_health(state, EXPECT_START).health : HEALTH_IDLE;
        user->is_stopped = state && state->is_stopped;
        user->is_excused &= !has_lasted;
        user->has_failed = health_is_failing(user->health) || (user->has_failed && !has_lasted);
        user->is_steady = has_lasted ||
                          (user->health == HEALTH_UP && !user->has_failed && !user->is_excused);
        /* A crash loop may also begin during the rollout. */
        user->is_expected = state && users_expect(&rollout->users, state, now_s) &&
                            !(user->has_failed && state->facts.n_restarts > 1 &&
                              user_doubt_s(state, now_s) > 0);
        if (state)
                observe_changes(rollout, user, state);
        /* In a long rollout, some user is bound to crash for a reason of its own. */
        if (has_lasted && user_has_settled(&dated, now_s))
                user->passed_for = NULL;
        /* Its machine is lost, or it has recovered by itself. */
        if ((!state && user_is_left_down(user)) ||
            (has_lasted && left_down_list_get(list, user->machine) == LEFT_UNTRIED))
                left_down_list_set(list, user->machine, LEFT_NONE);
}

void rollout_observe_users(Rollout *rollout, const Page *states, uint64_t now_s) {
        FOREACH_USER (user, &rollout->users.copies)
                if (user->stage == USER_IDLE)
                        observe(rollout, user,
                                states_find(states, user->unit->node.key,
                                            user->unit->is_global ? user->machine : NULL),
                                now_s);
}

void users_take_records(const Users *users, const StrList *names, const Page *units) {
        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items) {
                UserUnit *unit = container_of(hash_map_get(&users->units, *name), UserUnit, node);
                const Unit *record = page_find_unit(units, *name);

                if (!record || !record->options || unit_desired(record) != unit->desired)
                        unit->desired = JOB_STATE_INACTIVE;
                else
                        take_record(unit, record);
        }
}
