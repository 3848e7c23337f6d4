/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writing records: a transaction of comparisons and operations that is built step by step and
 * committed as a whole. */

#include "lib/registry/registry.h"

typedef struct RegistryWrite RegistryWrite;

/* Called when a write ends. `revision` is the commit's; 0 unless `status` is 0. The write keeps its
 * operations until registry_write_clear(). */
typedef void (*RegistryWriteDone)(RegistryWrite *write, int status, int64_t revision);

/* A transaction that is being built or is pending. Embed it and zero it before the first use. */
struct RegistryWrite {
        StoreRequest request;
        Registry *registry; /* borrowed; NULL until registry_write_begin() */
        RegistryWriteDone done;
        Buf bytes;               /* keys and values, referred to by offset until the commit */
        struct WriteItem *items; /* owned array of comparisons and operations */
        size_t n_items;
        size_t n_compares;
        size_t n_ops;
        int error;       /* first error while building; returned by registry_write_commit() */
        bool is_awaited; /* set it before the commit if a user waits for the answer */
};

/* Start a new, empty transaction. Any earlier contents are dropped. */
void registry_write_begin(RegistryWrite *write, Registry *registry);

/* Comparisons. Unless all of them hold, the write ends with REGISTRY_E_CONFLICT. */
/* The record does not exist. */
void registry_write_if_absent(RegistryWrite *write, RecordKey key);
/* The record exists. */
void registry_write_if_present(RegistryWrite *write, RecordKey key);
/* The record was created by the commit `revision` and has existed since. With RECORD_LEADER, this makes
 * an engine's write fail once it no longer leads. */
void registry_write_if_created_at(RegistryWrite *write, RecordKey key, int64_t revision);
/* The record was last changed by the commit `revision`; 0 = it does not exist. */
void registry_write_if_modified_at(RegistryWrite *write, RecordKey key, int64_t revision);
/* No record under this incomplete key, with a last part from `from` to `until` inclusive, was
 * changed after `revision`. */
void registry_write_if_unchanged_since(RegistryWrite *write, RecordKey key, const char *from,
                                       const char *until, int64_t revision);

/* The unit (NULL: any unit) was not removed after `revision`. Together with
 * registry_write_if_absent(), this makes a delayed copy of a creation harmless if the unit was
 * created and destroyed meanwhile. The removal of another unit with the same slot, one in 65,536,
 * counts too: read again, as after every conflict. */
void registry_write_if_not_removed_since(RegistryWrite *write, const char *unit, int64_t revision);

/* The records are not being moved to or from another store (the record `closed` is absent). Every write
 * of a record without a lease needs this comparison, or the write could be lost in a move. */
void registry_write_if_open(RegistryWrite *write);

/* Operations. Errors (-ENOMEM, -ENOBUFS for more bytes than any store accepts, -ERANGE for a number
 * that JSON cannot represent) are kept and returned by the commit. */
/* Write a record, from its key, its lease (0 = none), and its value: the union's member for that kind
 * of record, or `text` for a file. */
void registry_write_put(RegistryWrite *write, const Record *record);
/* Write a dummy key that is not a record and has no value: see registry_follow_put_marks(). */
void registry_write_put_mark(RegistryWrite *write, StoreBytes key, int64_t lease);
/* Write or delete both records of a lock, hold/ and held/. */
void registry_write_put_lock(RegistryWrite *write, const char *unit, const LockRecord *lock);
void registry_write_delete_lock(RegistryWrite *write, const char *unit, const char *machine);
/* Delete one record. */
void registry_write_delete(RegistryWrite *write, RecordKey key);
/* Delete a unit and its records with RECORD_ENDS_WITH_UNIT, and write `note` to removed/<slot>. The
 * note comes first, so that a watcher already has it when it sees the deletion. */
void registry_write_delete_unit(RegistryWrite *write, const char *unit, const RemovedRecord *note);

/* Is there nothing to write? False after an error, which the commit then returns. */
bool registry_write_is_empty(const RegistryWrite *write);

/* The size of the transaction: the number of comparisons or of operations, whichever is larger.
 * STORE_TXN_OPS_MAX is a good size to commit at. */
size_t registry_write_size(const RegistryWrite *write);

/* The number of bytes in its keys and values; the limit is STORE_REQUEST_MAX_BYTES. */
size_t registry_write_bytes(const RegistryWrite *write);

/* Commit the transaction. Returns 0 (started), -ENOMEM, -ESHUTDOWN if the store is closing, -E2BIG
 * for more operations than the store accepts at once (store_txn()), or the first error while
 * building. After an error, nothing was started. */
[[nodiscard]] int registry_write_commit(RegistryWrite *write, RegistryWriteDone done);

/* Move the transaction built in `from` to `write`, and zero `from`. Neither may be pending. */
void registry_write_move(RegistryWrite *write, RegistryWrite *from);

/* Cancel a write. Its callback runs with -ECANCELED, but the change may still be made. */
void registry_write_cancel(RegistryWrite *write);

/* Is the write pending? */
bool registry_write_is_pending(const RegistryWrite *write);

/* Free the memory. The write must not be pending. */
void registry_write_clear(RegistryWrite *write);
