/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/plan/data/data.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "fleetctl/rollout/data.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

/* --- names --- */

/* The content of a .volume file, or NULL. `after`, which may be NULL, takes precedence. */
static const UnitFile *find_volume(const Snapshot *cluster, const Intent *after, const char *name) {
        const FolderUnit *wanted = after ? folder_find(&after->folder, name) : NULL;
        const Change *change = after && !wanted ? changes_search(&after->changes, name) : NULL;
        const Unit *unit = snapshot_unit(cluster, name);

        if (wanted)
                return wanted->file;
        if (change && change->file)
                return change->file;
        return unit ? unit->options : NULL;
}

static void list_names(const Snapshot *cluster, const Intent *after, const UnitFile *file,
                       const char *unit, StrList *ret_names) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (quadlet_kind(unit) == QUADLET_VOLUME)
                xstrlist_addf(&names, "volume:%s", unit);
        else if (file)
                must(unit_data_list(file, unit, &names));
        for (size_t i = 0; i < names.n_items; i++) {
                _cleanup_(freep) char *resolved = NULL;
                const UnitFile *volume = NULL;
                const char *rest;

                if (unit_data_kind(names.items[i], &rest) == DATA_VOLUME &&
                    quadlet_kind(rest) == QUADLET_VOLUME)
                        volume = find_volume(cluster, after, rest);
                if (volume) {
                        must(unit_data_resolve_volume(volume, rest, &resolved));
                        xstrlist_addf(ret_names, "volume:%s", resolved);
                } else
                        xstrlist_add(ret_names, names.items[i]);
        }
}

void data_names_before(const Intent *intent, const UnitFile *file, const char *unit,
                       StrList *ret_names) {
        list_names(&intent->cluster, NULL, file, unit, ret_names);
        data_add_image_volumes(intent, file, unit, ret_names);
}

void data_names_after(const Intent *intent, const UnitFile *file, const char *unit,
                      StrList *ret_names) {
        list_names(&intent->cluster, intent, file, unit, ret_names);
        data_add_image_volumes(intent, file, unit, ret_names);
}

/* --- renames --- */

/* An instance without a set goes with its template. */
bool data_is_outgoing(const Intent *intent, const Unit *unit) {
        const Change *change = changes_get(&intent->changes, unit->name);

        if (change)
                return change->kind == CHANGE_PRUNE;
        if (!intent->name || !intent->set || !*intent->set || intent->saved.n_units > 0 ||
            intent->is_partial)
                return false;
        if (!unit->set || !*unit->set)
                unit = snapshot_unit(&intent->cluster, service_name(unit->name).text);
        return unit && streq_optional(unit->set, intent->set) &&
               !folder_find(&intent->folder, unit->name);
}

/* A unit that exists already may be left from a rename that has failed, or has lacked --prune. */
static bool may_take_data(const Change *change) {
        return change->file && change_is_due(change) && !change->is_global &&
               !(change->current && change->current->machine_id) &&
               !unit_data_is_waived(change->file);
}

/* A new pod, or another unit in MachineOf=, may be placed before the renamed unit exists. */
static void guide_peers(const Intent *intent, const Change *change, const char *machine) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        must(requirements_new(&requirements, change->file, change->name));
        for (size_t i = 0; i < requirements->machine_of.n_items; i++) {
                Change *peer = changes_get(&intent->changes, requirements->machine_of.items[i]);

                if (!peer || peer->kind != CHANGE_CREATE || peer->home)
                        continue;
                peer->home = machine;
                guide_peers(intent, peer, machine);
        }
}

static void list_service_lines(const UnitFile *file, StrList *ret_lines) {
        static const char *const names[] = { "ExecStart", "Environment",      "EnvironmentFile",
                                             "User",      "WorkingDirectory", "RootDirectory" };

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                FOREACH_OPTION_IN_FORCE (option, file, "Service", names[i])
                        xstrlist_addf(ret_lines, "%s=%s", names[i], option->value);
}

/* With only Data=local, the data has no name. But the same command finds the same data. */
static bool runs_same_command(const UnitFile *a, const UnitFile *b) {
        _cleanup_(strlist_done) StrList of_a = { 0 }, of_b = { 0 };

        list_service_lines(a, &of_a);
        list_service_lines(b, &of_b);
        return unit_file_get_last(a, "Service", "ExecStart") && strlist_equals(&of_a, &of_b);
}

static bool has_same_data(const Unit *old, const StrList *old_names, const Change *change,
                          const StrList *names) {
        if (old_names->n_items > 0 || names->n_items > 0)
                return unit_data_overlaps(names, old_names);
        return unit_data_is_local(old->options) && unit_data_is_local(change->file) &&
               runs_same_command(old->options, change->file);
}

