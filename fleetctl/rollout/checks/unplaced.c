/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/checks/unplaced.h"

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/data.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/units/lost.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"
#include "lib/unit/unit-name.h"

enum { NAMES_MAX = 5 };

/* What is known of a restore within CLUSTER_RESTORE_RECENT_S. */
typedef enum Restore {
        RESTORE_NONE,
        RESTORE_FOLLOWED, /* `fleetd restore`, whose machines are all awaited */
        RESTORE_IN_PLACE, /* of the store's file or of etcd: machines that are away may be unknown */
} Restore;

static bool may_begin_empty(const Change *change) {
        return change_is_requested(change) && !(change->current && change->current->machine_id) &&
               !change->is_global && !unit_name_is_template(change->name) &&
               unit_data_is_local(change->file) && !change_names_machine(change);
}

/* The record that the unit will go by: one that it takes over, or its own; or NULL. */
static const DataRecord *find_record(const DataList *data, const Change *change) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const DataRecord *found = NULL;

        for (size_t i = 0; !found && i < change->data_of.n_items; i++)
                found = data_list_find(data, change->data_of.items[i]);
        found = found ?: data_list_find(data, change->name);
        must(unit_data_list(change->file, change->name, &names));
        FOREACH_IN_ARRAY (const DataRecord, record, data->items, data->n_items)
                if (!found && !record->has_unit && unit_data_overlaps(&names, &record->names) &&
                    unit_data_may_be_renamed(record->unit, change->name))
                        found = record;
        return found;
}

/* Waits for the machines that are back to tell the store of their data, and lists the others. */
static int read_awaited(Client *client, Restore restore, StrList *ret_awaited, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        Diag why = { 0 };
        int r = client_list_awaited(client, &cluster, &why);

        must(strlist_copy(&cluster.awaited, ret_awaited));
        /* The store lists only machines that have joined by token. */
        if (r == 0 && ret_awaited->n_items == 0 && restore == RESTORE_IN_PLACE)
                r = lost_list_names(client, ret_awaited, &why);
        if (r < 0)
                return diag_set(diag, r,
                                "cannot find out which machines are back since the restore: %s",
                                diag_cause(&why, r));
        return 0;
}

static int refuse_if_awaited(const StrList *awaited, const char *unit, Diag *diag) {
        _cleanup_(freep) char *names = NULL;

        if (awaited->n_items == 0)
                return 0;
        names = must_have(
                strlist_join(&(StrList){ awaited->items, MIN(awaited->n_items, NAMES_MAX) }, ", "));
        return diag_set(
                diag, -ESTALE,
                "the latest data of %s may be on a machine that is not back since the restore: %s%s. Start fleet or run fleetd follow there; remove a machine that is gone with fleetctl remove; or give the unit a MachineID=",
                unit, names, awaited->n_items > NAMES_MAX ? " and others" : "");
}

int unplaced_refuse_if_diverged(const DataRecord *record, const char *unit, Diag *diag) {
        const DataCopy *copy = data_record_diverged(record);

        if (!copy)
                return 0;
        return diag_set(
                diag, -ESTALE,
                "%s has data on machine %s, and a diverged copy on machine %s. To use that copy, give the unit MachineID=%s; to dismiss it, run: fleetctl data forget %s",
                unit, machine_name(record->machine, record->hostname, false).text,
                machine_name(copy->machine, copy->hostname, false).text, copy->machine,
                record->unit);
}

/* The change that prunes the record's unit or gives it other folders, so that it leaves some of `names`
 * behind; or NULL. */
static const Change *find_giver(const Changes *changes, const DataRecord *record,
                                const StrList *names) {
        _cleanup_(strlist_done) StrList kept = { 0 };

        if (!unit_data_overlaps(names, &record->names))
                return NULL;
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (!streq(change->name, record->unit))
                        continue;
                if (change->kind != CHANGE_CONTENT || !change->file)
                        return change->kind == CHANGE_PRUNE ? change : NULL;
                must(unit_data_list(change->file, change->name, &kept));
                return unit_data_overlaps(names, &kept) ? NULL : change;
        }
        return NULL;
}

