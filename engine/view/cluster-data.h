/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The records of data (DataRecord) in the view. Only units that have or had local data
 * have a ClusterData. It keeps its ClusterUnit in the view after the unit is destroyed.
 *
 * Agents and the API write these records, too. So the view has them as the store has them: a commit
 * changes the view only once it has succeeded, and the higher revision wins.
 *
 * A record with `dropped` is true only until the unit is added again, which an older leader does not
 * note there. So an empty tries/<unit> is written with it, as a marker: every version deletes that
 * key when it removes the unit once more. */

#include "engine/view/cluster.h"

/* What the view knows of one unit's data. */
struct ClusterData {
        Cluster *cluster;
        ClusterUnit *unit;
        StrList names;     /* of the data that the unit's content has */
        StrList of;        /* UnitRecord.data_of */
        DataRecord record; /* zeroed if it is missing or damaged */
        DataRecord *
                written; /* owned: what the pending commit writes, zeroed for a deletion; or NULL */
        /* Shared text: the unit that was last planned to take this data over, or NULL. */
        const char *heir;
        int64_t revision; /* of the last change, or of a deletion that the watch has yet to report */
        ListNode node;    /* Cluster.data */
        ListNode open_node;    /* Cluster.open_data */
        ListNode written_node; /* Cluster.written_data */
        bool is_stored;        /* the store has a record, perhaps a damaged one */
        bool is_listed;        /* the current list has shown the record, or is older than it */
        bool is_marker_listed; /* likewise for the marker */
        bool is_marker_due;    /* a removal that this leader has seen has deleted it */
        bool is_marker_lost;   /* one that it has not seen has done so */
};

/* The readable record of this data, or NULL. Takes NULL. */
static inline const DataRecord *cluster_data_record(const ClusterData *data) {
        return data && data->record.machine ? &data->record : NULL;
}

/* Copy what the unit's record, or its content, says about its data. Return 0 or -ENOMEM. */
[[nodiscard]] int cluster_data_take_request(Cluster *cluster, ClusterUnit *unit,
                                            const UnitRecord *record);
[[nodiscard]] int cluster_data_take_content(Cluster *cluster, ClusterUnit *unit);

/* Apply a record from a list or a watch, unless the view has a newer one. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_data_apply(Cluster *cluster, const Record *record);

/* Call these before and after a list, to drop the records that it has not shown. */
void cluster_data_refresh_begin(Cluster *cluster);
void cluster_data_refresh_end(Cluster *cluster);

/* Is this record written with a marker? */
static inline bool cluster_data_needs_marker(const DataRecord *record) {
        return record->is_dropped && !record->is_in_doubt && !record->is_forgotten &&
               record->destroyed == 0;
}

/* Call the first for each tries/<unit> of a list, and the second once that list is complete. */
void cluster_data_list_marker(Cluster *cluster, const char *name);
void cluster_data_check_markers(Cluster *cluster);

/* Note that the pending commit writes this record, which is copied. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_data_note_written(ClusterData *data, const DataRecord *record);

/* The pending commit has ended at `revision`; 0 if it has failed. Returns whether it had any data. */
bool cluster_data_end_commit(Cluster *cluster, int64_t revision);
