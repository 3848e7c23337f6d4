/* SPDX-License-Identifier: Apache-2.0 */

/* The store's front-end: it checks arguments, counts, and gives the guarantees that are the same for
 * all backends. A request is idle before its callback runs, a watch never sees an event twice, and a
 * watch that ends is off before its callback runs.
 */

#include "lib/store/store.h"
#include "lib/store/load.h"

#include <assert.h>

#include "lib/base/collections/foreach.h"
#include "lib/store/backend.h"
#include "lib/store/scope.h"

const char *store_outcome_to_string(int status) {
        static const char *const outcomes[_STORE_E_MAX] = {
                [_STORE_E_OK] = "done",
                [STORE_E_UNREACHABLE] = "the store cannot be reached",
                [STORE_E_UNKNOWN] = "the store did not answer",
                [STORE_E_COMPACTED] = "the revision was compacted away",
                [STORE_E_NO_LEASE] = "the lease has ended",
                [STORE_E_DENIED] = "the store denies access",
                [STORE_E_NO_SPACE] = "the store is full",
                [STORE_E_TOO_LARGE] = "the request is too large for the store",
                [STORE_E_INVALID] = "the store refused the request as malformed",
        };

        if (status < 0)
                return strerror(-status);
        return status < _STORE_E_MAX ? outcomes[status] : "unknown outcome";
}

bool store_txn_is_too_large(const StoreTxn *txn) {
        size_t n_bytes = 0;

        for (size_t i = 0; i < txn->n_compares; i++)
                n_bytes += txn->compares[i].key.n_bytes + txn->compares[i].end.n_bytes;
        FOREACH_IN_ARRAY (const StoreOp, op, txn->ops, txn->n_ops)
                n_bytes += op->key.n_bytes + op->end.n_bytes + op->value.n_bytes;
        return n_bytes > STORE_REQUEST_MAX_BYTES;
}

/* Scopes. A bound request enters its scope when it starts, and leaves it when it ends. */

static void on_closing(LoopDeferred *deferred) {
        StoreScope *scope = container_of(deferred, StoreScope, closing);

        scope->closed(scope);
}

void store_scope_bind(StoreScope *scope, StoreRequest *request) {
        assert(!store_request_is_pending(request));

        request->scope = scope;
}

void store_scope_ref(StoreScope *scope) {
        scope->n_pending++;
        loop_defer_cancel(&scope->closing);
}

void store_scope_unref(StoreScope *scope) {
        assert(scope->n_pending > 0);

        if (--scope->n_pending == 0 && scope->closed)
                loop_defer(scope->loop, &scope->closing);
}

void store_scope_close(StoreScope *scope, Loop *loop, void (*closed)(StoreScope *scope)) {
        assert(!scope->closed);

        scope->loop = loop;
        scope->closed = closed;
        scope->closing.fn = on_closing;
        FOREACH_IN_LIST (StoreRequest, request, &scope->requests, scope_node)
                store_cancel(request);
        if (scope->n_pending == 0)
                loop_defer(loop, &scope->closing);
}

/* Space: the store's size and quota, from its replies */

enum { ETCD_QUOTA_BYTES = 2147483647 }; /* the default of --quota-backend-bytes */

int64_t store_status_quota(const StoreStatus *status) {
        if (!*status->version)
                return 0;
        if (status->quota_bytes > 0)
                return status->quota_bytes;
        /* A store that has outgrown the default without an alarm has another quota. */
        return status->size_bytes > ETCD_QUOTA_BYTES && !status->is_full ? 0 : ETCD_QUOTA_BYTES;
}

StoreSpace store_space(const Store *store) {
        return store->space.known;
}

bool store_has_just_resumed(const Store *store) {
        return loop_now_us(store->loop) < store->caught_up_us;
}

void store_assume_outage(Store *store) {
        store->away_us = store->away_us ?: 1 + loop_now_us(store->loop);
}

bool store_has_outlasted_leases(const Store *store) {
        return loop_now_us(store->loop) - store->connected_us >
               (uint64_t)(store->load.lease_ttl_s + 1) * US_PER_S;
}

