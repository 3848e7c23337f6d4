/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The data of the store in memory: keys with all their versions, the history that watches read, and
 * leases. It knows nothing of requests, clients, time or faults; only the store-memory*.c files
 * include this.
 *
 * Code that keeps a version beyond the current call must hold a reference on it, since a compaction
 * may drop it.
 */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/collections/list.h"
#include "lib/builtin-store/lease.h"
#include "lib/builtin-store/rules.h"
#include "lib/store/store.h"

enum {
        MEMORY_KEY_HEIGHT_MAX = 12, /* levels of the index: 4^12 keys */
};

typedef struct MemoryKey MemoryKey;
typedef struct MemoryVersion MemoryVersion;
typedef struct MemoryLease MemoryLease;

/* A key with at least one version: alive, or deleted and not yet compacted away. */
struct MemoryKey {
        size_t n_refs;         /* one per version that names it, and one for the index */
        MemoryVersion *newest; /* owned chain towards older ones; NULL only while its first version
                                  is staged */
        MemoryVersion *staged; /* borrowed: its version in the commit being prepared, or NULL */
        MemoryLease *lease;    /* borrowed: its lease, or NULL */
        ListNode lease_node;   /* in the lease's list of keys */
        StoreBytes bytes;      /* in this allocation, after the links */
        unsigned height;       /* how many links it has */
        MemoryKey *next[];     /* by level */
};

/* The version that one commit made of one key. */
struct MemoryVersion {
        size_t n_refs;           /* one for the chain, and one for each other holder */
        MemoryKey *key;          /* a reference */
        MemoryVersion *older;    /* owned, or NULL */
        MemoryVersion *newer;    /* borrowed, or NULL */
        int64_t create_revision; /* 0 in a deletion */
        int64_t mod_revision;    /* 0 while it is staged */
        int64_t version;         /* 0 in a deletion */
        int64_t lease;           /* 0 = none */
        int64_t lease_ttl_s;     /* its TTL */
        bool is_deletion;
        size_t n_bytes;
        uint8_t value[];
};

/* The keys in byte order: a skip list. */
typedef struct MemoryIndex {
        MemoryKey *first[MEMORY_KEY_HEIGHT_MAX];
        uint64_t state; /* of the random generator for heights */
} MemoryIndex;

/* One entry of the history. */
typedef struct MemoryChange {
        MemoryVersion *version; /* borrowed; a compaction drops both together */
        uint64_t committed_us;
} MemoryChange;

/* A lease. */
struct MemoryLease {
        StoreLease lease;         /* first: the head */
        List keys;                /* MemoryKey.lease_node */
        int64_t granted_revision; /* the store's revision when it was granted */
};

/* Versions that will be committed together. */
typedef struct MemoryCommit {
        MemoryVersion **versions; /* owned */
        size_t n_versions;
        size_t n_allocated;
} MemoryCommit;

/* Everything. */
typedef struct MemoryData {
        MemoryIndex index;
        int64_t revision;      /* of the last commit */
        int64_t compacted;     /* history below this was dropped; 0 = none was */
        MemoryChange *changes; /* owned: the history, in order */
        size_t n_changes;
        size_t n_allocated;
        uint64_t first_sequence; /* the number of changes[0]; every change ever made has one */
        StoreLeases leases;      /* owned, each a MemoryLease */
        int64_t last_lease;      /* number of the lease granted last */
} MemoryData;

/* store-memory-index.c: find the first key >= `bytes`, or NULL; find a key, or NULL; find or make a
 * key, NULL when out of memory; unlink a key and drop the index's reference; drop a reference. */
MemoryKey *memory_index_lower_bound(const MemoryIndex *index, StoreBytes bytes);
MemoryKey *memory_index_find(const MemoryIndex *index, StoreBytes bytes);
MemoryKey *memory_index_add(MemoryIndex *index, StoreBytes bytes);
void memory_index_remove(MemoryIndex *index, MemoryKey *key);
void memory_key_unref(MemoryKey *key);

