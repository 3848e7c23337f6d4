/* SPDX-License-Identifier: Apache-2.0 */

/* Warns of units that take the entry's ports. A published port wins without an error, because podman
 * redirects its packets before they reach the proxy. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/intent.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/ports.h"

static const char entry_name[] = "entry.service";

static void check_unit(const char *name, const UnitFile *file, const Ports *of_entry,
                       StrList *ret_warnings) {
        _cleanup_(ports_done) Ports ports = { 0 };
        char port[PORTS_TEXT_BYTES];

        if (streq(name, entry_name))
                return;
        must(ports_read(&ports, file, name));
        if (ports_clash(&ports, of_entry, port))
                xstrlist_addf(
                        ret_warnings,
                        "%s takes %s, which the entry needs on its machines: use Domain= instead, or another port, or a machine with the metadata entry=false",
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

void entry_ports_warn(Client *client, const Intent *intent) {
        const bool brings_entry = folder_find(&intent->folder, entry_name);
        const Page *present = &intent->cluster.units;
        _cleanup_(unit_file_freep) UnitFile *model = NULL;
        _cleanup_(strlist_done) StrList warnings = { 0 };
        _cleanup_(ports_done) Ports of_entry = { 0 };

        must(unit_file_new(&model));
        must(unit_file_add(model, "X-Fleet", "Port", "http:80 https:443"));
        must(ports_read(&of_entry, model, entry_name));

        FOREACH_IN_ARRAY (const FolderUnit, unit, intent->folder.units, intent->folder.n_units)
                if (unit->desired == JOB_STATE_LAUNCHED)
                        check_unit(unit->name, unit->file, &of_entry, &warnings);
        FOREACH_IN_ARRAY (const Unit, unit, present->units, brings_entry ? present->n_units : 0)
                if (unit->options && unit_desired(unit) == JOB_STATE_LAUNCHED &&
                    !changes_get(&intent->changes, unit->name))
                        check_unit(unit->name, unit->options, &of_entry, &warnings);

        if (warnings.n_items > 0 && (brings_entry || cluster_has_entry(client, &intent->cluster)))
                for (size_t i = 0; i < warnings.n_items; i++)
                        cli_warn("%s", warnings.items[i]);
}
