/* SPDX-License-Identifier: Apache-2.0 */

/* A lease that renews itself.
 *
 *        adopt given                     NO_LEASE, renounced
 *       -------------> renewing <------> granting
 *                        |  ^   granted
 *                        +--+ every third of the TTL; sooner after a failed try
 *
 * An adopted lease whose TTL differs from the one requested is renounced. If the wanted TTL of a
 * held lease changes, grants and renewals are tried in turn until a grant succeeds, because a full
 * store grants no leases but still renews them. At most one request is pending. Its timeout is a
 * third of the TTL (0.5 to 2 s), so that two members can be tried before the lease expires. A long
 * lease allows up to a third of its time left, so that renewals do not pile up in a slow store.
 */

#include "lib/registry/lease.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/base/backoff.h"
#include "lib/model/cluster-ttl.h"
#include "lib/registry/migrate.h"
#include "lib/store/load.h"

constexpr uint64_t LEASE_TRY_MIN_US = 500 * US_PER_MS;
constexpr uint64_t LEASE_BACKOFF_MIN_US = 100 * US_PER_MS;
constexpr uint64_t LEASE_BACKOFF_MAX_US = 2 * US_PER_S;
/* Retry delay limit when a long lease is ending. */
constexpr uint64_t LEASE_LAST_PAUSE_US = 500 * US_PER_MS;

static uint64_t lease_third_us(const Lease *lease) {
        return (uint64_t)lease->ttl_s * US_PER_S / 3;
}

/* The shortest timeout of a renewal. If timeouts kept shrinking with the time left, an overloaded store
 * in a large cluster would get ever more renewals. */
static uint64_t lease_least_timeout_us(const Lease *lease) {
        return STORE_KEEP_ALIVE_TIMEOUT_US + store_ttl_share_us(lease->ttl_s, STORE_SHARE_RENEWAL);
}

static uint64_t lease_timeout_us(const Lease *lease) {
        const uint64_t most_us = store_timeout_us(lease->store, STORE_KEEP_ALIVE_TIMEOUT_US);
        uint64_t timeout_us = lease_third_us(lease);

        if (timeout_us < LEASE_TRY_MIN_US)
                return LEASE_TRY_MIN_US;
        /* The request may be lost rather than slow, so leave time for further ones. */
        if (timeout_us > STORE_KEEP_ALIVE_TIMEOUT_US && lease->valid_until_us > lease->sent_us) {
                timeout_us = (lease->valid_until_us - lease->sent_us) / 3;
                if (timeout_us < lease_least_timeout_us(lease) || lease->ttl_s <= CLUSTER_TTL_MIN_S)
                        timeout_us = lease_least_timeout_us(lease);
        }
        return MIN(timeout_us, most_us);
}

static void lease_try_in(Lease *lease, uint64_t delay_us) {
        timer_set_in(lease->loop, &lease->timer, delay_us);
}

/* Extra pause between retries for a long lease; capped so that several fit in before it expires. */
static uint64_t lease_spread_us(const Lease *lease) {
        const uint64_t now_us = loop_now_us(lease->loop), until_us = lease->valid_until_us;
        const uint64_t spread_us = store_ttl_share_us(lease->ttl_s, STORE_SHARE_RENEWAL_PAUSE);

        return now_us < until_us ? MIN(spread_us, (until_us - now_us) / 12) : spread_us;
}

static bool lease_is_ending(const Lease *lease) {
        const uint64_t now_us = loop_now_us(lease->loop);

        return now_us < lease->valid_until_us &&
               lease->valid_until_us - now_us < lease_third_us(lease);
}

static void lease_on_failed(Lease *lease, int status) {
        const uint64_t spread_us = lease->is_proven ? lease_spread_us(lease) : 0;
        uint64_t delay_us = backoff_next_us(&lease->n_failures, loop_env(lease->loop),
                                            LEASE_BACKOFF_MIN_US + spread_us,
                                            LEASE_BACKOFF_MAX_US + 4 * spread_us);

        /* Try often just before the lease ends. An overloaded etcd renews leases only in short gaps
         * between its writes, and a try costs it little. */
        if (spread_us > 0 && lease_is_ending(lease) && store_is_connected(lease->store))
                delay_us = MIN(delay_us,
                               env_random_below(loop_env(lease->loop), LEASE_LAST_PAUSE_US));
        lease_try_in(lease, MIN(delay_us, lease_third_us(lease)));
        lease->status = status;
        lease->fn(lease, LEASE_FAILED);
}

/* After a stall, a store answers thousands of machines at once, and their next renewals must not all
 * arrive together. So a long lease is renewed at fixed times, with a random offset for each machine. */
static uint64_t lease_next_turn_us(Lease *lease) {
        const uint64_t third_us = lease_third_us(lease);

        if (lease->offset_us == 0)
                lease->offset_us = 1 + env_random_below(loop_env(lease->loop), UINT32_MAX);
        return lease->sent_us + third_us - (lease->sent_us + lease->offset_us) % third_us;
}

static void lease_on_answer(Lease *lease, const StoreReply *reply) {
        lease->ttl_s = reply->lease_ttl_s;
        lease->revision = reply->revision;
        lease->valid_until_us = lease->sent_us + (uint64_t)lease->ttl_s * US_PER_S;
        lease->n_failures = 0;
        if (lease->ttl_s > CLUSTER_TTL_MIN_S)
                timer_set_at(lease->loop, &lease->timer, lease_next_turn_us(lease));
        else
                lease_try_in(lease, lease_third_us(lease));
}

