/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a backend of the store provides; only backends include this. The front-end (store.c) checks
 * the arguments, sets the request's fields and counts; a backend finishes each request with
 * store_request_finish(), from the loop.
 */

#include "lib/base/address.h"
#include "lib/store/space.h"
#include "lib/store/store.h"
#include "lib/store/watch.h"

/* The longest TTL of a lease, as in etcd. */
#define STORE_LEASE_TTL_MAX_S INT64_C(9000000000)

/* The operations. Each function that starts a request returns 0, or a negative errno if the request
 * never started. */
typedef struct StoreVtable {
        int (*range)(Store *store, StoreRequest *request, const StoreRange *range,
                     uint64_t timeout_us);
        int (*txn)(Store *store, StoreRequest *request, const StoreTxn *txn, uint64_t timeout_us);
        /* Grant, keep alive, revoke or query, as request->kind says. Only a grant has a TTL. In a
         * grant, `lease` may be 0, to let the store pick the number. */
        int (*lease)(Store *store, StoreRequest *request, int64_t lease, int64_t ttl_s,
                     uint64_t timeout_us);
        int (*status)(Store *store, StoreRequest *request, uint64_t timeout_us);
        /* NULL if the store has no members. */
        int (*members)(Store *store, StoreRequest *request, uint64_t timeout_us);
        /* NULL if the store compacts by itself. */
        int (*compact)(Store *store, StoreRequest *request, int64_t revision, uint64_t timeout_us);
        void (*push)(Store *store); /* see store_push(); NULL if requests are not batched */
        void (*cancel)(StoreRequest *request); /* finish it with -ECANCELED, from the loop */
        int (*watch_start)(StoreWatch *watch, StoreBytes key,
                           StoreBytes end);    /* starts at watch->next_revision */
        void (*watch_stop)(StoreWatch *watch); /* at once; no callback follows */
        void (*close)(Store *store); /* cancel everything, then call store_closed() from the loop */
        void (*free)(Store *store);
} StoreVtable;

/* The measurements of the store's load, for the functions of load.h. */
typedef struct StoreLoad {
        uint64_t since_us;  /* when the connection was made or lost */
        uint64_t took_us;   /* the slowest request's duration, less a quarter for each later one */
        uint64_t least_us;  /* the quickest request's duration (network delay) plus 1; 0 = none */
        uint64_t failed_us; /* only failures of requests started since then add to `n_failures` */
        /* Beginning and end of a series of writes and renewals that took a second or more. */
        uint64_t behind_from_us, behind_until_us;
        /* Time of the first failed renewal, plus 1 so that 0 means that renewals succeed. */
        uint64_t unrenewed_us;
        uint64_t answered_us;   /* time of the last answer on this connection */
        uint64_t unanswered_us; /* since when requests have timed out, plus 1; or 0 */
        uint64_t rest_until_us; /* see store_postpone() */
        uint64_t returned_us; /* by then, other machines that lost their leases have rejoined too */
        int64_t lease_ttl_s;  /* TTL of the lease that was last granted or renewed */
        uint8_t n_failures[_STORE_KIND_MAX]; /* consecutive failures; concurrent ones count once */
} StoreLoad;

/* The first member of every backend's struct. */
struct Store {
        const StoreVtable *vtable;
        Loop *loop; /* borrowed */
        StoreStats stats;
        char address[ADDRESS_BYTES]; /* see store_address() */
        StoreCause cause;            /* the backend sets this before it notifies the listeners */
        bool is_connected;
        bool is_closing;
        uint64_t connected_us; /* when `is_connected` last changed */
        uint64_t away_us;      /* since when a connection is known to be missing, plus 1; or 0 */
        uint64_t caught_up_us; /* see store_has_just_resumed() */
        List listeners;        /* StoreListener.node */
        void (*closed)(Store *store, void *userdata);
        void *closed_userdata;
        struct {
                StoreSpace known;
                StoreRequest request; /* the status request of store_space_refresh() */
                uint64_t asked_us;    /* when `request` was last started; 0 = never */
                uint64_t denied_at;   /* 1 + stats.n_connections at the last denial; 0 = none */
                uint64_t builtin_at; /* stats.n_connections when the built-in store last answered */
                const StoreRequest *put; /* a write in flight; success clears `is_full` */
        } space;
        StoreLoad load;
};

/* Called by store.c: the first when the connection is made or lost, the second when a request ends. */
void store_load_reset(Store *store);
void store_load_note_end(Store *store, const StoreRequest *request, int status,
                         const StoreReply *reply);

/* The store takes writes again after `away_us`. `has_stalled`: the connection has lasted. */
void store_load_note_return(Store *store, uint64_t away_us, bool has_stalled);

/* Do the transaction's keys and values together exceed STORE_REQUEST_MAX_BYTES? */
bool store_txn_is_too_large(const StoreTxn *txn);

/* End a request; backends call this from the loop. The request is idle before its callback runs, so
 * that the callback can start it again. */
void store_request_finish(StoreRequest *request, int status, const StoreReply *reply);

/* Pass a report to a running watch. Events below watch->next_revision are dropped, and next_revision
 * advances past the others. A report that ends the watch stops it first. The callback may free the
 * watch. */
void store_watch_report(StoreWatch *watch, const StoreWatchReport *report);

/* Set `is_connected`, and notify the listeners if it has changed. */
void store_set_connected(Store *store, bool is_connected, const char *detail);

/* Report to the listeners why the store cannot be reached. */
void store_report_trouble(Store *store, const char *why);

/* Report that the backend has closed. */
void store_closed(Store *store);
