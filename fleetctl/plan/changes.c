/* SPDX-License-Identifier: Apache-2.0 */

/* Folder and units are sorted by name, so one walk compares their contents. Once each unit's health is
 * known, a second pass decides what to do with the units whose content is up to date. */

#include "fleetctl/plan/changes.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/secrets.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/job-state.h"
#include "lib/unit/activation.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

/* The comparison in progress. */
typedef struct Comparison {
        const Snapshot *cluster;       /* borrowed */
        const ChangesOptions *options; /* borrowed */
        Changes *changes;              /* borrowed */
        StrList *faults;               /* borrowed */
        size_t n_members;              /* units of the set in the cluster */
        size_t n_pruned;               /* units of the set that are pruned */
        size_t n_strays;               /* those of them that only --prune destroys */
} Comparison;

__attribute__((format(printf, 2, 3))) static void add_fault(StrList *faults, const char *format,
                                                            ...) {
        _cleanup_(freep) char *fault = NULL;
        va_list args;

        va_start(args, format);
        fault = xvformat(format, args);
        va_end(args);
        xstrlist_add_once(faults, fault);
}

static int compare_name(const void *name, const void *change) {
        return strcmp(name, ((const Change *)change)->name);
}

Change *changes_get(const Changes *changes, const char *name) {
        return ARRAY_SEARCH(name, changes->items, changes->n_items, compare_name);
}

bool changes_are_none(const Changes *changes) {
        return changes_count(changes, CHANGE_NONE) == changes->n_items;
}

/* --- states --- */

/* Does the unit's machine hold it back, or still report other content, as while pulling an image? */
static bool lags(const Change *change, const Snapshot *cluster) {
        const char *machine = change->current->machine_id;
        const UnitState *state = machine ? states_find(&cluster->states, change->name, machine)
                                         : NULL;

        return state && (unit_state_doubts_data(state) ||
                         (state->hash && !streq(state->hash, change->becomes)));
}

/* Is a copy up without having served, perhaps only between two crashes? */
static bool is_unready(const Change *change, const Snapshot *cluster) {
        size_t n_states;
        const UnitState *states = states_of_unit(&cluster->states, change->name, &n_states);

        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (state->is_unready || state->has_closed_port)
                        return change_must_serve(change);
        return false;
}

static bool is_on_its_way(const Change *change, const Snapshot *cluster) {
        const char *word = change->current->current_state;

        if (change->is_unconfirmed ||
            (change_has_state(change) && change->health == HEALTH_WAITING) ||
            (change->desired == JOB_STATE_LAUNCHED &&
             (change->health == HEALTH_STARTING || change->health == HEALTH_STOPPING)))
                return true;
        if (is_unready(change, cluster))
                return true;
        if (change->is_stale && change->desired != JOB_STATE_INACTIVE && !change_has_failed(change))
                return true;
        /* The copy that failed the last update may never have been reported. Only a wait finds it. */
        if (change->is_global && change->is_marked && change->desired == JOB_STATE_LAUNCHED)
                return true;
        /* The list of units has no `current_state` for a global unit. */
        if (change->is_global)
                return change->desired == JOB_STATE_LAUNCHED && !change_has_state(change) &&
                       !change->current->why;
        return lags(change, cluster) ||
               (word ? job_state_from_string(word) : JOB_STATE_INACTIVE) < change->desired;
}

/* Must the unit be started again? After a failed update, yes even if it ended cleanly or recovered. */
static bool is_down(const Change *change, const ChangesOptions *options) {
        if (change->workload == WORKLOAD_ON_DEMAND)
                return change_has_failed(change) && (change->is_marked || change->is_unconfirmed);
        if (change->desired != JOB_STATE_LAUNCHED ||
            (change->workload == WORKLOAD_JOB && options->leaves_jobs))
                return false;
        if ((change->health == HEALTH_ENDED && options->starts_ended) ||
            (change->is_stopped && change->workload == WORKLOAD_SERVICE))
                return true;
        return change_has_failed(change) ||
               (change->is_marked &&
                (change->health == HEALTH_ENDED ||
                 (change->health == HEALTH_RECOVERED && change->workload == WORKLOAD_SERVICE)));
}

