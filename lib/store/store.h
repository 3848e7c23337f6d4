/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The interface to every store: an ordered map from byte keys to byte values with etcd's semantics.
 * Every commit has one revision; a range can be read at a past revision; a transaction compares and
 * then writes, atomically; a watch (watch.h) reports every change from a revision on, or that the
 * revision was compacted away; when a lease ends, its keys are deleted.
 *
 * Requests follow the contract of lib/loop/loop.h. Each has a deadline and ends exactly once with 0, a
 * STORE_E_* or a negative errno: -ECANCELED (store_cancel() or the store is closing) and -ENOMEM.
 *
 * For writes, remember: STORE_E_UNKNOWN means that the change may have been made, or may yet be made
 * seconds later. So make every write a transaction whose comparison turns a late copy into a no-op, and
 * after STORE_E_UNKNOWN read again before you decide. */

#include "lib/base/buf.h"
#include "lib/base/collections/list.h"
#include "lib/base/macro.h"
#include "lib/base/metrics.h"
#include "lib/loop/loop.h"

typedef struct Store Store;
typedef struct StoreRequest StoreRequest;
typedef struct StoreScope StoreScope;

/* Documented outcomes. */
enum {
        _STORE_E_OK,
        STORE_E_UNREACHABLE, /* no member answered, or none has a leader; for a read: nothing is
                                known; a write was certainly not made */
        STORE_E_UNKNOWN,     /* the answer never came: a write may have been made or may yet be */
        STORE_E_COMPACTED,   /* the revision asked for is gone: list again */
        STORE_E_NO_LEASE,    /* the lease does not exist, or has ended */
        STORE_E_DENIED,      /* authentication or permission failed: retrying will not help */
        STORE_E_NO_SPACE,    /* the store is full (quota): this write may have been made. Reads and
                                keep-alives still work */
        STORE_E_TOO_LARGE,   /* the request is over the store's limits: split it */
        STORE_E_INVALID, /* the store refused the request as malformed: a bug of ours, or a store of
                            another kind */
        _STORE_E_MAX,
};

/* A phrase for a STORE_E_* or negative errno, e.g. "the store did not answer". Static. */
const char *store_outcome_to_string(int status);

enum {
        STORE_TXN_OPS_MAX =
                128, /* comparisons, and operations, of one transaction (etcd --max-txn-ops) */
        STORE_NESTED_OPS_MAX = 4096,           /* most operations that store_txn() accepts */
        STORE_REQUEST_MAX_BYTES = 1500000,     /* keys and values of one transaction together (etcd
                                                  --max-request-bytes is 1.5 MiB) */
        STORE_PAGE_KEYS = 5000,                /* a good page size for long lists (measured) */
        STORE_CALL_TIMEOUT_US = 3000000,       /* deadline of a normal call */
        STORE_LIST_TIMEOUT_US = 30000000,      /* longest deadline of a page of a long list */
        STORE_KEEP_ALIVE_TIMEOUT_US = 2000000, /* deadline of a keep-alive */
        STORE_LEASE_TTL_MIN_S = 2, /* smallest lease that etcd grants with its defaults */
};

/* The kinds of requests, one per function that starts them. */
typedef enum StoreKind {
        STORE_KIND_RANGE,
        STORE_KIND_TXN,
        STORE_KIND_LEASE_GRANT,
        STORE_KIND_LEASE_KEEP_ALIVE,
        STORE_KIND_LEASE_REVOKE,
        STORE_KIND_LEASE_QUERY,
        STORE_KIND_STATUS,
        STORE_KIND_COMPACT,
        _STORE_KIND_MAX,
} StoreKind;

/* Counters for /metrics, since the start. */
typedef struct StoreStats {
        uint64_t n_requests; /* started, of all kinds */
        uint64_t n_started[_STORE_KIND_MAX];
        uint64_t n_failed[_STORE_KIND_MAX];          /* ended with any status but 0 */
        MetricsHistogram durations[_STORE_KIND_MAX]; /* of the requests that ended */
        uint64_t n_pending;                          /* in flight now */
        uint64_t n_watches;                          /* active now */
        uint64_t n_connections;                      /* made so far */
} StoreStats;