static void store_space_note_txn(Store *store, const StoreRequest *request, const StoreTxn *txn) {
        for (size_t i = 0; store->space.known.is_full && !store->space.put && i < txn->n_ops; i++)
                if (txn->ops[i].kind == STORE_OP_PUT)
                        store->space.put = request;
}

static void store_space_note_end(Store *store, const StoreRequest *request, int status,
                                 const StoreReply *reply) {
        StoreSpace *known = &store->space.known;
        const bool was_full = known->is_full;

        if (status == STORE_E_NO_SPACE)
                known->is_full = true;
        else if (status == 0 && request->kind == STORE_KIND_STATUS && !reply->members)
                *known = (StoreSpace){ .size_bytes = reply->status.size_bytes,
                                       .quota_bytes = store_status_quota(&reply->status),
                                       .is_full = reply->status.is_full };
        else if (status == 0 && request == store->space.put && reply->succeeded)
                known->is_full = false;
        if (was_full && !known->is_full)
                store_load_note_return(store, 0, false);
        if (request == store->space.put)
                store->space.put = NULL;
}

static void on_status(StoreRequest *request, int status, const StoreReply *reply) {
        Store *store = container_of(request, Store, space.request);

        if (status == 0 && !*reply->status.version)
                store->space.builtin_at = store->stats.n_connections;
        if (status == STORE_E_DENIED)
                store->space.denied_at = store->stats.n_connections + 1;
}

void store_space_refresh(Store *store, uint64_t max_age_us) {
        uint64_t now_us = loop_now_us(store->loop);

        if (!store->is_connected || store_request_is_pending(&store->space.request) ||
            store->space.denied_at > store->stats.n_connections ||
            (store->space.asked_us > 0 && now_us - store->space.asked_us < max_age_us))
                return;

        store->space.asked_us = now_us;
        /* After a failure the old figures stay until the next attempt. */
        (void)store_status(store, &store->space.request, STORE_CALL_TIMEOUT_US, on_status);
}

void store_space_watch(Store *store) {
        if (store->load.lease_ttl_s > 0 && store->space.builtin_at != store->stats.n_connections)
                store_space_refresh(store, (uint64_t)store->load.lease_ttl_s * US_PER_S / 2);
}

/* Requests */

static int store_begin(Store *store, StoreRequest *request, StoreKind kind, StoreDone done) {
        StoreScope *scope = request->scope;

        assert(store);
        assert(done);
        assert(!request->store);

        if (store->is_closing || (scope && scope->closed))
                return -ESHUTDOWN;

        *request = (StoreRequest){ .done = done, .store = store, .kind = kind, .scope = scope };
        return 0;
}

/* Counts the request if the backend has started it (`r` >= 0); otherwise makes it idle again. */
static int store_began(Store *store, StoreRequest *request, int r) {
        if (r < 0) {
                request->store = NULL;
                return r;
        }

        if (request->scope) {
                list_append(&request->scope->requests, &request->scope_node);
                store_scope_ref(request->scope);
        }
        request->started_us = loop_now_us(store->loop);
        store->stats.n_requests++;
        store->stats.n_started[request->kind]++;
        store->stats.n_pending++;
        return 0;
}

int store_range(Store *store, StoreRequest *request, const StoreRange *range, uint64_t timeout_us,
                StoreDone done) {
        int r = store_begin(store, request, STORE_KIND_RANGE, done);

        assert(range->limit >= 0 && range->revision >= 0);
        if (r == 0)
                r = store->vtable->range(store, request, range, timeout_us);
        return store_began(store, request, r);
}

int store_txn(Store *store, StoreRequest *request, const StoreTxn *txn, uint64_t timeout_us,
              StoreDone done) {
        int r = store_begin(store, request, STORE_KIND_TXN, done);

        if (r < 0)
                return r;
        r = txn->n_ops > STORE_NESTED_OPS_MAX || txn->n_compares > STORE_TXN_OPS_MAX
                    ? -E2BIG
                    : store->vtable->txn(store, request, txn, timeout_us);
        if (r >= 0)
                store_space_note_txn(store, request, txn);
        return store_began(store, request, r);
}

