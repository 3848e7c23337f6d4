/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of lib/builtin-store share: the store and its clients. No other code includes this. */

#include "lib/builtin-store/builtin.h"
#include "lib/builtin-store/lease.h"
#include "lib/builtin-store/serving.h"
#include "lib/builtin-store/sqlite-engine.h"
#include "lib/store/backend.h"

/* A lease. */
typedef struct SqliteLease {
        StoreLease lease; /* must be the first member */
        ListNode node;    /* in the current batch, if that changes the lease */
        bool is_new;      /* the current batch grants the lease */
        bool is_ending;   /* the current batch ends the lease, which may also be new */
} SqliteLease;

/* The store. */
struct Builtin {
        Loop *loop;                 /* borrowed */
        const SqliteEngine *engine; /* from the module; NULL until loaded */
        SqliteFile *file;           /* owned; NULL while the file cannot be used */
        char *path;                 /* owned */
        const char *module;         /* owned */
        StoreLeases leases;         /* owned, each a SqliteLease */
        List clients;               /* BuiltinClient.node */
        int64_t identity;           /* the file's random ID; 0 until the file is first opened */
        List queue;                 /* SqliteCall.node: waiting for a batch */
        List watches;               /* SqliteWatch.node: of all clients */
        LoopDeferred batch;         /* carries out the queued calls */
        LoopTimer retry;            /* reopens the file, or retries a blocked batch */
        LoopTimer history;          /* compacts by age */
        int64_t history_revisions;
        int (*check)(BuiltinPosition position, void *userdata, Diag *diag);
        void (*committed)(BuiltinPosition position, void *userdata);
        void *userdata;
        int64_t compact_to; /* for the next batch; 0 = nothing to compact */
        int64_t mark; /* the revision when the timer `history` was set; it compacts up to here */
        bool has_due; /* leases have expired */
        bool is_full; /* the last write failed because the disk was full */
        bool is_unverified;  /* the engine's `verify` has failed last */
        uint64_t busy_us;    /* since when another process has blocked writing; 0 = not blocked */
        uint64_t refused_us; /* when it last refused a write; 0 = never */
        char trouble[512];   /* the problem that was reported last; empty = none */
};

/* A client. */
typedef struct BuiltinClient {
        Store store;
        Builtin *builtin;        /* borrowed */
        ListNode node;           /* in Builtin.clients */
        List requests;           /* StoreRequest.node: pending */
        List watches;            /* StoreWatch.node: active */
        LoopDeferred connection; /* reports whether the file can be used */
        LoopDeferred closing;    /* completes store_close() */
} BuiltinClient;

/* The client that contains `store`. */
static inline BuiltinClient *builtin_client(Store *store) {
        return container_of(store, BuiltinClient, store);
}

/* builtin.c: load the engine once; `module` NULL = the installed one. Returns 0, or a negative errno
 * with a message and no engine. */
[[nodiscard]] int builtin_load(const SqliteEngine **ret_engine, const char *module, Diag *diag);

/* The file cannot be opened or used any more, for the reason in `r` and the message: close it
 * and retry later. */
void builtin_lose(Builtin *builtin, int r, const Diag *diag);

/* Report to the clients why the file cannot be used or written, unless the same reason was reported
 * last. NULL for `why` means that the trouble is over. */
void builtin_note_trouble(Builtin *builtin, const char *why);

/* Add a lease to those in memory. It expires in `left_us`, or after its TTL if that is shorter. Returns
 * NULL if out of memory. */
SqliteLease *builtin_lease_add(Builtin *builtin, int64_t id, int64_t ttl_s, uint64_t left_us);

/* Remove a lease from those in memory, and free it. */
void builtin_lease_free(Builtin *builtin, StoreLease *lease);

/* Set the timer that reopens the file or, if it is open, retries the queued calls and watches. */
void builtin_retry(Builtin *builtin);

/* batch.c: carry out the queued calls; called by the loop. */
void builtin_on_batch(LoopDeferred *deferred);

/* Schedule a batch for the next turn. */
void builtin_wake(Builtin *builtin);

/* watch.c: the watch_start and watch_stop operations of StoreVtable. */
[[nodiscard]] int builtin_client_watch_start(StoreWatch *watch, StoreBytes key, StoreBytes end);
void builtin_client_watch_stop(StoreWatch *watch);

/* Notify the watches of all commits from revision `from` on. */
void builtin_notify(Builtin *builtin, int64_t from);

/* Save the position of every watch before the file is closed, and resume from there. */
void builtin_hold_watches(Builtin *builtin);
void builtin_resume_watches(Builtin *builtin);

typedef struct SqliteCall SqliteCall;

/* Reports to a call's owner that it has ended, with call->status and, if that is 0, call->reply. The
 * call is freed afterwards. */
typedef void (*SqliteCallFn)(SqliteCall *call);

/* A request in progress. */
struct SqliteCall {
        ListNode node;    /* in Builtin.queue, or in the batch's calls */
        Builtin *builtin; /* borrowed */
        SqliteCallFn on_end;
        void *owner; /* borrowed: the request behind the call */
        LoopTimer deadline;
        LoopDeferred completion;
        SqliteCallKind kind;
        StoreCommand *command; /* owned */
        size_t n_bytes;        /* size of `command` */
        int64_t id;            /* lease ID; for a grant, 0 = choose a random one */
        int64_t number; /* grant: the TTL; compact: the revision; query: 1 = list the keys too */
        bool writes;    /* the call writes to the file */
        enum {
                CALL_QUEUED,
                CALL_ENDING, /* finishes in the next turn, with `status` */
                CALL_TAKEN,  /* a batch is carrying it out */
        } state;
        bool was_tried;     /* it has been in a batch that failed */
        bool has_begun;     /* compact: some history has been dropped */
        bool is_waiting;    /* a later batch has to continue it */
        int status;         /* the outcome */
        SqliteReply reply;  /* valid if `status` is 0; its keys and leases are owned */
        StoreAnswer answer; /* owned */
        StoreStatus store;  /* for CALL_STATUS */
};

/* Create a call, with a copy of the task's command; NULL if out of memory. If the command fails
 * store_command_check() with `max_ops`, the call ends with that error once it is started. */
SqliteCall *sqlite_call_new(Builtin *builtin, SqliteTask task, size_t max_ops, SqliteCallFn on_end,
                            void *owner);

/* Start a call. The store owns it from then on. */
void sqlite_call_start(SqliteCall *call, uint64_t timeout_us);

/* End a started call that no batch has taken, in the next turn and with this status. */
void sqlite_call_end_with(SqliteCall *call, int status);

/* Finish a call with its status and free it. */
void sqlite_call_finish(SqliteCall *call);