static void on_granted(StoreRequest *request, int status, const StoreReply *reply) {
        Lease *lease = container_of(request, Lease, request);

        if (!lease->store)
                return;
        if (status != 0) {
                lease->is_renewal_due = true;
                lease_on_failed(lease, status);
                return;
        }

        /* If the wanted TTL has changed again meanwhile, request that next. */
        lease->is_changing = lease->asked_ttl_s != lease->wanted_ttl_s;
        lease->id = reply->lease;
        lease->is_proven = true;
        lease_on_answer(lease, reply);
        if (lease->is_changing)
                lease_try_in(lease, 0);
        lease->fn(lease, LEASE_HELD);
}

/* The store does not have the lease: the next step asks for one. */
static void lease_on_absent(Lease *lease) {
        bool was_proven = lease->is_proven;

        lease->id = 0;
        lease->is_proven = lease->is_changing = false;
        lease_try_in(lease, 0);
        if (was_proven)
                lease->fn(lease, LEASE_LOST);
}

static void on_renewed(StoreRequest *request, int status, const StoreReply *reply) {
        Lease *lease = container_of(request, Lease, request);
        bool was_proven = lease->is_proven, was_due = lease->is_renewal_due;

        /* An answer about a lease that has since been renounced does not concern the current
         * one. */
        if (!lease->store || lease->id != lease->asked)
                return;

        if (status == STORE_E_NO_LEASE) {
                lease_on_absent(lease);
                return;
        }

        if (status != 0) {
                lease_on_failed(lease, status);
                return;
        }

        /* A migration of the store gives each machine a long lease. That TTL is only meant to last
         * until the machine has switched to the new store, so it is not adopted. */
        if (!was_proven && lease->adopts_any_ttl)
                lease->wanted_ttl_s = reply->lease_ttl_s == REGISTRY_MIGRATE_LEASE_S
                                              ? CLUSTER_TTL_MIN_S
                                              : reply->lease_ttl_s;

        /* An earlier run asked for a different TTL: let that lease expire and get one with
         * the current TTL. */
        if (!was_proven && reply->lease_ttl_s != lease->wanted_ttl_s &&
            lease->wanted_ttl_s >= STORE_LEASE_TTL_MIN_S) {
                lease_renounce(lease);
                return;
        }

        lease->is_proven = true;
        lease->is_renewal_due = false;
        lease_on_answer(lease, reply);
        if (lease->is_changing && !was_due)
                lease_try_in(lease, 0);
        lease->fn(lease, was_proven ? LEASE_KEPT : LEASE_HELD);
}

/* Sends the next request. */
static void on_timer(LoopTimer *timer) {
        Lease *lease = container_of(timer, Lease, timer);
        int r;

        store_note_lateness(lease->store, loop_now_us(lease->loop) - timer->deadline_us);
        if (lease->id == 0 && (lease->wanted_ttl_s == 0 || store_postpone(lease->store, timer)))
                return;

        /* The last request for a renounced lease may still be pending: try again soon. */
        if (store_request_is_pending(&lease->request)) {
                lease_try_in(lease, LEASE_BACKOFF_MIN_US);
                return;
        }

        lease->sent_us = loop_now_us(lease->loop);
        lease->asked = lease->id;
        lease->asked_ttl_s = lease->wanted_ttl_s;
        if (lease->id == 0)
                r = store_lease_grant(lease->store, &lease->request, lease->wanted_ttl_s,
                                      STORE_CALL_TIMEOUT_US + store_allowance_us(lease->store),
                                      on_granted);
        else if (lease->is_changing && !lease->is_renewal_due)
                r = store_lease_grant(lease->store, &lease->request, lease->wanted_ttl_s,
                                      lease_timeout_us(lease), on_granted);
        else
                r = store_lease_keep_alive(lease->store, &lease->request, lease->id,
                                           lease_timeout_us(lease), on_renewed);
        if (r < 0)
                lease_on_failed(lease, r);
}

void lease_start(Lease *lease, Store *store, Loop *loop, int64_t ttl_s, int64_t adopt, LeaseFn fn) {
        assert(!lease->store);
        assert(ttl_s >= 0);

        *lease = (Lease){
                .store = store,
                .loop = loop,
                .fn = fn,
                .timer.fn = on_timer,
                .id = adopt,
                .wanted_ttl_s = ttl_s,
                .ttl_s = ttl_s ?: CLUSTER_TTL_MIN_S,
                .adopts_any_ttl = ttl_s == 0,
        };
        timer_set_in(loop, &lease->timer, 0);
}

void lease_set_ttl(Lease *lease, int64_t ttl_s) {
        assert(ttl_s > 0);

        if (lease->wanted_ttl_s == ttl_s)
                return;

        if (lease->id == 0 && lease->wanted_ttl_s == 0)
                lease_try_in(lease, 0);
        lease->wanted_ttl_s = ttl_s;
        if (!lease->is_proven)
                return; /* the next lease that is granted or adopted is checked against it */
        lease->is_changing = true;
        lease->is_renewal_due = false;
        if (!store_request_is_pending(&lease->request))
                lease_try_in(lease, 0);
}

void lease_renew_early(Lease *lease) {
        if (lease->store && lease->is_proven && !store_request_is_pending(&lease->request))
                lease_try_in(lease, 0);
}

void lease_renounce(Lease *lease) {
        lease->id = 0;
        lease->is_proven = lease->is_changing = false;
        lease->valid_until_us = 0;
        lease_try_in(lease, 0);
}

void lease_stop(Lease *lease) {
        timer_clear(&lease->timer);
        if (lease->store)
                store_cancel(&lease->request);
        lease->store = NULL;
}
