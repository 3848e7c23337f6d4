/* SPDX-License-Identifier: Apache-2.0 */

/* A batch of the built-in store: all requests from the previous turn of the loop are carried out in
 * order, in one SQLite transaction, and are answered once that is on the disk.
 *
 * If a batch cannot write, it fails as a whole, because no answer may show data that was never written.
 * Its reads are then repeated without the writes, and the writes end with an error. They were certainly
 * not made, unless the disk failed during the commit itself.
 *
 * Lease renewals are not written to the file: they need no transaction and wake no disk.
 *
 * While another process blocks writing to the file, writes wait and everything else continues: a lease
 * must not expire because it could not be renewed. */

#include "lib/base/collections/foreach.h"
#include "lib/builtin-store/private.h"

enum {
        BATCH_CALLS_MAX = 256,             /* per transaction */
        BATCH_BYTES_MAX = 4 * 1024 * 1024, /* a batch takes no more calls beyond this size */
        HISTORY_SLACK = 1000, /* revisions above the limit before history is compacted */
};
/* History is kept this long, unless it has too many revisions. */
constexpr uint64_t HISTORY_US = 600 * US_PER_S;
/* How long the file may be locked before that is reported. */
constexpr uint64_t BUSY_REPORT_US = US_PER_S;

typedef struct SqliteBatch {
        Builtin *builtin;   /* borrowed */
        List calls;         /* SqliteCall.node */
        List leases;        /* SqliteLease.node: the leases that the batch grants or ends */
        int64_t revision;   /* the store's revision before the batch */
        int64_t compact_to; /* 0 = do not compact */
        bool has_due;       /* the batch has to end expired leases */
        bool reads;         /* needs a transaction, at least for reading */
        bool writes;
        bool is_unknown; /* the commit failed, but may have reached the disk all the same */
        Diag diag;
} SqliteBatch;

void builtin_wake(Builtin *builtin) {
        if (builtin->file && !timer_is_set(&builtin->retry))
                loop_defer(builtin->loop, &builtin->batch);
}

/* ---- taking calls */

static void sqlite_call_move(SqliteCall *call, List *to, int state) {
        list_remove(&call->node);
        list_append(to, &call->node);
        call->state = state;
}

static void batch_take_calls(SqliteBatch *batch, bool reads_again) {
        size_t n_calls = 0, n_bytes = 0;

        FOREACH_IN_LIST_SAFE (SqliteCall, call, &batch->builtin->queue, node) {
                if (n_calls == BATCH_CALLS_MAX || n_bytes >= BATCH_BYTES_MAX ||
                    (reads_again && !call->was_tried))
                        break;
                sqlite_call_move(call, &batch->calls, CALL_TAKEN);
                n_calls++;
                n_bytes += call->n_bytes;
                batch->reads |= call->kind == CALL_COMMAND ||
                                (call->kind == CALL_QUERY && call->number) || call->writes;
                batch->writes |= call->writes;
        }
}

static void batch_take(SqliteBatch *batch) {
        Builtin *builtin = batch->builtin;
        const ListNode *first = list_first(&builtin->queue);

        batch->revision = builtin->engine->revision(builtin->file);
        /* Reads that are repeated, because the writes beside them failed, get a batch of their own. */
        if (first && container_of(first, SqliteCall, node)->was_tried) {
                batch_take_calls(batch, true);
                return;
        }

        batch->compact_to = builtin->compact_to < batch->revision ? builtin->compact_to
                                                                  : batch->revision;
        batch->has_due = builtin->has_due;
        builtin->compact_to = 0;
        builtin->has_due = false;
        batch->writes = batch->has_due || batch->compact_to > 0;
        batch_take_calls(batch, false);
}

/* ---- leases */

static SqliteLeaseInfo lease_info(const Builtin *builtin, const StoreLease *lease) {
        uint64_t now_us = loop_now_us(builtin->loop);

        return (SqliteLeaseInfo){
                .id = lease->id,
                .ttl_s = lease->ttl_s,
                .left_s = lease->deadline_us > now_us
                                  ? (int64_t)((lease->deadline_us - now_us) / US_PER_S)
                                  : 0,
        };
}

/* Draws a random ID that no lease has, as etcd does. */
static int64_t sqlite_draw_lease_id(const Builtin *builtin) {
        int64_t id;

        do {
                env_random_bytes(loop_env(builtin->loop), &id, sizeof(id));
                id &= INT64_MAX;
        } while (id == 0 || store_leases_find(&builtin->leases, id));
        return id;
}

