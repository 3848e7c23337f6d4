/* SPDX-License-Identifier: Apache-2.0 */

/* Refuses an entry that would send requests across the internet unencrypted. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/client/network.h"
#include "fleetctl/plan/intent.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/clear-text.h"

/* Returns 1 if requests would cross the internet without the network, 0 if not, or a negative errno. */
static int find(Client *client, const UnitFile *entry, Diag *ret_where, Diag *diag) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(page_done) Page machines = { 0 };
        ClearText cluster = { 0 };
        int r;

        if (clear_text_is_trusted(entry))
                return 0;
        r = machines_read_all(client, &machines, diag);
        if (r < 0)
                return r;
        must(requirements_new(&requirements, entry, CLEAR_TEXT_UNIT));
        FOREACH_IN_ARRAY (const Machine, machine, machines.machines, machines.n_machines)
                must(clear_text_add_machine(&cluster, machine, requirements));
        return clear_text_find(&cluster, false, ret_where);
}

void entry_links_check(Client *client, const Intent *intent, StrList *ret_faults) {
        const FolderUnit *entry = folder_find(&intent->folder, CLEAR_TEXT_UNIT);
        _cleanup_(network_view_done) NetworkView view = { 0 };
        Diag where = { 0 }, diag = { 0 };
        int r;

        if (!entry || entry->desired != JOB_STATE_LAUNCHED)
                return;
        r = find(client, entry->file, &where, &diag);
        if (r == 0)
                return;
        if (r < 0 || client_get_network(client, &view, &diag) < 0)
                faults_add(ret_faults, "Error reading the cluster", "%s", diag.message);
        else if (!network_is_on(&view.network))
                faults_add(ret_faults, intent->name,
                           "the entry would send requests unencrypted %s: " CLEAR_TEXT_REMEDY,
                           where.message);
}

int entry_links_check_off(Client *client, Diag *diag) {
        _cleanup_(unit_done) Unit entry = { 0 };
        Diag where = { 0 };
        int r = client_get_unit(client, CLEAR_TEXT_UNIT, &entry, diag);

        if (r == 0 && entry.options && unit_desired(&entry) == JOB_STATE_LAUNCHED)
                r = find(client, entry.options, &where, diag);
        if (r <= 0)
                return r;
        return diag_set(
                diag, -EBUSY,
                "the entry would send requests unencrypted %s: remove the entry; or, " CLEAR_TEXT_TRUST,
                where.message);
}