/* For a unit without a record. It may be a renamed one whose former name is used for other data. */
static int check_reused_name(const Changes *changes, const Change *change, const DataList *data,
                             Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };

        must(unit_data_list(change->file, change->name, &names));
        FOREACH_IN_ARRAY (const DataRecord, record, data->items, data->n_items) {
                const Change *giver = find_giver(changes, record, &names);

                if (record->is_forgotten || !unit_data_may_be_renamed(record->unit, change->name))
                        continue;
                if (giver && giver->kind == CHANGE_CONTENT)
                        return diag_set(
                                diag, -ESTALE,
                                "%s names the data that %s gives up on machine %s, but would not take it over. If it is a rename, apply that first, and use the former name afterwards; to start it empty, apply the change of %s first",
                                change->name, record->unit,
                                machine_name(record->machine, record->hostname, false).text,
                                record->unit);
                FOREACH_IN_ARRAY (const DataCopy, copy, record->left, record->n_left)
                        if (unit_data_overlaps(&names, &copy->names) &&
                            !unit_data_overlaps(&names, &record->names))
                                cli_warn(
                                        "%s names data that %s has left on machine %s, but may begin empty on any machine. To use that data, give it MachineID=%s",
                                        change->name, record->unit,
                                        machine_name(copy->machine, copy->hostname, false).text,
                                        copy->machine);
        }
        return 0;
}

/* Lists the data that a unit's new content adds, unless the user has said where the unit is to be. */
static void list_gained(const Change *change, StrList *ret_gained) {
        _cleanup_(strlist_done) StrList former = { 0 }, names = { 0 };

        if (!change_is_requested(change) || !newer_has_data(change) ||
            change_names_machine(change) || change->data_of.n_items > 0)
                return;
        must(unit_data_list(change->current->options, change->name, &former));
        must(unit_data_list(change->file, change->name, &names));
        FOREACH_IN_ARRAY (char *const, name, names.items, names.n_items)
                if (!unit_data_has(&former, *name))
                        xstrlist_add(ret_gained, *name);
}

static bool gains_data(const Change *change) {
        _cleanup_(strlist_done) StrList gained = { 0 };

        list_gained(change, &gained);
        return gained.n_items > 0;
}

/* A unit stays on its machine when it gets other folders, even if another unit leaves them
 * elsewhere. */
static int check_other_folders(const Changes *changes, const Change *change, const DataList *data,
                               Diag *diag) {
        const DataRecord *own = data_list_find(data, change->name);
        _cleanup_(strlist_done) StrList names = { 0 };

        list_gained(change, &names);
        FOREACH_IN_ARRAY (const DataRecord, record, data->items, data->n_items)
                if (own && !streq(own->machine, record->machine) && !record->is_forgotten &&
                    unit_data_may_be_renamed(record->unit, change->name) &&
                    find_giver(changes, record, &names))
                        return diag_set(
                                diag, -ESTALE,
                                "%s names the data that %s gives up on machine %s, but would stay on another machine. To go to that data, give it MachineID=%s; to start it empty, apply the change of %s first",
                                change->name, record->unit,
                                machine_name(record->machine, record->hostname, false).text,
                                record->machine, record->unit);
        return 0;
}

static int read_restore(Client *client, Restore *ret_restore, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        Diag why = { 0 };
        const int r = client_get_cluster(client, &cluster, &why);

        *ret_restore = RESTORE_NONE;
        if (r < 0 && r != -ENOENT)
                return diag_set(diag, r, "cannot find out whether the store was restored: %s",
                                diag_cause(&why, r));
        if (r == 0 && cluster_record_is_just_restored(&cluster, env_system_wall_s()))
                *ret_restore = cluster.restored_s >= cluster.epoch ? RESTORE_IN_PLACE
                                                                   : RESTORE_FOLLOWED;
        return 0;
}

/* Is a record, which may be NULL, missing from a restored store, or only the backup's word? A machine
 * confirms one by writing it, or by having its unit. Those in a snapshot of etcd have no `claimed`. */
