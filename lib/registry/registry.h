/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster's records in a store (docs/internals/records.md). Only this code knows their keys and
 * encoding. Reads return decoded records; writes are transactions of typed operations with comparisons.
 * Requests follow the contract of lib/loop/loop.h.
 */

#include "lib/base/macro.h"
#include "lib/model/record/record.h"
#include "lib/store/store.h"

typedef struct Registry Registry;

/* Documented outcomes of reads and writes. */
enum {
        _REGISTRY_E_OK,
        REGISTRY_E_CONFLICT,    /* a comparison failed: nothing was written; read again, then
                                   decide */
        REGISTRY_E_UNREACHABLE, /* the store cannot be reached: nothing was written */
        REGISTRY_E_UNKNOWN,     /* no answer: the change may have been made, or may still be;
                                   read again, then decide */
        REGISTRY_E_COMPACTED,   /* the requested revision has been compacted: restart the list */
        REGISTRY_E_NO_LEASE,    /* a record's lease has expired: nothing was written */
        REGISTRY_E_TOO_LARGE,   /* too much for one transaction: nothing was written */
        REGISTRY_E_REFUSED,     /* the store denies the request: nothing was written; an operator
                                   has to intervene */
        /* The store is full. The change may have been made: etcd applies the write that exceeds its
         * quota. It cannot be applied later, so what a watch or a read shows is final. Callers should
         * keep their leases and leadership, which they could not get again. */
        REGISTRY_E_FULL,
        _REGISTRY_E_MAX,
};

/* Text for a REGISTRY_E_* or a negative errno. Static. */
const char *registry_outcome_to_string(int status);

/* At least this long after the store has reconnected, short lists are read again, and the
 * watches of long ones start again (follow.c). A watch that
 * starts on a member of etcd 3.4 during an election may be confirmed and then never
 * report anything (docs/internals/design-notes.md). */
constexpr uint64_t REGISTRY_REFRESH_US = 5000 * US_PER_MS;
constexpr uint64_t REGISTRY_REFRESH_SPREAD_US = 2500 * US_PER_MS; /* maximum random extra delay */

/* Create a registry over a store, which is borrowed and must outlive it. `prefix` is the key
 * prefix; a missing slash at its end is added. Returns 0, -ENOMEM, or -ENOBUFS if it is longer than
 * 256 bytes including the slash. */
[[nodiscard]] int registry_new(Registry **ret_registry, Store *store, Loop *loop,
                               const char *prefix);

/* Free the registry. No request may be pending. Accepts NULL and returns NULL. */
Registry *registry_free(Registry *registry);
DEFINE_CLEANUP(Registry, registry_free)

/* Set the timeout of later reads and writes; initially STORE_CALL_TIMEOUT_US. The timeout grows with
 * the store's load (lib/store/load.h), except for requests that a user waits for (`is_awaited`). It
 * does not apply to watchers' lists or to leases. */
void registry_set_call_timeout(Registry *registry, uint64_t timeout_us);

/* The timeout of a request that is sent now. */
uint64_t registry_timeout_us(const Registry *registry, bool is_awaited);

/* The delay before a failed request is tried again, as store_retry_us(). */
uint64_t registry_retry_us(const Registry *registry, uint64_t first_us);

/* Make every watcher list again each `interval_us` instead of watching; 0, the initial value, makes
 * them watch. A change restarts them. */
void registry_set_polling(Registry *registry, uint64_t interval_us);

/* Returns the interval last given to registry_set_polling(). */
uint64_t registry_polling_us(const Registry *registry);

/* Report a revision that the store sent in an answer outside the registry. A store that later answers
 * with a lower revision has lost changes (RegistryFollowFns.on_set_back). */
void registry_note_revision(Registry *registry, int64_t revision);

/* The newest revision that the store is known to have reached; 0 if none is known. */
int64_t registry_newest_revision(const Registry *registry);

/* The number to add to the store's revision to continue the revisions of the stores that held the
 * records before (from the record `origin`); 0 unless they were moved. Numbers that must keep
 * growing across a move, such as generations, are based on the sum. */
int64_t registry_base(const Registry *registry);

/* Set the number that registry_base() returns, after reading the record `origin`. */
void registry_set_base(Registry *registry, int64_t base);

/* Epochs (docs/guides/backups.md). A restore sets the epoch to the time in seconds, and registry_base()
 * becomes epoch * REGISTRY_EPOCH_REVISIONS. So a generation shows which epoch it is from. */
enum { REGISTRY_EPOCH_REVISIONS = 100000 };

/* The epoch for the restore of a backup that was taken at `revision`, including the base. It is later
 * than that and than the `former` epoch even if the clock is behind. It is at least `now_s`, to exceed
 * the epoch of any restore that the caller does not know. */
uint64_t registry_next_epoch(uint64_t former, uint64_t revision, uint64_t now_s);

