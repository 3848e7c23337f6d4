/* SPDX-License-Identifier: Apache-2.0 */

/* Folder, units and states are all sorted by name, so one walk compares them. */

#include "fleetctl/apply/changes.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fleetctl/client/order.h"
#include "lib/model/job-state.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/requirements.h"

void snapshot_done(Snapshot *cluster) {
        page_done(&cluster->units);
        page_done(&cluster->states);
}

const Unit *snapshot_unit(const Snapshot *cluster, const char *name) {
        const Unit key = { .name = name };

        if (cluster->units.n_units == 0)
                return NULL;
        return bsearch(&key, cluster->units.units, cluster->units.n_units, sizeof(key),
                       order_units);
}

void changes_done(Changes *changes) {
        free(changes->items);
        *changes = (Changes){ 0 };
}

/* The comparison in progress. */
typedef struct Comparison {
        const Snapshot *cluster;       /* borrowed */
        const ChangesOptions *options; /* borrowed */
        Changes *changes;              /* borrowed */
        StrList *faults;               /* borrowed */
        size_t i_state;                /* the first state that may be of the next unit */
        size_t n_members;              /* units of the set in the cluster */
        size_t n_pruned;               /* those of them that are pruned */
} Comparison;

static int add_fault(StrList *faults, const char *format, ...)
        __attribute__((format(printf, 2, 3)));

static int add_fault(StrList *faults, const char *format, ...) {
        _cleanup_(freep) char *fault = NULL;
        va_list args;
        int n;

        va_start(args, format);
        n = vasprintf(&fault, format, args);
        va_end(args);
        if (n < 0) {
                fault = NULL;
                return -ENOMEM;
        }
        return strlist_has(faults, fault) ? 0 : strlist_add(faults, fault);
}

/* --- states --- */

/* What machines report of a unit. */
typedef struct Reports {
        bool has_failed; /* or it could not be started */
        bool lags;       /* its machine still has another content, as during a pull */
} Reports;

static Reports read_reports(Comparison *comparison, const Change *change) {
        const Page *states = &comparison->cluster->states;
        Reports reports = { 0 };

        for (; comparison->i_state < states->n_states; comparison->i_state++) {
                const UnitState *state = &states->states[comparison->i_state];
                int order = state->name ? strcmp(state->name, change->name) : -1;

                if (order > 0)
                        break;
                if (order < 0)
                        continue;
                reports.has_failed |= state->why || streq_optional(state->active, "failed");
                reports.lags |= state->hash && !streq(state->hash, change->becomes) &&
                                streq_optional(state->machine_id, change->current->machine_id);
        }
        return reports;
}

static JobState state_of(const char *word) {
        JobState state = word ? job_state_from_string(word) : JOB_STATE_INACTIVE;

        return state < 0 ? JOB_STATE_INACTIVE : state;
}

/* What has to happen to a unit whose content is right. */
static ChangeKind judge_state(const Change *change, Reports reports) {
        JobState desired = change->wanted->desired;

        if (state_of(change->current->desired_state) != desired ||
            (desired == JOB_STATE_LAUNCHED && reports.has_failed))
                return CHANGE_STATE;
        /* The list has no current state of global units. */
        if (!change->is_global &&
            (reports.lags || state_of(change->current->current_state) < desired))
                return CHANGE_AWAIT;
        return change->changes_set ? CHANGE_SET : CHANGE_NONE;
}

/* --- units of the folder --- */

/* Is a running global unit to get other content? It may have got it on some machines already. */
static int judge_copies(Change *change) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r = requirements_new(&requirements, change->current->options, change->name);

        if (r == 0)
                change->is_by_machine = requirements->global && change->is_global && change->runs &&
                                        change->wanted->desired == JOB_STATE_LAUNCHED;
        return r;
}