static int batch_grant(SqliteBatch *batch, SqliteCall *call) {
        Builtin *builtin = batch->builtin;
        int64_t ttl_s = store_lease_grantable_ttl_s(call->number);
        SqliteLease *lease;

        if (ttl_s == 0)
                return STORE_E_LEASE_TOO_LONG;
        if (call->id != 0 && store_leases_find(&builtin->leases, call->id))
                return STORE_E_LEASE_EXISTS;

        lease = builtin_lease_add(builtin, call->id ?: sqlite_draw_lease_id(builtin), ttl_s,
                                  UINT64_MAX);
        if (!lease)
                return -ENOMEM;

        lease->is_new = true;
        list_append(&batch->leases, &lease->node);
        call->reply.lease = lease_info(builtin, &lease->lease);
        return builtin->engine->lease_add(builtin->file, lease->lease.id, ttl_s, &batch->diag);
}

static int batch_end_lease(SqliteBatch *batch, SqliteLease *lease) {
        Builtin *builtin = batch->builtin;

        lease->is_ending = true;
        if (!lease->is_new)
                list_append(&batch->leases, &lease->node);
        return builtin->engine->lease_end(builtin->file, lease->lease.id, &batch->diag);
}

/* Returns the lease, or NULL if it does not exist or an earlier call of this batch ends it. */
static SqliteLease *batch_find_lease(const SqliteBatch *batch, int64_t id) {
        SqliteLease *lease = container_of_optional(store_leases_find(&batch->builtin->leases, id),
                                                   SqliteLease, lease);

        return lease && !lease->is_ending ? lease : NULL;
}

static int batch_end_due(SqliteBatch *batch) {
        StoreLeases *leases = &batch->builtin->leases;
        size_t n = 0;
        int r = 0;

        for (size_t i = 0; r == 0 && n < STORE_LEASES_PER_SCAN && i < leases->n_leases; i++)
                if (store_leases_is_over(leases, leases->all[i])) {
                        r = batch_end_lease(batch,
                                            container_of(leases->all[i], SqliteLease, lease));
                        n++;
                }
        return r;
}

/* Updates the leases in memory after the batch. If it was committed, the leases that it ended are
 * removed; if it failed, those that it granted. */
static void batch_settle_leases(SqliteBatch *batch, bool is_made) {
        FOREACH_IN_LIST_SAFE (SqliteLease, lease, &batch->leases, node) {
                list_remove(&lease->node);
                if (is_made ? lease->is_ending : lease->is_new)
                        builtin_lease_free(batch->builtin, &lease->lease);
                else
                        lease->is_new = lease->is_ending = false;
        }
}

/* ---- carrying out calls */

/* Revokes, renews or looks up a lease. */
static int batch_use_lease(SqliteBatch *batch, SqliteCall *call) {
        SqliteLease *lease = batch_find_lease(batch, call->id);
        Builtin *builtin = batch->builtin;

        if (!lease)
                return STORE_E_NO_LEASE;
        if (call->kind == CALL_REVOKE)
                return batch_end_lease(batch, lease);
        if (call->kind == CALL_KEEP_ALIVE) {
                /* An expired lease cannot be renewed, even if it has not been ended yet. */
                if (store_leases_is_over(&builtin->leases, &lease->lease))
                        return STORE_E_NO_LEASE;
                store_leases_renew(&builtin->leases, &lease->lease);
        }

        call->reply.lease = lease_info(builtin, &lease->lease);
        if (call->kind != CALL_QUERY || !call->number)
                return 0;
        sqlite_rows_done(&call->reply.keys);
        return builtin->engine->lease_keys(builtin->file, call->id, &call->reply.keys,
                                           &batch->diag);
}

static int compare_leases(const void *a, const void *b) {
        const StoreLease *x = *(StoreLease *const *)a, *y = *(StoreLease *const *)b;

        return (x->deadline_us > y->deadline_us) - (x->deadline_us < y->deadline_us);
}

static int batch_list_leases(SqliteBatch *batch, SqliteCall *call) {
        const StoreLeases *leases = &batch->builtin->leases;
        _cleanup_(freep) StoreLease **sorted = calloc(leases->n_leases + 1, sizeof(StoreLease *));
        size_t n = 0;

        free(call->reply.leases);
        call->reply.leases = calloc(leases->n_leases + 1, sizeof(*call->reply.leases));
        if (!sorted || !call->reply.leases)
                return -ENOMEM;

        for (size_t i = 0; i < leases->n_leases; i++)
                if (!container_of(leases->all[i], SqliteLease, lease)->is_ending)
                        sorted[n++] = leases->all[i];
        qsort(sorted, n, sizeof(StoreLease *), compare_leases);
        for (size_t i = 0; i < n; i++)
                call->reply.leases[i] = lease_info(batch->builtin, sorted[i]);
        call->reply.n_leases = n;
        return 0;
}

/* Compaction is spread over the following batches, each of which drops a limited part of the
 * history. The call waits until it is done. */
