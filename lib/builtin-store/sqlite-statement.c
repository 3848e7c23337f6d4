/* SPDX-License-Identifier: Apache-2.0 */

/* The statements of the SQLite engine, and the meaning of its errors. */

#include "lib/builtin-store/rules.h"
#include "lib/builtin-store/sqlite-private.h"

/* A range at a past revision consists of the changes up to that revision that are still the last of
 * their keys, and those that a later change has superseded. `before_end` is a condition on `key`. */
#define SELECT_PAST(before_end)                                                             \
        "SELECT change.key, value, created, id, lease, version FROM "                       \
        "(SELECT key, change FROM live WHERE key >= ?1 AND " before_end " AND change < ?4 " \
        "UNION ALL SELECT key, previous FROM change "                                       \
        "WHERE id >= ?4 AND previous < ?4 AND key >= ?1 AND " before_end " "                \
        "ORDER BY key LIMIT ?3) AS past JOIN change ON id = past.change ORDER BY change.key"
#define COUNT_PAST(before_end)                                                                     \
        "SELECT (SELECT count(*) FROM live WHERE key >= ?1 AND " before_end " AND change < ?4) + " \
        "(SELECT count(*) FROM change "                                                            \
        "WHERE id >= ?4 AND previous < ?4 AND key >= ?1 AND " before_end ")"

/* Rows have the columns key, value, created, id, lease and version. */
static const char *const texts[_STATEMENT_MAX] = {
        [STATEMENT_BEGIN_READ] = "BEGIN",
        [STATEMENT_BEGIN_WRITE] = "BEGIN IMMEDIATE",
        [STATEMENT_COMMIT] = "COMMIT",
        [STATEMENT_ROLLBACK] = "ROLLBACK",
        [STATEMENT_SAVE] = "SAVEPOINT request",
        [STATEMENT_RELEASE] = "RELEASE request",
        [STATEMENT_RETURN] = "ROLLBACK TO request",
        [STATEMENT_LAST_CHANGE] = "SELECT max(id) FROM change",
        [STATEMENT_COMPACTED] = "SELECT value FROM setting WHERE name = 'compacted'",
        [STATEMENT_FLOOR] = "SELECT value FROM setting WHERE name = 'floor'",
        [STATEMENT_IDENTITY] = "SELECT value FROM setting WHERE name = 'identity'",
        [STATEMENT_SET_IDENTITY] = "INSERT INTO setting (name, value) VALUES ('identity', ?1)",
        [STATEMENT_SET_COMPACTED] = "UPDATE setting SET value = ?1 WHERE name = 'compacted'",
        [STATEMENT_RANGE] = "SELECT change.key, value, change.created, id, change.lease, "
                            "change.version FROM live JOIN change ON id = live.change "
                            "WHERE live.key >= ?1 AND live.key < ?2 ORDER BY live.key LIMIT ?3",
        [STATEMENT_RANGE_OPEN] = "SELECT change.key, value, change.created, id, change.lease, "
                                 "change.version FROM live JOIN change ON id = live.change "
                                 "WHERE live.key >= ?1 AND ?2 IS NULL ORDER BY live.key LIMIT ?3",
        [STATEMENT_KEYS] = "SELECT key, NULL, created, change, lease, version FROM live "
                           "WHERE key >= ?1 AND key < ?2 ORDER BY key LIMIT ?3",
        [STATEMENT_KEYS_OPEN] = "SELECT key, NULL, created, change, lease, version FROM live "
                                "WHERE key >= ?1 AND ?2 IS NULL ORDER BY key LIMIT ?3",
        [STATEMENT_COUNT] = "SELECT count(*) FROM live WHERE key >= ?1 AND key < ?2",
        [STATEMENT_COUNT_OPEN] = "SELECT count(*) FROM live WHERE key >= ?1 AND ?2 IS NULL",
        [STATEMENT_PAST] = SELECT_PAST("key < ?2"),
        [STATEMENT_PAST_OPEN] = SELECT_PAST("?2 IS NULL"),
        [STATEMENT_COUNT_PAST] = COUNT_PAST("key < ?2"),
        [STATEMENT_COUNT_PAST_OPEN] = COUNT_PAST("?2 IS NULL"),
        [STATEMENT_CHANGES] = "SELECT key, value, created, id, lease, version FROM change "
                              "WHERE id >= ?3 AND key >= ?1 AND key < ?2 ORDER BY id",
        [STATEMENT_CHANGES_OPEN] = "SELECT key, value, created, id, lease, version FROM change "
                                   "WHERE id >= ?3 AND key >= ?1 AND ?2 IS NULL ORDER BY id",
        [STATEMENT_PREVIOUS] =
                "SELECT old.key, old.value, old.created, old.id, old.lease, old.version "
                "FROM change AS new CROSS JOIN change AS old ON old.id = new.previous "
                "WHERE new.id >= ?2 AND new.id < ?3 AND new.key = ?1 AND new.previous < ?2",
        [STATEMENT_ADD_CHANGE] =
                "INSERT INTO change (id, key, value, created, lease, version, previous) "
                "VALUES (?1, ?2, ?3, ?4, ?5, ?6, (SELECT change FROM live WHERE key = ?2))",
        [STATEMENT_SET_LIVE] =
                "REPLACE INTO live (key, change, created, lease, version) VALUES (?2, ?1, ?4, ?5, ?6)",
        [STATEMENT_DROP_LIVE] = "DELETE FROM live WHERE key = ?2",
        [STATEMENT_LEASES] = "SELECT id, ttl_s, left_us FROM lease",
        [STATEMENT_HAS_LEASE] = "SELECT 1 FROM lease WHERE id = ?1",
        [STATEMENT_ADD_LEASE] = "INSERT INTO lease (id, ttl_s) VALUES (?1, ?2)",
        [STATEMENT_DROP_LEASE] = "DELETE FROM lease WHERE id = ?1",
        [STATEMENT_KEEP_LEASE] = "UPDATE lease SET left_us = nullif(?2, -1) WHERE id = ?1",
        [STATEMENT_KEYS_OF_LEASE] = "SELECT key, NULL, created, change, lease, version FROM live "
                                    "WHERE lease = ?1 AND lease <> 0 ORDER BY key",
        [STATEMENT_NTH_CHANGE] = "SELECT id FROM change WHERE id >= ?1 ORDER BY id "
                                 "LIMIT 1 OFFSET 250",
        [STATEMENT_DROP_SUPERSEDED] = "DELETE FROM change WHERE id IN "
                                      "(SELECT previous FROM change WHERE id >= ?1 AND id < ?2)",
        [STATEMENT_DROP_DELETIONS] =
                "DELETE FROM change WHERE id >= ?1 AND id < ?2 AND created = 0",
        [STATEMENT_PAGES] = "SELECT page_count * page_size, "
                            "(page_count - freelist_count) * page_size "
                            "FROM pragma_page_count, pragma_freelist_count, pragma_page_size",
};