static int judge_content(Change *change, Reports reports) {
        const Unit *current = change->current;
        const UnitFile *old_file = current->options, *new_file = change->wanted->file;
        int r;

        /* Where a global unit has failed, others of its copies may run. */
        change->runs = state_of(current->desired_state) == JOB_STATE_LAUNCHED &&
                       (!reports.has_failed || change->is_global);
        if (old_file && !current->former && unit_file_equals(old_file, new_file)) {
                change->kind = judge_state(change, reports);
                return unit_file_hash(new_file, change->replaces);
        }

        change->kind = CHANGE_CONTENT;
        if (!old_file)
                return 0;
        change->cost = change->runs ? unit_file_change(old_file, new_file) : UNIT_CHANGE_NOTHING;
        change->may_move = change->runs && unit_file_may_move(old_file, new_file);
        r = judge_copies(change);
        return r < 0 ? r : unit_file_hash(old_file, change->replaces);
}

/* May the unit change its set? */
static int check_set(const Comparison *comparison, const Change *change) {
        const char *former = change->current->set, *take_from = comparison->options->take_from;

        if (comparison->options->takes_all || !former || !former[0] ||
            (take_from && streq(former, take_from)))
                return 0;
        if (!comparison->options->set[0])
                return add_fault(comparison->faults,
                                 "%s belongs to the set %s, and the folder to none: use --set=%s",
                                 change->name, former, former);
        return add_fault(comparison->faults,
                         "%s belongs to the set %s; --take-from=%s hands it over", change->name,
                         former, former);
}

/* Would the cluster refuse the content? It checks it without the unit's name, so instances share
 * their faults. */
static int check_content(const Comparison *comparison, const FolderUnit *wanted) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        Diag diag = { 0 };
        int r = requirements_new(&requirements, wanted->file, NULL);

        if (r == 0)
                r = requirements_check(requirements, wanted->file, &diag);
        if (r == 0)
                r = quadlet_check(wanted->file, wanted->name, &diag);
        return r == -EINVAL ? add_fault(comparison->faults, "%s: %s", wanted->path, diag.message)
                            : r;
}

static int compare(Comparison *comparison, const FolderUnit *wanted, const Unit *current) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        const char *set = comparison->options->set;
        Change *change = &comparison->changes->items[comparison->changes->n_items++];
        int r;

        *change = (Change){
                .name = wanted->name,
                .wanted = wanted,
                .current = current,
                .kind = CHANGE_CREATE,
                .changes_set = set && !streq(set, current && current->set ? current->set : ""),
                .replaces = "none",
        };
        r = requirements_new(&requirements, wanted->file, wanted->name);
        if (r == 0)
                r = unit_file_hash(wanted->file, change->becomes);
        if (r < 0)
                return r;
        change->is_global = requirements->global;
        if (current && change->changes_set)
                r = check_set(comparison, change);
        if (r == 0 && current)
                r = judge_content(change, read_reports(comparison, change));
        comparison->changes->n_unchanged += change->kind == CHANGE_NONE;
        return r == 0 && change->kind >= CHANGE_CONTENT ? check_content(comparison, wanted) : r;
}

/* --- units that only the cluster has --- */

static bool is_member(const Comparison *comparison, const Unit *unit) {
        const char *set = comparison->options->set;

        return set && set[0] && unit->set && streq(unit->set, set);
}

static int consider_stray(Comparison *comparison, const Unit *unit) {
        const ChangesOptions *options = comparison->options;
        bool is_ours = is_member(comparison, unit);
        bool is_pruned = (is_ours && options->prune != PRUNE_NONE) ||
                         (options->gone && strlist_has(options->gone, unit->name));
        Change *change;

        comparison->changes->n_strays += is_ours && !is_pruned;
        if (!is_pruned)
                return 0;
        comparison->n_pruned += is_ours;

        change = &comparison->changes->items[comparison->changes->n_items++];
        *change = (Change){ .name = unit->name,
                            .current = unit,
                            .kind = CHANGE_PRUNE,
                            .replaces = "none",
                            .becomes = "none" };
        return unit->options ? unit_file_hash(unit->options, change->replaces) : 0;
}