/* Can a restart be used? It would launch a unit that is only loaded, so an on-demand unit gets one only
 * if it is global, and cannot be started just once instead. */
static bool takes_restart(const Change *change) {
        if (change->workload == WORKLOAD_ON_DEMAND)
                return change->is_global;
        return change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED;
}

/* What has to happen to a unit whose content is up to date. */
static ChangeKind decide_state(const Comparison *comparison, const Change *change) {
        if (unit_desired(change->current) != change->desired)
                return CHANGE_STATE;
        /* Restart even if the unit has failed somewhere: a start would replace all copies of a global
         * unit at once. */
        if ((change->differs || (change->is_skipped && change->is_global)) && takes_restart(change))
                return CHANGE_RESTART;
        if (change->differs || change->is_skipped || is_down(change, comparison->options))
                return CHANGE_STATE;
        if (is_on_its_way(change, comparison->cluster))
                return CHANGE_AWAIT;
        return change->changes_set ? CHANGE_SET : CHANGE_NONE;
}

/* A job that is not in the folder is not run, but it still blocks the units that are After= it. */
static void find_unfinished_job(const Comparison *comparison, Change *change) {
        _cleanup_(strlist_done) StrList after = { 0 };
        const Snapshot *cluster = comparison->cluster;

        must(unit_needs_after(change->file, change->name, &after));
        for (size_t i = 0; i < after.n_items; i++) {
                const Unit *job = snapshot_unit_meant(cluster, after.items[i]);
                const UnitState *state = job ? states_find(&cluster->states, job->name, NULL)
                                             : NULL;

                if (!job || !job->options || !unit_runs_once(job->options) ||
                    unit_desired(job) != JOB_STATE_LAUNCHED ||
                    changes_get(comparison->changes, job->name))
                        continue;
                if (!state || unit_state_health(state, EXPECT_FINISH).health != HEALTH_FINISHED)
                        change->unfinished_job = job->name;
        }
}

static bool is_started(const Change *change) {
        if (change->desired != JOB_STATE_LAUNCHED)
                return false;
        return change->kind == CHANGE_CONTENT
                       ? !change->runs || change->difference == UNIT_CHANGE_RESTART
                       : change_needs_request(change) && change->kind != CHANGE_PRUNE;
}

/* fleet does not rerun a finished job, but systemd does if a starting unit pulls it in. */
static void find_repeated_job(const Changes *changes, Change *change) {
        _cleanup_(strlist_done) StrList pulled = { 0 };

        if (change->file)
                must(unit_read_named(change->file, DIRECTIVE_PULLS, change->name, &pulled));
        for (size_t i = 0; pulled.n_items > 0 && i < changes->n_items; i++) {
                const Change *job = &changes->items[i];

                if (job->workload == WORKLOAD_JOB && job->health == HEALTH_FINISHED &&
                    !is_started(job) && !job->current->has_run && unit_is_among(&pulled, job->name))
                        change->repeated_job = job->name;
        }
}

/* Splits the restart of a global unit into one per machine where it differs or has failed, so that the
 * machines take turns. */
static void split_restart(Changes *changes, size_t i, const Snapshot *cluster) {
        size_t n_states;
        const UnitState *states = states_of_unit(&cluster->states, changes->items[i].name,
                                                 &n_states);

        if (changes->items[i].kind != CHANGE_RESTART || !changes->items[i].is_global ||
            changes->items[i].machine)
                return;
        FOREACH_IN_ARRAY (const UnitState, state, states, n_states) {
                Change *change = &changes->items[i];

                if (!state->is_differing && !unit_state_is_skipped(state) &&
                    !health_is_failing(change_health(change, state)))
                        continue;
                if (change->machine) {
                        change = XARRAY_INSERT(changes->items, changes->n_items, ++i);
                        *change = change[-1];
                        change->containers = (StrList){ 0 };
                }
                change->machine = state->machine_id;
                change->health = change_health(change, state);
        }
}

