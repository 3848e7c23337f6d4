/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A lease that renews itself every third of its TTL, and is replaced if it is lost or its owner
 * renounces it. A machine's membership and all its reports depend on one.
 */

#include "lib/loop/loop.h"
#include "lib/store/store.h"

typedef struct Lease Lease;

typedef enum LeaseEvent {
        LEASE_HELD,   /* granted, or the adopted lease exists; lease->id is set */
        LEASE_KEPT,   /* renewed */
        LEASE_LOST,   /* the store no longer has the lease, and its records are gone. lease->id
                         is 0; a new one is requested at once */
        LEASE_FAILED, /* a grant or renewal failed, see lease->status; it will be retried */
} LeaseEvent;

/* Reports an event, from the loop. The callback may stop the lease. */
typedef void (*LeaseFn)(Lease *lease, LeaseEvent event);

/* The lease. Embed it and zero it before the first use. */
struct Lease {
        Store *store; /* borrowed; NULL while stopped */
        Loop *loop;   /* borrowed */
        LeaseFn fn;
        StoreRequest request;
        LoopTimer timer;      /* next attempt */
        int64_t id;           /* 0 = no lease */
        int64_t asked;        /* the lease that the pending request concerns; 0 = a grant */
        int64_t wanted_ttl_s; /* TTL for the next grant; 0 = not known yet */
        int64_t asked_ttl_s;  /* TTL requested by the pending grant */
        int64_t ttl_s;        /* as granted by the store; before that, as wanted */
        uint64_t sent_us;     /* when the pending request was sent */
        uint64_t offset_us; /* random offset of a long lease's renewal times; 0 = not chosen yet */
        uint64_t valid_until_us; /* by our clock, the lease cannot have expired before this: the
                                    time the last answered request was sent, plus the TTL */
        int64_t revision;        /* the store's revision in its last answer */
        unsigned n_failures;     /* consecutive failures, for the back-off */
        int status;              /* of the last failed attempt: a STORE_E_* or negative errno */
        bool is_proven;          /* the store has confirmed the lease */
        bool adopts_any_ttl;     /* the adopted lease is kept whatever its TTL */
        bool is_changing;    /* a lease with a different TTL is requested while this one is held */
        bool is_renewal_due; /* the last grant failed: renew the held lease before the next grant */
};

/* Get a lease and keep it renewed. `adopt` is the lease of an earlier run of this daemon. It is
 * tried first, and kept unless it has expired or has a different TTL; 0 = none.
 *
 * If `ttl_s` is 0, no lease is requested before lease_set_ttl(). The adopted lease is then kept
 * whatever its TTL, which becomes the wanted one. */
void lease_start(Lease *lease, Store *store, Loop *loop, int64_t ttl_s, int64_t adopt, LeaseFn fn);

/* Change the wanted TTL. A new lease is requested and replaces the held one when it is granted
 * (LEASE_HELD with another lease->id). The old lease is renewed until then and expires by itself
 * afterwards. The owner has that long to move its records. */
void lease_set_ttl(Lease *lease, int64_t ttl_s);

/* Renew a held lease now, unless a request is pending. */
void lease_renew_early(Lease *lease);

/* Drop the held lease without telling the store, and get a new one. */
void lease_renounce(Lease *lease);

/* Stop renewing, so that the lease expires by itself. No callback runs afterwards. A request may
 * still be pending, so the memory must stay valid until the store has closed. */
void lease_stop(Lease *lease);
