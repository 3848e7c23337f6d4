/* SPDX-License-Identifier: Apache-2.0 */

/* The watches of the built-in store.
 *
 * A watch is either up to date, and the next commit that concerns it schedules a delivery; or it
 * has a delivery pending, which runs in the next turn and reads the history in the file from the
 * watch's cursor on. So no history is kept in memory, and a watch that starts in the past receives
 * it in portions.
 */

#include "lib/store/watch.h"
#include "lib/base/collections/foreach.h"
#include "lib/builtin-store/private.h"
#include "lib/builtin-store/rules.h"

enum {
        REPORT_REVISIONS_MAX = 1000,        /* per report, as in etcd */
        REPORT_BYTES_MAX = 1 * 1024 * 1024, /* no further revision is added once this is reached */
};

typedef struct SqliteWatch {
        StoreWatch *watch;     /* borrowed: the owner's side */
        Builtin *builtin;      /* borrowed */
        ListNode node;         /* in Builtin.watches */
        StoreBytes key;        /* in this allocation */
        StoreBytes end;        /* in this allocation */
        int64_t cursor;        /* the first revision to read, while a delivery is pending */
        LoopDeferred delivery; /* queued while a delivery is pending and the file can be used */
        bool is_pending;       /* a delivery is pending */
} SqliteWatch;

/* Reports the rows. The callback may free the watch. Returns 0 or -ENOMEM. */
static int sqlite_watch_report(SqliteWatch *w, const SqliteRows *rows) {
        _cleanup_(freep) StoreEvent *events = calloc(rows->n_kvs + 1, sizeof(*events));
        StoreWatchReport report = { .kind = STORE_WATCH_EVENTS, .n_events = rows->n_kvs };

        if (!events)
                return -ENOMEM;

        for (size_t i = 0; i < rows->n_kvs; i++)
                events[i] = (StoreEvent){
                        .kind = rows->kvs[i].create_revision > 0 ? STORE_EVENT_PUT
                                                                 : STORE_EVENT_DELETE,
                        .kv = rows->kvs[i],
                };
        report.events = events;
        store_watch_report(w->watch, &report);
        return 0;
}

static void sqlite_watch_schedule(SqliteWatch *w, int64_t cursor) {
        w->cursor = cursor;
        w->is_pending = true;
        if (w->builtin->file)
                loop_defer(w->builtin->loop, &w->delivery);
}

/* Handles a failure to read the history. */
static void sqlite_watch_fail(SqliteWatch *w, int r, const Diag *diag) {
        w->is_pending = true;
        if (r == -EAGAIN || r == -ENOMEM)
                builtin_retry(w->builtin);
        else
                builtin_lose(w->builtin, r, diag);
}

static void sqlite_watch_on_delivery(LoopDeferred *deferred) {
        SqliteWatch *w = container_of(deferred, SqliteWatch, delivery);
        Builtin *builtin = w->builtin;
        const SqliteWindow window = {
                .key = w->key,
                .end = w->end,
                .from = w->cursor,
                .max_revisions = REPORT_REVISIONS_MAX,
                .max_bytes = REPORT_BYTES_MAX,
        };
        _cleanup_(sqlite_rows_done) SqliteRows rows = { 0 };
        int64_t compacted, next, cursor = w->cursor;
        Diag diag = { 0 };
        int r;

        if (!builtin->file)
                return;

        compacted = builtin->engine->compacted(builtin->file);
        if (w->cursor < compacted) {
                store_watch_report(w->watch, &(StoreWatchReport){ .kind = STORE_WATCH_COMPACTED,
                                                                  .revision = compacted });
                return;
        }

        r = builtin->engine->changes(builtin->file, &window, &rows, &next, &diag);
        if (r < 0) {
                sqlite_watch_fail(w, r, &diag);
                return;
        }

        w->is_pending = false;
        if (next <= builtin->engine->revision(builtin->file))
                sqlite_watch_schedule(w, next);
        if (rows.n_kvs > 0 && sqlite_watch_report(w, &rows) < 0) {
                w->cursor = cursor;
                sqlite_watch_fail(w, -ENOMEM, NULL);
        }
}

