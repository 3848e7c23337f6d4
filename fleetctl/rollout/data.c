/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/data.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/unit-name.h"

bool change_has_local_data(const Change *change) {
        const UnitFile *former = change->current ? change->current->options : NULL;

        return !change->is_global && !unit_name_is_template(change->name) &&
               ((change->file && unit_data_is_local(change->file)) ||
                (former && unit_data_is_local(former)));
}

const DataRecord *data_find_left(const DataList *list, const Change *change) {
        const DataRecord *own = data_list_find(list, change->name);
        _cleanup_(strlist_done) StrList names = { 0 };

        if (own && !own->is_forgotten)
                return own;
        must(unit_data_list(change->file, change->name, &names));
        FOREACH_IN_ARRAY (const DataRecord, record, list->items, list->n_items)
                if (!record->has_unit && !record->is_forgotten &&
                    unit_data_overlaps(&names, &record->names) &&
                    unit_data_may_be_renamed(record->unit, change->name))
                        return record;
        return NULL;
}

/* The changes of `start` are not sorted. */
static const Change *find_change(const Changes *changes, const char *name) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (streq(change->name, name))
                        return change;
        return NULL;
}

const DataRecord *data_find_similar(const DataList *list, const Changes *changes,
                                    const Change *change) {
        const DataRecord *own = data_list_find(list, change->name), *found = NULL;
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };

        must(unit_data_list(change->file, change->name, &names));
        must(requirements_new(&requirements, change->file, change->name));
        FOREACH_IN_ARRAY (const DataRecord, record, list->items, list->n_items) {
                const Change *other;

                if (record->is_forgotten ||
                    (names.n_items > 0 ? !unit_data_overlaps(&names, &record->names)
                                       : record->names.n_items > 0) ||
                    streq(service_name(record->unit).text, service_name(change->name).text) ||
                    strlist_has(&requirements->machine_of, record->unit))
                        continue;
                other = find_change(changes, record->unit);
                if (other ? other->kind != CHANGE_PRUNE : names.n_items == 0 && record->has_unit)
                        continue;
                if (!found || (own && streq(own->machine, record->machine)))
                        found = record;
        }
        return found;
}

/* `own` is NULL while the unit has no machine. */
static void report_similar(const char *unit, const DataRecord *own, const DataRecord *other) {
        const MachineName place = machine_name(other->machine, other->hostname, false);

        (void)fflush(stdout);
        if (!own)
                cli_warn(
                        "%s does not take over the data of %s on machine %s. If it is a rename, destroy both units, and start %s with MachineID=%s",
                        unit, other->unit, place.text, unit, other->machine);
        else if (!streq(own->machine, other->machine))
                cli_warn(
                        "%s does not have the data of %s, which is on machine %s. If it is a rename, %sgive %s MachineID=%s",
                        unit, other->unit, place.text,
                        other->has_unit ? "destroy the old unit, and then " : "", unit,
                        other->machine);
        else if (other->has_unit && !other->is_dropped)
                cli_warn(
                        "%s and %s use the same data on machine %s. If it is a rename, run at once: fleetctl destroy %s. If they are to share it, say so with MachineOf=",
                        unit, other->unit, place.text, other->unit);
}

static bool may_have_moved(const Change *change) {
        return change->file && change_needs_request(change) &&
               (change->may_move || change_places(change)) && change_has_local_data(change);
}

static void report(const DataRecord *record) {
        const DataCopy *copy = record->n_left > 0 ? &record->left[record->n_left - 1] : NULL;

        if (!copy || record->is_forgotten || streq(copy->machine, record->machine))
                return;
        (void)fflush(stdout);
        cli_warn(
                "%s has data on two machines: it now uses what is on %s, and has left its earlier data on %s. This command has copied nothing. To go back to the earlier data, %sapply MachineID=%s",
                record->unit, machine_name(record->machine, record->hostname, false).text,
                machine_name(copy->machine, copy->hostname, false).text,
                record->overruled ? "apply it without MachineID=, and then " : "", copy->machine);
}

void data_report_copies(Client *client, const Changes *changes) {
        _cleanup_(data_list_done) DataList list = { 0 };
        bool is_needed = false;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                is_needed |= may_have_moved(change);
        if (!is_needed || client_list_data(client, &list, &(Diag){ 0 }) < 0)
                return;
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                const DataRecord *record = data_list_find(&list, change->name), *similar = NULL;

                if (!may_have_moved(change))
                        continue;
                if (record)
                        report(record);
                if (change_places(change) && change->data_of.n_items == 0 &&
                    !(record && record->from))
                        similar = data_find_similar(&list, changes, change);
                if (similar)
                        report_similar(change->name, record, similar);
        }
}
