/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/data.h"

#include "fleetctl/cli.h"
#include "fleetctl/client/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"
#include "lib/unit/unit-name.h"

bool change_has_local_data(const Change *change) {
        const UnitFile *former = change->current ? change->current->options : NULL;

        return !change->is_global && !unit_name_is_template(change->name) &&
               ((change->file && unit_data_is_local(change->file)) ||
                (former && unit_data_is_local(former)));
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
                "%s has data on two machines: it now uses what is on %s, and has left its earlier data on %s. This command has copied nothing. To go back to the earlier data, %sapply MachineID=%s with --leave-data=%s",
                record->unit, machine_name(record->machine, record->hostname, false).text,
                machine_name(copy->machine, copy->hostname, false).text,
                record->overruled ? "apply it without MachineID=, and then " : "", copy->machine,
                record->unit);
}

void data_report_copies(Client *client, const Changes *changes) {
        _cleanup_(data_list_done) DataList list = { 0 };
        bool is_needed = false;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                is_needed |= may_have_moved(change);
        if (!is_needed || client_list_data(client, &list, &(Diag){ 0 }) < 0)
                return;
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                const DataRecord *record = data_list_find(&list, change->name);

                if (record && may_have_moved(change))
                        report(record);
        }
}