static int start_lease(Store *store, StoreRequest *request, StoreKind kind, int64_t lease,
                       int64_t ttl_s, uint64_t timeout_us, StoreDone done) {
        int r = store_begin(store, request, kind, done);

        assert(kind == STORE_KIND_LEASE_GRANT ? ttl_s > 0 : lease != 0);
        if (r == 0)
                r = store->vtable->lease(store, request, lease, ttl_s, timeout_us);
        return store_began(store, request, r);
}

int store_lease_grant(Store *store, StoreRequest *request, int64_t ttl_s, uint64_t timeout_us,
                      StoreDone done) {
        return start_lease(store, request, STORE_KIND_LEASE_GRANT, 0, ttl_s, timeout_us, done);
}

int store_lease_grant_as(Store *store, StoreRequest *request, int64_t lease, int64_t ttl_s,
                         uint64_t timeout_us, StoreDone done) {
        assert(lease > 0);
        return start_lease(store, request, STORE_KIND_LEASE_GRANT, lease, ttl_s, timeout_us, done);
}

int store_lease_keep_alive(Store *store, StoreRequest *request, int64_t lease, uint64_t timeout_us,
                           StoreDone done) {
        return start_lease(store, request, STORE_KIND_LEASE_KEEP_ALIVE, lease, 0, timeout_us, done);
}

int store_lease_revoke(Store *store, StoreRequest *request, int64_t lease, uint64_t timeout_us,
                       StoreDone done) {
        return start_lease(store, request, STORE_KIND_LEASE_REVOKE, lease, 0, timeout_us, done);
}

int store_lease_query(Store *store, StoreRequest *request, int64_t lease, uint64_t timeout_us,
                      StoreDone done) {
        return start_lease(store, request, STORE_KIND_LEASE_QUERY, lease, 0, timeout_us, done);
}

int store_status(Store *store, StoreRequest *request, uint64_t timeout_us, StoreDone done) {
        int r = store_begin(store, request, STORE_KIND_STATUS, done);

        return r ?: store_began(store, request, store->vtable->status(store, request, timeout_us));
}

int store_members(Store *store, StoreRequest *request, uint64_t timeout_us, StoreDone done) {
        int r = store->vtable->members ? store_begin(store, request, STORE_KIND_STATUS, done)
                                       : -EOPNOTSUPP;

        return r ?: store_began(store, request, store->vtable->members(store, request, timeout_us));
}

int store_compact(Store *store, StoreRequest *request, int64_t revision, uint64_t timeout_us,
                  StoreDone done) {
        int r = store->vtable->compact ? store_begin(store, request, STORE_KIND_COMPACT, done)
                                       : -EOPNOTSUPP;

        assert(revision > 0);
        if (r < 0)
                return r;
        return store_began(store, request,
                           store->vtable->compact(store, request, revision, timeout_us));
}

void store_push(Store *store) {
        if (store->vtable->push)
                store->vtable->push(store);
}

void store_cancel(StoreRequest *request) {
        if (request->store)
                request->store->vtable->cancel(request);
}

bool store_request_is_pending(const StoreRequest *request) {
        return request->store;
}

void store_request_finish(StoreRequest *request, int status, const StoreReply *reply) {
        Store *store = request->store;
        StoreDone done = request->done;

        assert(store);
        assert((status == 0) == !!reply);

        store->stats.n_pending--;
        store->stats.n_failed[request->kind] += status != 0;
        metrics_observe(&store->stats.durations[request->kind],
                        loop_now_us(store->loop) - request->started_us);
        store_space_note_end(store, request, status, reply);
        store_load_note_end(store, request, status, reply);
        if (request->scope) {
                list_remove(&request->scope_node);
                store_scope_unref(request->scope);
        }
        request->store = NULL;
        done(request, status, reply);
}

/* Watches */

