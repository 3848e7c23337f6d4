/* SPDX-License-Identifier: Apache-2.0 */

/* A long list shows the store at one revision, while the view keeps changing. So for each listed
 * record, the view must know whether it already has something newer:
 *
 *   unit                    ClusterUnit.revision is the revision at which a watch or the list last
 *                           reported it.
 *   placement, assignment   The leader's own writes are newer. They mark the object with the
 *                           list's number, as the list itself does; Cluster.removed has the
 *                           deleted assignments. A write by anybody else causes another list.
 *
 * No unit is freed during the list, so that these marks survive. Afterwards, an object that the
 * view regards as stored but that has no mark is missing in the store. If a record differs from the
 * view, the leader adopts it, as a new leader would. */

#include "engine/view/cluster-refresh.h"

#include <sys/param.h>

#include "engine/view/cluster-data.h"
#include "engine/view/cluster-private.h"
#include "engine/view/cluster-wanted.h"
#include "lib/base/text.h"

/* Buckets of Cluster.units per cluster_compare_sweep(). Planning their units takes some 20 ms. */
enum { SWEEP_BUCKETS = 16384 };

static int apply_deletion(Cluster *cluster, RecordKey key) {
        return cluster_apply(cluster, &(Record){ .key = key, .is_deleted = true });
}

static int revert_unit(Cluster *cluster, ClusterUnit *unit) {
        int r = 0;

        cluster_mark_dirty(cluster, unit);
        cluster_mark_companions_dirty(cluster, unit);
        cluster_mark_waiting_dirty(cluster);
        if (!list_node_is_linked(&unit->commit_node))
                return 0;

        list_remove(&unit->commit_node);
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (r == 0 && cluster_assignment_differs(assignment))
                        r = cluster_load_assignment(cluster, unit, assignment->machine,
                                                    assignment->is_stored ? assignment->stored
                                                                          : NULL);
        if (r < 0)
                return r;
        return cluster_load_placement(cluster, unit, unit->has_stored ? &unit->stored : NULL);
}

int cluster_revert(Cluster *cluster) {
        ListNode *node;
        int r = 0;

        while (r == 0 && (node = list_first(&cluster->uncommitted)))
                r = revert_unit(cluster, container_of(node, ClusterUnit, commit_node));
        return r;
}

/* Files and machines */

void cluster_refresh_begin(Cluster *cluster) {
        cluster_data_refresh_begin(cluster);
        FOREACH_IN_MAP (ClusterFile, file, &cluster->files, node) {
                file->is_listed = false;
                file->is_expected = true;
                list_remove(&file->unused_node);
        }
        FOREACH_IN_MAP (ClusterMachine, machine, &cluster->machines, node)
                machine->is_record_listed = machine->is_metadata_listed = machine->is_drain_listed =
                        false;
}

static int refresh_file(Cluster *cluster, const Record *record) {
        ClusterFile *file = cluster_file(cluster, record->key.unit);

        if (!file)
                return -ENOMEM;
        file->is_listed = true;
        return file->mod_revision == record->mod_revision ? 0 : cluster_apply(cluster, record);
}

/* Applies the record only if it has changed, since applying replans all units of the machine. */
static int refresh_machine(Cluster *cluster, const Record *record) {
        ClusterMachine *machine = cluster_machine(cluster, record->key.machine);
        bool is_known;

        if (!machine)
                return -ENOMEM;

        if (record->key.kind == RECORD_MACHINE) {
                machine->is_record_listed = !record->is_bad || record->lease != 0;
                is_known = machine->record_revision == record->mod_revision;
        } else if (record->key.kind == RECORD_METADATA) {
                machine->is_metadata_listed = true;
                is_known = machine->metadata_revision == record->mod_revision;
        } else {
                machine->is_drain_listed = true;
                is_known = machine->is_drained;
        }
        return is_known ? 0 : cluster_apply(cluster, record);
}

int cluster_refresh(Cluster *cluster, const Record *record) {
        const RecordKind kind = record->key.kind;

        if (kind == RECORD_DATA)
                return cluster_data_apply(cluster, record);
        if (kind == RECORD_FILE)
                return refresh_file(cluster, record);
        if (kind == RECORD_MACHINE || kind == RECORD_METADATA ||
            operation_key_is_drain(&record->key))
                return refresh_machine(cluster, record);
        return 0;
}

static int sweep_machine(Cluster *cluster, ClusterMachine *machine) {
        const char *id = machine->id, *drain = operation_verb_to_string(OPERATION_DRAIN);
        int r = 0;

        if (machine->has_record && !machine->is_record_listed)
                r = apply_deletion(cluster, (RecordKey){ RECORD_MACHINE, .machine = id });
        if (r == 0 && machine->metadata_revision > 0 && !machine->is_metadata_listed)
                r = apply_deletion(cluster, (RecordKey){ RECORD_METADATA, .machine = id });
        if (r == 0 && machine->is_drained && !machine->is_drain_listed)
                r = apply_deletion(cluster, (RecordKey){ RECORD_OPERATION, id, .unit = drain });
        if (r == 0 && !machine->has_record && machine->metadata_revision == 0 &&
            !machine->is_drained && machine->n_assignments == 0 &&
            !hash_map_get(&cluster->texts, id))
                cluster_machine_free(cluster, machine);
        return r;
}