static int batch_compact(SqliteBatch *batch, SqliteCall *call) {
        Builtin *builtin = batch->builtin;
        int64_t compacted = builtin->engine->compacted(builtin->file);

        call->is_waiting = false;
        if (!call->has_begun && call->number <= compacted)
                return STORE_E_COMPACTED;
        if (call->number > builtin->engine->revision(builtin->file))
                return STORE_E_FUTURE;
        if (call->number <= compacted)
                return 0;

        call->has_begun = true;
        call->is_waiting = true;
        builtin_compact(builtin, call->number);
        return 0;
}

static int batch_dispatch(SqliteBatch *batch, SqliteCall *call) {
        Builtin *builtin = batch->builtin;

        switch (call->kind) {
        case CALL_COMMAND:
                store_answer_done(&call->answer);
                return builtin->engine->command(builtin->file, call->command, &call->answer,
                                                &batch->diag);
        case CALL_GRANT:
                return batch_grant(batch, call);
        case CALL_KEEP_ALIVE:
        case CALL_REVOKE:
        case CALL_QUERY:
                return batch_use_lease(batch, call);
        case CALL_LEASES:
                return batch_list_leases(batch, call);
        case CALL_COMPACT:
                return batch_compact(batch, call);
        case CALL_STATUS:
                call->store = (StoreStatus){ .version = "",
                                             .troubles = builtin->trouble,
                                             .has_leader = true,
                                             .was_full = builtin_state(builtin).was_full };
                call->store.is_full = builtin->is_full; /* builtin_state() may have cleared it */
                builtin_size(builtin, &call->store.size_bytes, &call->store.used_bytes);
                return 0;
        }
        return STORE_E_INVALID;
}

static int batch_carry_out(SqliteBatch *batch) {
        Builtin *builtin = batch->builtin;
        int r = 0;

        if (batch->compact_to > 0)
                r = builtin->engine->compact(builtin->file, batch->compact_to, &batch->diag);
        if (r == 0 && batch->has_due)
                r = batch_end_due(batch);

        FOREACH_IN_LIST (SqliteCall, call, &batch->calls, node) {
                if (r < 0)
                        break;
                call->status = r = batch_dispatch(batch, call);
                call->reply.revision = builtin->engine->revision(builtin->file);
        }
        return r < 0 ? r : 0;
}

/* Runs for renewals, too, since an idle cluster has no other requests. */
static int batch_verify(SqliteBatch *batch) {
        Builtin *builtin = batch->builtin;
        const int r = builtin->engine->verify(builtin->file, &batch->diag);

        if (r == 0 && builtin->is_unverified)
                builtin_note_trouble(builtin, NULL);
        builtin->is_unverified = r < 0;
        if (batch->writes || (r != -ESTALE && r != -ENOSPC && r != -EAGAIN && r != -ENOMEM))
                return r;
        if (r != -ENOMEM)
                builtin_note_trouble(builtin, batch->diag.message);
        return 0;
}

/* Returns 0, or a negative errno, in which case nothing was written unless `is_unknown` is set. */
static int batch_run(SqliteBatch *batch) {
        Builtin *builtin = batch->builtin;
        int r = batch_verify(batch);

        if (r < 0)
                return r;
        if (!batch->reads && !batch->writes)
                return batch_carry_out(batch);

        r = builtin->engine->begin(builtin->file, batch->writes, &batch->diag);
        if (r < 0)
                return r;

        r = batch_carry_out(batch);
        if (r == 0) {
                r = builtin->engine->commit(builtin->file, &batch->diag);
                batch->is_unknown = r < 0 && r != -ENOSPC && r != -EAGAIN && r != -ENOMEM;
        }
        if (r < 0)
                builtin->engine->rollback(builtin->file);
        return r;
}

/* ---- results */

/* The status of a call in a batch that failed with `r`. */
static int outcome_of(const SqliteCall *call, int r, bool is_unknown) {
        if (r == -ENOMEM)
                return -ENOMEM;
        if (r == -ENOSPC && call->writes)
                return STORE_E_NO_SPACE;
        return is_unknown && call->writes ? STORE_E_UNKNOWN : STORE_E_UNREACHABLE;
}

static void sqlite_finish_calls(List *calls) {
        ListNode *node;

        while ((node = list_first(calls)))
                sqlite_call_finish(container_of(node, SqliteCall, node));
}

/* Puts calls back at the head of the queue. */
static void sqlite_requeue(Builtin *builtin, List *calls) {
        list_splice(calls, &builtin->queue);
        list_splice(&builtin->queue, calls);
}

/* Requeues the calls that can be carried out later and finishes the rest. A call blocked by
 * another process waits until its deadline; a read that failed because of the writes beside it is
 * tried once more. */
