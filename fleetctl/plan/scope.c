/* SPDX-License-Identifier: Apache-2.0 */

/* Reads in rounds: each round reads the units that were named by those of the round before. A unit
 * is read by its stem, such as "web.", which also finds its Quadlet file and its timer, socket or
 * path. The store cannot be searched for the units that name a given unit. But they affect it only
 * on the same machine, so that machine's units are read. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/plan/intent.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/activation.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/update.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

enum { ROUNDS_MAX = 64 };

typedef struct Scope {
        Client *client;
        const Folder *folder;
        const char *set; /* name of a set whose units are read too; may be NULL or empty */
        Snapshot *snapshot;
        Diag *diag;
        StrList wanted;   /* prefixes for the next round */
        StrList asked;    /* prefixes of earlier rounds; sorted */
        StrList followed; /* units whose references were added to `wanted`; sorted */
        StrList awaited;  /* names in WaitFor= and MachineOf= of the folder */
} Scope;

static void scope_done(Scope *scope) {
        strlist_done(&scope->wanted);
        strlist_done(&scope->asked);
        strlist_done(&scope->followed);
        strlist_done(&scope->awaited);
}

static bool is_among(const StrList *list, size_t n_sorted, const char *text) {
        return strlist_has_sorted(&(StrList){ list->items, n_sorted }, text);
}

/* --- names --- */

static void want_stem(Scope *scope, const char *name) {
        if (unit_name_check(name, NULL) == 0)
                xstrlist_add_bytes(&scope->wanted, name, (size_t)(strrchr(name, '.') - name) + 1);
}

static void want_name(Scope *scope, const char *name) {
        const char *other;
        QuadletName room;

        if (unit_name_check(name, NULL) < 0)
                return;
        want_stem(scope, name);
        want_stem(scope, quadlet_service(name, &room));
        for (size_t i = 0; (other = quadlet_other_name(name, i, &room)); i++)
                want_stem(scope, other);
        if (unit_name_is_instance(name))
                xstrlist_addf(&scope->wanted, "%.*s@.", (int)strcspn(name, "@"), name);
}

static void want_instances(Scope *scope, const char *name) {
        if (unit_name_check(name, NULL) == 0 && unit_name_is_template(name))
                xstrlist_add_bytes(&scope->wanted, name, unit_name_family_bytes(name));
}

static void follow(Scope *scope, const char *name, const UnitFile *file, bool is_own) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList awaited = { 0 };
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
        StrList *names = &needs.to_start;

        must(unit_needs(file, name, &needs));
        check_oom(quadlet_named(file, name, names));
        must(unit_needs_after(file, name, names));
        must(unit_read_named(file, DIRECTIVE_ON_END, name, names));

        must(wait_for_read(file, name, &awaited));
        for (size_t i = 0; i < awaited.n_items; i++)
                want_instances(scope, awaited.items[i]);
        must(requirements_new(&requirements, file, name));
        for (size_t i = 0; i < requirements->machine_of.n_items; i++)
                xstrlist_add(&awaited, requirements->machine_of.items[i]);

        for (size_t i = 0; i < names->n_items; i++)
                want_name(scope, names->items[i]);
        for (size_t i = 0; i < awaited.n_items; i++) {
                want_name(scope, awaited.items[i]);
                if (is_own)
                        xstrlist_add_once(&scope->awaited, awaited.items[i]);
        }
}

static void follow_new_units(Scope *scope) {
        const Page *units = &scope->snapshot->units;
        const size_t n_sorted = scope->followed.n_items;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (unit->options && !is_among(&scope->followed, n_sorted, unit->name)) {
                        xstrlist_add(&scope->followed, unit->name);
                        follow(scope, unit->name, unit->options, false);
                }
        strlist_sort(&scope->followed);
}

/* --- rounds --- */

/* Takes the wanted prefixes, except those covered by an earlier round or by a shorter wanted prefix. */
static void take_wanted(Scope *scope, StrList *ret_prefixes) {
        const size_t n_sorted = scope->asked.n_items;
        const char *last = NULL;

        strlist_sort(&scope->wanted);
        for (size_t i = 0; i < scope->wanted.n_items; i++) {
                const char *prefix = scope->wanted.items[i];
                _cleanup_(freep) char *family = xstrndup(prefix, unit_name_family_bytes(prefix));

                if ((last && begins_with(prefix, last)) ||
                    is_among(&scope->asked, n_sorted, prefix) ||
                    is_among(&scope->asked, n_sorted, family))
                        continue;
                last = prefix;
                xstrlist_add(ret_prefixes, prefix);
                xstrlist_add(&scope->asked, prefix);
        }
        strlist_sort(&scope->asked);
        strlist_done(&scope->wanted);
}

static int select_into(const Scope *scope, Selection selection, Snapshot *snapshot) {
        return client_select(scope->client, selection, &snapshot->units, &snapshot->states,
                             scope->diag);
}

