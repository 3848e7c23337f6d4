/* SPDX-License-Identifier: Apache-2.0 */

/* The calls of the built-in store: requests of its own clients (client.c) and of those it is served
 * to (serving.h).
 *
 *     QUEUED ──batch──> TAKEN ──> finished
 *        │ ^             │
 *        │ └─ a read while the file cannot be used; or a call that takes several batches
 *        ├──deadline──> finished: it was certainly not carried out
 *        └──cancelled, or refused──> ENDING ──next turn──> finished
 */

#include <assert.h>

#include "lib/builtin-store/private.h"

void sqlite_call_finish(SqliteCall *call) {
        timer_clear(&call->deadline);
        loop_defer_cancel(&call->completion);
        call->on_end(call);

        list_remove(&call->node);
        store_answer_done(&call->answer);
        sqlite_rows_done(&call->reply.keys);
        free(call->reply.leases);
        free(call->command);
        free(call);
}

/* The outcome is unknown only for a compaction that has begun: it may be partly done. */
static void sqlite_call_on_deadline(LoopTimer *timer) {
        SqliteCall *call = container_of(timer, SqliteCall, deadline);

        call->status = call->has_begun ? STORE_E_UNKNOWN : STORE_E_UNREACHABLE;
        sqlite_call_finish(call);
}

static void sqlite_call_on_completion(LoopDeferred *completion) {
        sqlite_call_finish(container_of(completion, SqliteCall, completion));
}

SqliteCall *sqlite_call_new(Builtin *builtin, SqliteTask task, size_t max_ops, SqliteCallFn on_end,
                            void *owner) {
        _cleanup_(freep) SqliteCall *call = malloc(sizeof(*call));

        if (!call)
                return NULL;

        *call = (SqliteCall){
                .builtin = builtin,
                .kind = task.kind,
                .id = task.id,
                .number = task.number,
                .writes = task.kind == CALL_GRANT || task.kind == CALL_REVOKE ||
                          task.kind == CALL_COMPACT,
                .status = task.command ? store_command_check(task.command, max_ops) : 0,
                .on_end = on_end,
                .owner = owner,
                .deadline.fn = sqlite_call_on_deadline,
                .completion.fn = sqlite_call_on_completion,
        };
        if (task.command && call->status == 0) {
                call->writes = store_command_writes(task.command);
                call->status = store_command_copy(&call->command, task.command, &call->n_bytes);
        }
        return call->status < 0 ? NULL : TAKE(call);
}

void sqlite_call_start(SqliteCall *call, uint64_t timeout_us) {
        assert(call->state == CALL_QUEUED && !list_node_is_linked(&call->node));

        if (call->status != 0) {
                sqlite_call_end_with(call, call->status);
                return;
        }

        timer_set_in(call->builtin->loop, &call->deadline, timeout_us);
        list_append(&call->builtin->queue, &call->node);
        builtin_wake(call->builtin);
}

void sqlite_call_end_with(SqliteCall *call, int status) {
        if (call->state != CALL_QUEUED)
                return;

        list_remove(&call->node);
        timer_clear(&call->deadline);
        call->state = CALL_ENDING;
        call->status = status;
        loop_defer(call->builtin->loop, &call->completion);
}

/* ---- the requests of serving.h */

static void serving_on_end(SqliteCall *call) {
        SqliteRequest *request = call->owner;

        request->call = NULL;
        call->reply.answer = &call->answer;
        request->done(request, call->status, call->status == 0 ? &call->reply : NULL);
}

int sqlite_request_task(SqliteRequest *request, Builtin *builtin, SqliteTask task,
                        uint64_t timeout_us, SqliteRequestDone done) {
        assert(!request->call);

        request->call = sqlite_call_new(builtin, task, STORE_TXN_OPS_MAX, serving_on_end, request);
        if (!request->call)
                return -ENOMEM;
        request->done = done;
        sqlite_call_start(request->call, timeout_us);
        return 0;
}

void sqlite_request_cancel(SqliteRequest *request) {
        if (request->call)
                sqlite_call_end_with(request->call, -ECANCELED);
}
