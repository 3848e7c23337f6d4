/* SPDX-License-Identifier: Apache-2.0 */

/* The etcd backend's object: construction, the table of operations, cancelling and closing. The
 * files listed in private.h do the work.
 *
 * store_close() may be called from one of the channel's own callbacks, so closing never frees the
 * channel at once. It ends requests and watches immediately and leaves the rest to a deferred call
 * that runs after their completions.
 */

#include "lib/etcd/client.h"

#include <assert.h>

#include "lib/base/collections/foreach.h"
#include "lib/etcd/private.h"

static void on_completion(LoopDeferred *deferred) {
        StoreRequest *request = container_of(deferred, StoreRequest, completion);

        store_request_finish(request, request->status, NULL);
}

void etcd_finish_later(StoreRequest *request, int status) {
        request->backend = NULL;
        request->status = status;
        request->completion.fn = on_completion;
        timer_clear(&request->deadline);
        loop_defer(request->store->loop, &request->completion);
}

/* Is this a request of store_members()? Its `kind` cannot tell, since it is STORE_KIND_STATUS. */
static bool is_survey(const StoreRequest *request) {
        FOREACH_IN_LIST (StoreRequest, survey, &etcd_of(request->store)->surveys, node)
                if (survey == request)
                        return true;
        return false;
}

static void etcd_cancel(StoreRequest *request) {
        if (!request->backend)
                return; /* already about to finish */

        if (request->kind == STORE_KIND_LEASE_KEEP_ALIVE)
                etcd_leases_cancel(request);
        else if (is_survey(request))
                etcd_survey_cancel(request);
        else
                etcd_calls_cancel(request);
}

static void etcd_on_closing(LoopDeferred *deferred) {
        EtcdStore *etcd = container_of(deferred, EtcdStore, closing);

        /* Requests that were already ending when the store was closed may be queued
         * behind this call. */
        if (etcd->store.stats.n_pending > 0) {
                loop_defer(etcd->store.loop, &etcd->closing);
                return;
        }

        etcd_login_stop(&etcd->login);
        etcd_link_done(&etcd->link);
        store_closed(&etcd->store);
}

static void etcd_close(Store *store) {
        EtcdStore *etcd = etcd_of(store);

        etcd_calls_close(etcd);
        etcd_surveys_close(etcd);
        etcd_leases_close(etcd);
        etcd_watches_close(etcd);
        loop_defer(store->loop, &etcd->closing);
}

static void etcd_free(Store *store) {
        EtcdStore *etcd = etcd_of(store);

        assert(store->stats.n_pending == 0);

        loop_defer_cancel(&etcd->closing);
        etcd_watches_close(etcd);
        etcd_leases_close(etcd);
        etcd_login_stop(&etcd->login);
        etcd_login_forget_token(&etcd->login);
        etcd_link_done(&etcd->link);
        etcd_access_done(&etcd->access);
        etcd_access_done(&etcd->next);
        free(etcd);
}

static void etcd_push(Store *store) {
        if (etcd_link_is_ready(etcd_of(store)))
                grpc_channel_push(etcd_of(store)->link.channel);
}

static const StoreVtable etcd_vtable = {
        .range = etcd_calls_range,
        .txn = etcd_calls_txn,
        .lease = etcd_calls_lease,
        .status = etcd_calls_status,
        .members = etcd_survey_start,
        .compact = etcd_calls_compact,
        .push = etcd_push,
        .cancel = etcd_cancel,
        .watch_start = etcd_watches_start,
        .watch_stop = etcd_watches_stop,
        .close = etcd_close,
        .free = etcd_free,
};

void etcd_access_done(EtcdAccess *access) {
        etcd_endpoints_done(&access->endpoints);
        free(access->username);
        free_text(access->own_host);
        if (access->password)
                explicit_bzero(access->password, strlen(access->password));
        free(access->password);
        free_text(access->tls.module);
        free_text(access->tls.ca_path);
        free_text(access->tls.cert_path);
        free_text(access->tls.key_path);
        *access = (EtcdAccess){ 0 };
}

AddressList etcd_access_addresses(const EtcdAccess *access, const EtcdEndpoint *endpoint) {
        AddressList list = address_list_parse(endpoint->host, endpoint->port);

        if (list.n_items > 0 && streq_optional(access->own_host, endpoint->host)) {
                list.items[list.n_items++] = list.items[0];
                list.items[0] = address_list_parse("127.0.0.1", endpoint->port).items[0];
        }
        return list;
}

static int etcd_access_init(EtcdAccess *access, const StoreEtcdOptions *options, Env *env,
                            Diag *diag) {
        int r = etcd_endpoints_init(&access->endpoints, options->endpoints, env, diag);

        assert(!options->cert_path == !options->key_path);

        if (r < 0)
                return r;
        if (text_copy(options->tls_module, &access->tls.module) < 0 ||
            text_copy(options->own_host, &access->own_host) < 0 ||
            text_copy(options->ca_path, &access->tls.ca_path) < 0 ||
            text_copy(options->cert_path, &access->tls.cert_path) < 0 ||
            text_copy(options->key_path, &access->tls.key_path) < 0)
                return -ENOMEM;
        if (!options->username)
                return 0;

        access->username = strdup(options->username);
        access->password = strdup(options->password ? options->password : "");
        return access->username && access->password ? 0 : -ENOMEM;
}

int store_etcd_new(Store **ret_store, Loop *loop, const StoreEtcdOptions *options, Diag *diag) {
        EtcdStore *etcd = calloc(1, sizeof *etcd);
        int r;

        if (!etcd)
                return -ENOMEM;

        etcd->store.vtable = &etcd_vtable;
        etcd->store.loop = loop;
        etcd->closing.fn = etcd_on_closing;
        etcd_link_init(&etcd->link);
        etcd_watches_init(etcd);
        r = etcd_access_init(&etcd->access, options, loop_env(loop), diag);
        if (r < 0) {
                etcd_free(&etcd->store);
                return r;
        }

        *ret_store = &etcd->store;
        return 0;
}

int store_etcd_configure(Store *store, const StoreEtcdOptions *options, Diag *diag) {
        EtcdStore *etcd = etcd_of(store);
        EtcdAccess next = { 0 };
        int r;

        assert(store->vtable == &etcd_vtable);

        r = etcd_access_init(&next, options, loop_env(store->loop), diag);
        if (r < 0) {
                etcd_access_done(&next);
                return r;
        }

        etcd_access_done(&etcd->next);
        etcd->next = next;
        etcd_link_change(etcd);
        return 0;
}