/* ---- errors */

static int errno_of_system(int error) {
        if (error == ENOSPC || error == EDQUOT)
                return -ENOSPC;
        return error == EROFS || error == EACCES || error == EPERM ? -EROFS : -EIO;
}

int sqlite_system_error(int error, const char *what, const char *path, Diag *diag) {
        return diag_set(diag, error == ENOMEM ? -ENOMEM : errno_of_system(error),
                        "cannot %s %s: %s", what, path, strerror(error));
}

static int errno_of(int code, int system_error) {
        switch (code & 0xff) {
        case SQLITE_BUSY:
        case SQLITE_LOCKED:
                return -EAGAIN;
        case SQLITE_FULL:
                return -ENOSPC;
        case SQLITE_READONLY:
        case SQLITE_PERM:
        case SQLITE_AUTH:
                return -EROFS;
        case SQLITE_CORRUPT:
        case SQLITE_NOTADB:
                return -EUCLEAN;
        case SQLITE_NOMEM:
                return -ENOMEM;
        default:
                return code == SQLITE_IOERR_NOMEM ? -ENOMEM : errno_of_system(system_error);
        }
}

int sqlite_file_error(const SqliteFile *file, Diag *diag) {
        int code = sqlite3_extended_errcode(file->db),
            system_error = sqlite3_system_errno(file->db);
        int r = errno_of(code, system_error);

        switch (r) {
        case -EAGAIN:
                return diag_set(diag, r, "another process has locked %s", file->path);
        case -ENOSPC:
                return diag_set(diag, r, "the disk of %s is full", file->path);
        case -ENOMEM:
                return r;
        default:
                return diag_set(diag, r, "%s: %s%s%s", file->path, sqlite3_errmsg(file->db),
                                system_error != 0 ? ": " : "",
                                system_error != 0 ? strerror(system_error) : "");
        }
}

/* ---- statements */

