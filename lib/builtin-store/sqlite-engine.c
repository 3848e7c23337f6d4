/* SPDX-License-Identifier: Apache-2.0 */

/* The module: transactions, leases, history and the exported table. */

#include "lib/builtin-store/sqlite-engine.h"

#include "lib/builtin-store/sqlite-private.h"

static int64_t engine_revision(const SqliteFile *file) {
        return file->revision;
}

static int64_t engine_compacted(const SqliteFile *file) {
        return file->compacted;
}

static int engine_identify(SqliteFile *file, int64_t drawn, int64_t *ret_identity, Diag *diag) {
        int r = sqlite_ask(file, STATEMENT_IDENTITY, 0, ret_identity, diag);

        if (r != 0)
                return r < 0 ? r : 0;

        *ret_identity = drawn;
        r = sqlite_run_with(file, STATEMENT_SET_IDENTITY, drawn, 0, diag);
        sqlite_file_stamp(file);
        return r;
}

static bool engine_is_moved(const SqliteFile *file) {
        return sqlite_file_change(file) == SQLITE_CHANGE_MOVED;
}

static void engine_size(SqliteFile *file, int64_t *ret_bytes, int64_t *ret_used_bytes) {
        _cleanup_(sqlite_resetp) sqlite3_stmt *s = NULL;

        *ret_bytes = *ret_used_bytes = 0;
        if (sqlite_statement(file, STATEMENT_PAGES, &s, NULL) < 0 ||
            sqlite_step(file, s, NULL) != 1)
                return;

        *ret_bytes = sqlite3_column_int64(s, 0);
        *ret_used_bytes = sqlite3_column_int64(s, 1);
}

/* ---- transactions */

static int engine_begin(SqliteFile *file, bool is_writing, Diag *diag) {
        file->is_writing = is_writing;
        file->saved_revision = file->revision;
        file->saved_compacted = file->compacted;
        return sqlite_run(file, is_writing ? STATEMENT_BEGIN_WRITE : STATEMENT_BEGIN_READ, diag);
}

static int engine_commit(SqliteFile *file, Diag *diag) {
        const int r = sqlite_run(file, STATEMENT_COMMIT, diag);

        if (file->is_writing)
                sqlite_file_stamp(file);
        return r;
}

static void engine_rollback(SqliteFile *file) {
        file->revision = file->saved_revision;
        file->compacted = file->saved_compacted;

        /* After some errors, SQLite has already rolled the transaction back. */
        if (!sqlite3_get_autocommit(file->db))
                (void)sqlite_run(file, STATEMENT_ROLLBACK, NULL);
        if (file->is_writing)
                sqlite_file_stamp(file);
}

/* ---- leases */

static int engine_lease_add(SqliteFile *file, int64_t id, int64_t ttl_s, Diag *diag) {
        return sqlite_run_with(file, STATEMENT_ADD_LEASE, id, ttl_s, diag);
}

static int engine_lease_keep(SqliteFile *file, int64_t id, int64_t left_us, Diag *diag) {
        return sqlite_run_with(file, STATEMENT_KEEP_LEASE, id, left_us, diag);
}

static int engine_leases(SqliteFile *file, int (*fn)(const SqliteFileLease *lease, void *userdata),
                         void *userdata, Diag *diag) {
        _cleanup_(sqlite_resetp) sqlite3_stmt *s = NULL;
        int r = sqlite_statement(file, STATEMENT_LEASES, &s, diag);

        while (r == 0 && (r = sqlite_step(file, s, diag)) == 1) {
                bool is_known = sqlite3_column_type(s, 2) != SQLITE_NULL;
                const SqliteFileLease lease = {
                        .id = sqlite3_column_int64(s, 0),
                        .ttl_s = sqlite3_column_int64(s, 1),
                        .left_us = is_known ? sqlite3_column_int64(s, 2) : -1,
                };

                r = fn(&lease, userdata);
        }
        return r;
}

/* ---- history */