static void batch_fail(SqliteBatch *batch, int r) {
        List again = { 0 };

        batch_settle_leases(batch, false);
        FOREACH_IN_LIST_SAFE (SqliteCall, call, &batch->calls, node) {
                if (r == -EAGAIN || (!call->writes && !call->was_tried))
                        sqlite_call_move(call, &again, CALL_QUEUED);
                call->was_tried |= r != -EAGAIN;
                call->status = outcome_of(call, r, batch->is_unknown);
        }
        sqlite_requeue(batch->builtin, &again);
        sqlite_finish_calls(&batch->calls);
}

/* Limits the history: at once if it has too many revisions, and by a timer for its age. */
static void sqlite_limit_history(Builtin *builtin) {
        int64_t revision = builtin->engine->revision(builtin->file);
        int64_t compacted = builtin->engine->compacted(builtin->file);

        if (revision - compacted > builtin->history_revisions + HISTORY_SLACK)
                builtin_compact(builtin, revision - builtin->history_revisions);
        if (revision > compacted && !timer_is_set(&builtin->history)) {
                builtin->mark = revision;
                timer_set_in(builtin->loop, &builtin->history, HISTORY_US);
        }
}

static void batch_succeed(SqliteBatch *batch) {
        Builtin *builtin = batch->builtin;

        batch_settle_leases(batch, true);
        if (batch->writes) {
                builtin_note_trouble(builtin, NULL);
                builtin->is_full = false;
                builtin->busy_us = 0;
        }
        if (builtin->engine->revision(builtin->file) > batch->revision) {
                if (builtin->committed)
                        builtin->committed(builtin_position(builtin), builtin->userdata);
                builtin_notify(builtin, batch->revision + 1);
        }
        if (batch->compact_to > builtin->engine->compacted(builtin->file))
                builtin_compact(builtin, batch->compact_to);
        sqlite_limit_history(builtin);
        FOREACH_IN_LIST_SAFE (SqliteCall, call, &batch->calls, node)
                if (call->is_waiting)
                        sqlite_call_move(call, &builtin->queue, CALL_QUEUED);
        if (!list_is_empty(&builtin->queue) || builtin->has_due || builtin->compact_to > 0)
                builtin_wake(builtin);
        sqlite_finish_calls(&batch->calls);
}

static void sqlite_note_busy(Builtin *builtin, const Diag *diag) {
        uint64_t now_us = loop_now_us(builtin->loop);

        builtin_retry(builtin);
        if (builtin->busy_us == 0)
                builtin->busy_us = now_us;
        else if (now_us - builtin->busy_us >= BUSY_REPORT_US)
                builtin_note_trouble(builtin, diag->message);
}

/* Requeues the calls that write, and leaves lease expiry and compaction out of this batch. */
static void batch_leave_out_writes(SqliteBatch *batch) {
        List writes = { 0 };

        batch_settle_leases(batch, false);
        FOREACH_IN_LIST_SAFE (SqliteCall, call, &batch->calls, node)
                if (call->writes)
                        sqlite_call_move(call, &writes, CALL_QUEUED);
        sqlite_requeue(batch->builtin, &writes);
        batch->writes = batch->has_due = false;
        batch->compact_to = 0;
}

/* Retries, or reports the failure. Expired leases and compaction are left to a later batch. */
static void batch_note_failure(SqliteBatch *batch, int r) {
        Builtin *builtin = batch->builtin;

        if (r == -EAGAIN || r == -ENOMEM) {
                builtin_retry(builtin);
        } else if (r == -ENOSPC || r == -ESTALE) {
                builtin_note_trouble(builtin, batch->diag.message);
                builtin->is_full = r == -ENOSPC;
                builtin->refused_us = loop_now_us(builtin->loop);
                builtin_wake(builtin);
        } else {
                builtin_lose(builtin, r, &batch->diag);
        }
}

void builtin_on_batch(LoopDeferred *deferred) {
        Builtin *builtin = container_of(deferred, Builtin, batch);
        SqliteBatch batch = { .builtin = builtin };
        int r;

        if (!builtin->file)
                return;

        batch_take(&batch);
        r = batch_run(&batch);
        if (r == -EAGAIN && batch.writes) {
                sqlite_note_busy(builtin, &batch.diag);
                batch_leave_out_writes(&batch);
                r = batch_run(&batch);
        }
        if (r == 0) {
                batch_succeed(&batch);
                return;
        }

        batch_note_failure(&batch, r);
        batch_fail(&batch, r);
}

void builtin_compact(Builtin *builtin, int64_t revision) {
        if (revision > builtin->compact_to)
                builtin->compact_to = revision;
        builtin_wake(builtin);
}