int store_watch_start(Store *store, StoreWatch *watch, StoreBytes key, StoreBytes end,
                      int64_t start_revision, StoreWatchFn fn) {
        int r;

        assert(store);
        assert(!watch->store);
        assert(start_revision >= 1);
        assert(fn);

        if (store->is_closing)
                return -ESHUTDOWN;

        *watch = (StoreWatch){ .fn = fn,
                               .store = store,
                               .next_revision = start_revision,
                               .is_background = watch->is_background };
        r = store->vtable->watch_start(watch, key, end);
        if (r < 0) {
                watch->store = NULL;
                return r;
        }

        store->stats.n_watches++;
        return 0;
}

void store_watch_skip(StoreWatch *watch, int64_t revision) {
        if (watch->next_revision > revision)
                store_watch_stop(watch);
        else if (watch->store)
                watch->next_revision = revision;
}

void store_watch_stop(StoreWatch *watch) {
        Store *store = watch->store;

        if (!store)
                return;

        store->vtable->watch_stop(watch);
        store->stats.n_watches--;
        watch->store = NULL;
}

void store_watch_report(StoreWatch *watch, const StoreWatchReport *report) {
        StoreWatchReport fresh = *report;

        assert(watch->store);

        if (report->kind != STORE_WATCH_EVENTS) {
                store_watch_stop(watch);
                watch->fn(watch, report);
                return;
        }

        /* A member that caught up from a snapshot may repeat events (etcd before 3.4.24). */
        while (fresh.n_events > 0 && fresh.events[0].kv.mod_revision < watch->next_revision) {
                fresh.events++;
                fresh.n_events--;
        }
        if (fresh.n_events == 0)
                return;

        fresh.revision = fresh.events[fresh.n_events - 1].kv.mod_revision;
        watch->next_revision = fresh.revision + 1;
        watch->fn(watch, &fresh);
}

/* The connection */

void store_listen(Store *store, StoreListener *listener, StoreConnectionFn fn) {
        assert(fn || listener->on_trouble);
        assert(!list_node_is_linked(&listener->node));

        listener->fn = fn;
        list_append(&store->listeners, &listener->node);
}

void store_unlisten(StoreListener *listener) {
        list_remove(&listener->node);
}

bool store_is_connected(const Store *store) {
        return store->is_connected;
}

StoreCause store_cause(const Store *store) {
        return store->cause;
}

void store_set_connected(Store *store, bool is_connected, const char *detail) {
        if (store->is_connected == is_connected)
                return;

        store->is_connected = is_connected;
        store->stats.n_connections += is_connected;
        store->connected_us = loop_now_us(store->loop);
        if (!is_connected)
                store_assume_outage(store);
        else if (store->away_us > 0) {
                store_load_note_return(store, store->connected_us + 1 - store->away_us, false);
                store->away_us = 0;
        }
        store_load_reset(store);
        FOREACH_IN_LIST (StoreListener, listener, &store->listeners, node)
                if (listener->fn)
                        listener->fn(listener, is_connected, detail);
}

void store_report_trouble(Store *store, const char *why) {
        if (!store->is_connected)
                store_assume_outage(store);
        FOREACH_IN_LIST (StoreListener, listener, &store->listeners, node)
                if (listener->on_trouble)
                        listener->on_trouble(listener, why);
}

const char *store_address(const Store *store) {
        return store->address;
}

StoreStats store_stats(const Store *store) {
        return store->stats;
}

uint64_t store_answers(const Store *store) {
        uint64_t n = store->stats.n_requests - store->stats.n_pending;

        for (size_t i = 0; i < ELEMENTSOF(store->stats.n_failed); i++)
                n -= store->stats.n_failed[i];
        return n;
}

void store_close(Store *store, void (*closed)(Store *store, void *userdata), void *userdata) {
        assert(!store->is_closing);

        store->is_closing = true;
        store->closed = closed;
        store->closed_userdata = userdata;
        store->vtable->close(store);
}

void store_closed(Store *store) {
        assert(store->is_closing);
        assert(store->stats.n_pending == 0);

        if (store->closed)
                store->closed(store, store->closed_userdata);
}

Store *store_free(Store *store) {
        if (store)
                store->vtable->free(store);
        return NULL;
}
