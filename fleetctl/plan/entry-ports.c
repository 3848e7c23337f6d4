/* SPDX-License-Identifier: Apache-2.0 */

/* Finds units that take the entry's ports. A published port wins without an error, because podman
 * redirects its packets before they reach the proxy. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/intent.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/ports.h"

static const char entry_name[] = "entry.service";

typedef struct Clashes {
        Ports of_entry;
        StrList faults, warnings;
} Clashes;

static void clashes_done(Clashes *clashes) {
        ports_done(&clashes->of_entry);
        strlist_done(&clashes->faults);
        strlist_done(&clashes->warnings);
}

/* A unit that says where it goes may well keep away from the entry. */
static void check_unit(const char *name, const UnitFile *file, bool is_new, Clashes *clashes) {
        const bool is_placed = unit_file_has_any(file, "X-Fleet", "MachineID", "MachineOf",
                                                 "MachineMetadata", NULL);
        _cleanup_(ports_done) Ports ports = { 0 };
        char port[PORTS_TEXT_BYTES];

        if (streq(name, entry_name))
                return;
        must(ports_read(&ports, file, name));
        if (ports_clash(&ports, &clashes->of_entry, port))
                xstrlist_addf(
                        is_new && !is_placed ? &clashes->faults : &clashes->warnings,
                        "%s takes %s, which the entry needs on its machines: use Domain= instead, or another port, or MachineMetadata=entry=false and a machine with that metadata",
                        name, port);
}

static bool cluster_has_entry(Client *client, const Snapshot *cluster) {
        _cleanup_(unit_done) Unit fetched = { 0 };
        const Unit *entry = snapshot_unit(cluster, entry_name);

        if (!entry && cluster->is_part &&
            client_get_unit(client, entry_name, &fetched, &(Diag){ 0 }) == 0)
                entry = &fetched;
        return unit_desired(entry) == JOB_STATE_LAUNCHED;
}

void entry_ports_check(Client *client, const Intent *intent, StrList *ret_faults,
                       StrList *ret_warnings) {
        const bool brings_entry = folder_find(&intent->folder, entry_name);
        const bool starts_entry = brings_entry && !cluster_has_entry(client, &intent->cluster);
        const Page *present = &intent->cluster.units;
        _cleanup_(unit_file_freep) UnitFile *model = NULL;
        _cleanup_(clashes_done) Clashes clashes = { 0 };

        must(unit_file_new(&model));
        must(unit_file_add(model, "X-Fleet", "Port", "http:80 https:443"));
        must(ports_read(&clashes.of_entry, model, entry_name));

        FOREACH_IN_ARRAY (const FolderUnit, unit, intent->folder.units, intent->folder.n_units) {
                const Change *change = changes_get(&intent->changes, unit->name);

                if (unit->desired == JOB_STATE_LAUNCHED)
                        check_unit(unit->name, unit->file,
                                   starts_entry || (change && change_brings_content(change)),
                                   &clashes);
        }
        FOREACH_IN_ARRAY (const Unit, unit, present->units, brings_entry ? present->n_units : 0)
                if (unit->options && unit_desired(unit) == JOB_STATE_LAUNCHED &&
                    !changes_get(&intent->changes, unit->name))
                        check_unit(unit->name, unit->options, starts_entry, &clashes);

        if (clashes.faults.n_items + clashes.warnings.n_items == 0 ||
            (!brings_entry && !cluster_has_entry(client, &intent->cluster)))
                return;
        for (size_t i = 0; i < clashes.faults.n_items; i++)
                xstrlist_add(ret_faults, clashes.faults.items[i]);
        for (size_t i = 0; i < clashes.warnings.n_items; i++)
                xstrlist_add(ret_warnings, clashes.warnings.items[i]);
}