/* From now on, trust a store only after its epoch has been read. A store with a lower epoch than
 * `known` is treated as having lost changes. So is one with a higher epoch, unless it is the first
 * store that this registry accepts. Call this before the loop runs. */
void registry_check_epoch(Registry *registry, uint64_t known);

/* The epoch that the registry has accepted or was given; and that times REGISTRY_EPOCH_REVISIONS. */
uint64_t registry_epoch(const Registry *registry);
int64_t registry_epoch_base(const Registry *registry);

/* The epoch of the store that was checked last. */
uint64_t registry_store_epoch(const Registry *registry);

/* Is the epoch still the one given to registry_check_epoch(), with no store accepted yet? */
bool registry_awaits_epoch(const Registry *registry);

/* The newest change that the store has reported. A store that lacks it has lost changes. */
typedef struct RegistryWitness {
        int64_t base;     /* registry_base() at that time */
        int64_t revision; /* 0 = there is none */
        bool is_deletion;
        const char *key; /* borrowed; the full key, with the prefix */
} RegistryWitness;

/* Returns the newest known change. Its key is valid until control returns to the loop. */
RegistryWitness registry_witness(const Registry *registry);

/* Trust a store only if it has the change `witness`, which an earlier run has seen, or if the
 * records were moved or restored into it since. Call this before the loop runs. Returns 0, -ENOMEM
 * or -ENOBUFS. */
[[nodiscard]] int registry_expect(Registry *registry, const RegistryWitness *witness);

/* The underlying store, for leases and its state. Borrowed. */
Store *registry_store(const Registry *registry);

/* The prefix of all keys, which distinguishes the clusters in a store. Ends in a slash.
 * Borrowed. */
const char *registry_prefix(const Registry *registry);

/* Write a complete key as text, without the prefix. Returns 0, -ENOMEM, or -ENOBUFS if it needs
 * more than `n_bytes` with its NUL. */
[[nodiscard]] int registry_key_name(const Registry *registry, const RecordKey *key, char *ret_name,
                                    size_t n_bytes);

/* The registry's loop. Borrowed. */
Loop *registry_loop(const Registry *registry);

/* Set a callback for records that are invalid, for logging. It runs from the loop, once
 * for each revision of a record, and at most 128 times in ten minutes. `key` is the full
 * key in printable form. */
void registry_set_bad_record_fn(Registry *registry,
                                void (*fn)(const char *key, const char *why, void *userdata),
                                void *userdata);

/* Reading */

typedef struct RegistryRead RegistryRead;

/* What to read. */
typedef struct RegistryRange {
        RecordKey key;      /* one record, or the common start of many */
        const char *after;  /* with an incomplete key: start after this last part (unit name,
                              machine or hash); NULL = at the first */
        const char *until;  /* with an incomplete key: end with this last part, inclusive;
                              NULL = at the last */
        const char *prefix; /* with an incomplete key: only records whose remaining parts begin
                               with this ASCII text; or NULL. `after` and `until` must begin with
                               it, too */
        int64_t revision;   /* 0 = now */
        int64_t limit;      /* 0 = all */
        bool keys_only;     /* do not fetch or decode the values */
} RegistryRange;

/* The result of a read. */
typedef struct RegistryPage {
        const Record *records; /* ordered by key; borrowed */
        size_t n_records;
        int64_t revision;    /* the revision of the read; pass it when reading the next page */
        bool more;           /* the limit cut off some records */
        int64_t n_in_range;  /* keys that the range has, whatever the limit; 0 = not known */
        size_t n_foreign;    /* number of keys in the range that are not fleet's */
        const char *foreign; /* the first of them, printable; borrowed; NULL = none */
} RegistryPage;

/* Called when a read ends. `page` is non-NULL if and only if `status` is 0. */
typedef void (*RegistryReadDone)(RegistryRead *read, int status, const RegistryPage *page);

/* A read. Embed it and zero it before the first use. */
struct RegistryRead {
        StoreRequest request;
        Registry *registry; /* borrowed; NULL while idle */
        RegistryReadDone done;
        char *end; /* owned: the end of the range if there is a limit; or NULL */
        size_t n_end_bytes;
        char *foreign; /* owned; becomes RegistryPage.foreign */
        size_t n_foreign;
        int64_t revision; /* as requested, or that of the first part read */
        int64_t limit;
        bool keys_only;
        bool is_awaited; /* set it if a user waits for the answer */
};

/* Read records. Only the range itself is read from the store. If more records follow, a page
 * has at least one: if the limit was reached by keys that are not fleet's, reading continues
 * after them. Returns 0, -ENOMEM, -ESHUTDOWN if the store is closing, or -ENOBUFS if a key is
 * too long to exist. */
[[nodiscard]] int registry_read(Registry *registry, RegistryRead *read, const RegistryRange *range,
                                RegistryReadDone done);

/* Cancel a read. Its callback runs with -ECANCELED. */
void registry_read_cancel(RegistryRead *read);

/* Is the read pending? */
bool registry_read_is_pending(const RegistryRead *read);
