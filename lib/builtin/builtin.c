/* SPDX-License-Identifier: Apache-2.0 */

/* The built-in store and its clients.
 *
 * The parts: file.c (opening and losing the file), call.c (requests), batch.c (what is carried out
 * in one turn), watch.c; and, in a module, sqlite-*.c, the only files that know SQLite
 * (sqlite-engine.h).
 */

#include "lib/builtin/builtin.h"

#include <assert.h>
#include <errno.h>

#include "lib/builtin/private.h"
#include "lib/store/watch.h"

enum {
        HISTORY_US = 600 * US_PER_S, /* kept at least, unless there are too many revisions */
        HISTORY_REVISIONS = 10000,   /* kept at most */
};

/* ---- the store */

static void builtin_on_due(StoreLeases *leases) {
        Builtin *builtin = container_of(leases, Builtin, leases);

        builtin->has_due = true;
        builtin_wake(builtin);
}

static void builtin_on_retry(LoopTimer *timer) {
        Builtin *builtin = container_of(timer, Builtin, retry);

        if (!builtin->file) {
                builtin_open(builtin);
                return;
        }
        builtin_resume_watches(builtin);
        builtin_wake(builtin);
}

static void builtin_on_history(LoopTimer *timer) {
        Builtin *builtin = container_of(timer, Builtin, history);

        builtin_compact(builtin, builtin->mark);
}

int builtin_new(Builtin **ret_builtin, Loop *loop, const BuiltinOptions *options) {
        Builtin *builtin = calloc(1, sizeof(*builtin));

        if (!builtin)
                return -ENOMEM;

        builtin->loop = loop;
        builtin->check = options->check;
        builtin->userdata = options->userdata;
        builtin->batch.fn = builtin_on_batch;
        builtin->retry.fn = builtin_on_retry;
        builtin->history.fn = builtin_on_history;
        builtin->history_us = options->history_us ? options->history_us : HISTORY_US;
        builtin->history_revisions = options->history_revisions ? options->history_revisions
                                                                : HISTORY_REVISIONS;
        store_leases_init(&builtin->leases, loop, builtin_on_due);
        store_leases_pause(&builtin->leases, true);
        builtin->path = strdup(options->path);
        builtin->module = options->module ? strdup(options->module) : NULL;
        if (!builtin->path || (options->module && !builtin->module)) {
                (void)builtin_free(builtin);
                return -ENOMEM;
        }

        timer_set_in(loop, &builtin->retry, 0);
        *ret_builtin = builtin;
        return 0;
}

Builtin *builtin_free(Builtin *builtin) {
        if (!builtin)
                return NULL;

        assert(list_is_empty(&builtin->clients));
        builtin_shut(builtin);
        store_leases_done(&builtin->leases);
        loop_defer_cancel(&builtin->batch);
        timer_clear(&builtin->retry);
        timer_clear(&builtin->history);
        free(builtin->path);
        free(builtin->module);
        free(builtin);
        return NULL;
}

/* ---- a client */

static void builtin_client_on_connection(LoopDeferred *deferred) {
        BuiltinClient *client = container_of(deferred, BuiltinClient, connection);
        const Builtin *builtin = client->builtin;

        store_set_connected(&client->store, builtin->file,
                            builtin->file ? builtin->path : builtin->trouble);
}

static void builtin_client_on_closing(LoopDeferred *deferred) {
        BuiltinClient *client = container_of(deferred, BuiltinClient, closing);

        /* The completions of all requests were queued before this call, unless they were
         * queued again since. */
        if (client->store.stats.n_pending > 0)
                loop_defer(client->store.loop, deferred);
        else
                store_closed(&client->store);
}

static void builtin_client_close(Store *store) {
        BuiltinClient *client = builtin_client(store);
        ListNode *n;

        while ((n = list_first(&client->watches)))
                store_watch_stop(container_of(n, StoreWatch, node));
        for (n = list_first(&client->requests); n; n = list_next(&client->requests, n))
                builtin_client_cancel(container_of(n, StoreRequest, node));
        loop_defer_cancel(&client->connection);
        loop_defer(client->store.loop, &client->closing);
}

static void builtin_client_free(Store *store) {
        BuiltinClient *client = builtin_client(store);

        assert(store->stats.n_pending == 0);
        assert(store->stats.n_watches == 0);

        loop_defer_cancel(&client->connection);
        loop_defer_cancel(&client->closing);
        list_remove(&client->node);
        free(client);
}

int builtin_client_new(Store **ret_store, Builtin *builtin) {
        static const StoreVtable vtable = {
                .range = builtin_client_range,
                .txn = builtin_client_txn,
                .lease = builtin_client_lease,
                .status = builtin_client_status,
                .cancel = builtin_client_cancel,
                .watch_start = builtin_client_watch_start,
                .watch_stop = builtin_client_watch_stop,
                .close = builtin_client_close,
                .free = builtin_client_free,
        };
        BuiltinClient *client = calloc(1, sizeof(*client));

        if (!client)
                return -ENOMEM;

        client->store.vtable = &vtable;
        client->store.loop = builtin->loop;
        client->builtin = builtin;
        client->connection.fn = builtin_client_on_connection;
        client->closing.fn = builtin_client_on_closing;
        list_append(&builtin->clients, &client->node);
        if (builtin->file)
                loop_defer(builtin->loop, &client->connection);
        *ret_store = &client->store;
        return 0;
}