static int check_prune(const Comparison *comparison) {
        const ChangesOptions *options = comparison->options;

        if (options->prune != PRUNE_NONE && (!options->set || !options->set[0]))
                return add_fault(
                        comparison->faults,
                        "--prune needs a set, which says whose units may be destroyed: put "
                        "its name into the file fleet.set of the folder, or use --set=NAME");
        if (options->prune != PRUNE_SET || comparison->n_pruned * 2 <= comparison->n_members)
                return 0;
        return add_fault(
                comparison->faults,
                "--prune would destroy %zu of the %zu units of the set %s, more than half: "
                "is the folder complete? --prune=all destroys them",
                comparison->n_pruned, comparison->n_members, options->set);
}

static int compare_name(const void *name, const void *change) {
        return strcmp(name, ((const Change *)change)->name);
}

/* The change of the file that a Quadlet unit means by `name`: that itself, or else its template. */
static int find_named(const Changes *changes, const char *name, const Change **ret_change) {
        _cleanup_(freep) char *template = NULL;
        const Change *found;
        int r;

        *ret_change = bsearch(name, changes->items, changes->n_items, sizeof(Change), compare_name);
        if (!unit_name_is_instance(name) || (*ret_change && (*ret_change)->kind != CHANGE_PRUNE))
                return 0;
        r = unit_name_template(name, &template);
        if (r < 0)
                return r;
        found = bsearch(template, changes->items, changes->n_items, sizeof(Change), compare_name);
        if (found)
                *ret_change = found;
        return 0;
}

/* Without a file that it names a container runs on, so nobody would notice until it has to move. */
static int check_named_stay(const Comparison *comparison, const FolderUnit *wanted) {
        _cleanup_(strlist_done) StrList named = { 0 };
        int r = quadlet_named(wanted->file, wanted->name, &named);

        for (size_t i = 0; r == 0 && i < named.n_items; i++) {
                const Change *change;

                r = find_named(comparison->changes, named.items[i], &change);
                if (r == 0 && change && change->kind == CHANGE_PRUNE)
                        r = add_fault(comparison->faults,
                                      "--prune would destroy %s, which %s still names",
                                      change->name, wanted->path);
        }
        return r == -E2BIG ? 0 : r;
}

static int walk(Comparison *comparison, const Folder *folder) {
        const Page *units = &comparison->cluster->units;
        size_t i = 0, j = 0;
        int r = 0;

        while (r == 0 && (i < folder->n_units || j < units->n_units)) {
                const FolderUnit *wanted = i < folder->n_units ? &folder->units[i] : NULL;
                const Unit *current = j < units->n_units ? &units->units[j] : NULL;
                int order = !wanted ? 1 : !current ? -1 : strcmp(wanted->name, current->name);

                if (order >= 0)
                        comparison->n_members += is_member(comparison, current);
                r = order > 0 ? consider_stray(comparison, current)
                              : compare(comparison, wanted, order == 0 ? current : NULL);
                i += order <= 0;
                j += order >= 0;
        }
        return r;
}

int changes_find(const Folder *folder, const Snapshot *cluster, const ChangesOptions *options,
                 Changes *ret_changes, StrList *ret_faults) {
        Comparison comparison = {
                .cluster = cluster, .options = options, .changes = ret_changes, .faults = ret_faults
        };
        int r;

        ret_changes->items = calloc(folder->n_units + cluster->units.n_units + 1,
                                    sizeof(*ret_changes->items));
        if (!ret_changes->items)
                return -ENOMEM;
        r = walk(&comparison, folder);
        if (r == 0)
                r = check_prune(&comparison);
        for (size_t i = 0; r == 0 && comparison.n_pruned > 0 && i < folder->n_units; i++)
                r = check_named_stay(&comparison, &folder->units[i]);
        if (r < 0)
                return r;
        return ret_faults->n_items > 0 ? CHANGES_E_FAULTS : 0;
}