/* --- units of the folder --- */

/* Adds a fault if the unit belongs to another set, and may not be taken from it. */
static void check_set(const Comparison *comparison, const Change *change) {
        const char *former = change->current->set, *take_from = comparison->options->take_from;

        if (comparison->options->takes_all || !former || !former[0] ||
            (take_from && streq(former, take_from)))
                return;
        if (!comparison->options->set[0])
                add_fault(comparison->faults,
                          "%s belongs to the set %s, and the folder to none: use --set=%s",
                          change->name, former, former);
        else
                add_fault(comparison->faults,
                          "%s belongs to the set %s; --take-from=%s hands it over", change->name,
                          former, former);
}

/* Adds a fault if the cluster would refuse the content. Requirements are checked without the unit's
 * name, so instances share their faults. */
static void check_content(const Comparison *comparison, const FolderUnit *wanted) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        const UnitFile *file = wanted->file;
        Diag diag = { 0 };
        int r;

        must(requirements_new(&requirements, file, NULL));
        r = requirements_check(requirements, file, &diag);
        if (r == 0)
                r = pins_check(file, &diag);
        if (r == 0)
                r = quadlet_check(file, wanted->name, &diag);
        if (r == 0)
                r = unit_name_check_loadable(wanted->name, &diag);
        if (r == 0)
                r = endpoint_check(file, wanted->name, &diag);
        if (r == 0)
                r = domain_check(file, wanted->name, &diag);
        if (r == 0)
                r = health_check_validate(file, wanted->name, &diag);
        if (r == 0)
                r = update_options_read(file, &(UpdateOptions){ 0 }, &diag);
        check_oom(r);
        if (r < 0)
                add_fault(comparison->faults, "%s: %s", wanted->path, diag.message);
}

static void compare(Comparison *comparison, const FolderUnit *wanted, const Unit *current) {
        const char *set = wanted->keeps_set ? NULL : comparison->options->set;
        const bool is_same = current && current->options && !current->former &&
                             unit_file_equals(current->options, wanted->file);
        const ChangeKind kind_if_exists = is_same ? CHANGE_NONE : CHANGE_CONTENT;
        const Change change = {
                .name = wanted->name,
                .path = wanted->path,
                .file = wanted->file,
                .desired = wanted->desired,
                .is_state_given = wanted->is_state_given,
                .current = current,
                .kind = current ? kind_if_exists : CHANGE_CREATE,
                .changes_set = set && !streq(set, current && current->set ? current->set : ""),
        };

        changes_add(comparison->changes, &change);
        if (current && change.changes_set)
                check_set(comparison, &change);
        if (!is_same)
                check_content(comparison, wanted);
}

/* --- units that only the cluster has --- */

static bool is_member(const char *set, const Unit *unit) {
        return set && set[0] && unit->set && streq(unit->set, set);
}

size_t changes_count_strays(const Changes *changes, const Snapshot *cluster, const char *set) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                n += is_member(set, unit) && !changes_get(changes, unit->name);
        return n;
}

static void consider_stray(Comparison *comparison, const Unit *unit) {
        const ChangesOptions *options = comparison->options;
        bool is_ours = is_member(options->set, unit);
        bool is_gone = options->gone && strlist_has(options->gone, unit->name);

        if (!is_gone && (!is_ours || options->prune == PRUNE_NONE))
                return;
        comparison->n_pruned += is_ours;
        comparison->n_strays += !is_gone;
        changes_add(comparison->changes,
                    &(Change){ .name = unit->name, .current = unit, .kind = CHANGE_PRUNE });
}

