/* SPDX-License-Identifier: Apache-2.0 */

/* Tracks the store's size and quota, from its replies. */

#include "lib/store/space.h"

#include "lib/store/backend.h"

enum { ETCD_QUOTA_BYTES = 2147483647 }; /* the default of --quota-backend-bytes */

int64_t store_status_quota(const StoreStatus *status) {
        if (!*status->version)
                return 0;
        return status->quota_bytes > 0 ? status->quota_bytes : ETCD_QUOTA_BYTES;
}

StoreSpace store_space(const Store *store) {
        return store->space.known;
}

void store_space_note_txn(Store *store, const StoreRequest *request, const StoreTxn *txn) {
        for (size_t i = 0; store->space.known.is_full && !store->space.put && i < txn->n_ops; i++)
                if (txn->ops[i].kind == STORE_OP_PUT)
                        store->space.put = request;
}

void store_space_note_end(Store *store, const StoreRequest *request, int status,
                          const StoreReply *reply) {
        StoreSpace *known = &store->space.known;

        if (status == STORE_E_NO_SPACE)
                known->is_full = true;
        else if (status == 0 && request->kind == STORE_KIND_STATUS && !reply->members)
                *known = (StoreSpace){ .size_bytes = reply->status.size_bytes,
                                       .quota_bytes = store_status_quota(&reply->status),
                                       .is_full = reply->status.is_full };
        else if (status == 0 && request == store->space.put && reply->succeeded)
                known->is_full = false;
        if (request == store->space.put)
                store->space.put = NULL;
}

static void on_status(StoreRequest *request, int status, const StoreReply *reply) {
        Store *store = container_of(request, Store, space.request);

        (void)reply;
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
