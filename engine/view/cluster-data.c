/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/cluster-data.h"

#include <assert.h>

#include "engine/view/cluster-private.h"
#include "lib/unit/data/data.h"

/* Gets the unit's ClusterData, creating it if needed. NULL if out of memory. */
static ClusterData *data_of(Cluster *cluster, ClusterUnit *unit) {
        ClusterData *data = unit->extra->data;

        if (data || cluster_extend_unit(unit) < 0)
                return data;
        data = calloc(1, sizeof(*data));
        if (!data)
                return NULL;
        data->cluster = cluster;
        data->unit = unit;
        list_append(&cluster->data, &data->node);
        unit->extra->data = data;
        return data;
}

static void drop_written(ClusterData *data) {
        data_record_done(data->written);
        free(TAKE(data->written));
        list_remove(&data->written_node);
}

static void update_open(ClusterData *data) {
        if (data->record.machine && (data->record.from || !data->unit->is_known))
                list_append_once(&data->cluster->open_data, &data->open_node);
        else
                list_remove(&data->open_node);
}

int cluster_data_take_request(Cluster *cluster, ClusterUnit *unit, const UnitRecord *record) {
        ClusterData *data;

        if (!unit->extra->data && record->data_of.n_items == 0)
                return 0;
        data = data_of(cluster, unit);
        if (!data)
                return -ENOMEM;
        data->is_marker_due |= !unit->is_known && !cluster->is_mirror;
        update_open(data);
        cluster_mark_waiting_dirty(cluster);
        strlist_done(&data->of);
        return strlist_copy(&record->data_of, &data->of)
                       ?: cluster_data_take_content(cluster, unit);
}

int cluster_data_take_content(Cluster *cluster, ClusterUnit *unit) {
        ClusterData *data;

        /* Their records have the volume's name. */
        if (quadlet_kind(unit->name) == QUADLET_VOLUME)
                FOREACH_IN_LIST (ClusterData, user, &cluster->data, node)
                        if (user->record.volumes.n_items > 0)
                                cluster_mark_dirty(cluster, user->unit);
        if (unit->extra->data)
                strlist_done(&unit->extra->data->names);
        if (!unit->file || !(unit->file->has_local_data || unit->extra->data))
                return 0;
        data = data_of(cluster, unit);
        return data ? unit_data_expand(&unit->file->data_names, unit->name, &data->names) : -ENOMEM;
}

/* Takes ownership of the record's members, and zeroes it. */
static void set_record(ClusterData *data, DataRecord *record, bool is_stored, int64_t revision) {
        data_record_done(&data->record);
        data->record = *record;
        *record = (DataRecord){ 0 };
        data->is_stored = is_stored;
        data->is_marker_lost = false;
        data->revision = revision;
        update_open(data);
        cluster_mark_dirty(data->cluster, data->unit);
        cluster_mark_waiting_dirty(data->cluster);
}

int cluster_data_apply(Cluster *cluster, const Record *record) {
        ClusterUnit *unit = cluster_unit(cluster, record->key.unit);
        ClusterData *data = unit ? data_of(cluster, unit) : NULL;
        DataRecord copy = { 0 };

        if (!data)
                return -ENOMEM;
        data->is_listed = true;
        if (record->mod_revision < data->revision)
                return 0;
        if (record->is_deleted) {
                set_record(data, &copy, false, data->written ? record->mod_revision : 0);
                return 0;
        }
        if (cluster_learn_hostname(cluster, record->data.machine, record->data.hostname) < 0)
                return -ENOMEM;
        if (record->mod_revision == data->revision)
                return 0;
        if (data_record_copy(&record->data, &copy) < 0)
                return -ENOMEM;
        set_record(data, &copy, true, record->mod_revision);
        return 0;
}

void cluster_data_refresh_begin(Cluster *cluster) {
        FOREACH_IN_LIST (ClusterData, data, &cluster->data, node)
                data->is_listed = data->is_marker_listed = false;
}

void cluster_data_refresh_end(Cluster *cluster) {
        FOREACH_IN_LIST (ClusterData, data, &cluster->data, node)
                if (!data->is_listed && data->revision > 0)
                        set_record(data, &(DataRecord){ 0 }, false, 0);
}

void cluster_data_list_marker(Cluster *cluster, const char *name) {
        const ClusterUnit *unit = cluster_find_unit(cluster, name);

        if (unit && unit->extra->data)
                unit->extra->data->is_marker_listed = true;
}

void cluster_data_check_markers(Cluster *cluster) {
        FOREACH_IN_LIST (ClusterData, data, &cluster->data, node) {
                if (data->is_marker_due || data->written)
                        continue;
                data->is_marker_lost = cluster_data_needs_marker(&data->record) &&
                                       !data->is_marker_listed;
                if (data->is_marker_lost)
                        cluster_mark_dirty(cluster, data->unit);
        }
}

int cluster_data_note_written(ClusterData *data, const DataRecord *record) {
        assert(!data->written);

        data->written = calloc(1, sizeof(DataRecord));
        if (!data->written)
                return -ENOMEM;
        data->is_marker_due = false;
        list_append(&data->cluster->written_data, &data->written_node);
        return data_record_copy(record, data->written);
}

bool cluster_data_end_commit(Cluster *cluster, int64_t revision) {
        const bool had_data = !list_is_empty(&cluster->written_data);

        FOREACH_IN_LIST_SAFE (ClusterData, data, &cluster->written_data, written_node) {
                if (cluster_data_needs_marker(data->written)) {
                        data->is_marker_listed |= revision > 0;
                        data->is_marker_due |= revision == 0;
                }
                if (revision > data->revision) {
                        set_record(data, data->written, data->written->machine != NULL, revision);
                        data->is_listed = true;
                }
                shared_text_unref(TAKE(data->heir));
                drop_written(data);
                cluster_mark_dirty(cluster, data->unit);
        }
        return had_data;
}
