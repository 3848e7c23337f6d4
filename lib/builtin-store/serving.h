/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The built-in store as lib/store-server uses it to serve others: everything a client of etcd may
 * request, carried out in the same order and the same shared commits as the requests that the daemon's
 * own clients make through store.h. For watches, use a client of the store and lib/store/watch.h.
 *
 * Requests follow the contract of lib/loop/loop.h, as in store.h: each ends exactly once, from the
 * loop, with 0, a STORE_E_* (including those of command.h) or a negative errno: -ECANCELED or -ENOMEM.
 * While the file cannot be used, requests wait until their deadline and then end with
 * STORE_E_UNREACHABLE: they were certainly not carried out. STORE_E_UNKNOWN: the disk failed during the
 * commit itself. STORE_E_NO_SPACE: the disk is full. */

#include "lib/builtin-store/builtin.h"
#include "lib/builtin-store/command.h"
#include "lib/store/watch.h"

typedef struct SqliteRequest SqliteRequest;

/* The kinds of request. Each comment names the errors that are specific to the kind. */
typedef enum SqliteCallKind {
        CALL_COMMAND,
        /* Grant a lease with the TTL `number`, which may be raised. `id` 0 = draw a random one.
         * STORE_E_LEASE_EXISTS, STORE_E_LEASE_TOO_LONG. */
        CALL_GRANT,
        CALL_KEEP_ALIVE, /* renew a lease once. STORE_E_NO_LEASE */
        CALL_REVOKE,     /* end a lease, and delete its keys in one revision. STORE_E_NO_LEASE */
        CALL_QUERY,      /* look up a lease, with its keys if `number` is 1. STORE_E_NO_LEASE */
        CALL_LEASES,     /* list the leases */
        /* Drop the history below the revision `number`, and end when that is done.
         * STORE_E_COMPACTED: it was already compacted. STORE_E_FUTURE: the store has not reached
         * that revision. */
        CALL_COMPACT,
        CALL_STATUS, /* only for the clients of store.h */
} SqliteCallKind;

/* The kind and the arguments of a request. */
typedef struct SqliteTask {
        SqliteCallKind kind;
        int64_t id; /* lease ID */
        int64_t number;
        const StoreCommand *command; /* only for CALL_COMMAND */
} SqliteTask;

/* A lease. */
typedef struct SqliteLeaseInfo {
        int64_t id;
        int64_t ttl_s;  /* the TTL that was granted */
        int64_t left_s; /* remaining time, rounded down */
} SqliteLeaseInfo;

/* The result of a request. Only the members for its kind are set. */
typedef struct SqliteReply {
        int64_t revision;        /* all: the store's revision after the request */
        StoreAnswer *answer;     /* command: the callback may take its rows and answers and
                                          zero the members; the rest is freed afterwards */
        SqliteLeaseInfo lease;   /* grant, query: complete; keep-alive: without `left_s` */
        SqliteRows keys;         /* query with keys: in byte order, without values; borrowed */
        SqliteLeaseInfo *leases; /* list: ordered by expiry, earliest first; borrowed */
        size_t n_leases;
} SqliteReply;

/* Called when a request ends. `reply` is non-NULL if and only if `status` is 0, and is borrowed
 * until this returns. */
typedef void (*SqliteRequestDone)(SqliteRequest *request, int status, SqliteReply *reply);

/* A request. Embed it and zero it before the first use. It is idle again before its callback runs,
 * which may therefore restart or free it. */
struct SqliteRequest {
        SqliteRequestDone done;
        void *call; /* the store's state for it; NULL while idle */
};

/* Start a request, with a deadline `timeout_us` (> 0) from now. Arguments are copied. If a command
 * fails store_command_check() with STORE_TXN_OPS_MAX, the request ends with that error, and nothing is
 * carried out. Returns 0 (started) or -ENOMEM. */
[[nodiscard]] int sqlite_request_task(SqliteRequest *request, Builtin *builtin, SqliteTask task,
                                      uint64_t timeout_us, SqliteRequestDone done);

/* Cancel a request: its callback runs from the loop with -ECANCELED. Does nothing if the request is
 * idle or already ending. A write may be carried out all the same. */
void sqlite_request_cancel(SqliteRequest *request);

/* ---- state available without a request */

/* The state of the store. */
typedef struct SqliteState {
        bool is_open; /* the file can be used; the revisions are 0 while it cannot */
        /* Why the file cannot be used or written, for people; "" = no problem; borrowed until the
         * loop's next turn. */
        const char *why;
        bool was_full;     /* as in StoreStatus */
        uint64_t identity; /* the file's ID: chosen at random at its creation, and never changed */
        int64_t revision;  /* of the last commit; at least 1 */
        int64_t compacted; /* history below it has been dropped; 0 = none has */
} SqliteState;

/* Return the state of the store. */
SqliteState builtin_state(Builtin *builtin);

/* Return the size of the file and how much of it is in use, in bytes; both 0 while it cannot be
 * used. Unlike builtin_state(), this queries the file. */
void builtin_size(Builtin *builtin, int64_t *ret_bytes, int64_t *ret_used_bytes);

/* Append a key's contents before the change `kv` (from a watch, for example): one row, or none if the
 * key did not exist or that revision has been compacted. The caller frees the rows. Returns 0, or
 * STORE_E_UNREACHABLE or a negative errno if it cannot be read now. */
[[nodiscard]] int builtin_previous(Builtin *builtin, const StoreKv *kv, SqliteRows *rows);

/* The revision up to which a watch has received all its events. The watch must be active and belong
 * to a client of the built-in store. */
int64_t sqlite_watch_delivered(const StoreWatch *watch);