static void check_prune(const Comparison *comparison) {
        const ChangesOptions *options = comparison->options;

        if (options->prune != PRUNE_NONE && (!options->set || !options->set[0]))
                add_fault(
                        comparison->faults,
                        "--prune needs a set, which says whose units may be destroyed: put its name into the file fleet.set of the folder, or use --set=NAME");
        else if (options->prune == PRUNE_SET && comparison->n_strays * 2 > comparison->n_members)
                add_fault(
                        comparison->faults,
                        "--prune would destroy %zu of the %zu units of the set %s, more than half: is the folder complete? --prune=all destroys them",
                        comparison->n_strays, comparison->n_members, options->set);
}

/* Is the unit that `name` refers to being pruned? A Quadlet unit may refer to a template, which is
 * installed with it. */
static const Change *find_pruned(const Changes *changes, const char *name, bool may_be_template) {
        const Change *change = changes_get(changes, name);
        const char *other_name;
        QuadletName room;

        for (size_t i = 0; !change && (other_name = quadlet_other_name(name, i, &room)); i++)
                change = changes_get(changes, other_name);
        if (may_be_template && unit_name_is_instance(name) &&
            (!change || change->kind == CHANGE_PRUNE))
                change = changes_get(changes, service_name(name).text) ?: change;
        return change && change->kind == CHANGE_PRUNE ? change : NULL;
}

static void check_names(const Comparison *comparison, const FolderUnit *wanted,
                        const StrList *names, bool may_be_templates) {
        for (size_t i = 0; i < names->n_items; i++) {
                const Change *pruned = find_pruned(comparison->changes, names->items[i],
                                                   may_be_templates);

                if (pruned)
                        add_fault(comparison->faults,
                                  "--prune would destroy %s, which %s still names", pruned->name,
                                  wanted->path);
        }
}

void changes_list_needed(const FolderUnit *wanted, StrList *ret_names) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
        _cleanup_(freep) char *activated = NULL;

        if (wanted->desired == JOB_STATE_INACTIVE)
                return;
        must(requirements_new(&requirements, wanted->file, wanted->name));
        must(unit_needs(wanted->file, wanted->name, &needs));
        must(wait_for_read(wanted->file, wanted->name, &needs.to_start));
        must(unit_activates(wanted->file, wanted->name, &activated));
        /* A timer or socket may be meant for a service that is installed on the machines. */
        if (activated)
                strlist_remove(&needs.to_start, activated);
        for (size_t i = 0; i < requirements->machine_of.n_items; i++)
                xstrlist_add(ret_names, requirements->machine_of.items[i]);
        for (size_t i = 0; i < needs.to_start.n_items; i++)
                xstrlist_add(ret_names, needs.to_start.items[i]);
}

/* Adds a fault if a unit that `wanted` needs, follows or names is pruned. Without a named Quadlet file
 * a container keeps running, so nobody would notice the loss until it has to move. */
static void check_named_stay(const Comparison *comparison, const FolderUnit *wanted) {
        _cleanup_(strlist_done) StrList named = { 0 }, needed = { 0 };

        check_oom(quadlet_named(wanted->file, wanted->name, &named));
        check_names(comparison, wanted, &named, true);
        changes_list_needed(wanted, &needed);
        check_names(comparison, wanted, &needed, false);
}

static void walk(Comparison *comparison, const Folder *folder) {
        const Page *units = &comparison->cluster->units;

        for (size_t i = 0, j = 0; i < folder->n_units || j < units->n_units;) {
                const FolderUnit *wanted = i < folder->n_units ? &folder->units[i] : NULL;
                const Unit *current = j < units->n_units ? &units->units[j] : NULL;
                int order = wanted ? -1 : 1;

                if (wanted && current)
                        order = strcmp(wanted->name, current->name);
                if (order > 0)
                        consider_stray(comparison, current);
                else
                        compare(comparison, wanted, order == 0 ? current : NULL);
                i += order <= 0;
                j += order >= 0;
        }
}

