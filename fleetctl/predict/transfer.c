/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/predict/transfer.h"

#include "engine/schedule/fit.h"
#include "fleetctl/alloc/alloc.h"
#include "fleetctl/predict/simulation.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"

static void add_member(StrList *group, const ClusterUnit *unit) {
        if (unit->is_known && !cluster_unit_is_global(unit))
                xstrlist_add_once(group, unit->name);
}

static void add_sharers(StrList *group, const DataList *data, const DataRecord *own) {
        FOREACH_IN_ARRAY (const DataRecord, other, data->items, data->n_items)
                if (other->has_unit && !other->is_forgotten &&
                    streq(other->machine, own->machine) &&
                    unit_data_shares_files(&own->names, &other->names))
                        xstrlist_add_once(group, other->unit);
}

void predict_group(const ClusterLists *lists, const char *name, StrList *ret_group) {
        _cleanup_(simulation_done) Simulation simulation = { 0 };

        simulation_load(&simulation, lists->units, lists->states, lists->machines, lists->data);
        xstrlist_add(ret_group, name);
        for (size_t i = 0; i < ret_group->n_items; i++) {
                const ClusterUnit *unit = cluster_find_unit(&simulation.cluster,
                                                            ret_group->items[i]);
                const DataRecord *own = data_list_find(lists->data, ret_group->items[i]);

                if (own)
                        add_sharers(ret_group, lists->data, own);
                if (!unit)
                        continue;
                FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                        add_member(ret_group, link->peer);
                FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node)
                        add_member(ret_group, link->companion);
        }
}

static int check_machine_id(const Unit *unit, const char *machine, Diag *diag) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        must(requirements_new(&requirements, unit->options, unit->name));
        if (requirements_allow_machine(requirements, machine))
                return 0;
        return diag_set(
                diag, -EXDEV,
                "%s has MachineID=%s. Remove that line and apply the unit, which then stays with its data; and try again",
                unit->name, requirements->machine_id);
}

static int check_metadata(const ClusterUnit *unit, const ClusterMachine *machine, Diag *diag) {
        const char *key = metadata_unmet_key(&machine->merged, unit->requirements);

        if (!key)
                return 0;
        return diag_set(
                diag, -ENOSPC,
                "%s asks for another %s in MachineMetadata=. Change that line and apply the unit, which then stays with its data; and try again",
                unit->name, key);
}

/* Units without local data have no record, but may use the same folders all the same. */
static int check_neighbour(const Unit *unit, const TransferRecord *transfer, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };

        must(unit_data_list(unit->options, unit->name, &names));
        FOREACH_IN_ARRAY (const TransferPart, part, transfer->parts, transfer->n_parts)
                if (unit_data_overlaps(&part->names, &names))
                        return diag_set(diag, -ENOSPC, "%s has its data in the same place there",
                                        unit->name);
        return 0;
}

static int check_units(const ClusterLists *lists, const StrList *group,
                       const TransferRecord *transfer, Diag *diag) {
        const DataRecord *obstacle = transfer_find_obstacle(transfer, lists->data);
        int r = 0;

        FOREACH_IN_ARRAY (const Unit, unit, lists->units->units, lists->units->n_units) {
                if (r < 0 || !unit->name || !unit->options)
                        continue;
                if (strlist_has(group, unit->name))
                        r = check_machine_id(unit, transfer->machine, diag);
                else if (streq_optional(unit->machine_id, transfer->machine))
                        r = check_neighbour(unit, transfer, diag);
        }
        if (r == 0 && obstacle)
                return diag_set(diag, -ENOSPC, "%s has its data in the same place there",
                                obstacle->unit);
        return r;
}

static void switch_part(Cluster *cluster, const DataList *data, TransferPart part,
                        const char *machine) {
        static const DataRecord none;
        _cleanup_(data_record_done) DataRecord next = { 0 };

        part.new_id = part.id + 1;
        must(transfer_switch_data(&part, data_list_find(data, part.unit) ?: &none, machine, NULL,
                                  &next));
        must(cluster_apply(cluster, &(Record){ { RECORD_DATA, .unit = part.unit },
                                               .mod_revision = INT32_MAX,
                                               .data = next }));
}

int predict_transfer(const ClusterLists *lists, const StrList *group,
                     const TransferRecord *transfer, Diag *diag) {
        _cleanup_(simulation_done) Simulation simulation = { 0 };
        Cluster *cluster = &simulation.cluster;
        int r = check_units(lists, group, transfer, diag);
        const ClusterMachine *machine;

        simulation_load(&simulation, lists->units, lists->states, lists->machines, lists->data);
        FOREACH_IN_ARRAY (const TransferPart, part, transfer->parts, transfer->n_parts)
                switch_part(cluster, lists->data, *part, transfer->machine);
        simulation_plan(&simulation);

        machine = cluster_find_machine(cluster, transfer->machine);
        for (size_t i = 0; r == 0 && i < group->n_items; i++) {
                const ClusterUnit *unit = cluster_find_unit(cluster, group->items[i]);

                if (!unit || !fit_is_placeable(unit) || (machine && fit_is_on(unit, machine)))
                        continue;
                r = machine ? check_metadata(unit, machine, diag) : 0;
                if (r == 0)
                        r = diag_set(diag, -ENOSPC, "%s would not run there: %s", unit->name,
                                     unit->wanted->why ?: "it cannot leave its machine");
        }
        return r;
}

void predict_pool(const ClusterLists *lists, const StrList *group, StrList *ret_ids) {
        _cleanup_(simulation_done) Simulation simulation = { 0 };

        simulation_load(&simulation, lists->units, lists->states, lists->machines, lists->data);
        FOREACH_IN_ARRAY (const Machine, listed, lists->machines->machines,
                          lists->machines->n_machines) {
                const ClusterMachine *machine =
                        listed->id ? cluster_find_machine(&simulation.cluster, listed->id) : NULL;
                bool fits = machine;

                for (size_t i = 0; fits && i < group->n_items; i++) {
                        const ClusterUnit *unit = cluster_find_unit(&simulation.cluster,
                                                                    group->items[i]);

                        fits = !unit || !fit_is_placeable(unit) ||
                               !metadata_unmet_key(&machine->merged, unit->requirements);
                }
                if (fits)
                        xstrlist_add(ret_ids, listed->id);
        }
}