enum { STORE_MEMBERS_MAX = 16 /* most members that store_members() reports */ };

/* One of etcd's members, with the status that it reported about itself. */
typedef struct StoreMember {
        const char *name;    /* "" if it has never started */
        const char *url;     /* its client URL; its peer URL if it has never started */
        const char *version; /* NULL = it does not answer */
        bool is_learner;
        bool is_leader;
        bool is_current; /* it has all that the leader has committed; never set for a learner */
} StoreMember;

/* The condition of the store, as reported by the member to which we are connected. */
typedef struct StoreStatus {
        const char *version;  /* of the store's program, e.g. "3.4.23"; "" = part of our program */
        const char *troubles; /* the errors that it reports, separated by "; "; "" = nothing */
        int64_t size_bytes;   /* disk space that its data takes */
        int64_t used_bytes;   /* the part of it in use; defragmentation frees the rest */
        int64_t quota_bytes;  /* size at which writes are refused; 0 = unknown (etcd before 3.6) */
        bool has_leader;
        bool is_full;    /* the quota was reached: writes that take space are refused until there is
                            room and a person has disarmed the alarm */
        bool was_full;   /* the built-in store was full or closed within STORE_CATCH_UP_US */
        bool is_corrupt; /* a member found data that differ from the others' */
} StoreStatus;

/* Bytes, borrowed. */
typedef struct StoreBytes {
        const void *data; /* may be NULL when n_bytes is 0 */
        size_t n_bytes;
} StoreBytes;

/* The bytes of a string, without its NUL. */
static inline StoreBytes store_bytes(const char *string) {
        return (StoreBytes){ .data = string, .n_bytes = strlen(string) };
}

/* A buffer's contents. */
static inline StoreBytes store_bytes_of(const Buf *buf) {
        return (StoreBytes){ .data = buf->data, .n_bytes = buf->n_bytes };
}

/* A key with its value, borrowed. */
typedef struct StoreKv {
        StoreBytes key;
        StoreBytes value;
        int64_t create_revision; /* revision that created the key; 0 in a deletion */
        int64_t mod_revision;    /* revision that last changed or deleted the key */
        int64_t version;         /* how often it was put since its creation; 0 in a deletion */
        int64_t lease;           /* 0 = none */
} StoreKv;

/* The result of a request; borrowed until the callback returns. Only the members for that kind of
 * request are set; the comments below name the kind. */
typedef struct StoreReply {
        int64_t revision;   /* all: the store's revision when it answered; for a transaction that
                               wrote, the revision of its commit */
        const StoreKv *kvs; /* range: in byte order of the keys */
        size_t n_kvs;
        bool more; /* range: truncated by the limit; continue after the last key at the same revision */
        int64_t n_in_range;   /* range: number of keys in it, whatever the limit; 0 = not known */
        bool succeeded;       /* txn: all comparisons held, the operations were made */
        int64_t lease;        /* lease_grant */
        int64_t lease_ttl_s;  /* lease_grant, lease_keep_alive, lease_query: the TTL that the store
                                 granted */
        int64_t lease_left_s; /* lease_query: the time left, rounded down */
        StoreStatus status;   /* set by store_status() */
        const StoreMember *members; /* set by store_members(), whose reply has no revision */
        size_t n_members;
} StoreReply;

/* Ends a request. `reply` is not NULL exactly when status is 0. */
typedef void (*StoreDone)(StoreRequest *request, int status, const StoreReply *reply);

/* A request; embed it and zero it before the first use. Everything in it belongs to the store
 * between start and callback. */
