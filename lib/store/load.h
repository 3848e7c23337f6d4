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

enum {
        STORE_SLOW_US = 500 * US_PER_MS,   /* answers that take this long are slow */
        STORE_RETRY_MAX_US = 8 * US_PER_S, /* the longest delay before a retry */
};

/* What grows with the lease time, and by which fraction of its excess over that of small clusters: 2 is
 * a half. The comments have the result for the longest lease time, 60 s. */
typedef enum StoreShare {
        STORE_SHARE_REST = 1,           /* the longest rest after failed renewals: 45 s */
        STORE_SHARE_TIMEOUT = 2,        /* the usual timeout of a request: 22 s */
        STORE_SHARE_LINK = 3,           /* the waits of a connection: 15 s */
        STORE_SHARE_RENEWAL = 4,        /* the shortest timeout of a renewal: 11 s */
        STORE_SHARE_RENEWAL_PAUSE = 24, /* the pause after one that has failed: 2 s */
} StoreShare;

/* What this lease time adds; 0 for that of small clusters, or a shorter one. */
uint64_t store_ttl_share_us(int64_t ttl_s, StoreShare share);

/* How long recent requests have taken, if that is slow; otherwise 0. */
uint64_t store_slowness_us(const Store *store);

/* The timeout for a request that no user waits for: `timeout_us` while a small cluster's store answers
 * quickly or is not connected; otherwise more, up to STORE_LIST_TIMEOUT_US. */
uint64_t store_timeout_us(const Store *store, uint64_t timeout_us);

/* What a large cluster adds to a timeout, more while its store is slow. 0 in a small cluster, however
 * slow, and without a connection. */
uint64_t store_allowance_us(const Store *store);

/* The limit of a back-off: `usual_us`, which grows as a timeout does, up to STORE_RETRY_MAX_US. */
uint64_t store_retry_max_us(const Store *store, uint64_t usual_us);

/* The delay before a retry: at random between half of `first_us` and all of it, doubled for each
 * further round of requests that has failed in a row, up to store_retry_max_us() of 2 s. */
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

/* The longest such rest after a renewal has been answered; 0 in a small cluster. */
uint64_t store_rest_max_us(const Store *store);

/* If this machine has lost its lease because renewals failed, returns the time until all other
 * machines that lost theirs have ended their rests. Otherwise returns 0. */
uint64_t store_until_returned_us(const Store *store);

/* Paces a writer that runs on every machine. etcd refuses renewals while it is a second behind with
 * its writes, so the writers together must leave it time. Each writer rests in proportion to how
 * long its last write took. In a large cluster it also begins with few operations, and puts more
 * into a write only while writes are quick. A zeroed StorePace allows a write. */
typedef struct StorePace {
        uint64_t until_us; /* no write before this */
        uint8_t n_doublings;
} StorePace;

/* The earliest time of the next write; store_postpone() applies, too. */
uint64_t store_pace_until_us(const StorePace *pace, const Store *store);

/* How many operations the next write may have, if that many records wait: 1 to `n_max`. */
size_t store_pace_ops(const StorePace *pace, const Store *store, size_t n_waiting, size_t n_max);

/* A write has ended, with or without an answer. `has_more` says that more operations were waiting
 * than fitted into it. */
void store_pace_note(StorePace *pace, const Store *store, uint64_t took_us, bool has_more);