static int engine_changes(SqliteFile *file, const SqliteWindow *window, SqliteRows *ret_rows,
                          int64_t *ret_next, Diag *diag) {
        _cleanup_(sqlite_resetp) sqlite3_stmt *s = NULL;
        int64_t revision = 0;
        unsigned n_revisions = 0;
        int r;

        /* A watch may start at any future revision, even one that would overflow a change's id. */
        *ret_next = file->revision + 1;
        *ret_rows = (SqliteRows){ 0 };
        if (window->from > file->revision)
                return 0;
        r = sqlite_ranged(file, STATEMENT_CHANGES, window->key, window->end, &s, diag);
        if (r < 0)
                return r;

        sqlite_bind_number(s, 3, window->from << CHANGE_BITS);
        while ((r = sqlite_step(file, s, diag)) == 1) {
                StoreKv kv = sqlite_row(s);

                if (kv.mod_revision != revision) {
                        if (n_revisions == window->max_revisions ||
                            ret_rows->n_bytes >= window->max_bytes) {
                                *ret_next = kv.mod_revision;
                                return 0;
                        }
                        n_revisions++;
                        revision = kv.mod_revision;
                }

                if (window->keys_only)
                        kv.value = (StoreBytes){ 0 };
                if (sqlite_rows_add(ret_rows, &kv) < 0)
                        return -ENOMEM;
        }
        return r;
}

static int engine_previous(SqliteFile *file, const StoreKv *kv, SqliteRows *rows, Diag *diag) {
        _cleanup_(sqlite_resetp) sqlite3_stmt *s = NULL;
        int r = sqlite_statement(file, STATEMENT_PREVIOUS, &s, diag);

        if (r < 0)
                return r;

        sqlite_bind_bytes(s, 1, kv->key);
        sqlite_bind_number(s, 2, kv->mod_revision << CHANGE_BITS);
        sqlite_bind_number(s, 3, (kv->mod_revision + 1) << CHANGE_BITS);
        return sqlite_collect(file, s, rows, false, diag);
}

/* Compaction at revision C follows etcd. For each key, the last change at or before C is kept, so that
 * ranges at C and later are complete; all changes at C and later are kept, so that watches from C on
 * are complete. Below the previous compaction, only one change per key is left. So only the changes
 * since then have to be visited: for each, the change that it superseded is dropped. */
static int engine_compact(SqliteFile *file, int64_t revision, Diag *diag) {
        int64_t from = file->compacted << CHANGE_BITS, nth;
        int r;

        if (revision <= file->compacted)
                return 0;

        r = sqlite_ask(file, STATEMENT_NTH_CHANGE, from, &nth, diag);
        if (r < 0)
                return r;
        if (r == 1 && nth >> CHANGE_BITS < revision)
                revision = nth >> CHANGE_BITS > file->compacted ? nth >> CHANGE_BITS
                                                                : file->compacted + 1;

        r = sqlite_run_with(file, STATEMENT_DROP_SUPERSEDED, from, (revision + 1) << CHANGE_BITS,
                            diag);
        if (r == 0)
                r = sqlite_run_with(file, STATEMENT_DROP_DELETIONS, from, revision << CHANGE_BITS,
                                    diag);
        if (r == 0)
                r = sqlite_run_with(file, STATEMENT_SET_COMPACTED, revision, 0, diag);
        if (r == 0)
                file->compacted = revision;
        return r;
}

extern const SqliteEngine fleet_sqlite_engine;

__attribute__((visibility("default"))) const SqliteEngine fleet_sqlite_engine = {
        .head.version = FLEET_VERSION,
        .open = sqlite_file_open,
        .close = sqlite_file_close,
        .revision = engine_revision,
        .compacted = engine_compacted,
        .has_room = sqlite_has_room,
        .identify = engine_identify,
        .verify = sqlite_file_verify,
        .is_moved = engine_is_moved,
        .size = engine_size,
        .begin = engine_begin,
        .commit = engine_commit,
        .rollback = engine_rollback,
        .command = sqlite_file_command,
        .lease_add = engine_lease_add,
        .lease_end = sqlite_file_lease_end,
        .lease_keys = sqlite_file_lease_keys,
        .lease_keep = engine_lease_keep,
        .leases = engine_leases,
        .changes = engine_changes,
        .previous = engine_previous,
        .compact = engine_compact,
        .check = sqlite_file_check,
        .copy = sqlite_file_copy,
        .restore = sqlite_file_restore,
};
