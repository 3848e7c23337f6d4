/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The records of data that name this machine, and the file in which they outlast a boot. record-data.c
 * keeps them up to date, and gives them back to a store that has lost them. */

#include "agent/boot/disk.h"
#include "agent/restore/restore.h"

enum { SAVED_LEFT_MAX = 128 }; /* entries that are SAVED_LEFT; the oldest is dropped */

/* LocalCopy.written of such an entry while the store is back at a time before the data had left. */
#define SAVED_REVIVED UINT64_MAX

/* What has become of a copy of data. */
typedef enum SavedState {
        SAVED_CURRENT,  /* it is the unit's data, as far as this machine knows */
        SAVED_DIVERGED, /* the store has listed the copy as such */
        SAVED_LEFT,     /* the data was moved, renamed or forgotten; there is no `record` */
        _SAVED_STATE_MAX,
} SavedState;

/* What this machine knows of one unit's data. The node's key is the unit's name. */
typedef struct SavedData {
        HashNode node;
        SavedState state;
        LocalCopy copy; /* with SAVED_LEFT, `written` is a revision at which the data had left */
        uint64_t request_s, peak; /* as in CopyDetails */
        DataRecord record;        /* owned; zeroed until it has been read */

        /* For record-data.c and comparison.c; these are not in the file. */
        uint64_t connection; /* StoreStats.n_connections when the store last agreed; or 0 */
        DataNames names;     /* only while the assignment is unconfirmed, or `is_outdated` */
        bool is_outdated;    /* as agent_has_outdated_assignment() */
        uint64_t held;  /* the generation of the first assignment that was found not to fit; or 0 */
        bool was_found; /* the unit was here up to a restore */
        struct Comparison *comparison;
        ListNode due_node;
} SavedData;

/* All of them. Zero it, and call saved_table_init(). */
typedef struct SavedTable {
        Agent *agent; /* back pointer */
        HashMap entries;
        AgentDisk *disk; /* borrowed; NULL = nothing is written */
        AgentDiskTask task;
        LoopTimer pause; /* while set, the next write waits */
        bool is_outdated, is_writing, has_failed;
} SavedTable;

/* Fill the table from `text`, the file's content or NULL. Skips what is damaged or from another
 * machine. Returns 0 or -ENOMEM. */
[[nodiscard]] int saved_table_init(SavedTable *table, Agent *agent, AgentDisk *disk,
                                   const char *text);

/* Write no more; and free the entries, none of which may have a comparison. */
void saved_table_close(SavedTable *table);
void saved_table_done(SavedTable *table);

/* The unit's entry, or NULL. */
SavedData *saved_find(const SavedTable *table, const char *unit);

/* The details of this entry, which they borrow from; zeroed for NULL. */
CopyDetails saved_details(const SavedData *saved);

/* These change an entry, and have the file written soon. The first creates the entry if needed, makes
 * it current, and returns NULL if out of memory; the second returns 0 or -ENOMEM. */
SavedData *saved_set_copy(SavedTable *table, const char *unit, const LocalCopy *copy);
[[nodiscard]] int saved_set_record(SavedTable *table, SavedData *saved, const DataRecord *record);

/* Likewise. With SAVED_LEFT, this may free another such entry that has no comparison. */
void saved_set_state(SavedTable *table, SavedData *saved, SavedState state);

/* Begin to write the file if it is out of date. Call this in each turn. */
void saved_table_flush(SavedTable *table);
