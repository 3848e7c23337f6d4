/* SPDX-License-Identifier: Apache-2.0 */

/* Refuses the files that would start a unit without its data. Only commands that a person types call
 * this: a revert must always be possible. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/rollout/data.h"
#include "fleetctl/transfer/transfer.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/quadlet.h"

/* "db" also means db.container, and the name of a template all of its instances. */
static bool is_meant(const StrList *words, const char *unit) {
        const ServiceName service = service_name(unit);

        for (size_t i = 0; i < words->n_items; i++) {
                _cleanup_(freep) char *name = NULL;

                must(unit_name_mangle(words->items[i], &name));
                if (quadlet_is_same_service(unit, name) ||
                    quadlet_is_same_service(service.text, name))
                        return true;
        }
        return false;
}

static void check_loss(const Cli *cli, const DataLoss *loss, StrList *ret_faults) {
        const TransferPart part = { loss->unit, loss->names, .former = loss->former };
        Diag found = { 0 };

        if (is_meant(&cli->options.leave_data, loss->unit) ||
            (loss->machine && loss->names.n_items > 0 &&
             transfer_inspect(cli->client, loss->machine, &part, &found) == 0))
                return;
        faults_add(ret_faults, loss->unit, "it %s%s%s. If that is meant, add --leave-data=%s",
                   loss->why, *found.message ? "; " : "", found.message, loss->unit);
}

static void check_rename(const Intent *intent, const Change *change, StrList *ret_faults) {
        for (size_t i = 0; i < change->data_of.n_items; i++) {
                const Unit *old = snapshot_unit(&intent->cluster, change->data_of.items[i]);

                if (old && !changes_search(&intent->changes, old->name))
                        faults_add(ret_faults, change->name,
                                   "it has the data of %s, which stays: %s", old->name,
                                   data_advise_removal(old));
        }
}

static int report(const StrList *faults) {
        (void)fflush(stdout);
        for (size_t i = 0; i < faults->n_items; i++)
                (void)cli_fail("%s", faults->items[i]);
        return faults->n_items > 0 ? cli_fail("Nothing was changed.") : EXIT_OK;
}

static void find_refusals(const Cli *cli, const Intent *intent, StrList *ret_faults) {
        if (intent->lacks_data)
                xstrlist_add(ret_faults, "Cannot tell whether the units keep their data");
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items)
                check_rename(intent, change, ret_faults);
        FOREACH_IN_ARRAY (const DataLoss, loss, intent->losses, intent->n_losses)
                if (changes_search(&intent->changes, loss->unit)->kind != CHANGE_LATER)
                        check_loss(cli, loss, ret_faults);
}

int data_refuse_folder(const Cli *cli, const Intent *intent) {
        _cleanup_(strlist_done) StrList faults = { 0 };

        find_refusals(cli, intent, &faults);
        if (faults.n_items > 0)
                intent_print(cli, intent);
        return report(&faults);
}

static bool concern_data(const Changes *changes) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change_brings_content(change) && data_is_concerned(change))
                        return true;
        return false;
}

int data_refuse_files(const Cli *cli, const Changes *changes) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        _cleanup_(intent_done) Intent intent = { .changes = *changes };
        Diag diag = { 0 };
        int r = 0;

        if (concern_data(changes))
                r = snapshot_read(cli->client, NULL, &intent.cluster, &diag)
                            ?: client_list_data(cli->client, &intent.data, &diag);
        r = r ?: data_find_rivals(cli->client, &intent, &faults, &diag);
        if (r == 0)
                resources_check(cli->client, &intent, &faults);
        if (r == 0 && faults.n_items == 0) {
                data_add_notes(&intent);
                find_refusals(cli, &intent, &faults);
        }
        intent.changes = (Changes){ 0 }; /* borrowed */
        return r < 0 ? cli_fail_because("Error reading the cluster", r, &diag) : report(&faults);
}
