/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/data-record.h"

#include "engine/view/data-affinity.h"
#include "engine/view/data-rename.h"
#include "lib/base/text.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/image-volumes.h"

void data_change_done(DataChange *change) {
        data_record_done(&change->record);
        data_record_done(&change->rest);
}

/* Not random, since the assignment is planned before the record is made. */
static uint32_t new_id(const ClusterUnit *unit, const char *machine, uint32_t former) {
        uint64_t digest = text_digest(former, unit->name, strlen(unit->name));

        digest = text_digest(digest, &unit->record.generation, sizeof(unit->record.generation));
        digest = text_digest(digest, machine, strlen(machine));
        return data_id_next(former, digest);
}

DataIdentity data_identity_on(const ClusterUnit *unit, const char *machine) {
        const DataRecord *record;
        const DataCopy *back;
        DataIdentity identity;

        if (!affinity_has_local_data(unit))
                return (DataIdentity){ 0 };
        record = affinity_record(unit);
        if (!record || record->is_forgotten)
                return (DataIdentity){ new_id(unit, machine, record ? record->id : 0) };

        back = data_record_way_back(record);
        if (streq(record->machine, machine))
                identity = (DataIdentity){ record->id, record->use };
        else if (back && streq(back->machine, machine))
                identity = (DataIdentity){ back->id, back->use };
        else
                identity = (DataIdentity){ new_id(unit, machine, record->id) };

        /* The move is undone while the new machine is away. The unit may have written there. */
        if (back && streq_optional(affinity_of(unit).machine, record->machine))
                identity.use = DATA_USED;
        return identity;
}

