/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* transfer/<id>: one backup, restore or move of local data, a listing of snapshots, or a look at
 * folders. The API writes it, for the client that asks and for the machines that do the work
 * (programs/transfer).
 *
 *   backup, snapshots   ASKED -> TAKEN -> DONE
 *   inspect             the same; it fails unless the machine has files under each of `names`, and none
 *                       under `former` that are newer
 *   restore             ASKED -> TAKEN -> SWITCHED -> DONE
 *   move                every stage up to DONE; target and source take turns
 *
 * Any stage before SWITCHED can become FAILED. The write of SWITCHED also changes the records of the
 * data, so it alone decides which copy is the data. */

#include "lib/model/record/data/data.h"

/* The secret with restic's variables. */
#define TRANSFER_SECRET "backup-repository"
/* The message if that secret does not exist. */
#define TRANSFER_SECRET_MISSING                                                                                                                             \
        "the cluster has no repository for backups; put RESTIC_REPOSITORY= and RESTIC_PASSWORD= into a file, and run: fleetctl secret set " TRANSFER_SECRET \
        " <FILE"

enum {
        TRANSFER_ID_BYTES = 13, /* twelve hexadecimal digits, and NUL */
        TRANSFER_PORT = 4445,
        TRANSFER_PARTS_MAX = 16,
        TRANSFER_FALLBACKS_MAX = 4,
        TRANSFER_SNAPSHOTS_MAX = 1000,
        TRANSFERS_MAX = 1024,  /* records in the store */
        TRANSFER_TAKE_S = 120, /* a request that no machine has taken by then is void */
};

/* What is asked for. */
typedef enum TransferVerb {
        TRANSFER_BACKUP,
        TRANSFER_SNAPSHOTS,
        TRANSFER_RESTORE,
        TRANSFER_MOVE,
        TRANSFER_INSPECT,
} TransferVerb;

/* How far it is. A stage never goes back. */
typedef enum TransferStage {
        TRANSFER_ASKED,
        TRANSFER_TAKEN,    /* `machine` is at work */
        TRANSFER_OFFERED,  /* the source listens */
        TRANSFER_COPIED,   /* the target has copied the data of the running units */
        TRANSFER_STOPPED,  /* the source has stopped them */
        TRANSFER_RECEIVED, /* the target has all of it on its disk */
        TRANSFER_SWITCHED, /* the new copy is the data, and is being put in place */
        TRANSFER_DONE,
        TRANSFER_FAILED,
} TransferStage;

/* One unit whose data is concerned. */
typedef struct TransferPart {
        const char *unit;
        StrList names;        /* as in DataRecord */
        uint32_t id;          /* DataRecord.id at the request; 0 if there was no record */
        uint32_t new_id;      /* from the switch on; chosen by the API */
        const char *snapshot; /* the ID of the one to restore, or NULL */
        const char *from; /* another unit, whose snapshots it gets instead of its own; or NULL */
        uint64_t made_s;  /* of a restore: DataBackup.made_s from the switch on */
        StrList former; /* of an inspection: the data that `names` are a copy of, or have replaced */
        const char *origin; /* of a restore: DataBackup.origin from the switch on */
} TransferPart;
DECLARE_RECORD(TransferPart, transfer_part)

/* The unit whose snapshots the part gets. Borrowed. */
static inline const char *transfer_part_source(const TransferPart *part) {
        return part->from ?: part->unit;
}

/* A snapshot in the repository. */
typedef struct DataSnapshot {
        const char *id;
        const char *unit;     /* the unit whose data it has */
        const char *origin;   /* equal in snapshots that stem from the same data */
        const char *hostname; /* or NULL */
        uint64_t at_s;
        bool is_dump;       /* it has the output of BackupCommand= */
        bool is_incomplete; /* it lacks data to which one of its links leads */
        bool is_restored;   /* its origin has begun with a restore, and so not empty */
} DataSnapshot;
DECLARE_RECORD(DataSnapshot, data_snapshot)