/* A file that was first named after the list began may still arrive, so it is not marked missing. */
static int sweep_file(Cluster *cluster, ClusterFile *file) {
        file->is_missing = file->is_expected && !(file->is_listed && file->fleet);
        if (file->mod_revision > 0 && !file->is_listed)
                return apply_deletion(cluster, (RecordKey){ RECORD_FILE, .unit = file->hash });
        if (file->is_missing)
                FOREACH_IN_LIST (ClusterUnit, unit, &file->units, file_node)
                        cluster_mark_dirty(cluster, unit);
        return 0;
}

int cluster_refresh_end(Cluster *cluster) {
        /* Uncommitted decisions may be based on the machines as they were before an outage. */
        int r = cluster_revert(cluster);

        cluster_data_refresh_end(cluster);
        FOREACH_IN_MAP_SAFE (ClusterFile, file, &cluster->files, node)
                r = r ?: sweep_file(cluster, file);
        FOREACH_IN_MAP_SAFE (ClusterMachine, machine, &cluster->machines, node)
                r = r ?: sweep_machine(cluster, machine);
        return r;
}

/* Units, placements and assignments */

void cluster_compare_begin(Cluster *cluster) {
        cluster->is_comparing = true;
        /* 0 is the mark of objects that no list has seen. */
        cluster->list_number = cluster->list_number % UINT16_MAX + 1;
}

void cluster_compare_end(Cluster *cluster, int64_t revision) {
        cluster->is_comparing = false;
        if (revision > 0)
                cluster->compared_revision = revision;
        hash_map_free_all(&cluster->removed);
}

bool cluster_is_ahead_of(const Cluster *cluster, const Record *record) {
        const ClusterUnit *unit;

        if (record->key.kind != RECORD_UNIT || cluster->list_number == 0)
                return false;
        unit = cluster_find_unit(cluster, record->key.unit);
        return record->mod_revision <= cluster->compared_revision ||
               (unit && record->mod_revision <= unit->revision);
}

static int note_removed(Cluster *cluster, const char *machine, const char *unit) {
        _cleanup_(freep) char *key = NULL;
        const char *shared;

        if (!cluster->is_comparing)
                return 0;
        key = text_format("%s/%s", machine, unit);
        return key ? shared_text_get(&cluster->removed, key, &shared) : -ENOMEM;
}

int cluster_note_written(Cluster *cluster, ClusterAssignment *assignment) {
        assignment->list_number = cluster->list_number;
        return assignment->is_wanted
                       ? 0
                       : note_removed(cluster, assignment->machine->id, assignment->unit->name);
}

/* Always false if there is a rollout or restarts: these are rare, so they are not compared. */
static bool unit_is_as_listed(const ClusterUnit *unit, const Record *record) {
        const UnitRecord *listed = &record->unit;
        const ClusterRequest *known = &unit->record;

        if (record->is_bad || unit->is_bad)
                return record->is_bad == unit->is_bad;
        return unit->is_known && streq(known->file, listed->file) &&
               known->generation == listed->generation && known->keeps == listed->keeps &&
               known->restart == listed->restart && known->healthy_ms == listed->healthy_ms &&
               known->desired == listed->desired && known->starts_once == listed->starts_once &&
               !listed->rollout && !unit->extra->rollout &&
               listed->restarts.n_entries + unit->extra->restarts.n_entries == 0;
}

static int correct_unit(Cluster *cluster, const Record *record, int64_t changed_at) {
        cluster->corrected_revision = MAX(cluster->corrected_revision, changed_at);
        return cluster_apply(cluster, record);
}

static int compare_unit(Cluster *cluster, ClusterUnit *unit, const Record *record,
                        int64_t revision) {
        int r = 0;

        if (unit->revision > revision)
                return 0;
        if (!unit_is_as_listed(unit, record))
                r = correct_unit(cluster, record, record->mod_revision);
        unit->revision = revision;
        return r;
}

static int compare_placement(Cluster *cluster, ClusterUnit *unit, const Record *record) {
        _cleanup_(cluster_placement_done) ClusterPlacement listed = { 0 };

        if (unit->list_number == cluster->list_number)
                return 0;

        unit->list_number = cluster->list_number;
        if (cluster_placement_from_record(&cluster->texts, &record->placement, &listed) < 0)
                return -ENOMEM;
        if (unit->has_stored && cluster_placement_equals(&listed, &unit->stored))
                return 0;
        return revert_unit(cluster, unit) ?: cluster_apply(cluster, record);
}

/* Returns 1 if the leader has removed the assignment since the list began, else 0; or -ENOMEM. */
static int was_removed(const Cluster *cluster, const RecordKey *key) {
        _cleanup_(freep) char *text = text_format("%s/%s", key->machine, key->unit);

        return text ? hash_map_get(&cluster->removed, text) != NULL : -ENOMEM;
}