static bool is_replaced_on_demand(const Change *change) {
        return change->workload == WORKLOAD_ON_DEMAND &&
               change->former_workload == WORKLOAD_ON_DEMAND && change->kind == CHANGE_CONTENT &&
               change->difference == UNIT_CHANGE_RESTART;
}

/* Does its socket listen on all its machines, and stay? A path's service may act on what it finds. */
static bool has_open_socket(const Changes *changes, const Change *change) {
        const Unit *socket = change->activator;
        const Change *own;
        const UnitState *states;
        size_t n_states;

        if (!socket || !streq(strrchr(socket->name, '.'), ".socket"))
                return false;
        states = states_of_unit(changes->states, socket->name, &n_states);
        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (!streq_optional(state->active, "active"))
                        return false;
        own = changes_search(changes, socket->name);
        return n_states > 0 &&
               (!own || (own->kind != CHANGE_PRUNE && own->desired == JOB_STATE_LAUNCHED));
}

/* If all copies of a socket's service are idle, one is started, or a broken version would pass. */
static void try_idle_services(const Changes *changes) {
        _cleanup_(strlist_done) StrList tried = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (is_replaced_on_demand(change) &&
                    (change->health != HEALTH_IDLE || change->presence == PRESENCE_EXCLUDED))
                        xstrlist_add_once(&tried, service_name(change->name).text);
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (is_replaced_on_demand(change) &&
                    !strlist_has(&tried, service_name(change->name).text) &&
                    has_open_socket(changes, change)) {
                        change->is_tried = true;
                        xstrlist_add(&tried, service_name(change->name).text);
                }
}

int changes_find(const Folder *folder, const Snapshot *cluster, const ChangesOptions *options,
                 Changes *ret_changes, StrList *ret_faults) {
        Comparison comparison = {
                .cluster = cluster, .options = options, .changes = ret_changes, .faults = ret_faults
        };

        for (size_t i = 0; i < cluster->units.n_units; i++)
                comparison.n_members += is_member(options->set, &cluster->units.units[i]);
        walk(&comparison, folder);

        changes_examine(ret_changes, cluster);
        FOREACH_IN_ARRAY (Change, change, ret_changes->items, ret_changes->n_items) {
                if (change->kind == CHANGE_NONE)
                        change->kind = decide_state(&comparison, change);
                if (options->has_gates && change_needs_request(change) &&
                    change->desired != JOB_STATE_INACTIVE)
                        find_unfinished_job(&comparison, change);
        }
        FOREACH_IN_ARRAY (Change, change, ret_changes->items, ret_changes->n_items)
                if (is_started(change))
                        find_repeated_job(ret_changes, change);
        for (size_t i = 0; i < ret_changes->n_items; i++)
                split_restart(ret_changes, i, cluster);
        try_idle_services(ret_changes);
        check_prune(&comparison);
        wait_for_find_circle(folder, cluster, ret_changes, ret_faults);
        for (size_t i = 0; comparison.n_pruned > 0 && i < folder->n_units; i++)
                check_named_stay(&comparison, &folder->units[i]);
        return ret_faults->n_items > 0 ? CHANGES_E_FAULTS : 0;
}

/* --- canaries --- */

/* How suitable an instance is as a canary, best first. */
typedef enum Merit {
        MERIT_HAS_IT,   /* it has the new content already */
        MERIT_DOWN,     /* it is down, so nothing is lost if it fails */
        MERIT_UNSTEADY, /* it may be about to crash; the one that has started last goes first */
        MERIT_UP,
        MERIT_IDLE, /* it does not run, so it would not test the content */
        MERIT_NEW,
        _MERIT_MAX,
} Merit;