/* The record. Strings other than `machine` may be NULL. */
typedef struct TransferRecord {
        TransferVerb verb;
        TransferStage stage;
        const char *machine; /* ID of the machine that runs restic, or of the target of a move */
        const char *source;  /* of a move: ID of the machine that has the data */
        const char *address; /* of the source */
        const char *key, *source_key; /* digests of the two machines' public keys */
        TransferPart *parts;          /* owned array; a listing without any is of all units */
        size_t n_parts;
        StrList starts; /* of a move: the units that run, and so must be able to run on the target */
        bool is_down;   /* of a move: a part has failed, so stopping it at once costs nothing */
        /* Of a move: IDs of the machines to try in turn if `starts` fail. They ran on the first. */
        StrList fallbacks;
        const char *by;
        bool is_scheduled; /* Backup= or a retry has asked for it, and no person waits */
        bool is_waiting;   /* a backup has met a lock, and yields to a restore or move */
        uint64_t at_s;     /* time of the last write */
        uint64_t done_bytes, total_bytes;
        const char *why; /* why it has failed; after the switch, why it cannot go on for now */
        StrList notes;   /* sentences for the user */
        DataSnapshot *snapshots; /* owned array, the newest last */
        size_t n_snapshots;
        DataCheck check;           /* that a backup has made, without its time */
        DataRepository repository; /* that `machine` has opened */

        /* Only in the API. */
        const char *id;
        uint64_t created, revision; /* the store's revisions of the first and the last write */
        bool lacks_machine;         /* a machine that it needs is not in the cluster */
} TransferRecord;
DECLARE_RECORD(TransferRecord, transfer_record)

/* The answer to GET transfers. */
typedef struct TransferList {
        TransferRecord *items; /* owned array */
        size_t n_items;
} TransferList;
DECLARE_RECORD(TransferList, transfer_list)

/* The snapshots of a TransferRecord alone, for `fleetctl data snapshots`. */
extern const Schema transfer_snapshots_schema;

/* The answer to GET backup-secret: the current version of TRANSFER_SECRET, as in SecretRecord. */
typedef struct TransferSecret {
        const char *key, *data;
        uint64_t version;
} TransferSecret;
DECLARE_RECORD(TransferSecret, transfer_secret)

/* "backup", "snapshots", "restore", "move" or "inspect". Static. */
const char *transfer_verb_to_string(TransferVerb verb);

/* Can this be the last part of the key? */
bool transfer_id_is_valid(const char *text);

/* Make a random ID. */
void transfer_id_make(char ret_id[static TRANSFER_ID_BYTES]);

/* Is it DONE or FAILED? */
static inline bool transfer_has_ended(const TransferRecord *record) {
        return record->stage >= TRANSFER_DONE;
}

/* Has no machine taken the request in time? A restore must not begin when nobody expects it. */
static inline bool transfer_is_void(const TransferRecord *record, uint64_t now_s) {
        return record->stage == TRANSFER_ASKED && record->at_s + TRANSFER_TAKE_S < now_s;
}

/* Is it a listing or an inspection, which leaves the data and its records alone? */
static inline bool transfer_only_reads(const TransferRecord *record) {
        return record->verb == TRANSFER_SNAPSHOTS || record->verb == TRANSFER_INSPECT;
}

/* Is it a restore or a move? */
static inline bool transfer_switches(const TransferRecord *record) {
        return record->verb == TRANSFER_RESTORE || record->verb == TRANSFER_MOVE;
}

/* May the record be written again with this stage? */
bool transfer_may_reach(const TransferRecord *record, TransferStage stage);

/* Must one of the two have ended before the other begins? */
bool transfer_conflicts(const TransferRecord *a, const TransferRecord *b);

/* Does it bring this data, which may be NULL, to a machine that it has left before? */
bool transfer_is_return(const TransferRecord *record, const DataRecord *data);

/* The part of this unit, or NULL. Borrowed. */
const TransferPart *transfer_find_part(const TransferRecord *record, const char *unit);

/* The data of another unit that the transfer would replace by bringing a part to its machine; or NULL.
 * Borrowed. */
const DataRecord *transfer_find_obstacle(const TransferRecord *record, const DataList *data);

/* Make the record that a part's data has after the switch to `machine`. `former` is zeroed if it had
 * none. Returns 0 or -ENOMEM; the caller frees the zeroed `ret_record` in either case. */
[[nodiscard]] int transfer_switch_data(const TransferPart *part, const DataRecord *former,
                                       const char *machine, const char *hostname,
                                       DataRecord *ret_record);

/* Append a copy. Return 0 or -ENOMEM. */
[[nodiscard]] int transfer_add_part(TransferRecord *record, const TransferPart *part);
[[nodiscard]] int transfer_add_snapshot(TransferRecord *record, const DataSnapshot *snapshot);
[[nodiscard]] int transfer_list_add(TransferList *list, const TransferRecord *record);
