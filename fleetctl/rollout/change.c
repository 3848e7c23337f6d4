/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/change.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/collections/hash-map.h"
#include "lib/unit/activation.h"
#include "lib/unit/active-state.h"
#include "lib/unit/needs.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

/* --- the list --- */

void changes_done(Changes *changes) {
        for (size_t i = 0; i < changes->n_items; i++) {
                strlist_done(&changes->items[i].containers);
                strlist_done(&changes->items[i].left_down);
                strlist_done(&changes->items[i].predecessors);
                strlist_done(&changes->items[i].data_of);
                strlist_done(&changes->items[i].data_notes);
                free(changes->items[i].why_unplaced);
                free(changes->items[i].why_waits);
        }
        free(changes->items);
        *changes = (Changes){ 0 };
}

static void hash_or_none(const UnitFile *file, char ret_hash[UNIT_HASH_BYTES]) {
        memcpy(ret_hash, "none", sizeof("none"));
        if (file)
                must(unit_file_hash(file, ret_hash));
}

void changes_add(Changes *changes, const Change *change) {
        const UnitFile *file = change->file || !change->current ? change->file
                                                                : change->current->options;
        Change *added = XARRAY_APPEND(changes->items, changes->n_items);

        *added = *change;
        (void)update_options_read(file ? file : &(UnitFile){ 0 }, &added->options, NULL);
        hash_or_none(added->current ? added->current->options : NULL, added->replaces);
        hash_or_none(added->file, added->becomes);
        added->is_global = found_is_global(&(Unit){ .name = added->name, .options = added->file });
}

size_t changes_count(const Changes *changes, ChangeKind kind) {
        size_t n = 0;

        for (size_t i = 0; i < changes->n_items; i++)
                n += changes->items[i].kind == kind;
        return n;
}

const Change *changes_search(const Changes *changes, const char *name) {
        for (size_t i = 0; i < changes->n_items; i++)
                if (streq(changes->items[i].name, name))
                        return &changes->items[i];
        return NULL;
}

int changes_read_snapshot(Client *client, const Changes *changes, Snapshot *ret_snapshot,
                          Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                const JobState desired = unit_desired(change->current);

                if (desired == JOB_STATE_INACTIVE)
                        continue;
                /* Read all units: any may depend on this one, activate it, or join its pod. */
                if (change->options.starts_first ||
                    (desired == JOB_STATE_LOADED && change->kind == CHANGE_CONTENT) ||
                    quadlet_kind(change->name) == QUADLET_POD)
                        return snapshot_read(client, NULL, ret_snapshot, diag);
                xstrlist_add(&names, change->name);
        }
        return names.n_items > 0 ? snapshot_read(client, &names, ret_snapshot, diag) : 0;
}

/* --- what activates a unit --- */

/* A unit that timers, sockets or paths start. */
typedef struct Activated {
        HashNode node;         /* by the unit's name */
        const Unit *activator; /* a socket or path that is launched, or NULL */
        bool has_timer;
} Activated;

static Activated *activations_get(const HashMap *activations, const char *name) {
        return container_of_optional(hash_map_get(activations, name), Activated, node);
}

static void activations_add(HashMap *activations, const char *name, const UnitFile *file,
                            const Unit *current) {
        _cleanup_(freep) char *other = NULL;
        Activated *activated;

        if (file)
                must(unit_activates(file, name, &other));
        if (!other)
                return;

        activated = activations_get(activations, other);
        if (!activated)
                activated = must_have(hash_map_put_new(activations, other, sizeof(*activated)));

        if (streq(strrchr(name, '.'), ".timer"))
                activated->has_timer = true;
        else if (unit_desired(current) == JOB_STATE_LAUNCHED)
                activated->activator = current;
}

static Workload workload_of(const UnitFile *file, JobState desired, const Activated *activated) {
        const bool runs_once = file && unit_runs_once(file);

        if (desired == JOB_STATE_LAUNCHED && runs_once)
                return WORKLOAD_JOB;
        if (desired != JOB_STATE_LOADED)
                return WORKLOAD_SERVICE;
        if (runs_once || (activated && activated->has_timer))
                return WORKLOAD_TRIGGERED;
        return activated ? WORKLOAD_ON_DEMAND : WORKLOAD_SERVICE;
}

