/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/transfer/stale.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/transfer/transfer.h"
#include "fleetctl/units/lost.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"
#include "lib/unit/quadlet.h"

/* Has another unit its data under this name on the machine by now? */
static bool is_taken(const DataList *list, const char *machine, char *name) {
        FOREACH_IN_ARRAY (const DataRecord, other, list->items, list->n_items)
                if (streq(other->machine, machine) &&
                    (unit_data_shares_files(&other->names, &(StrList){ &name, 1 }) ||
                     strlist_has(&other->volumes, name)))
                        return true;
        return false;
}

/* The names in the copy on which the unit would start, with podman's for those of .volume files. */
static void list_names(const DataList *list, const DataRecord *record, const DataCopy *copy,
                       StrList *ret_names) {
        if (streq(copy->machine, record->machine))
                return;
        FOREACH_IN_ARRAY (char *, name, copy->names.items, copy->names.n_items) {
                const bool is_file = quadlet_kind(*name) == QUADLET_VOLUME;
                const StrList meant = is_file ? record->volumes : (StrList){ name, 1 };

                for (size_t i = 0; unit_data_has(&record->names, *name) && i < meant.n_items; i++)
                        if (!is_taken(list, copy->machine, meant.items[i]))
                                xstrlist_add_once(ret_names, meant.items[i]);
        }
}

/* A machine that is away may return before the unit has found another, unless it was removed. */
static int check_away(Client *client, const char *machine, Diag *diag) {
        _cleanup_(strlist_done) StrList lost = { 0 };
        const int r = lost_list_ids(client, &lost, diag);

        if (r < 0 || !strlist_has(&lost, machine))
                return r;
        return diag_set(
                diag, -EHOSTDOWN,
                "wait for that machine, which is away; if it is off for good, run: fleetctl remove %s",
                machine);
}

static int check_copy(Client *client, const char *machine, const TransferPart *part, Diag *diag) {
        _cleanup_(page_done) Page machines = { 0 };
        const int r = machines_read_all(client, &machines, diag);
        const Machine *listed = page_find_machine(&machines, machine);

        if (r < 0)
                return r;
        if (!listed || listed->missing_since_s > 0)
                return check_away(client, machine, diag);
        return transfer_inspect(client, machine, part, diag);
}

int stale_refuse(Client *client, const DataList *list, const DataRecord *record) {
        _cleanup_(strlist_done) StrList refused = { 0 };

        FOREACH_IN_ARRAY (const DataCopy, copy, record->left, record->n_left) {
                _cleanup_(strlist_done) StrList names = { 0 };
                const MachineName name = machine_name(copy->machine, copy->hostname, false);
                Diag diag = { 0 };
                int r;

                list_names(list, record, copy, &names);
                if (names.n_items == 0 || strlist_has(&refused, copy->machine))
                        continue;
                r = check_copy(client, copy->machine,
                               &(TransferPart){ record->unit, .former = names }, &diag);
                if (r == 0)
                        continue;
                xstrlist_add(&refused, copy->machine);
                (void)cli_fail("%s could start on the stale copy that it has left on machine %s.",
                               record->unit, name.text);
                (void)cli_fail(
                        "  To use that copy, give the unit MachineID=%s, and apply it with --leave-data=%s",
                        copy->machine, record->unit);
                (void)cli_fail("  Otherwise, %s", diag_cause(&diag, r));
        }
        return refused.n_items > 0 ? cli_fail("Nothing was changed.") : EXIT_OK;
}
