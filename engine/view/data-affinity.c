/* SPDX-License-Identifier: Apache-2.0 */

/* Only a stored home is binding: until the commit, engine/schedule/layout.c may still choose another
 * machine. */

#include "engine/view/data-affinity.h"

#include "engine/view/cluster-wanted.h"
#include "engine/view/data-rename.h"

static const DataRecord *own_record(const ClusterUnit *unit) {
        return cluster_data_record(unit->extra->data);
}

/* A service can go on using its data after its file has ceased to say so. A container cannot,
 * but it may have volumes that its file has never named. */
bool affinity_has_local_data(const ClusterUnit *unit) {
        const DataRecord *record;

        if (unit->requirements->global)
                return false;
        if (unit->file->has_local_data || !unit->extra->data)
                return unit->file->has_local_data;
        record = affinity_record(unit);
        return record && !record->is_forgotten && !unit->file->waives_data &&
               (quadlet_kind(unit->name) == QUADLET_NONE || record->image_volumes.n_items > 0);
}

const DataRecord *affinity_record(const ClusterUnit *unit) {
        return cluster_data_record(rename_source(unit) ?: unit->extra->data);
}

bool affinity_is_in_doubt(const ClusterData *data) {
        const DataRecord *record = cluster_data_record(data);

        if (!record)
                return false;
        /* The view has the placement of a pending commit already. */
        if (data->written)
                record = data->written;
        if (!record->machine || record->is_forgotten || record->is_switched ||
            record->destroyed > 0 || data->unit->stored.home || data->unit->n_assignments > 0 ||
            cluster_placement(data->unit)->found)
                return false;
        if (record->is_in_doubt)
                return true;
        return (!record->is_dropped || (data->is_marker_lost && !data->written)) &&
               data->unit->stored.generation == 0;
}

const char *affinity_switched_home(const ClusterUnit *unit) {
        const DataRecord *record = own_record(unit);

        if (!record || !record->is_switched || record->is_forgotten ||
            (unit->requirements && !affinity_has_local_data(unit)))
                return NULL;
        /* What a machine has told of the unit's former life yields to the data that it takes over. */
        return record->claimed > 0 && rename_source(unit) ? NULL : record->machine;
}

/* A machine that is away may have run the unit without being able to say so. */
static const char *recorded_home(const ClusterUnit *unit, const DataRecord *record) {
        const DataCopy *back = data_record_way_back(record);

        return back && cluster_has_machine(unit->extra->data->cluster, record->machine)
                       ? back->machine
                       : record->machine;
}

/* The unit has no home yet if only its new content declares its data, or if an earlier release did not
 * take that data for local. The data is then where the assigned content runs. */
static const char *unrecorded_home(const ClusterUnit *unit) {
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node) {
                const ClusterFile *old = cluster_find_file(unit->extra->data->cluster,
                                                           assignment->stored->file);

                if (old &&
                    (old->has_local_data ? assignment->stored->generation == unit->record.generation
                                         : unit->file->declares_data))
                        return unit->stored.machine;
        }
        return NULL;
}

/* A home that was found after a restore is binding even before the commit: the data is there. */
static const char *binding_home(const ClusterUnit *unit) {
        const ClusterPlacement *known = cluster_placement(unit);
        const DataRecord *record = affinity_record(unit);
        const char *placed = unit->stored.home;

        if (record && record->is_forgotten)
                return NULL;
        if (affinity_switched_home(unit))
                return affinity_switched_home(unit);
        if (known->found)
                return known->home;
        if (!record)
                return placed ?: unrecorded_home(unit) ?: unit->extra->home;
        if (placed && record == own_record(unit) && !streq(placed, record->machine))
                return placed;
        return recorded_home(unit, record);
}

static DataAffinity own_affinity(const ClusterUnit *unit) {
        const char *home = affinity_has_local_data(unit) ? binding_home(unit) : NULL;
        const ClusterData *source = home ? rename_source(unit) : NULL;

        if (!home)
                return (DataAffinity){ 0 };
        return (DataAffinity){ home, unit, source ? source->unit->name : unit->name,
                               !unit->requirements->machine_id &&
                                       affinity_is_in_doubt(source ?: unit->extra->data) };
}

bool affinity_overrules_machine_id(const ClusterUnit *unit) {
        const DataRecord *record = own_record(unit);

        if (!record || !streq_optional(own_affinity(unit).machine, record->machine) ||
            requirements_allow_machine(unit->requirements, record->machine))
                return false;
        return streq_optional(record->overruled, unit->requirements->machine_id) ||
               (unit->record.is_taken_back && (record->use == DATA_USED || record->may_return));
}

bool affinity_returns_to(const ClusterUnit *unit, const ClusterMachine *machine) {
        const DataCopy *back = own_record(unit) ? data_record_way_back(own_record(unit)) : NULL;

        return back && streq(back->machine, machine->id);
}

bool affinity_is_given_up(const ClusterUnit *unit) {
        return own_record(unit) && own_record(unit)->is_forgotten &&
               (unit->file->has_local_data || own_record(unit)->image_volumes.n_items > 0);
}

/* If several companions have a home, the first by name wins, so that all leaders agree. */
static DataAffinity affinity_of_companions(const ClusterUnit *unit) {
        DataAffinity found = { 0 };

        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node) {
                DataAffinity home = own_affinity(link->companion);

                if (home.owner && (!found.owner || strcmp(home.owner->name, found.owner->name) < 0))
                        found = home;
        }
        return found;
}

/* True of most units, and asked for each machine that is considered. */
static bool is_free_of_data(const ClusterUnit *unit) {
        return !unit->file->has_local_data && !unit->extra->data &&
               list_is_empty(&unit->extra->companions);
}

DataAffinity affinity_of(const ClusterUnit *unit) {
        DataAffinity home;

        if (unit->requirements->global || is_free_of_data(unit) ||
            (unit->requirements->machine_id && !cluster_stays_where_found(unit) &&
             !affinity_overrules_machine_id(unit)))
                return (DataAffinity){ 0 };
        home = own_affinity(unit);
        return home.machine ? home : affinity_of_companions(unit);
}

bool affinity_allows(const ClusterUnit *unit, const ClusterMachine *machine) {
        DataAffinity home = affinity_of(unit);
        const ClusterAssignment *assignment;

        if (!home.machine || (streq(home.machine, machine->id) && !home.is_in_doubt))
                return true;
        assignment = cluster_find_assignment(unit, machine);
        return home.owner != unit && assignment && assignment->is_stored;
}

bool affinity_stops_first(const ClusterUnit *unit) {
        return unit->requirements && unit->file->shares_data && !unit->requirements->global &&
               !unit_name_is_instance(unit->name);
}

const char *affinity_to_keep(const Cluster *cluster, const ClusterUnit *unit, const char *machine) {
        const char *home;

        if (!unit->is_known || (unit->requirements && !affinity_has_local_data(unit)))
                return NULL;
        if (machine && cluster_has_machine(cluster, machine))
                return machine;
        if (affinity_switched_home(unit))
                return affinity_switched_home(unit);
        if (cluster_placement(unit)->found)
                return cluster_placement(unit)->home;
        /* Without requirements, the unit's file has not arrived or is broken, so the home is kept. */
        if (!unit->requirements)
                return unit->stored.home;

        /* What only a record says is not copied: the placement would outlast a change of the record. */
        home = binding_home(unit);
        return home && affinity_record(unit) ? unit->stored.home : home;
}

void affinity_forget(ClusterUnit *unit) {
        shared_text_unref(TAKE(unit->stored.home));
}