static int compare_assignment(Cluster *cluster, ClusterUnit *unit, const Record *record) {
        _cleanup_(cluster_schedule_done) ClusterSchedule listed = { .file = "" };
        ClusterMachine *machine = cluster_machine(cluster, record->key.machine);
        ClusterAssignment *assignment;
        int r = 0;

        if (!machine ||
            cluster_schedule_from_record(&cluster->texts, &record->schedule, &listed) < 0)
                return -ENOMEM;

        assignment = cluster_find_assignment(unit, machine);
        if (assignment && assignment->list_number == cluster->list_number)
                return 0;
        if (!assignment || !assignment->is_stored)
                r = was_removed(cluster, &record->key);
        if (r != 0)
                return r < 0 ? r : 0;

        if (!assignment || !assignment->is_stored ||
            !cluster_schedule_equals(&listed, assignment->stored))
                r = revert_unit(cluster, unit)
                            ?: cluster_load_assignment(cluster, unit, machine, &listed);
        if (r == 0)
                cluster_find_assignment(unit, machine)->list_number = cluster->list_number;
        return r;
}

int cluster_compare(Cluster *cluster, const Record *record, int64_t revision) {
        ClusterUnit *unit = cluster_unit(cluster, record->key.unit);

        if (!unit)
                return -ENOMEM;
        if (record->key.kind == RECORD_UNIT)
                return compare_unit(cluster, unit, record, revision);
        return record->key.kind == RECORD_PLACEMENT ? compare_placement(cluster, unit, record)
                                                    : compare_assignment(cluster, unit, record);
}

static bool assignment_is_missing(const Cluster *cluster, const ClusterAssignment *assignment) {
        return assignment->is_stored && assignment->list_number != cluster->list_number;
}

static int sweep_unit(Cluster *cluster, ClusterUnit *unit) {
        const bool lacks_placement = unit->has_stored && unit->list_number != cluster->list_number;
        bool lacks_assignment = false;
        int r = 0;

        cluster_mark_dirty(cluster, unit);
        if ((unit->is_known || unit->is_bad) && unit->revision < cluster->compared_revision)
                r = correct_unit(
                        cluster,
                        &(Record){ { RECORD_UNIT, .unit = unit->name }, .is_deleted = true },
                        unit->revision + 1);
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                lacks_assignment |= assignment_is_missing(cluster, assignment);
        if (r < 0 || !(lacks_placement || lacks_assignment))
                return r;

        r = revert_unit(cluster, unit);
        FOREACH_IN_LIST_SAFE (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (r == 0 && assignment_is_missing(cluster, assignment))
                        r = cluster_load_assignment(cluster, unit, assignment->machine, NULL);
        return r == 0 && lacks_placement ? cluster_load_placement(cluster, unit, NULL) : r;
}

/* If the map grows meanwhile, units only move to later buckets, so none is missed. */
int cluster_compare_sweep(Cluster *cluster, size_t *io_cursor) {
        const size_t end = *io_cursor + SWEEP_BUCKETS;
        const HashMap *units = &cluster->units;

        for (; *io_cursor < end && *io_cursor < units->n_buckets; ++*io_cursor)
                for (HashNode *node = units->buckets[*io_cursor]; node; node = node->next)
                        if (sweep_unit(cluster, container_of(node, ClusterUnit, node)) < 0)
                                return -ENOMEM;
        return *io_cursor < units->n_buckets;
}

/* In a standby's view, records from the watches are marked like the leader's own writes. If such a
 * record is older than the list, the watch will also bring the later changes. */

int cluster_mirror(Cluster *cluster, const Record *record) {
        ClusterUnit *unit = cluster_unit(cluster, record->key.unit);
        ClusterMachine *machine;

        if (!unit)
                return -ENOMEM;
        if (record->key.kind == RECORD_PLACEMENT) {
                unit->list_number = cluster->list_number;
                return record->is_deleted ? cluster_load_placement(cluster, unit, NULL)
                                          : cluster_apply(cluster, record);
        }

        machine = cluster_machine(cluster, record->key.machine);
        if (machine && record->is_deleted)
                return cluster_load_assignment(cluster, unit, machine, NULL)
                               ?: note_removed(cluster, machine->id, unit->name);
        if (!machine || cluster_apply(cluster, record) < 0)
                return -ENOMEM;
        return cluster_note_written(cluster, cluster_find_assignment(unit, machine));
}

void cluster_mirror_collect(Cluster *cluster) {
        for (ListNode *node; (node = list_pop(&cluster->dirty));) {
                ClusterUnit *unit = container_of(node, ClusterUnit, dirty_node);

                cluster_trim_unit(unit);
                cluster_collect_unit(cluster, unit);
        }
}

void cluster_mirror_end(Cluster *cluster) {
        cluster->is_mirror = false;
        FOREACH_IN_MAP (ClusterUnit, unit, &cluster->units, node) {
                unit->is_paired = false;
                cluster_mark_dirty(cluster, unit);
        }
}
