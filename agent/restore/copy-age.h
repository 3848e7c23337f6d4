/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit with local data has lost its assignment here without this machine seeing it. Either the
 * machine was away while the unit was given another copy of its data, or the store has gone back to a
 * time before the unit came here. These pure functions tell the two apart. */

#include "agent/restore/restore.h"

/* What the records unit/, data/ and placement/ say of a LocalCopy. Zeroed if there are none. Revisions
 * include the store's base. */
typedef struct StoredHome {
        uint64_t generation; /* of the unit's record */
        uint64_t requested;  /* its revision */
        uint64_t request_s;  /* its time */
        uint64_t written;    /* the revision of data/ */
        uint64_t claimed;    /* as in DataRecord */
        uint64_t moved_s;    /* when the unit last moved, if that was to another machine; else 0 */
        uint32_t id;         /* of the copy that data/ has as the current one */
        bool is_unused;      /* no unit has been active on that copy yet */
        bool is_here;        /* data/ names this machine */
        bool has_left;       /* it lists the copy among those that the unit has left */
} StoredHome;

/* Take in one of those records. `machine` is this machine's ID, and `base` that of the store. */
void stored_home_take(StoredHome *home, const Record *record, const LocalCopy *copy,
                      const char *machine, int64_t base);

typedef enum CopyAge {
        COPY_UNKNOWN, /* also if there is no copy, or the store has the unit's data here */
        COPY_STALE,   /* the unit was given another copy later */
        COPY_FORKED, /* as the next, but the unit has had a new request with the older copy since */
        COPY_NEWER,  /* the store has gone back, and names an older one */
} CopyAge;

/* `epoch_base` is that of registry_epoch_base(). */
CopyAge copy_age(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base);

/* Does the store know no data of the unit: none at all, only an older copy that another machine has
 * recorded, or only one that it has chosen after a `fleetd restore` and that is still empty? */
bool copy_is_unrecorded(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base);