static void consider_rename(const Intent *intent, const Unit *old, const StrList *old_names,
                            Change *change) {
        const DataRecord *record = data_list_find(&intent->data, old->name);
        const char *machine = record ? record->machine : old->machine_id;
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };

        if (!machine || change->data_of.n_items == DATA_OF_MAX ||
            !unit_data_may_be_renamed(old->name, change->name) ||
            !(record || unit_data_is_local(old->options) || unit_data_is_local(change->file)))
                return;
        data_names_after(intent, change->file, change->name, &names);
        must(requirements_new(&requirements, change->file, change->name));
        if (!has_same_data(old, old_names, change, &names) ||
            !requirements_allow_machine(requirements, machine) ||
            strlist_has(&requirements->machine_of, old->name))
                return;

        xstrlist_add(&change->data_of, old->name);
        /* If a unit becomes several instances, the leader chooses the one that gets the data. */
        if (unit_name_is_instance(change->name) && !unit_name_is_instance(old->name))
                return;
        /* There is no record if only the new content makes the data local. */
        if (!record && change->kind == CHANGE_CREATE)
                change->home = machine;
        guide_peers(intent, change, machine);
}

/* Does the data have no unit once the folder is applied with --prune? */
static bool is_left_over(const Intent *intent, const DataRecord *record) {
        const Unit *old = snapshot_unit(&intent->cluster, record->unit);

        if (record->is_forgotten || (old ? !data_is_outgoing(intent, old) : record->has_unit))
                return false;
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                /* Its service stays, and may be scaled up again. */
                if (change->file &&
                    streq(service_name(change->name).text, service_name(record->unit).text))
                        return false;
                if (strlist_has(&change->data_of, record->unit))
                        return false;
        }
        return true;
}

/* Does the plan have the record's own instance under the name of this unit's service? */
static bool has_closer_heir(const Intent *intent, const DataRecord *record, const char *unit) {
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items)
                if (change->file && unit_data_may_be_renamed(record->unit, change->name) &&
                    streq(service_name(change->name).text, service_name(unit).text))
                        return true;
        return false;
}

/* As from db@1 to pg@a. Instances without an equal one are paired in the order of their names. */
static void consider_other_instances(const Intent *intent, Change *change) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        const DataRecord *found = NULL;

        must(unit_data_list(change->file, change->name, &names));
        must(requirements_new(&requirements, change->file, change->name));
        FOREACH_IN_ARRAY (const DataRecord, record, intent->data.items, intent->data.n_items) {
                if (!unit_data_overlaps(&names, &record->names) ||
                    !requirements_allow_machine(requirements, record->machine) ||
                    strlist_has(&requirements->machine_of, record->unit) ||
                    !is_left_over(intent, record))
                        continue;
                if (unit_data_may_be_renamed(record->unit, change->name))
                        return; /* the leader finds that by itself */
                if (!found && !has_closer_heir(intent, record, change->name))
                        found = record;
        }
        if (!found)
                return;
        xstrlist_add(&change->data_of, found->unit);
        guide_peers(intent, change, found->machine);
}

static bool names_data(const UnitFile *file) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (file)
                must(unit_data_list(file, NULL, &names));
        return names.n_items > 0;
}

bool data_is_concerned(const Change *change) {
        return change_has_local_data(change) || names_data(change->file) ||
               quadlet_kind(change->name) == QUADLET_CONTAINER ||
               (change->kind == CHANGE_CONTENT && quadlet_kind(change->name) == QUADLET_VOLUME);
}

/* A service stays with its data after its file has lost Data=local. */
static bool needs_records(const Changes *changes) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change_is_due(change) &&
                    (data_is_concerned(change) ||
                     (change->may_move && change->runs && !change->is_global)))
                        return true;
        return false;
}

int data_find_renames(Client *client, Intent *intent, Diag *diag) {
        const Page *units = &intent->cluster.units;
        int r;

        if (!needs_records(&intent->changes))
                return 0;
        r = client_list_data(client, &intent->data, diag);
        intent->lacks_data = r < 0;

        FOREACH_IN_ARRAY (const Unit, old, units->units, units->n_units) {
                _cleanup_(strlist_done) StrList names = { 0 };

                if (!old->options || !data_is_outgoing(intent, old) || found_is_global(old) ||
                    unit_data_is_waived(old->options) || quadlet_kind(old->name) == QUADLET_VOLUME)
                        continue;
                data_names_before(intent, old->options, old->name, &names);
                if (names.n_items == 0 && !unit_data_is_local(old->options))
                        continue;
                for (size_t i = 0; i < intent->changes.n_items; i++) {
                        Change *change = &intent->changes.items[i];

                        if (may_take_data(change) && quadlet_kind(change->name) != QUADLET_VOLUME)
                                consider_rename(intent, old, &names, change);
                }
        }
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                if (may_take_data(change) && unit_name_is_instance(change->name) &&
                    unit_data_is_local(change->file) && change->data_of.n_items == 0 &&
                    !data_list_find(&intent->data, change->name))
                        consider_other_instances(intent, change);
        return r;
}

static bool is_ordered(const Change *change) {
        for (size_t i = 0; i < change->data_of.n_items; i++)
                if (strlist_has(&change->predecessors, change->data_of.items[i]))
                        return true;
        return false;
}

void data_order_renames(Changes *changes) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                if (change->why_unplaced || change->desired == JOB_STATE_INACTIVE ||
                    is_ordered(change))
                        continue;
                for (size_t i = 0; i < change->data_of.n_items; i++)
                        if (changes_get(changes, change->data_of.items[i]))
                                xstrlist_add(&change->predecessors, change->data_of.items[i]);
        }
}