static int subtract(const StrList *names, const StrList *taken, StrList *ret_rest) {
        for (size_t i = 0; i < names->n_items; i++)
                if (!unit_data_has(taken, names->items[i]) &&
                    strlist_add(ret_rest, names->items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

/* Adds to `next->left` what `next` does not use of this copy. */
static int leave(DataRecord *next, DataCopy copy) {
        _cleanup_(strlist_done) StrList unnamed = { 0 }, rest = { 0 };

        if (!streq(copy.machine, next->machine))
                return data_record_add_left(next, &copy);
        if (subtract(&copy.names, &next->names, &unnamed) < 0 ||
            subtract(&unnamed, &next->volumes, &rest) < 0)
                return -ENOMEM;
        copy.names = rest;
        return rest.n_items > 0 ? data_record_add_left(next, &copy) : 0;
}

static int leave_all(DataRecord *next, const DataRecord *record) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < record->n_left; i++)
                r = leave(next, record->left[i]);
        /* There is no data on a machine that a move has only tried. */
        if (r < 0 || !record->machine || data_record_way_back(record))
                return r;
        return leave(next, (DataCopy){ record->machine, record->hostname, record->names, record->id,
                                       record->use });
}

static bool may_return(const ClusterUnit *unit, const DataRecord *former, const DataRecord *next,
                       const ClusterMachine *machine) {
        if (!former || former->is_forgotten || next->use != DATA_UNUSED)
                return false;
        if (streq(former->machine, next->machine))
                return former->may_return;
        return machine && unit->requirements->machine_id && !unit->wanted->found &&
               !streq_optional(unit->stored.home, machine->id) &&
               !affinity_returns_to(unit, machine);
}

/* Another machine may come later with a copy that is newer still. */
static uint64_t claim_of(const ClusterUnit *unit, const ClusterMachine *machine) {
        const Refusal *found = machine ? refusals_find(&machine->found, unit->name) : NULL;

        return found ? found->newer_data : 0;
}

bool data_claim_is_newest(const ClusterUnit *unit, const Refusal *found) {
        const ClusterData *data = unit->extra->data;

        return !data || found->newer_data > (data->written ?: &data->record)->claimed;
}

/* Fills in `next->volumes`. They stay as they were while a .volume file is missing. */
static int resolve_volumes(const Cluster *cluster, const DataRecord *former, DataRecord *next) {
        for (size_t i = 0; i < next->names.n_items; i++) {
                _cleanup_(freep) char *resolved = NULL;
                const ClusterUnit *volume;
                const char *name;

                if (unit_data_kind(next->names.items[i], &name) != DATA_VOLUME ||
                    quadlet_kind(name) != QUADLET_VOLUME)
                        continue;
                volume = cluster_find_unit(cluster, name);
                if (!volume || !volume->file || !volume->file->fleet) {
                        strlist_done(&next->volumes);
                        return former ? strlist_copy(&former->volumes, &next->volumes) : 0;
                }
                if (unit_data_expand_volume(volume->file->volume_name, name, &resolved) < 0 ||
                    strlist_addf(&next->volumes, "volume:%s", resolved) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* No snapshot has a folder that is new, or a volume that has taken the place of another. */
static int note_replacements(const DataRecord *former, DataRecord *next) {
        if (!former || former->id != next->id)
                return 0;
        if (!unit_data_includes(&former->names, &next->names) ||
            (former->volumes.n_items > 0 && !unit_data_includes(&former->volumes, &next->volumes)))
                next->backup.made_s = 0;
        /* Otherwise leave_all() has listed the .volume file. */
        if (!unit_data_includes(&next->names, &former->names))
                return 0;
        return leave(next, (DataCopy){ former->machine, former->hostname, former->volumes,
                                       former->id, former->use });
}

static int make_record(const ClusterUnit *unit, const DataRecord *former, DataRecord *ret_record) {
        const ClusterData *own = unit->extra->data;
        const char *home = unit->wanted->home;
        const ClusterMachine *machine = cluster_find_machine(own->cluster, home);
        const DataIdentity identity = data_identity_on(unit, home);
        DataRecord next = {
                .machine = home,
                .hostname = machine ? machine->hostname : NULL,
                .names = unit->file->has_local_data || !former ||
                                         quadlet_kind(unit->name) != QUADLET_NONE
                                 ? own->names
                                 : former->names,
                .id = identity.id,
                .use = identity.use,
                .from = own->record.from,
                .overruled = affinity_overrules_machine_id(unit) ? unit->requirements->machine_id
                                                                 : NULL,
        };
        int r;

        if (!next.hostname && former && streq(former->machine, home))
                next.hostname = former->hostname;
        if (former && !former->is_forgotten)
                next.image_volumes = former->image_volumes;
        if (former && former->id == next.id)
                next.backup = former->backup;
        else if (former) /* so that no backup creates it again while its share is not mounted */
                next.backup.repository = former->backup.repository;
        next.claimed = former && former->id == next.id ? former->claimed : claim_of(unit, machine);
        next.may_return = may_return(unit, former, &next, machine);
        r = data_record_copy(&next, ret_record);
        r = r ?: image_volumes_add_names(&next.image_volumes, &ret_record->names);
        r = r ?: resolve_volumes(own->cluster, former, ret_record);
        return r ?: leave_all(ret_record, &own->record) ?: note_replacements(former, ret_record);
}

/* Moves the source's names to the new record. The source keeps those that the unit does not have. */
static int take_over(DataChange *change) {
        const ClusterData *source = change->source;
        _cleanup_(strlist_done) StrList names = { 0 };
        DataRecord rest = source->record;
        bool is_whole;

        if (subtract(&rest.names, &change->record.names, &names) < 0)
                return -ENOMEM;
        is_whole = names.n_items == 0 || names.n_items == rest.names.n_items;

        /* A unit that only has a folder in common with a pruned one must not keep it from returning. */
        if (is_whole || source->unit->is_known) {
                free_text(TAKE(change->record.from));
                if (text_copy(source->unit->name, &change->record.from) < 0)
                        return -ENOMEM;
        }
        if (is_whole) {
                rest.names = change->record.names;
                return leave_all(&change->record, &rest);
        }
        rest.names = names;
        change->record.may_return = false;
        return data_record_copy(&rest, &change->rest);
}

/* For a unit that has no local data any more. Data=shared and the like give the data up, but only once
 * their update can no longer be reverted. */
static int release(const ClusterUnit *unit, DataChange *change) {
        DataRecord next = unit->extra->data->record;

        if (unit->file->waives_data || unit->requirements->global)
                next.is_forgotten |= unit->record.healthy_ms == 0;
        else
                next.is_dropped = true;
        if (!next.machine || data_record_equals(&next, &unit->extra->data->record))
                return 0;
        return data_record_copy(&next, &change->record);
}

/* For a unit that was removed, and perhaps submitted again, along with the deletion of its placement.
 * An older leader does not write this, so a record without it may have missed a move. */
static int confirm_last_home(const ClusterUnit *unit, DataChange *change) {
        const char *placed = unit->stored.home ?: unit->stored.machine;
        DataRecord next = unit->extra->data->record;

        if (!next.machine || (next.is_dropped && !unit->extra->data->is_marker_lost) ||
            unit->stored.generation == 0 ||
            (placed && !next.is_switched && !streq(placed, next.machine)))
                return 0;
        next.is_dropped = true;
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                next.is_in_doubt |= !unit->is_known && assignment->stored->is_unconfirmed;
        return data_record_copy(&next, &change->record);
}

/* The doubt must outlast the placement that says why the unit waits. */
static int record_doubt(const ClusterData *data, DataChange *change) {
        DataRecord next = data->record;

        next.is_in_doubt = true;
        return data_record_copy(&next, &change->record);
}

static int find_change(const ClusterUnit *unit, DataChange *ret_change) {
        const ClusterData *own = unit->extra->data;
        const DataRecord *former;
        int r;

        if (own && !own->record.is_in_doubt && affinity_is_in_doubt(own))
                return record_doubt(own, ret_change);
        if (own && !unit->is_known && !unit->is_bad)
                return confirm_last_home(unit, ret_change);
        if (!own || !unit->requirements || unit->is_bad)
                return 0;
        if (!affinity_has_local_data(unit))
                return release(unit, ret_change);

        former = affinity_record(unit);
        if (!unit->wanted->home)
                return unit->has_wanted ? 0 : confirm_last_home(unit, ret_change);
        if (!cluster_present_assignment(unit) && (rename_source(unit) || own->record.is_forgotten))
                return 0;

        ret_change->source = rename_source(unit);
        r = make_record(unit, former, &ret_change->record);
        if (r == 0 && ret_change->source)
                return take_over(ret_change);
        if (r == 0 && data_record_equals(&ret_change->record, &own->record))
                data_record_done(&ret_change->record);
        return r;
}

int data_change_find(const ClusterUnit *unit, DataChange *ret_change) {
        const ClusterData *own = unit->extra->data;
        const int r = find_change(unit, ret_change);

        if (r < 0 || ret_change->record.machine || !own || !own->is_marker_due ||
            own->is_marker_lost || !cluster_data_needs_marker(&own->record))
                return r;
        return data_record_copy(&own->record, &ret_change->record);
}