struct StoreRequest {
        StoreDone done;
        Store *store;  /* borrowed; NULL while idle */
        void *backend; /* the backend's state of this request */
        StoreKind kind;
        int status;              /* for the backend */
        uint64_t started_us;     /* loop_now_us() when it was started */
        ListNode node;           /* for the backend */
        LoopTimer deadline;      /* for the backend */
        LoopDeferred completion; /* for the backend */
        StoreScope *scope;       /* borrowed; NULL unless store_scope_bind() was called */
        ListNode scope_node;     /* in the scope while it is in flight */
};

/* Arguments of store_range(). */
typedef struct StoreRange {
        StoreBytes key;
        StoreBytes end;   /* empty = only `key`; else all keys k with key <= k < end */
        int64_t revision; /* 0 = now (linearizable), else as of that revision */
        int64_t limit;    /* 0 = all */
        bool keys_only;   /* values come empty, and leases may come as 0 (etcd 3.7) */
} StoreRange;

/* One comparison of a transaction: the key's create or mod revision, 0 for a key that does not
 * exist. */
typedef struct StoreCompare {
        StoreBytes key;
        StoreBytes end; /* empty = only `key`; else the comparison must hold for every key in [key,
                           end) */
        enum {
                STORE_COMPARE_CREATE,
                STORE_COMPARE_MOD,
        } target;
        enum {
                STORE_COMPARE_EQUAL,
                STORE_COMPARE_LESS,
                STORE_COMPARE_GREATER,
        } result;
        int64_t revision;
} StoreCompare;

/* One operation of a transaction. The same key may not be written twice. */
typedef struct StoreOp {
        enum {
                STORE_OP_PUT,
                STORE_OP_DELETE,
        } kind;
        StoreBytes key;
        StoreBytes value; /* only for a put */
        StoreBytes end;   /* delete: empty = only `key`; else [key, end) */
        int64_t lease;    /* put: 0 = none */
} StoreOp;

/* Arguments of store_txn(). */
typedef struct StoreTxn {
        const StoreCompare *compares;
        size_t n_compares; /* <= STORE_TXN_OPS_MAX */
        const StoreOp *ops;
        size_t n_ops; /* see store_txn() */
} StoreTxn;

/* Read a range. `timeout_us` > 0 is the deadline from now. Arguments are copied. Returns 0
 * (started), -ENOMEM, -ESHUTDOWN after store_close(). */
[[nodiscard]] int store_range(Store *store, StoreRequest *request, const StoreRange *range,
                              uint64_t timeout_us, StoreDone done);

/* Compare and write. Completes with 0 even if a comparison did not hold (reply.succeeded). Takes up
 * to STORE_NESTED_OPS_MAX operations; backends whose store limits lists to STORE_TXN_OPS_MAX nest
 * them, which stays atomic. Returns as store_range(), or -E2BIG for more. */
[[nodiscard]] int store_txn(Store *store, StoreRequest *request, const StoreTxn *txn,
                            uint64_t timeout_us, StoreDone done);

/* Grant a lease of `ttl_s` seconds; the store may raise it (reply.lease_ttl_s). Returns as
 * store_range(). */
[[nodiscard]] int store_lease_grant(Store *store, StoreRequest *request, int64_t ttl_s,
                                    uint64_t timeout_us, StoreDone done);

/* Grant a lease with the ID `lease`, so that a daemon can keep its lease when the cluster moves to this
 * store. STORE_E_INVALID if the ID is taken. Returns as store_range(). */
[[nodiscard]] int store_lease_grant_as(Store *store, StoreRequest *request, int64_t lease,
                                       int64_t ttl_s, uint64_t timeout_us, StoreDone done);

/* Renew a lease once. STORE_E_NO_LEASE if it has ended. Returns as store_range(). */
[[nodiscard]] int store_lease_keep_alive(Store *store, StoreRequest *request, int64_t lease,
                                         uint64_t timeout_us, StoreDone done);

/* End a lease and delete its keys, in one commit. Returns as store_range(). */
[[nodiscard]] int store_lease_revoke(Store *store, StoreRequest *request, int64_t lease,
                                     uint64_t timeout_us, StoreDone done);

