/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How busy the store is, as this client's requests show it, and what follows for timeouts and retries.
 *
 * A request that has timed out still costs the store its work, and so does the one that replaces it. So
 * a client whose answers are slow waits longer for them, and tries again later. All callers share one
 * estimate, which starts again with each connection.
 *
 * Thousands of machines make the store slow before any of them can notice. A client does not know how
 * many there are, but the time of the lease that it renews grows with their number. */

#include "lib/store/store.h"

constexpr uint64_t STORE_SLOW_US = 500 * US_PER_MS;   /* answers that take this long are slow */
constexpr uint64_t STORE_RETRY_MAX_US = 8 * US_PER_S; /* the longest delay before a retry */

/* Waits that grow with the lease time. Each value is a divisor: 2 adds half of the time by which the
 * lease time exceeds that of small clusters. The comments give the result for the maximum, 60 s. */
typedef enum StoreShare {
        STORE_SHARE_REST = 1,           /* the longest pause after failed renewals: 45 s */
        STORE_SHARE_TIMEOUT = 2,        /* the usual timeout of a request: 22 s */
        STORE_SHARE_LINK = 3,           /* the timeouts of a connection: 15 s */
        STORE_SHARE_RENEWAL = 4,        /* the shortest timeout of a renewal: 11 s */
        STORE_SHARE_RENEWAL_PAUSE = 24, /* the pause after a failed renewal: 2 s */
} StoreShare;

/* The time by which `ttl_s` exceeds the lease time of small clusters, divided by `share`; or 0. */
uint64_t store_ttl_share_us(int64_t ttl_s, StoreShare share);

/* A timer for a request has fired `late_us` late. If this daemon has hung, so has a store that it
 * serves, and store_has_just_resumed() becomes true. */
void store_note_lateness(Store *store, uint64_t late_us);

/* How long recent requests have taken, if that is at least STORE_SLOW_US; otherwise 0. */
uint64_t store_slowness_us(const Store *store);

/* The timeout for a request that no user waits for: `timeout_us` while a small cluster's store answers
 * quickly or is not connected; otherwise more, up to STORE_LIST_TIMEOUT_US. */
uint64_t store_timeout_us(const Store *store, uint64_t timeout_us);

/* The extra time that a large cluster adds to a timeout, more while its store is slow. 0 in a small
 * cluster, even if the store is slow, and while disconnected. */
uint64_t store_allowance_us(const Store *store);

/* The limit of a back-off: `usual_us`, raised by store_timeout_us(), up to STORE_RETRY_MAX_US. */
uint64_t store_retry_max_us(const Store *store, uint64_t usual_us);

/* The delay before a retry: a random time from half of `first_us` to all of it. It doubles with each
 * further consecutive failure, up to store_retry_max_us(store, 2 s). */
uint64_t store_retry_us(const Store *store, uint64_t first_us);

/* Over how much time machines should spread a request that all of them make for the same event; 0 while
 * a small cluster's store answers quickly. */
uint64_t store_spread_us(const Store *store);

/* Returns the lease time if the store of a large cluster has been behind with writes and renewals
 * for so long that healthy machines may have lost their leases. Otherwise returns 0. */
uint64_t store_overload_us(const Store *store);

/* Call this before a request that thousands of machines would otherwise send at once. In a large
 * cluster, a machine rests while its renewals fail, and then for a random time that grows with how
 * long they have failed. If it is resting now, this sets the timer to the end of the rest and
 * returns true; ask again when the timer fires. */
bool store_postpone(const Store *store, LoopTimer *timer);

/* The longest that store_postpone() delays requests after a renewal succeeds; 0 in a small cluster. */
uint64_t store_rest_max_us(const Store *store);

/* If this machine has lost its lease because renewals failed, returns the time until store_postpone()
 * no longer delays any other machine that lost its lease. Otherwise returns 0. */
uint64_t store_until_returned_us(const Store *store);

/* Paces a writer that runs on every machine. etcd refuses renewals while it is a second behind with
 * its writes, so the writers together must leave it time. Each writer rests in proportion to how
 * long its last write took. In a large cluster it also begins with few operations, and puts more
 * into a write only while writes are quick. A zeroed StorePace allows a write. */
typedef struct StorePace {
        uint64_t until_us; /* no write before this */
        uint8_t n_doublings;
} StorePace;

/* The earliest time of the next write. This includes the delay of store_postpone(). */
uint64_t store_pace_until_us(const StorePace *pace, const Store *store);

/* How many operations the next write may have, if `n_waiting` records are waiting: 1 to `n_max`. */
size_t store_pace_ops(const StorePace *pace, const Store *store, size_t n_waiting, size_t n_max);

/* A write has ended, with or without an answer. `has_more` says that more operations were waiting
 * than fitted into it. */
void store_pace_note(StorePace *pace, const Store *store, uint64_t took_us, bool has_more);
