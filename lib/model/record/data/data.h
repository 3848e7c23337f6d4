/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* data/<unit>: where the local data of a unit is. The record outlives the unit.
 *
 * The leader writes it together with the unit's placement (engine/view/data-record.h). The agent sets
 * `use` to DATA_USED, and the API sets `is_forgotten`. After a restore, a
 * machine may write it again (agent/restore/record-data.c). So every write compares its revision. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum {
        DATA_LEFT_MAX = 8, /* most entries in DataRecord.left; the oldest is dropped */
        DATA_OF_MAX = 16,  /* most units whose data one unit takes over */
};

/* What a machine may expect of the data. */
typedef enum DataUse {
        DATA_UNUSED,   /* no unit is known to have been active on it, so it may not exist yet */
        DATA_USED,     /* a unit has been active on it: it must be there */
        DATA_OPTIONAL, /* only 2.4.0 writes it, after a destroy; the data must be there, too */
} DataUse;

/* Data that a unit has left behind, by a move or because its file no longer names it. */
typedef struct DataCopy {
        const char *machine;  /* the machine's ID */
        const char *hostname; /* or NULL */
        StrList names;
        uint32_t id; /* DataRecord.id at that time */
        DataUse use;
        /* Its machine has added it, since the record had lost track of it, as after a restore. */
        bool is_diverged;
} DataCopy;
DECLARE_RECORD(DataCopy, data_copy)

/* A check of the repository, which a backup has made. Zeroed is none. */
typedef struct DataCheck {
        uint64_t at_s;
        uint32_t part;     /* of the repository's data, which it has read; from 1 on */
        const char *fault; /* why it has failed, or NULL */
} DataCheck;

/* A repository of restic. Zeroed is unknown, as for the backups of 2.4.0. */
typedef struct DataRepository {
        const char *id;       /* restic's */
        const char *location; /* a digest of where the secret has it, without the login */
} DataRepository;

/* The backups of the data, as its machine reports them. Times are since the epoch; 0 = none. */
typedef struct DataBackup {
        const char *calendar; /* the unit's Backup=; NULL if none is scheduled */
        uint64_t due_s;       /* of the next one */
        uint64_t made_s;      /* of the last one, if that has all of the data's present names */
        uint64_t tried_s;     /* when the last attempt has ended */
        const char *fault;    /* why that has failed, or NULL */
        DataCheck check;      /* the last one by a backup of this data */
        /* Of the snapshot that was made or restored last; they outlast `made_s`. */
        const char *origin; /* as in DataSnapshot; NULL if it is unknown */
        DataRepository repository;
} DataBackup;

/* Whether the scheduled backups of some data need attention. */
typedef enum BackupState {
        BACKUP_IN_ORDER,
        BACKUP_FAILED,
        BACKUP_OVERDUE, /* none was made, although one was due BACKUP_GRACE_S ago */
} BackupState;

enum { BACKUP_GRACE_S = 3600 }; /* time for a backup to run */

/* The record. */
typedef struct DataRecord {
        const char *machine;  /* ID of the machine with the data */
        const char *hostname; /* of that machine, or NULL */
        StrList names;        /* from unit_data_list(); empty if the unit's file names none */
        /* From the agent: "NAME:PATH" of each volume that the file of a container does not name
         * (lib/unit/data/image-volumes.h). The leader adds them to `names`. */
        StrList image_volumes;
        /* "volume:NAME" with podman's name, for each .volume file in `names`. */
        StrList volumes;
        /* Identifies this copy of the data; never 0. It stays when the unit is renamed, and changes
         * when the unit moves or its data is forgotten. */
        uint32_t id;
        DataUse use;
        /* After a restore, only a copy that was assigned later than this is newer: the backup's
         * revision, or Refusal.newer_data of the machine that has claimed the unit for this copy. */
        uint64_t claimed;
        const char *from; /* the unit that had the data before a rename, or NULL */
        /* A MachineID= that a revert has brought back, and that leads to older data; or NULL. */
        const char *overruled;
        /* Not 0 if 2.4.0 has destroyed the unit. Such a record has no marker (cluster-data.h). */
        uint64_t destroyed;
        bool is_forgotten; /* the record binds the unit no longer; it may begin empty anywhere */
        /* No unit uses the data for now: its container mounts none, or the leader has seen the unit's
         * removal, and has confirmed that `machine` was its last home. */
        bool is_dropped;
        /* An older leader has removed the unit, and may have moved it before; or it was removed while
         * it was unconfirmed after a restore. No unit goes by this record until a person has
         * chosen the machine. */
        bool is_in_doubt;
        /* MachineID= took the unit here from the last of `left`. It can return while DATA_UNUSED. */
        bool may_return;
        /* A restore or a move has written `machine`, which overrules the unit's placement. The leader
         * clears this when that has followed. */
        bool is_switched;
        DataBackup backup;
        DataCopy *left; /* owned array, the newest last */
        size_t n_left;

        /* Only in the API. */
        const char *unit;
        bool has_unit; /* the unit exists */
} DataRecord;
DECLARE_RECORD(DataRecord, data_record)

/* The answer to GET data: the records, sorted by unit. */
typedef struct DataList {
        DataRecord *items; /* owned array */
        size_t n_items;
} DataList;
DECLARE_RECORD(DataList, data_list)

/* Returns the ID of a copy that replaces the copy `former`, or that is the first if `former` is 0. It
 * is from 1 to INT32_MAX, and depends only on the arguments. */
uint32_t data_id_next(uint32_t former, uint64_t random);

/* Has one of these copies replaced the other, directly or not? Wrongly true for one pair in 32,768, and
 * false if a daemon before 2.4.0 has made a copy between them. */
bool data_ids_are_related(uint32_t a, uint32_t b);

/* Append a copy to `left`, or to the list. Return 0 or -ENOMEM. */
[[nodiscard]] int data_record_add_left(DataRecord *record, const DataCopy *copy);
[[nodiscard]] int data_list_add(DataList *list, const DataRecord *record);

/* The copy that a unit returns to if its move is undone now, or NULL. Borrowed. */
const DataCopy *data_record_way_back(const DataRecord *record);

/* The first of the copies that were left that has diverged, or NULL. Borrowed. */
const DataCopy *data_record_diverged(const DataRecord *record);

/* Is the unit's data known to be on `machine`: not in doubt, and not in the middle of a move? */
static inline bool data_record_is_certain(const DataRecord *record) {
        return !record->is_in_doubt && !data_record_way_back(record);
}

/* The record of this unit, or NULL. Borrowed. */
const DataRecord *data_list_find(const DataList *list, const char *unit);

/* The state of the backups at this time. It means nothing if the unit no longer exists. */
BackupState data_backup_state(const DataRecord *record, uint64_t now_s);

/* Is a restore worth a try? The repository may have only some of the present folders. */
static inline bool data_may_have_snapshot(const DataRecord *record) {
        return record->backup.made_s > 0 || record->backup.tried_s > 0;
}

/* Has a backup of this data made a later check than `check`? Only those of existing units count. */
static inline bool data_check_is_later(const DataRecord *record, const DataCheck *check) {
        return record->backup.calendar && record->backup.check.at_s > check->at_s;
}