static void examine_workload(Change *change, const HashMap *activations) {
        QuadletName room;
        const Activated *activated = activations_get(activations,
                                                     quadlet_service(change->name, &room));

        change->workload = workload_of(change->file, change->desired, activated);
        change->former_workload = workload_of(change->current ? change->current->options : NULL,
                                              unit_desired(change->current), activated);
        change->activator = activated ? activated->activator : NULL;
}

/* --- health --- */

Expectation change_expectation(const Change *change) {
        if (unit_desired(change->current) != JOB_STATE_LAUNCHED)
                return EXPECT_NOTHING;
        return change->former_workload == WORKLOAD_JOB ? EXPECT_FINISH : EXPECT_START;
}

Health change_health(const Change *change, const UnitState *state) {
        const Health health = unit_state_health(state, change_expectation(change)).health;

        /* The state is of the old content: the machine is still applying another command's change. */
        if (health_is_up(health) && change->is_unconfirmed && !change->is_global && state->hash &&
            !streq(state->hash, change->replaces))
                return HEALTH_STARTING;
        return health;
}

bool unit_state_is_skipped(const UnitState *state) {
        return streq_optional(state->sub, ONESHOT_SUB_SKIPPED);
}

Presence presence_of(const UnitState *state) {
        if (!state)
                return PRESENCE_NONE;
        return state->stop_cause == STOP_CAUSE_CONFLICT ? PRESENCE_EXCLUDED : PRESENCE_REPORTED;
}

static void examine_health(Change *change, const Snapshot *snapshot) {
        const Expectation expectation = change_expectation(change);
        const UnitState *best = states_find(&snapshot->states, change->name, change->machine);
        const Unit *listed = snapshot_unit(snapshot, change->name);
        size_t n_states;
        const UnitState *states = states_of_unit(&snapshot->states, change->name, &n_states);

        change->listed = listed;
        change->is_marked = listed && listed->has_failed;
        change->is_unconfirmed = listed && listed->healthy_ms > 0;
        for (size_t i = 0; listed && i < listed->left_down.n_items; i++)
                if (states_find(&snapshot->states, change->name, listed->left_down.items[i]))
                        xstrlist_add_once(&change->left_down, listed->left_down.items[i]);
        change->presence = presence_of(best);
        change->is_stranded = change->workload != WORKLOAD_JOB && change->kind != CHANGE_RESTART &&
                              snapshot_is_stranded(snapshot, listed);
        change->has_needs = best && change->current && best->relations.needs;
        for (size_t i = 0; i < n_states; i++) {
                change->differs |= unit_state_is_newer(&states[i]) &&
                                   !streq(states[i].hash, change->becomes);
                change->is_stale |= states[i].is_stale;
                /* Its request will end the mark. */
                if (states[i].due.had_passed && states[i].machine_id &&
                    (change->is_global || unit_name_is_instance(change->name)))
                        xstrlist_add_once(&change->left_down, states[i].machine_id);
                change->is_stopped |= states[i].is_stopped;
                change->is_kept_down |= states[i].is_stopped && !states[i].due.state;
                change->is_skipped |= unit_state_is_skipped(&states[i]);
        }
        if (best)
                change->health = change_health(change, best);
        else
                change->health = expectation == EXPECT_NOTHING ? HEALTH_IDLE : HEALTH_WAITING;
        for (size_t i = 0; !change->machine && i < n_states; i++) {
                if (!health_is_failing(unit_state_health(&states[i], expectation).health))
                        continue;
                if (change->trouble != TROUBLE_MAY_END)
                        change->trouble = active_state_is_down(states[i].active) ? TROUBLE_DOWN
                                                                                 : TROUBLE_MAY_END;
        }
}

