/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leases of a store that fleet implements itself, and their expiry. As in etcd, a lease never
 * expires early, expiry is checked every half second, and at most 1,000 leases expire per second.
 * After a period in which leases could not be renewed, each gets its full TTL again. The store
 * itself handles the keys attached to a lease. Only the built-in store and the fake one include
 * this.
 */

#include "lib/store/store.h"

/* A lease. The store embeds this as the first member of its own structure. */
typedef struct StoreLease {
        int64_t id;
        int64_t ttl_s;
        uint64_t deadline_us; /* on the loop's clock */
} StoreLease;

typedef struct StoreLeases StoreLeases;

/* Called when leases have expired. The store must end up to STORE_LEASES_PER_SCAN of them, now or soon.
 * The next check is scheduled automatically. */
typedef void (*StoreLeasesDueFn)(StoreLeases *leases);

/* All leases of a store. */
struct StoreLeases {
        Loop *loop;       /* borrowed */
        StoreLease **all; /* owned array, ordered by id; the store owns the leases */
        size_t n_leases;
        LoopTimer scan; /* set while a lease may expire */
        bool is_paused; /* no lease expires */
        StoreLeasesDueFn on_due;
};

/* How many leases a store ends at most per StoreLeasesDueFn call. */
enum { STORE_LEASES_PER_SCAN = 500 };

/* Initialize an empty set of leases. */
void store_leases_init(StoreLeases *leases, Loop *loop, StoreLeasesDueFn on_due);

/* Free the array and stop the timer. The store frees the leases. */
void store_leases_done(StoreLeases *leases);

/* Returns the lease, or NULL. */
StoreLease *store_leases_find(const StoreLeases *leases, int64_t id);

/* The TTL granted to a request for `ttl_s`; 0 if that is too long. */
int64_t store_lease_grantable_ttl_s(int64_t ttl_s);

/* Add a lease that expires in `left_us`. Its id and TTL must be set, and the id must be unused. The
 * lease is borrowed until it is removed. Returns 0, or -ENOMEM and the lease is not added. */
[[nodiscard]] int store_leases_add(StoreLeases *leases, StoreLease *lease, uint64_t left_us);

/* Remove a lease. */
void store_leases_remove(StoreLeases *leases, StoreLease *lease);

/* Give a lease its full TTL again. */
void store_leases_renew(const StoreLeases *leases, StoreLease *lease);

/* Has the lease expired, even if the store has not ended it yet? */
bool store_leases_is_over(const StoreLeases *leases, const StoreLease *lease);

/* The full TTL in microseconds. */
uint64_t store_lease_ttl_us(const StoreLease *lease);

/* The lease that expires first, or NULL. */
StoreLease *store_leases_first(const StoreLeases *leases);

/* Stop expiry, or resume it and give every lease its full TTL. */
void store_leases_pause(StoreLeases *leases, bool is_paused);
