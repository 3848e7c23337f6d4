/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/store/load.h"

#include <sys/param.h>

#include "lib/base/backoff.h"
#include "lib/store/backend.h"
#include "lib/store/space.h"

enum {
        SMALL_TTL_S = 15,  /* the lease time of small clusters */
        SLOW_ANSWERS = 3,  /* a timeout allows for answers this many times as slow as the last */
        TIMEOUTS_MAX = 4,  /* a timeout grows to at most this many times its usual value */
        SPREAD_SHARE = 16, /* store_spread_us() is a timeout's extra time divided by this */

        /* A writer rests for up to this many times as long as a slow write took. */
        REST_ANSWERS = 4,
        REST_FAILURES = 2, /* after failed renewals, rest up to this multiple of the outage */
        FIRST_OPS = 8,
        DOUBLINGS_MAX = 4,
};
constexpr uint64_t QUICK_RETRY_MAX_US = 2 * US_PER_S;

constexpr uint64_t STALL_US = 3 * US_PER_S; /* so long without any answer counts as an outage */
constexpr uint64_t HANG_US = 2 * US_PER_S;  /* and so does a timer of this daemon that is so late */
/* etcd refuses renewals while it is this far behind with writes. */
constexpr uint64_t BEHIND_US = US_PER_S;
/* In a large cluster a writer rests longer. It takes the time by which its write exceeded
 * the round trip plus QUICK_WRITE_US, and rests for that time once per REST_TTL_US of
 * additional lease time: 30 times with a TTL of 60 s. */
constexpr uint64_t QUICK_WRITE_US = 50 * US_PER_MS;
constexpr uint64_t REST_TTL_US = 1500 * US_PER_MS;

void store_load_reset(Store *store) {
        store->load = (StoreLoad){ .since_us = loop_now_us(store->loop),
                                   .behind_from_us = store->load.behind_from_us,
                                   .behind_until_us = store->load.behind_until_us,
                                   .returned_us = store->load.returned_us,
                                   .lease_ttl_s = store->load.lease_ttl_s };
}

static uint64_t load_ttl_us(const StoreLoad *load) {
        return (uint64_t)load->lease_ttl_s * US_PER_S;
}

/* Has the store been behind within the last 3/4 of a lease time? One prompt renewal does not prove that
 * it has caught up, and an idle machine sends nothing else. */
static bool load_is_behind(const StoreLoad *load, uint64_t now_us) {
        return load->behind_until_us > 0 &&
               now_us - load->behind_until_us < load_ttl_us(load) * 3 / 4;
}

/* A store that has worked off its backlog answers all machines within seconds. If they then sent
 * all their pending requests at once, the store would fall behind again before the last machine has
 * renewed its lease. So each machine rests for a random time.
 *
 * Machines that have lost their leases first all rejoin, and only then write their states. The
 * reason is that for every 512 new watches, etcd reads all that was written since the oldest
 * starting revision among them, and writes nothing meanwhile. */
static void load_note_renewal(Store *store, const StoreRequest *request, int status) {
        const uint64_t now_us = loop_now_us(store->loop);
        StoreLoad *load = &store->load;
        uint64_t spread_us;

        if (status != 0 && status != STORE_E_NO_LEASE) {
                load->unrenewed_us = load->unrenewed_us ?: 1 + request->started_us;
                /* Postpone other requests until the next renewal, if any, has ended. */
                load->rest_until_us = now_us +
                                      store_ttl_share_us(load->lease_ttl_s, STORE_SHARE_LINK);
                return;
        }
        if (load->unrenewed_us == 0)
                return;

        spread_us = MIN(REST_FAILURES * (now_us + 1 - load->unrenewed_us),
                        store_rest_max_us(store));
        load->unrenewed_us = 0;
        load->rest_until_us =
                now_us + (spread_us > 0 ? env_random_below(loop_env(store->loop), spread_us) : 0);
        if (status == STORE_E_NO_LEASE)
                load->returned_us = load->rest_until_us + spread_us;
}

/* The other machines repeat their writes after their longest delay of a retry. A slow write, or a
 * failed one in a large cluster, also makes them rest for a time that grows with the outage. */
