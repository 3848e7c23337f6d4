/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/builtin-store/lease.h"

#include <assert.h>

#include "lib/base/collections/array.h"
#include "lib/store/backend.h"

constexpr uint64_t SCAN_INTERVAL_US = 500 * US_PER_MS; /* as in etcd */

/* ---- the list */

static bool is_before(const void *item, const void *id) {
        return (*(StoreLease *const *)item)->id < *(const int64_t *)id;
}

/* The index of the lease with this ID, or where to insert it. */
static size_t store_leases_position(const StoreLeases *leases, int64_t id) {
        return sorted_position(&id, leases->all, leases->n_leases, sizeof(StoreLease *), is_before);
}

StoreLease *store_leases_find(const StoreLeases *leases, int64_t id) {
        size_t i = store_leases_position(leases, id);

        return i < leases->n_leases && leases->all[i]->id == id ? leases->all[i] : NULL;
}

StoreLease *store_leases_first(const StoreLeases *leases) {
        StoreLease *first = NULL;

        for (size_t i = 0; i < leases->n_leases; i++)
                if (!first || leases->all[i]->deadline_us < first->deadline_us)
                        first = leases->all[i];
        return first;
}

/* ---- expiry */

uint64_t store_lease_ttl_us(const StoreLease *lease) {
        return (uint64_t)lease->ttl_s * US_PER_S;
}

int64_t store_lease_grantable_ttl_s(int64_t ttl_s) {
        if (ttl_s > STORE_LEASE_TTL_MAX_S)
                return 0;
        return ttl_s > STORE_LEASE_TTL_MIN_S ? ttl_s : STORE_LEASE_TTL_MIN_S;
}

static void store_leases_scan_at(StoreLeases *leases, uint64_t us) {
        uint64_t n_intervals = (us + SCAN_INTERVAL_US - 1) / SCAN_INTERVAL_US;

        timer_set_at(leases->loop, &leases->scan, n_intervals * SCAN_INTERVAL_US);
}

/* Sets the timer for the expiry of this lease, unless it fires earlier anyway. Firing too early is
 * harmless, because the callback sets the timer for the next expiry; so only a lease that expires
 * before all others changes the timer. */
static void store_leases_expect(StoreLeases *leases, const StoreLease *lease) {
        if (leases->is_paused ||
            (timer_is_set(&leases->scan) && leases->scan.deadline_us <= lease->deadline_us))
                return;
        store_leases_scan_at(leases, lease->deadline_us);
}

static void store_leases_on_scan(LoopTimer *timer) {
        StoreLeases *leases = container_of(timer, StoreLeases, scan);
        uint64_t now_us = loop_now_us(leases->loop);
        const StoreLease *first = store_leases_first(leases);

        if (first && first->deadline_us <= now_us) {
                leases->on_due(leases);
                first = store_leases_first(leases);
        }

        if (first)
                store_leases_scan_at(leases,
                                     first->deadline_us > now_us ? first->deadline_us : now_us + 1);
}

void store_leases_init(StoreLeases *leases, Loop *loop, StoreLeasesDueFn on_due) {
        *leases = (StoreLeases){ .loop = loop, .scan.fn = store_leases_on_scan, .on_due = on_due };
}

void store_leases_done(StoreLeases *leases) {
        timer_clear(&leases->scan);
        free(leases->all);
        *leases = (StoreLeases){ 0 };
}

int store_leases_add(StoreLeases *leases, StoreLease *lease, uint64_t left_us) {
        size_t i = store_leases_position(leases, lease->id);

        assert(i == leases->n_leases || leases->all[i]->id != lease->id);

        lease->deadline_us = loop_now_us(leases->loop) + left_us;
        if (!array_insert(&leases->all, &leases->n_leases, i, sizeof(StoreLease *)))
                return -ENOMEM;
        leases->all[i] = lease;
        store_leases_expect(leases, lease);
        return 0;
}

void store_leases_remove(StoreLeases *leases, StoreLease *lease) {
        size_t i = store_leases_position(leases, lease->id);

        assert(i < leases->n_leases && leases->all[i] == lease);

        ARRAY_REMOVE(leases->all, leases->n_leases, i);
}

bool store_leases_is_over(const StoreLeases *leases, const StoreLease *lease) {
        return !leases->is_paused && lease->deadline_us <= loop_now_us(leases->loop);
}

void store_leases_renew(const StoreLeases *leases, StoreLease *lease) {
        lease->deadline_us = loop_now_us(leases->loop) + store_lease_ttl_us(lease);
}

void store_leases_pause(StoreLeases *leases, bool is_paused) {
        if (leases->is_paused == is_paused)
                return;

        leases->is_paused = is_paused;
        if (is_paused) {
                timer_clear(&leases->scan);
                return;
        }

        for (size_t i = 0; i < leases->n_leases; i++) {
                store_leases_renew(leases, leases->all[i]);
                store_leases_expect(leases, leases->all[i]);
        }
}