static bool does_its_work(const Change *change, bool was_global) {
        if (change->former_workload == WORKLOAD_ON_DEMAND)
                return health_is_up(change->health);
        if (unit_desired(change->current) != JOB_STATE_LAUNCHED)
                return false;
        /* A global unit that has failed on one machine may still run on others. The state of a unit
         * that moves is that of its successor. */
        if ((was_global || change->current->is_moving) &&
            change->former_workload == WORKLOAD_SERVICE)
                return true;
        /* The unit has not started yet, because of WaitFor=. */
        if (change_has_state(change) && change->health == HEALTH_WAITING)
                return false;
        return health_is_up(change->health) ||
               (!change_has_failed(change) && change->health != HEALTH_ENDED);
}

/* A unit's reason is that of its placement, or else that of its state. */
static void examine_hold(Change *change, const Page *states) {
        const Unit *unit = change->listed;
        const UnitState *state = unit_may_be_held(unit)
                                         ? states_find(states, unit->name, unit->machine_id)
                                         : NULL;

        if (state && !streq_optional(state->why, unit->why) &&
            health_is_up(unit_state_health(state, EXPECT_START).health))
                change->held_at = state->hash;
}

static void examine_content(Change *change) {
        const UnitFile *old_file = change->current->options;
        const bool was_global = found_is_global(change->current);

        change->runs = does_its_work(change, was_global);
        if (change->kind != CHANGE_CONTENT || !old_file)
                return;

        change->difference = change->differs || change_skips_version(change)
                                     ? UNIT_CHANGE_RESTART
                                     : unit_file_change(old_file, change->file);
        change->may_move = unit_file_may_move(old_file, change->file);
        change->is_by_machine = was_global && change->is_global &&
                                (change->runs || change->current->former) &&
                                change->desired == unit_desired(change->current);
}

static bool follows(const UnitFile *file, const char *name, const char *other) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        must(requirements_new(&requirements, file, name));
        return unit_is_among(&requirements->machine_of, other);
}

/* Does MachineOf= or a pod tie the two? Then the leader moves both, or neither. */
static bool moves_with(const Change *change, const Unit *other) {
        const UnitFile *file = change->file ?: change->current->options;

        return file && other && other->options &&
               (follows(other->options, other->name, change->name) ||
                follows(file, change->name, other->name));
}

/* Does a unit on the same machine need this one? systemd would stop it together with the old copy. */
static bool has_local_user(const Change *change, const Snapshot *snapshot) {
        const Page *states = &snapshot->states;
        _cleanup_(graph_done) Graph graph = { 0 };
        _cleanup_(strlist_done) StrList needed = { 0 };

        graph_make(states, &graph);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->relations.needs &&
                    streq_optional(state->machine_id, change->current->machine_id) &&
                    !moves_with(change, snapshot_unit(snapshot, state->name)))
                        graph_list_earlier(&graph, state->machine_id, state->name, GRAPH_NEEDS,
                                           &needed);
        return strlist_has(&needed, change->name);
}

/* Does another unit with the same name in DNS run? */
static bool has_replica(const Change *change, const Page *states) {
        EndpointLabels own, other;

        (void)endpoint_labels(change->name, &own);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name && !streq(state->name, change->name) &&
                    endpoint_labels(state->name, &other) && streq(own.name, other.name) &&
                    health_is_up(unit_state_health(state, EXPECT_START).health))
                        return true;
        return false;
}

static void examine_order(Change *change, const Snapshot *snapshot) {
        const bool is_replaced = change->kind == CHANGE_RESTART ||
                                 (change->kind == CHANGE_CONTENT &&
                                  change->difference == UNIT_CHANGE_RESTART);

        if (!is_replaced || !health_is_up(change->health))
                return;
        if (!change->options.starts_first) {
                if (domain_is_used(change->current->options) && !change->is_global &&
                    !has_replica(change, &snapshot->states))
                        change->replacement = REPLACEMENT_INTERRUPTS_DOMAIN;
                return;
        }
        if (change->is_global || found_is_global(change->current))
                change->why_in_place = "it is global";
        else if (change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED)
                change->why_in_place = "it is not a launched service";
        else if (has_local_user(change, snapshot))
                change->why_in_place = "another unit on its machine depends on it";
        else
                change->replacement = REPLACEMENT_STARTS_FIRST;
}