static int read_wanted(Scope *scope, const char *set) {
        for (unsigned round = 0; round < ROUNDS_MAX; round++, set = NULL) {
                _cleanup_(strlist_done) StrList prefixes = { 0 };
                int r;

                take_wanted(scope, &prefixes);
                if (prefixes.n_items == 0 && !set)
                        return 0;
                r = select_into(scope, (Selection){ &prefixes, set }, scope->snapshot);
                if (r != 0)
                        return r;
                follow_new_units(scope);
        }
        return SELECTION_E_WHOLE;
}

/* --- global units --- */

/* The folder's file for the unit: its own, or its template; or NULL. */
static const FolderUnit *find_own(const Scope *scope, const Unit *unit) {
        return folder_find(scope->folder, unit->name)
                       ?: folder_find(scope->folder, service_name(unit->name).text);
}

static bool needs_states(const Scope *scope, const Unit *unit) {
        for (size_t i = 0; i < scope->awaited.n_items; i++)
                if (wait_for_means(scope->awaited.items[i], unit->name))
                        return true;
        return find_own(scope, unit) || unit_runs_once(unit->options) ||
               (scope->set && streq_optional(unit->set, scope->set));
}

static int read_global_states(Scope *scope, const StrList *gone) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const Page *units = &scope->snapshot->units;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (!unit->machine_id && !unit_name_is_template(unit->name) &&
                    found_is_global(unit) &&
                    (needs_states(scope, unit) || strlist_has(gone, unit->name)))
                        xstrlist_add(&names, unit->name);
        return select_into(scope, (Selection){ &names, .wants_globals = true }, scope->snapshot);
}

/* --- units on the same machines --- */

/* Lists the machines of the folder's units that other units may activate, join as a pod, or keep from
 * starting first. For a global service, one of its machines is enough. */
static int find_machines(const Scope *scope, StrList *ret_machines) {
        const Snapshot *snapshot = scope->snapshot;

        FOREACH_IN_ARRAY (const Unit, unit, snapshot->units.units, snapshot->units.n_units) {
                const UnitState *state = states_find(&snapshot->states, unit->name, NULL);
                const char *reporter = state ? state->machine_id : NULL;
                const char *machine = unit->machine_id ?: reporter;
                const bool is_pod = quadlet_kind(unit->name) == QUADLET_POD;
                const FolderUnit *wanted = find_own(scope, unit);
                UpdateOptions options;

                if (!machine || !wanted)
                        continue;
                (void)update_options_read(wanted->file, &options, NULL);
                if (is_pod && !unit->machine_id)
                        return SELECTION_E_WHOLE;
                if (is_pod || unit_desired(unit) == JOB_STATE_LOADED ||
                    wanted->desired == JOB_STATE_LOADED || options.starts_first)
                        xstrlist_add_once(ret_machines, machine);
        }
        return 0;
}

static void want_if_attached(Scope *scope, const Unit *unit) {
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
        _cleanup_(freep) char *activated = NULL;
        bool is_attached;

        must(unit_activates(unit->options, unit->name, &activated));
        must(unit_needs(unit->options, unit->name, &needs));
        check_oom(quadlet_named(unit->options, unit->name, &needs.to_start));
        is_attached = activated && snapshot_unit_meant(scope->snapshot, activated);
        for (size_t i = 0; i < needs.to_start.n_items; i++)
                is_attached |= snapshot_unit_meant(scope->snapshot, needs.to_start.items[i]) !=
                               NULL;
        if (is_attached)
                want_name(scope, unit->name);
}

static int read_attached(Scope *scope) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        _cleanup_(snapshot_done) Snapshot beside = { 0 };
        int r = find_machines(scope, &machines);

        if (r == 0)
                r = select_into(scope, (Selection){ .machines = &machines }, &beside);
        for (size_t i = 0; r == 0 && i < beside.units.n_units; i++)
                if (beside.units.units[i].options)
                        want_if_attached(scope, &beside.units.units[i]);
        return r != 0 ? r : read_wanted(scope, NULL);
}

static int read_part(Scope *scope, const StrList *gone) {
        int r;

        FOREACH_IN_ARRAY (const FolderUnit, unit, scope->folder->units, scope->folder->n_units) {
                want_name(scope, unit->name);
                want_instances(scope, unit->name);
                follow(scope, unit->name, unit->file, true);
        }
        FOREACH_IN_ARRAY (char *, name, gone->items, gone->n_items) {
                want_name(scope, *name);
                want_instances(scope, *name);
        }
        r = read_wanted(scope, scope->set);
        if (r == 0)
                r = read_global_states(scope, gone);
        return r != 0 ? r : read_attached(scope);
}

int scope_read(Client *client, const Folder *folder, const StrList *gone, const char *set,
               Snapshot *ret_snapshot, Diag *diag) {
        _cleanup_(scope_done)
                Scope scope = { client, folder, set && *set ? set : NULL, ret_snapshot, diag };
        int r = read_part(&scope, gone);

        if (r <= 0) {
                ret_snapshot->is_part = true;
                return r;
        }
        snapshot_done(ret_snapshot);
        return snapshot_read(client, NULL, ret_snapshot, diag);
}
