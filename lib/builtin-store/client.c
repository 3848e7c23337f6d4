/* SPDX-License-Identifier: Apache-2.0 */

/* A client of the built-in store: translates the requests of store.h into calls (call.c). Ranges and
 * transactions become a StoreCommand, of whose options they use only some. */

#include <assert.h>

#include "lib/base/collections/foreach.h"
#include "lib/builtin-store/private.h"
#include "lib/builtin-store/rules.h"

/* Maps the additional outcomes of command.h to those that store.h defines. */
static int outcome_of(int status) {
        if (status < _STORE_E_MAX)
                return status;
        if (status == STORE_E_FUTURE)
                return STORE_E_COMPACTED;
        return status == STORE_E_TOO_MANY ? STORE_E_TOO_LARGE : STORE_E_INVALID;
}

static void client_on_end(SqliteCall *call) {
        StoreRequest *request = call->owner;
        const StoreReply reply = {
                .revision = call->reply.revision,
                .kvs = call->answer.rows.kvs,
                .n_kvs = call->answer.rows.n_kvs,
                .more = call->answer.more,
                .succeeded = call->answer.succeeded,
                .lease = call->reply.lease.id,
                .lease_ttl_s = call->reply.lease.ttl_s,
                .lease_left_s = call->reply.lease.left_s,
                .status = call->store,
        };

        list_remove(&request->node);
        store_request_finish(request, outcome_of(call->status), call->status == 0 ? &reply : NULL);
}

/* Starts a call for the request. A `status` above 0 makes the request fail with that status. */
static int client_start(Store *store, StoreRequest *request, SqliteTask task, int status,
                        uint64_t timeout_us) {
        BuiltinClient *client = builtin_client(store);
        SqliteCall *call = sqlite_call_new(client->builtin, task, STORE_NESTED_OPS_MAX,
                                           client_on_end, request);

        if (!call)
                return -ENOMEM;
        if (status > 0)
                call->status = status;
        request->backend = call;
        list_append(&client->requests, &request->node);
        sqlite_call_start(call, timeout_us);
        return 0;
}

static void client_cancel(StoreRequest *request) {
        sqlite_call_end_with(request->backend, -ECANCELED);
}

static int client_range(Store *store, StoreRequest *request, const StoreRange *range,
                        uint64_t timeout_us) {
        const StoreCommand command = {
                .kind = STORE_COMMAND_RANGE,
                .key = range->key,
                .end = range->end,
                .revision = range->revision,
                .limit = range->limit,
                .keys_only = range->keys_only,
        };

        return client_start(store, request, (SqliteTask){ CALL_COMMAND, .command = &command }, 0,
                            timeout_us);
}

static StoreCommand command_of(const StoreOp *op) {
        return (StoreCommand){
                .kind = op->kind == STORE_OP_PUT ? STORE_COMMAND_PUT : STORE_COMMAND_DELETE,
                .key = op->key,
                .end = op->end,
                .value = op->value,
                .lease = op->lease,
        };
}

static int client_txn(Store *store, StoreRequest *request, const StoreTxn *txn,
                      uint64_t timeout_us) {
        _cleanup_(freep) StoreTest *tests = calloc(txn->n_compares + 1, sizeof(*tests));
        _cleanup_(freep) StoreCommand *commands = calloc(txn->n_ops + 1, sizeof(*commands));
        const StoreCommand command = {
                .kind = STORE_COMMAND_TXN,
                .tests = tests,
                .n_tests = txn->n_compares,
                .then = commands,
                .n_then = txn->n_ops,
        };

        if (!tests || !commands)
                return -ENOMEM;
        for (size_t i = 0; i < txn->n_compares; i++)
                tests[i] = store_test_of(&txn->compares[i]);
        for (size_t i = 0; i < txn->n_ops; i++)
                commands[i] = command_of(&txn->ops[i]);
        return client_start(store, request, (SqliteTask){ CALL_COMMAND, .command = &command },
                            store_txn_is_too_large(txn) ? STORE_E_TOO_LARGE : 0, timeout_us);
}

static int client_lease(Store *store, StoreRequest *request, int64_t lease, int64_t ttl_s,
                        uint64_t timeout_us) {
        static const SqliteCallKind kinds[] = { [STORE_KIND_LEASE_GRANT] = CALL_GRANT,
                                                [STORE_KIND_LEASE_KEEP_ALIVE] = CALL_KEEP_ALIVE,
                                                [STORE_KIND_LEASE_REVOKE] = CALL_REVOKE,
                                                [STORE_KIND_LEASE_QUERY] = CALL_QUERY };

        return client_start(store, request, (SqliteTask){ kinds[request->kind], lease, ttl_s }, 0,
                            timeout_us);
}

static int client_status(Store *store, StoreRequest *request, uint64_t timeout_us) {
        return client_start(store, request, (SqliteTask){ CALL_STATUS }, 0, timeout_us);
}

/* ---- the client */

static void client_on_connection(LoopDeferred *deferred) {
        BuiltinClient *client = container_of(deferred, BuiltinClient, connection);
        const Builtin *builtin = client->builtin;

        store_set_connected(&client->store, builtin->file,
                            builtin->file ? builtin->path : builtin->trouble);
}

static void client_on_closing(LoopDeferred *deferred) {
        BuiltinClient *client = container_of(deferred, BuiltinClient, closing);

        /* The completions of all requests were queued before this call, unless they were
         * queued again since. */
        if (client->store.stats.n_pending > 0)
                loop_defer(client->store.loop, deferred);
        else
                store_closed(&client->store);
}

static void client_close(Store *store) {
        BuiltinClient *client = builtin_client(store);
        ListNode *n;

        while ((n = list_first(&client->watches)))
                store_watch_stop(container_of(n, StoreWatch, node));
        FOREACH_IN_LIST (StoreRequest, request, &client->requests, node)
                client_cancel(request);
        loop_defer_cancel(&client->connection);
        loop_defer(client->store.loop, &client->closing);
}

static void client_free(Store *store) {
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
                .range = client_range,
                .txn = client_txn,
                .lease = client_lease,
                .status = client_status,
                .cancel = client_cancel,
                .watch_start = builtin_client_watch_start,
                .watch_stop = builtin_client_watch_stop,
                .close = client_close,
                .free = client_free,
        };
        BuiltinClient *client = calloc(1, sizeof(*client));

        if (!client)
                return -ENOMEM;

        client->store.vtable = &vtable;
        client->store.loop = builtin->loop;
        client->builtin = builtin;
        client->connection.fn = client_on_connection;
        client->closing.fn = client_on_closing;
        list_append(&builtin->clients, &client->node);
        if (builtin->file)
                loop_defer(builtin->loop, &client->connection);
        *ret_store = &client->store;
        return 0;
}