int sqlite_statement(SqliteFile *file, Statement statement, sqlite3_stmt **ret_s, Diag *diag) {
        sqlite3_stmt **s = &file->statements[statement];

        if (!*s && sqlite3_prepare_v3(file->db, texts[statement], -1, SQLITE_PREPARE_PERSISTENT, s,
                                      NULL) != SQLITE_OK)
                return sqlite_file_error(file, diag);
        *ret_s = *s;
        return 0;
}

void sqlite_resetp(sqlite3_stmt **s) {
        if (!*s)
                return;
        (void)sqlite3_reset(*s);
        (void)sqlite3_clear_bindings(*s);
}

void sqlite_bind_number(sqlite3_stmt *s, int parameter, int64_t number) {
        if (parameter <= sqlite3_bind_parameter_count(s))
                (void)sqlite3_bind_int64(s, parameter, number);
}

int sqlite_step(SqliteFile *file, sqlite3_stmt *s, Diag *diag) {
        int code = sqlite3_step(s);

        if (code != SQLITE_ROW && code != SQLITE_DONE)
                return sqlite_file_error(file, diag);
        return code == SQLITE_ROW;
}

static int run(SqliteFile *file, Statement statement, int64_t first, int64_t second,
               int64_t *ret_value, Diag *diag) {
        _cleanup_(sqlite_resetp) sqlite3_stmt *s = NULL;
        int r = sqlite_statement(file, statement, &s, diag);

        if (r < 0)
                return r;

        sqlite_bind_number(s, 1, first);
        sqlite_bind_number(s, 2, second);
        r = sqlite_step(file, s, diag);
        if (r == 1 && ret_value)
                *ret_value = sqlite3_column_int64(s, 0);
        return r;
}

int sqlite_run(SqliteFile *file, Statement statement, Diag *diag) {
        return run(file, statement, 0, 0, NULL, diag);
}

int sqlite_run_with(SqliteFile *file, Statement statement, int64_t first, int64_t second,
                    Diag *diag) {
        return run(file, statement, first, second, NULL, diag);
}

int sqlite_ask(SqliteFile *file, Statement statement, int64_t parameter, int64_t *ret_value,
               Diag *diag) {
        return run(file, statement, parameter, 0, ret_value, diag);
}

/* ---- ranges */

void sqlite_bind_bytes(sqlite3_stmt *s, int parameter, StoreBytes bytes) {
        /* A NULL pointer would bind SQL's NULL, with which no comparison is true. */
        (void)sqlite3_bind_blob64(s, parameter, bytes.n_bytes > 0 ? bytes.data : "", bytes.n_bytes,
                                  SQLITE_STATIC);
}

int sqlite_ranged(SqliteFile *file, Statement statement, StoreBytes key, StoreBytes end,
                  sqlite3_stmt **ret_s, Diag *diag) {
        bool is_open = store_end_is_open(end);
        int r = sqlite_statement(file, is_open ? statement + 1 : statement, ret_s, diag);

        if (r < 0)
                return r;

        sqlite_bind_bytes(*ret_s, 1, key);
        if (end.n_bytes == 0) {
                /* One key: the range ends at the key plus a zero byte. SQLite frees this buffer. */
                char *next = calloc(key.n_bytes + 1, 1);

                if (!next)
                        return -ENOMEM;
                (void)store_bytes_copy(next, key);
                (void)sqlite3_bind_blob64(*ret_s, 2, next, key.n_bytes + 1, free);
        } else if (!is_open) {
                sqlite_bind_bytes(*ret_s, 2, end);
        }
        return 0;
}

static StoreBytes sqlite_column(sqlite3_stmt *s, int column) {
        const void *data = sqlite3_column_blob(s, column);

        return (StoreBytes){ .data = data, .n_bytes = (size_t)sqlite3_column_bytes(s, column) };
}

StoreKv sqlite_row(sqlite3_stmt *s) {
        return (StoreKv){
                .key = sqlite_column(s, 0),
                .value = sqlite_column(s, 1),
                .create_revision = sqlite3_column_int64(s, 2),
                .mod_revision = sqlite3_column_int64(s, 3) >> CHANGE_BITS,
                .lease = sqlite3_column_int64(s, 4),
                .version = sqlite3_column_int64(s, 5),
        };
}

int sqlite_collect(SqliteFile *file, sqlite3_stmt *s, SqliteRows *rows, bool keys_only,
                   Diag *diag) {
        int r;

        while ((r = sqlite_step(file, s, diag)) == 1) {
                StoreKv kv = sqlite_row(s);

                if (keys_only)
                        kv.value = (StoreBytes){ 0 };
                if (sqlite_rows_add(rows, &kv) < 0)
                        return -ENOMEM;
        }
        return r;
}
