/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit with local data has lost its assignment here without this machine seeing it. Either the
 * machine was away while the unit was given another copy of its data, or the store has gone back to a
 * time before the unit came here. These pure functions tell the two apart. */

#include "agent/restore/restore.h"

/* What the records unit/, data/ and placement/ say of a LocalCopy. Zeroed if there are none. Revisions
 * include the store's base. */
typedef struct StoredHome {
        uint64_t generation;  /* of the unit's record */
        uint64_t requested;   /* its revision */
        uint64_t request_s;   /* its time */
        uint64_t written;     /* the revision of data/ */
        uint64_t claimed;     /* as in DataRecord; 0 if that is a revision of a lost history */
        uint64_t to_exceed;   /* DataRecord.claimed in any case: a claim must be higher */
        uint64_t moved_s;     /* when the unit last moved, if that was to another machine; else 0 */
        uint32_t id;          /* of the copy that data/ has as the current one */
        bool has_new_request; /* that time is later than any that this machine has seen */
        bool is_below_peak;   /* data/ is older than CopyDetails.peak */
        bool is_unused;       /* no unit has been active on that copy yet */
        bool is_here;         /* data/ names this machine */
        bool has_other_names; /* it has none of the copy's folders and volumes */
        bool has_left;        /* it lists the copy among those that the unit has left */
        bool is_diverged;     /* and as diverged */
} StoredHome;

/* Take in one of those records. `machine` is this machine's ID, and `base` that of the store. */
void stored_home_take(StoredHome *home, const Record *record, const LocalCopy *copy,
                      CopyDetails details, const char *machine, int64_t base);

typedef enum CopyAge {
        COPY_UNKNOWN, /* also if there is no copy, or the store has the unit's data here */
        COPY_STALE,   /* the unit was given another copy later */
        COPY_FORKED,  /* as the next, but the unit has had a request since, or uses other folders */
        COPY_NEWER,   /* the store has gone back, and names an older one */
} CopyAge;

/* `epoch_base` is that of registry_epoch_base(). */
CopyAge copy_age(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base);

/* Does the store know no data of the unit: none at all, only an older copy that another machine has
 * recorded, or only one that it has chosen after a `fleetd restore` and that is still empty? */
bool copy_is_unrecorded(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base);

/* What a machine does about a copy whose record in the store is missing, or names another machine. */
typedef enum CopyRemedy {
        COPY_DROP,   /* nothing: the store is right */
        COPY_SEARCH, /* look whether the store has the data under another name */
        COPY_WAIT,   /* for found.c */
        COPY_CLAIM,  /* have found.c claim the unit */
        COPY_RECORD, /* write the record, so that it names this copy */
        COPY_LIST_AS_DIVERGED,
} CopyRemedy;

/* What has happened since the store last agreed. These are independent of each other. */
typedef struct CopyHistory {
        bool was_missing;  /* the store has had no record of the data, under any name */
        bool was_claimed;  /* COPY_CLAIM has been carried out */
        bool has_diverged; /* a store has listed the copy as such, even before that */
        bool is_found;     /* found.c has not finished with the unit */
} CopyHistory;

/* `home` must neither name this machine, nor list the copy as diverged. */
CopyRemedy copy_remedy(const LocalCopy *copy, const StoredHome *home, const CopyHistory *history,
                       uint64_t epoch_base);

/* The functions below take `saved`, the copy's last known record, which may be zeroed. */

/* How the record of another unit relates to a copy. */
typedef enum CopyName {
        COPY_NAME_FOREIGN,
        COPY_NAME_EARLIER, /* the store has lost a rename */
        COPY_NAME_LATER,   /* this machine has missed one */
} CopyName;

/* Is `other`, a record of data, about the data of `unit` under another name? */
CopyName copy_name(const char *unit, const LocalCopy *copy, const DataRecord *saved,
                   const Record *other);

/* Make the record that replaces `stored`, which may be zeroed, for one of the last two remedies.
 * Returns 0 or -ENOMEM; the caller frees the record in either case. */
[[nodiscard]] int copy_make_record(CopyRemedy remedy, const LocalCopy *copy,
                                   const DataRecord *saved, const char *machine,
                                   const DataRecord *stored, DataRecord *ret_record);