/* store-memory-data.c */
void memory_data_init(MemoryData *data, Loop *loop, StoreLeasesDueFn on_due);
void memory_data_done(MemoryData *data);

/* The version of a key at a revision (0 = the latest), or NULL if the key did not exist at that
 * revision. */
MemoryVersion *memory_key_version_at(const MemoryKey *key, int64_t revision);

/* Take a reference on a version, and drop it. */
MemoryVersion *memory_version_ref(MemoryVersion *version);
void memory_version_unref(MemoryVersion *version);

/* A version as clients see it; borrowed. */
StoreKv memory_version_kv(const MemoryVersion *version, bool keys_only);

/* Prepare a put, or the deletion of every live key in a range that the commit has not touched yet.
 * Return 0 or -ENOMEM. */
int memory_commit_put(MemoryData *data, MemoryCommit *commit, StoreBytes bytes, StoreBytes value,
                      int64_t lease);
int memory_commit_delete(MemoryData *data, MemoryCommit *commit, StoreBytes start, StoreBytes end);

/* Make the prepared changes, as one revision; without any there is no new revision. Returns 0, or
 * -ENOMEM if nothing was changed. Either way the commit is empty afterwards. */
int memory_data_commit(MemoryData *data, MemoryCommit *commit, uint64_t now_us);

/* Discard the prepared changes. */
void memory_commit_abort(MemoryData *data, MemoryCommit *commit);

/* Drop the history below `revision`, which is at most the current one. */
void memory_data_compact(MemoryData *data, int64_t revision);

/* Return to `revision`, which is at least the one compacted to, as if later changes had never been
 * made. The leases of that revision return, each with its full time. Returns 0, or -ENOMEM if some
 * keys have lost their leases. */
int memory_data_roll_back(MemoryData *data, int64_t revision);

/* The number of the first change at or after `revision`, or the number after the last change if
 * there is none. */
uint64_t memory_data_sequence_of(const MemoryData *data, int64_t revision);

/* The number that the next change will get. */
uint64_t memory_data_next_sequence(const MemoryData *data);

/* The change with this number, which must not have been dropped. */
const MemoryChange *memory_data_change(const MemoryData *data, uint64_t sequence);

/* store-memory-lease.c: find a lease, or NULL; make one with this number, 0 = any (returns 0,
 * STORE_E_INVALID for a TTL that is too long or a number that is taken, or -ENOMEM); end one with
 * its keys, in one commit (returns 0, or -ENOMEM if it still exists); attach a key to a lease or,
 * with NULL, to none. */
MemoryLease *memory_lease_find(const MemoryData *data, int64_t id);
int memory_lease_add(MemoryData *data, int64_t id, int64_t ttl_s, MemoryLease **ret_lease);
int memory_lease_end(MemoryData *data, MemoryLease *lease, uint64_t now_us);
void memory_key_set_lease(MemoryKey *key, MemoryLease *lease);
void memory_leases_done(MemoryData *data);

/* Restore the leases that existed at `revision`; the keys have already been restored. Returns 0 or
 * -ENOMEM. */
int memory_leases_roll_back(MemoryData *data, int64_t revision);

/* The reply to a request, with the versions that it borrows from. */
typedef struct MemoryAnswer {
        StoreReply reply;
        StoreKv *kvs;             /* owned; reply.kvs */
        MemoryVersion **versions; /* owned references; reply.n_kvs */
        size_t n_allocated;
} MemoryAnswer;

/* Free what an answer holds. */
void memory_answer_done(MemoryAnswer *answer);

/* store-memory-txn.c: carry out a request. Return 0, a STORE_E_* or a negative errno; the answer is
 * filled on 0 only. */
int memory_data_range(MemoryData *data, const StoreRange *range, MemoryAnswer *ret_answer);
int memory_data_txn(MemoryData *data, const StoreTxn *txn, uint64_t now_us,
                    MemoryAnswer *ret_answer);