void store_load_note_return(Store *store, uint64_t away_us, bool has_stalled) {
        const uint64_t more_us = store_ttl_share_us(store->load.lease_ttl_s, STORE_SHARE_TIMEOUT);
        const uint64_t retry_us = MIN(QUICK_RETRY_MAX_US + more_us, STORE_RETRY_MAX_US);
        const uint64_t rest_us = has_stalled || more_us > 0 ? MAX(STORE_RETRY_MAX_US + more_us,
                                                                  store_rest_max_us(store))
                                                            : 0;

        store->caught_up_us = MAX(store->caught_up_us,
                                  loop_now_us(store->loop) + STORE_CATCH_UP_US -
                                          QUICK_RETRY_MAX_US + retry_us +
                                          MIN(REST_ANSWERS * away_us, rest_us));
}

void store_note_lateness(Store *store, uint64_t late_us) {
        if (late_us >= HANG_US)
                store_load_note_return(store, late_us, true);
}

/* A list may take long by itself, so only other requests show a stall. */
static void load_note_silence(Store *store, const StoreRequest *request, int status) {
        const uint64_t now_us = loop_now_us(store->loop);
        StoreLoad *load = &store->load;
        uint64_t silent_us;

        if (request->kind != STORE_KIND_RANGE && load->unanswered_us == 0)
                load->unanswered_us = 1 + MAX(request->started_us, load->answered_us);
        if (status == STORE_E_UNREACHABLE || status == STORE_E_UNKNOWN)
                return;
        silent_us = load->unanswered_us > 0 ? now_us + 1 - load->unanswered_us : 0;
        if (silent_us >= STALL_US)
                store_load_note_return(store, silent_us, true);
        load->unanswered_us = 0;
        load->answered_us = now_us;
}

void store_load_note_end(Store *store, const StoreRequest *request, int status,
                         const StoreReply *reply) {
        const uint64_t now_us = loop_now_us(store->loop);
        const bool has_failed = status == STORE_E_UNREACHABLE || status == STORE_E_UNKNOWN ||
                                status == STORE_E_DENIED || status == STORE_E_NO_SPACE;
        StoreLoad *load = &store->load;

        if (status == 0 && (request->kind == STORE_KIND_LEASE_GRANT ||
                            request->kind == STORE_KIND_LEASE_KEEP_ALIVE))
                load->lease_ttl_s = reply->lease_ttl_s;
        /* Ignore these requests: their duration says nothing about the store's load. */
        if (status < 0 || !store->is_connected || request->started_us < load->since_us ||
            request->kind == STORE_KIND_STATUS || request->kind == STORE_KIND_COMPACT)
                return;

        load_note_silence(store, request, status);
        if (request->kind == STORE_KIND_LEASE_KEEP_ALIVE)
                load_note_renewal(store, request, status);
        if (request->kind != STORE_KIND_RANGE && now_us - request->started_us >= BEHIND_US) {
                if (!load_is_behind(load, now_us))
                        load->behind_from_us = request->started_us;
                load->behind_until_us = now_us;
        }
        if (status == 0)
                load->least_us = MIN(load->least_us ?: UINT64_MAX,
                                     1 + now_us - request->started_us);
        load->took_us = MAX(now_us - request->started_us, load->took_us - load->took_us / 4);
        /* Count failures by kind: a store that cannot write may still read, and renew leases. */
        if (!has_failed)
                load->n_failures[request->kind] = 0;
        /* Requests that were in flight together fail together, and count once. */
        else if (request->started_us >= load->failed_us) {
                load->n_failures[request->kind] += load->n_failures[request->kind] < UINT8_MAX;
                load->failed_us = now_us + 1;
        }
}

uint64_t store_slowness_us(const Store *store) {
        return store->load.took_us >= STORE_SLOW_US ? store->load.took_us : 0;
}

uint64_t store_ttl_share_us(int64_t ttl_s, StoreShare share) {
        return ttl_s > SMALL_TTL_S ? (uint64_t)(ttl_s - SMALL_TTL_S) * US_PER_S / share : 0;
}

uint64_t store_timeout_us(const Store *store, uint64_t timeout_us) {
        const uint64_t usual_us = timeout_us +
                                  store_ttl_share_us(store->load.lease_ttl_s, STORE_SHARE_TIMEOUT);
        const uint64_t slow_us = MIN(SLOW_ANSWERS * store_slowness_us(store),
                                     TIMEOUTS_MAX * usual_us);

        if (!store->is_connected)
                return timeout_us;
        return MAX(timeout_us, MIN(MAX(usual_us, slow_us), STORE_LIST_TIMEOUT_US));
}

