/* SPDX-License-Identifier: Apache-2.0 */

/* The requests of a server that offers the built-in store to others (serving.h). */

#include "lib/builtin/serving.h"

#include <assert.h>
#include <errno.h>

#include "lib/builtin/private.h"

static void serving_on_end(SqliteCall *call) {
        SqliteRequest *request = call->owner;

        request->call = NULL;
        call->reply.answer = &call->answer;
        request->done(request, call->status, call->status == 0 ? &call->reply : NULL);
}

static void serving_start(SqliteRequest *request, SqliteCall *call, uint64_t timeout_us,
                          SqliteRequestDone done) {
        assert(!request->call);
        request->done = done;
        request->call = call;
        sqlite_call_start(call, timeout_us);
}

int sqlite_request_command(SqliteRequest *request, Builtin *builtin, const StoreCommand *command,
                           uint64_t timeout_us, SqliteRequestDone done) {
        SqliteCall *call;
        int r;

        r = sqlite_call_new_command(&call, builtin, command, STORE_TXN_OPS_MAX, serving_on_end,
                                    request);
        if (r == 0)
                serving_start(request, call, timeout_us, done);
        return r;
}

int sqlite_request_task(SqliteRequest *request, Builtin *builtin, SqliteTask task,
                        uint64_t timeout_us, SqliteRequestDone done) {
        SqliteCall *call = sqlite_call_new(builtin, task, serving_on_end, request);

        assert(task.kind != CALL_COMMAND);
        if (!call)
                return -ENOMEM;
        serving_start(request, call, timeout_us, done);
        return 0;
}

void sqlite_request_cancel(SqliteRequest *request) {
        if (request->call)
                sqlite_call_end_with(request->call, -ECANCELED);
}

/* ---- state available without a request */

SqliteState builtin_state(Builtin *builtin) {
        SqliteState state = { .why = builtin->trouble, .identity = (uint64_t)builtin->identity };

        if (!builtin->file)
                return state;

        state.is_open = true;
        state.revision = builtin->engine->revision(builtin->file);
        state.compacted = builtin->engine->compacted(builtin->file);
        return state;
}

void builtin_size(Builtin *builtin, int64_t *ret_bytes, int64_t *ret_used_bytes) {
        *ret_bytes = *ret_used_bytes = 0;
        if (builtin->file)
                builtin->engine->size(builtin->file, ret_bytes, ret_used_bytes);
}

int builtin_previous(Builtin *builtin, const StoreKv *kv, SqliteRows *ret_rows) {
        return builtin->file ? builtin->engine->previous(builtin->file, kv, ret_rows, NULL)
                             : STORE_E_UNREACHABLE;
}