static Merit merit_of(const Change *change) {
        if (change->kind == CHANGE_CREATE)
                return MERIT_NEW;
        if (change->kind != CHANGE_CONTENT)
                return MERIT_HAS_IT;
        if (!change_has_state(change) || change->health == HEALTH_IDLE)
                return MERIT_IDLE;
        if (!health_is_up(change->health))
                return MERIT_DOWN;
        return change->since_s > 0 ? MERIT_UNSTEADY : MERIT_UP;
}

static bool is_instance(const Change *change) {
        return change->kind != CHANGE_PRUNE && change->kind != CHANGE_LATER &&
               change->desired != JOB_STATE_INACTIVE && !change->is_global;
}

/* Does the instance have content that this apply brings to others? If not, it is no canary. */
static bool has_new_content(Change *const *service, size_t n, const Change *instance) {
        for (size_t i = 0; i < n; i++)
                if (change_brings_content(service[i]) &&
                    streq(service[i]->becomes, instance->becomes))
                        return true;
        return false;
}

/* Does the instance return to the content of its unchanged template? All instances have had that
 * content before, so the change withdraws a canary, and tries nothing new. */
static bool is_withdrawn(Change *const *service, size_t n, const Change *instance) {
        for (size_t i = 0; instance->kind == CHANGE_CONTENT && i < n; i++)
                if (unit_name_is_template(service[i]->name) && !change_brings_content(service[i]) &&
                    streq(service[i]->becomes, instance->becomes))
                        return true;
        return false;
}

/* Defers all but `n_canaries` of the instances in `service`, the changes of one template. */
static void choose_canaries(Change *const *service, size_t n, size_t n_canaries) {
        bool is_changed = false;

        for (size_t i = 0; i < n; i++)
                is_changed |= service[i]->kind == CHANGE_CONTENT;

        for (Merit merit = 0; is_changed && merit < _MERIT_MAX; merit++)
                for (size_t i = 0; i < n; i++) {
                        Change *change = service[i];

                        if (!is_instance(change) || merit_of(change) != merit ||
                            is_withdrawn(service, n, change))
                                continue;
                        if (merit == MERIT_HAS_IT)
                                n_canaries -= n_canaries > 0 && has_new_content(service, n, change);
                        else if (n_canaries > 0)
                                n_canaries--;
                        else
                                change->kind = CHANGE_LATER;
                }
}

/* Orders by template: the part of the name before the instance, then the type. */
static int compare_templates(const Change *a, const Change *b) {
        const size_t n_bytes = strcspn(a->name, "@") + 1;

        return strncmp(a->name, b->name, n_bytes)
                       ?: strcmp(strrchr(a->name, '.'), strrchr(b->name, '.'));
}

static int compare_changes(const void *left, const void *right) {
        const Change *a = *(Change *const *)left, *b = *(Change *const *)right;
        const int latest_first = (a->since_s < b->since_s) - (a->since_s > b->since_s);

        return compare_templates(a, b) ?: latest_first ?: strcmp(a->name, b->name);
}

void canaries_choose(Changes *changes, size_t n_canaries) {
        _cleanup_(freep) Change **sorted = xcalloc(changes->n_items + 1, sizeof(*sorted));

        assert(n_canaries > 0);

        for (size_t i = 0; i < changes->n_items; i++)
                sorted[i] = &changes->items[i];
        ARRAY_SORT(sorted, changes->n_items, compare_changes);

        for (size_t i = 0, n; i < changes->n_items; i += n) {
                for (n = 1;
                     i + n < changes->n_items && compare_templates(sorted[i], sorted[i + n]) == 0;
                     n++)
                        continue;
                choose_canaries(sorted + i, n, n_canaries);
        }
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (change->kind == CHANGE_PRUNE || change->predecessors.n_items > 0 ||
                    (change->kind == CHANGE_CONTENT && unit_name_is_template(change->name)))
                        change->kind = CHANGE_LATER;
}