uint64_t store_allowance_us(const Store *store) {
        return store_timeout_us(store, 0);
}

uint64_t store_retry_max_us(const Store *store, uint64_t usual_us) {
        return MIN(store_timeout_us(store, usual_us), STORE_RETRY_MAX_US);
}

uint64_t store_retry_us(const Store *store, uint64_t first_us) {
        const uint8_t *counts = store->load.n_failures;
        unsigned n_failures = (unsigned)MAX(counts[STORE_KIND_RANGE], counts[STORE_KIND_TXN]);

        n_failures -= n_failures > 0;
        return backoff_next_us(&n_failures, loop_env(store->loop), first_us,
                               MAX(first_us, store_retry_max_us(store, QUICK_RETRY_MAX_US)));
}

uint64_t store_spread_us(const Store *store) {
        return (store_timeout_us(store, STORE_CALL_TIMEOUT_US) - STORE_CALL_TIMEOUT_US) /
               SPREAD_SHARE;
}

uint64_t store_overload_us(const Store *store) {
        const StoreLoad *load = &store->load;
        const bool has_lasted = load->behind_until_us - load->behind_from_us >=
                                load_ttl_us(load) / 3;

        return load->lease_ttl_s > SMALL_TTL_S && has_lasted &&
                               load_is_behind(load, loop_now_us(store->loop))
                       ? load_ttl_us(load)
                       : 0;
}

uint64_t store_pace_until_us(const StorePace *pace, const Store *store) {
        return MAX(pace->until_us, MAX(store->load.rest_until_us, store->load.returned_us));
}

uint64_t store_rest_max_us(const Store *store) {
        return store_ttl_share_us(store->load.lease_ttl_s, STORE_SHARE_REST);
}

uint64_t store_until_returned_us(const Store *store) {
        return store->load.returned_us - MIN(store->load.returned_us, loop_now_us(store->loop));
}

bool store_postpone(const Store *store, LoopTimer *timer) {
        if (store->load.rest_until_us <= loop_now_us(store->loop))
                return false;
        timer_set_at(store->loop, timer, store->load.rest_until_us);
        return true;
}

/* Thousands of writers may begin at once, on a store that is already stalled. The store renews no
 * lease until it has worked off all their first writes. So a writer that needs several writes
 * anyway begins with a single operation. */
size_t store_pace_ops(const StorePace *pace, const Store *store, size_t n_waiting, size_t n_max) {
        if (store->load.lease_ttl_s <= SMALL_TTL_S)
                return n_max;
        if (pace->n_doublings == 0 && n_waiting > FIRST_OPS)
                return 1;
        return MIN((size_t)FIRST_OPS << pace->n_doublings, n_max);
}

void store_pace_note(StorePace *pace, const Store *store, uint64_t took_us, bool has_more) {
        const bool is_far_behind = took_us >= (uint64_t)2 * BEHIND_US;
        /* Rest longer only if more writes are waiting or the store is far behind. A rollout makes a
         * thousand machines report at once, and then waits for their next reports. */
        const uint64_t more_ttl_us = has_more || is_far_behind
                                             ? store_ttl_share_us(store->load.lease_ttl_s,
                                                                  STORE_SHARE_TIMEOUT)
                                             : 0;
        uint64_t rest_us = took_us >= STORE_SLOW_US ? REST_ANSWERS * took_us : 0;
        const uint64_t quick_us = store->load.least_us + QUICK_WRITE_US;
        unsigned n_failures = 0;

        if (took_us > quick_us)
                rest_us += (took_us - quick_us) * (more_ttl_us * STORE_SHARE_TIMEOUT / REST_TTL_US);
        if (rest_us > 0)
                pace->until_us = loop_now_us(store->loop) +
                                 backoff_next_us(&n_failures, loop_env(store->loop), rest_us,
                                                 STORE_RETRY_MAX_US + more_ttl_us);
        if (!has_more || is_far_behind)
                pace->n_doublings = 0;
        else if (took_us >= BEHIND_US)
                pace->n_doublings -= pace->n_doublings > 0;
        else
                pace->n_doublings += pace->n_doublings < DOUBLINGS_MAX;
}