Health change_pod_health(const Change *change, Health own, const Page *states) {
        Health health = own;

        for (size_t i = 0; health_is_up(own) && i < change->containers.n_items; i++) {
                const UnitState *state = states_find(states, change->containers.items[i], NULL);

                health = state ? unit_state_health(state, EXPECT_START).health : own;
                if (health_is_up(health))
                        return health == HEALTH_RECOVERED ? health : own;
        }
        return health;
}

/* Restarting a pod restarts the containers that have joined it. */
static void add_container(Changes *changes, const Snapshot *snapshot, const Unit *unit) {
        const UnitState *state = states_find(&snapshot->states, unit->name, NULL);
        _cleanup_(strlist_done) StrList named = { 0 };
        const Change *own;

        if (quadlet_kind(unit->name) != QUADLET_CONTAINER || !unit->options || !state ||
            unit_desired(unit) != JOB_STATE_LAUNCHED || unit_runs_once(unit->options))
                return;
        check_oom(quadlet_named(unit->options, unit->name, &named));

        /* Skip a container that is down and gets new content: it may stay down until after the pod. */
        own = changes_search(changes, unit->name);
        if (own && change_brings_content(own) &&
            !health_is_up(unit_state_health(state, EXPECT_START).health))
                return;

        FOREACH_IN_ARRAY (Change, pod, changes->items, changes->n_items)
                if (quadlet_kind(pod->name) == QUADLET_POD && strlist_has(&named, pod->name))
                        xstrlist_add(&pod->containers, unit->name);
}

void changes_examine(Changes *changes, const Snapshot *snapshot) {
        _cleanup_(hash_map_free_all) HashMap activations = { 0 };
        bool has_pods = false;

        changes->states = &snapshot->states;
        changes->units = &snapshot->units;
        FOREACH_IN_ARRAY (const Unit, unit, snapshot->units.units, snapshot->units.n_units)
                activations_add(&activations, unit->name, unit->options, unit);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                activations_add(&activations, change->name, change->file, NULL);

        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                examine_workload(change, &activations);
                examine_health(change, snapshot);
                if (change->current) {
                        examine_hold(change, &snapshot->states);
                        examine_content(change);
                        examine_order(change, snapshot);
                }
                has_pods |= change->current && quadlet_kind(change->name) == QUADLET_POD;
        }
        for (size_t i = 0; has_pods && i < snapshot->units.n_units; i++)
                add_container(changes, snapshot, &snapshot->units.units[i]);
        FOREACH_IN_ARRAY (Change, pod, changes->items, changes->n_items)
                if (has_pods && !pod->is_global)
                        pod->health = change_pod_health(pod, pod->health, &snapshot->states);
}

bool change_keeps_running(const Change *change, bool runs_jobs) {
        if ((change->kind != CHANGE_CONTENT && change->kind != CHANGE_STATE) ||
            change_has_run(change))
                return false;

        switch (change->workload) {
        case WORKLOAD_JOB:
                return change->kind == CHANGE_CONTENT && change->former_workload == WORKLOAD_JOB &&
                       (!runs_jobs || (change->runs && change->difference != UNIT_CHANGE_RESTART));
        case WORKLOAD_TRIGGERED:
                return change->former_workload == WORKLOAD_TRIGGERED ||
                       change->former_workload == WORKLOAD_JOB;
        case WORKLOAD_ON_DEMAND:
                return change->kind == CHANGE_CONTENT &&
                       change->former_workload == WORKLOAD_ON_DEMAND &&
                       change->difference != UNIT_CHANGE_RESTART && !change->current->former;
        default:
                return false;
        }
}

bool change_is_requested(const Change *change) {
        return change->file && change->desired != JOB_STATE_INACTIVE &&
               change_needs_request(change) && change->kind != CHANGE_PRUNE;
}

char *change_find_service_of_socket(const Change *change) {
        char *activated = NULL;

        if (change->file && streq(strrchr(change->name, '.'), ".socket"))
                must(unit_activates(change->file, change->name, &activated));
        return activated;
}

bool change_names_machine(const Change *change) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        must(requirements_new(&requirements, change->file, change->name));
        return requirements->machine_id;
}
