/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Space in the store: how full it is, and compaction. The figures come from every status reply, whoever
 * asked for it, and from writes that are refused for lack of space. */

#include "lib/store/store.h"

/* Once a store is back or accepts writes again, all machines of a small cluster have repeated theirs
 * within this time. */
constexpr uint64_t STORE_CATCH_UP_US = 4 * US_PER_S;

/* The store's last known size. Sizes are 0 before the first status, or if etcd denies that request. */
typedef struct StoreSpace {
        int64_t size_bytes;
        int64_t quota_bytes; /* as returned by store_status_quota() */
        bool is_full;        /* until a status says otherwise, or a put succeeds */
} StoreSpace;

/* Returns the size at which the store refuses writes, or 0 if none is known. etcd before 3.6 does
 * not report it, so etcd's default is assumed until the store has outgrown that. The built-in store
 * is limited only by its disk, and gets 0. */
int64_t store_status_quota(const StoreStatus *status);

/* Returns the last known figures, without asking the store. */
StoreSpace store_space(const Store *store);

/* Was the store full, away or stalled so recently that writes of others may still be missing? */
bool store_has_just_resumed(const Store *store);

/* Before the first connection: others may have been waiting for the store until then. */
void store_assume_outage(Store *store);

/* Has this connection lasted so long that the leases which nobody has renewed on it have expired? */
bool store_has_outlasted_leases(const Store *store);

/* Ask for a status in the background, unless that was done in the last `max_age_us`, or the store is
 * not connected, or has denied it on this connection. Cheap enough for every turn of the loop. */
void store_space_refresh(Store *store, uint64_t max_age_us);

/* As store_space_refresh() about once per lease, unless the store is known to be the built-in one. */
void store_space_watch(Store *store);

/* Discard the history before `revision`, > 0, for all users of the store. STORE_E_COMPACTED if it is
 * gone already. Returns as store_range(), or -EOPNOTSUPP for a store that compacts by itself. */
[[nodiscard]] int store_compact(Store *store, StoreRequest *request, int64_t revision,
                                uint64_t timeout_us, StoreDone done);
