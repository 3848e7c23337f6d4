/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Direct access to a store, for commands that bypass fleetd. Every function runs the loop until its
 * requests have ended, so these are for programs that do nothing else. A request is repeated a few
 * times while the store is unreachable or the outcome is unknown. Unless stated otherwise, a function
 * returns 0, or a negative errno with a message that names the store. */

#include "lib/base/buf.h"
#include "lib/base/diag.h"
#include "lib/registry/registry.h"

/* The caller sets the first four members, and zeroes the others. */
typedef struct BlockingStore {
        Loop *loop;         /* borrowed */
        Store *store;       /* borrowed */
        const char *name;   /* borrowed; the store's name in messages */
        bool is_probe;      /* the store may be gone: try each request once, with a short timeout */
        Registry *registry; /* owned; encodes the keys */
        Buf first, end;     /* the range of all keys below the prefix */
        Buf closed;         /* the key of the record `closed` */
        char *why_closed;   /* owned; the reason in that record, or NULL */
        int64_t closed_at;  /* revision of the record `closed`; 0 = the store is open */
        int64_t revision;   /* the store's revision in its latest answer */
        StoreOp *queue;     /* owned, with the keys and values: what blocking_flush() writes */
        size_t n_queued;
} BlockingStore;

/* Set up for the records below `prefix`. Returns 0, or a negative errno without a message. In
 * either case the caller has to call blocking_done(). */
[[nodiscard]] int blocking_init(BlockingStore *store, const char *prefix);

/* Free the members. */
void blocking_done(BlockingStore *store);

/* Callbacks that receive a borrowed key or record. They must make no request. They return 0 to
 * continue, or a negative errno to stop. */
typedef int (*BlockingKeyFn)(const StoreKv *kv, void *userdata);
typedef int (*BlockingRecordFn)(const Record *record, void *userdata);

/* Call `take` for each key below the prefix, as of `revision` (0 = now). After each page, call
 * `then` unless it is NULL. Unlike `take`, it may make requests. */
[[nodiscard]] int blocking_list(BlockingStore *store, int64_t revision, bool keys_only,
                                BlockingKeyFn take, int (*then)(void *userdata, Diag *diag),
                                void *userdata, Diag *diag);

/* Call `take` for each record of a kind, bad ones included. */
[[nodiscard]] int blocking_read(BlockingStore *store, RecordKind kind, BlockingRecordFn take,
                                void *userdata, Diag *diag);

/* Does the range contain any key? */
[[nodiscard]] int blocking_has(BlockingStore *store, const Buf *key, const Buf *end, bool *ret_has,
                               Diag *diag);

/* Queue a copy of a key and its value. Returns 0 or -ENOMEM, without a message. */
[[nodiscard]] int blocking_queue(BlockingStore *store, StoreBytes key, StoreBytes value,
                                 int64_t lease);

/* Like blocking_queue(), for a record with a schema. `rest` is the key after the kind's prefix. */
[[nodiscard]] int blocking_queue_record(BlockingStore *store, RecordKind kind, const char *rest,
                                        const void *value);

/* Write and empty the queue, in as many transactions as it takes. No key may be queued twice. Each
 * transaction has the comparison blocking_still_closed(), so one that arrives late changes nothing.
 * Returns -EBUSY if the comparison fails. */
[[nodiscard]] int blocking_flush(BlockingStore *store, Diag *diag);

/* Make sure that the lease exists with its full TTL; an earlier attempt may have granted it. */
[[nodiscard]] int blocking_grant(BlockingStore *store, int64_t lease, int64_t ttl_s, Diag *diag);

/* Read whether and why the store is closed, into `why_closed` and `closed_at`. */
[[nodiscard]] int blocking_read_closed(BlockingStore *store, Diag *diag);

/* Close the store with `txn`, whose operations are `ops`. This function fills in ops[0], which writes
 * the record `closed`. The comparisons must be ones that no longer hold once the transaction is
 * written. Returns -EAGAIN without a message if a comparison fails. */
[[nodiscard]] int blocking_close_with(BlockingStore *store, StoreTxn *txn, StoreOp *ops,
                                      const char *why, Diag *diag);

/* Close the store, and remove the leader's record, which ends the leader's right to write. Returns
 * -EBUSY if the store was opened or closed since blocking_read_closed(). */
[[nodiscard]] int blocking_close(BlockingStore *store, const char *why, Diag *diag);

/* Open the store, if the record `closed` still has the revision `closed_at`. Otherwise succeed without
 * a change. */
[[nodiscard]] int blocking_reopen(BlockingStore *store, Diag *diag);

/* Returns a comparison that holds while the record `closed` has the revision `closed_at` (0 = the store
 * is still open). It borrows from `store`. */
StoreCompare blocking_still_closed(const BlockingStore *store);

/* What the keys of this kind begin with in a store that is not open. The caller frees it. Returns NULL
 * if out of memory. */
char *blocking_kind_prefix(const char *prefix, RecordKind kind);