static bool is_unconfirmed(const DataRecord *record, const Snapshot *snapshot, Restore restore) {
        const Unit *unit;

        if (restore == RESTORE_NONE || !record)
                return restore != RESTORE_NONE;
        unit = snapshot_unit(snapshot, record->unit);
        return (record->claimed > 0 || restore == RESTORE_IN_PLACE) && !record->is_switched &&
               !record->is_forgotten && !(unit && unit->machine_id);
}

/* For an unconfirmed record. The warnings are for machines that the restored store does not know. */
static int check_unconfirmed(const DataRecord *record, const char *unit, Restore restore,
                             const StrList *awaited, Diag *diag) {
        const int r = refuse_if_awaited(awaited, unit, diag);

        if (r == 0 && !record)
                cli_warn(
                        "the restored store knows no data of %s, so it may begin empty on any machine. If it has had data on a machine that has not been back since the restore, give it that machine's MachineID=",
                        unit);
        else if (r == 0 && restore == RESTORE_IN_PLACE)
                cli_warn(
                        "the restored store has the data of %s on machine %s. If it has moved to a machine that has not been back since the restore, give it that machine's MachineID=",
                        unit, machine_name(record->machine, record->hostname, false).text);
        return r;
}

static bool places_unconfirmed(const Changes *changes, const DataList *data,
                               const Snapshot *snapshot, Restore restore) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (restore != RESTORE_NONE && may_begin_empty(change) &&
                    is_unconfirmed(find_record(data, change), snapshot, restore))
                        return true;
        return false;
}

int unplaced_check(Client *client, const Changes *changes, const Snapshot *snapshot, Diag *diag) {
        _cleanup_(data_list_done) DataList data = { 0 };
        _cleanup_(strlist_done) StrList awaited = { 0 };
        bool has_any = false;
        Restore restore;
        int r;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                has_any |= may_begin_empty(change) || gains_data(change);
        if (!has_any)
                return 0;
        r = read_restore(client, &restore, diag) ?: client_list_data(client, &data, diag);
        if (r == 0 && places_unconfirmed(changes, &data, snapshot, restore)) {
                data_list_done(&data);
                r = read_awaited(client, restore, &awaited, diag)
                            ?: client_list_data(client, &data, diag);
        }
        for (size_t i = 0; r == 0 && i < changes->n_items; i++) {
                const Change *change = &changes->items[i];
                const DataRecord *record;

                if (gains_data(change))
                        r = check_other_folders(changes, change, &data, diag);
                if (r < 0 || !may_begin_empty(change))
                        continue;
                record = find_record(&data, change);
                r = record ? unplaced_refuse_if_diverged(record, change->name, diag)
                           : check_reused_name(changes, change, &data, diag);
                if (r == 0 && is_unconfirmed(record, snapshot, restore))
                        r = check_unconfirmed(record, change->name, restore, &awaited, diag);
        }
        return r;
}

/* The caller has read the record before read_awaited(). */
static int refuse_if_outdated(Client *client, const DataRecord *record, Diag *diag) {
        _cleanup_(data_list_done) DataList data = { 0 };
        const int r = client_list_data(client, &data, diag);
        const DataRecord *now = data_list_find(&data, record->unit);

        if (r < 0 || (now && now->id == record->id && streq(now->machine, record->machine)))
                return r ?: unplaced_refuse_if_diverged(now, record->unit, diag);
        return diag_set(
                diag, -ESTALE,
                "a machine has just told the restored store of other data of %s; repeat this command",
                record->unit);
}

int unplaced_check_record(Client *client, const DataRecord *record, const Snapshot *snapshot,
                          Diag *diag) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        Restore restore;
        const int r = read_restore(client, &restore, diag)
                              ?: unplaced_refuse_if_diverged(record, record->unit, diag);

        if (r < 0 || !is_unconfirmed(record, snapshot, restore))
                return r;
        return read_awaited(client, restore, &awaited, diag)
                       ?: refuse_if_outdated(client, record, diag)
                       ?: check_unconfirmed(record, record->unit, restore, &awaited, diag);
}