/* ---- commits */

/* Finds the keys changed since revision `from`, in byte order. Returns 0 or a negative errno. */
static int sqlite_changed_keys(Builtin *builtin, int64_t from, SqliteRows *rows,
                               StoreBytes **ret_keys) {
        const SqliteWindow window = {
                .key = { .data = "", .n_bytes = 0 },
                .end = { .data = "", .n_bytes = 1 },
                .from = from,
                .max_revisions = UINT32_MAX,
                .max_bytes = SIZE_MAX,
                .keys_only = true,
        };
        int64_t next;
        int r;

        r = builtin->engine->changes(builtin->file, &window, rows, &next, NULL);
        if (r < 0)
                return r;

        *ret_keys = calloc(rows->n_kvs + 1, sizeof(**ret_keys));
        if (!*ret_keys)
                return -ENOMEM;
        for (size_t i = 0; i < rows->n_kvs; i++)
                (*ret_keys)[i] = rows->kvs[i].key;
        store_keys_sort(*ret_keys, rows->n_kvs);
        return 0;
}

void builtin_notify(Builtin *builtin, int64_t from) {
        _cleanup_(sqlite_rows_done) SqliteRows rows = { 0 };
        _cleanup_(freep) StoreBytes *keys = NULL;
        bool is_known;

        if (list_is_empty(&builtin->watches))
                return;

        /* If the changed keys are unknown, schedule every watch: those that are not concerned
         * will find nothing. */
        is_known = sqlite_changed_keys(builtin, from, &rows, &keys) == 0;
        FOREACH_IN_LIST (SqliteWatch, w, &builtin->watches, node) {
                if (w->is_pending ||
                    w->watch->next_revision > builtin->engine->revision(builtin->file) ||
                    (is_known && !store_keys_touch(keys, rows.n_kvs, w->key, w->end)))
                        continue;
                sqlite_watch_schedule(w, from > w->watch->next_revision ? from
                                                                        : w->watch->next_revision);
        }
}

void builtin_hold_watches(Builtin *builtin) {
        int64_t next = builtin->engine->revision(builtin->file) + 1;

        FOREACH_IN_LIST (SqliteWatch, w, &builtin->watches, node)
                if (!w->is_pending)
                        sqlite_watch_schedule(
                                w, next > w->watch->next_revision ? next : w->watch->next_revision);
}

void builtin_resume_watches(Builtin *builtin) {
        FOREACH_IN_LIST (SqliteWatch, w, &builtin->watches, node)
                if (w->is_pending)
                        loop_defer(builtin->loop, &w->delivery);
}

/* ---- starting and stopping */

int builtin_client_watch_start(StoreWatch *watch, StoreBytes key, StoreBytes end) {
        BuiltinClient *client = builtin_client(watch->store);
        SqliteWatch *w = calloc(1, sizeof(*w) + key.n_bytes + end.n_bytes);

        if (!w)
                return -ENOMEM;

        w->watch = watch;
        w->builtin = client->builtin;
        w->key = store_bytes_copy((char *)(w + 1), key);
        w->end = store_bytes_copy((char *)(w + 1) + key.n_bytes, end);
        w->delivery.fn = sqlite_watch_on_delivery;
        watch->backend = w;
        list_append(&client->watches, &watch->node);
        list_append(&client->builtin->watches, &w->node);
        sqlite_watch_schedule(w, watch->next_revision);
        return 0;
}

void builtin_client_watch_stop(StoreWatch *watch) {
        SqliteWatch *w = watch->backend;

        loop_defer_cancel(&w->delivery);
        list_remove(&w->node);
        list_remove(&watch->node);
        free(w);
        watch->backend = NULL;
}

int64_t sqlite_watch_delivered(const StoreWatch *watch) {
        const SqliteWatch *w = watch->backend;

        return w->is_pending ? w->cursor - 1 : w->builtin->engine->revision(w->builtin->file);
}