/* Read how much time a lease has left, without renewing it. STORE_E_NO_LEASE if it has ended.
 * Returns as store_range(). */
[[nodiscard]] int store_lease_query(Store *store, StoreRequest *request, int64_t lease,
                                    uint64_t timeout_us, StoreDone done);

/* Ask for the condition of the member to which we are connected. STORE_E_DENIED from releases of
 * etcd that answer only root. Returns as store_range(). */
[[nodiscard]] int store_status(Store *store, StoreRequest *request, uint64_t timeout_us,
                               StoreDone done);

/* List etcd's members, and ask each of them, without credentials other than a certificate. Members
 * that have not answered by the deadline, or whose URL has a host name instead of an address, are
 * reported as silent. Ends with 0, -ENOMEM, STORE_E_TOO_LARGE, or STORE_E_UNREACHABLE, at once if
 * there is no connection. Returns as store_status(), or -EOPNOTSUPP. */
[[nodiscard]] int store_members(Store *store, StoreRequest *request, uint64_t timeout_us,
                                StoreDone done);

/* Send the batched requests now if possible, not at the end of this loop iteration, so that the store
 * works on them meanwhile. */
void store_push(Store *store);

/* Cancel a request: its callback runs from the loop with -ECANCELED. Does nothing for an idle
 * request, or one that is already ending. A cancelled write may still be made. */
void store_cancel(StoreRequest *request);

/* Is the request in flight? */
bool store_request_is_pending(const StoreRequest *request);

typedef struct StoreListener StoreListener;

/* Reports that the store became reachable or unreachable, as far as is known; `detail` names the
 * endpoint or the reason, for the log. */
typedef void (*StoreConnectionFn)(StoreListener *listener, bool is_connected, const char *detail);

/* Reports why the store cannot be reached, or that it denies access, as a phrase that names the
 * endpoint. Called once per endpoint and cause, not per attempt. */
typedef void (*StoreTroubleFn)(StoreListener *listener, const char *why);

/* The cause of a lost connection or of trouble. Only causes that a program reacts to have a value. */
typedef enum StoreCause {
        STORE_CAUSE_OTHER,
        STORE_CAUSE_REVOKED, /* the store says that our key or certificate is revoked */
} StoreCause;

/* For a listener's callback: the cause of the lost connection or trouble being reported. */
StoreCause store_cause(const Store *store);

/* A listener is notified when the connection is made or lost. Embed it; zero it before first use. */
struct StoreListener {
        StoreConnectionFn fn;
        StoreTroubleFn on_trouble; /* set it before store_listen(), or leave it NULL */
        ListNode node;             /* in the store's list */
};

/* Add a listener. It is called from the loop on every later change, after the listeners that were
 * added before it. Remove it before it or the store is freed. `fn` may be NULL if it has on_trouble. */
void store_listen(Store *store, StoreListener *listener, StoreConnectionFn fn);

/* Remove a listener, if it is in a list. Must not be called from a listener's callback. */
void store_unlisten(StoreListener *listener);

/* Is the store connected? */
bool store_is_connected(const Store *store);

/* The store's address on the network, from which a machine can tell which of its own addresses
 * leads there. It is the address of the member to which we were last connected or, if that was
 * reached over the loopback, one that the members use for each other. "" if the store is known to
 * be on this machine only. Set before listeners are notified of a connection; borrowed. */
const char *store_address(const Store *store);

/* Read the counters. */
StoreStats store_stats(const Store *store);

/* How many requests have succeeded. A caller that has waited long for an answer can tell from this
 * whether the store is slow with its request or answers nobody. */
uint64_t store_answers(const Store *store);

/* Start closing: pending requests end with -ECANCELED, and watches stop silently. Then `closed`
 * runs from the loop, once, and the store may be freed. */
void store_close(Store *store, void (*closed)(Store *store, void *userdata), void *userdata);

/* Free a store that is closed or was never used. Accepts NULL; returns NULL. */
Store *store_free(Store *store);
DEFINE_CLEANUP(Store, store_free)
