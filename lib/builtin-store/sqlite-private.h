/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the files of the SQLite engine; only they include this.
 *
 * The tables:
 *
 *   change   every change of every key, unless compacted. Its id consists of the commit's revision
 *            and the number of the change within the commit, so history is read in order of the
 *            ids, and the last id gives the revision. A deletion has `created` 0. `previous` is the
 *            change of the same key that this one superseded, which may have been compacted; NULL
 *            if the key did not exist. There is no index by key: every commit would have to update
 *            it in as many places as it has keys.
 *   live     the last change of each existing key. Ranges as of now read this instead of what may
 *            be thousands of versions.
 *   lease    the leases. `left_us` is the time remaining when the file was closed cleanly, else
 *            NULL. Renewals are not written, so that an idle machine wakes no disk.
 *   setting  `compacted`; `identity`, a number that tells the file from others; and `floor`,
 *            in a restored file: the revision from which it continued.
 */

#include <sqlite3.h>
#include <sys/types.h>
#include <time.h>

#include "lib/builtin-store/sqlite-engine.h"

enum {
        CHANGE_BITS = 20, /* low bits of an id: the change's number within its commit */
        CHANGES_MAX = 1 << CHANGE_BITS,
};

/* The prepared statements; their texts are in sqlite-statement.c. Each ranged statement is followed
 * by its _OPEN variant for ranges without an end. */
typedef enum Statement {
        STATEMENT_BEGIN_READ,
        STATEMENT_BEGIN_WRITE,
        STATEMENT_COMMIT,
        STATEMENT_ROLLBACK,
        STATEMENT_SAVE,
        STATEMENT_RELEASE,
        STATEMENT_RETURN,
        STATEMENT_LAST_CHANGE,
        STATEMENT_COMPACTED,
        STATEMENT_FLOOR,
        STATEMENT_IDENTITY,
        STATEMENT_SET_IDENTITY,
        STATEMENT_SET_COMPACTED,
        STATEMENT_RANGE,
        STATEMENT_RANGE_OPEN,
        STATEMENT_KEYS,
        STATEMENT_KEYS_OPEN,
        STATEMENT_COUNT,
        STATEMENT_COUNT_OPEN,
        STATEMENT_PAST,
        STATEMENT_PAST_OPEN,
        STATEMENT_COUNT_PAST,
        STATEMENT_COUNT_PAST_OPEN,
        STATEMENT_CHANGES,
        STATEMENT_CHANGES_OPEN,
        STATEMENT_PREVIOUS,
        STATEMENT_ADD_CHANGE,
        STATEMENT_SET_LIVE,
        STATEMENT_DROP_LIVE,
        STATEMENT_LEASES,
        STATEMENT_HAS_LEASE,
        STATEMENT_ADD_LEASE,
        STATEMENT_DROP_LEASE,
        STATEMENT_KEEP_LEASE,
        STATEMENT_KEYS_OF_LEASE,
        STATEMENT_NTH_CHANGE,
        STATEMENT_DROP_SUPERSEDED,
        STATEMENT_DROP_DELETIONS,
        STATEMENT_PAGES,
        _STATEMENT_MAX,
} Statement;

/* Which file a path leads to, and when that was written. Zeroed if there is none. */
typedef struct SqliteStamp {
        dev_t device;
        ino_t inode;
        off_t n_bytes;
        struct timespec written;
} SqliteStamp;

/* What another program has done to the files since they were stamped. */
typedef enum SqliteChange {
        SQLITE_CHANGE_NONE,
        SQLITE_CHANGE_MOVED, /* the path leads to another file, or to none */
        SQLITE_CHANGE_EMPTIED,
        SQLITE_CHANGE_WRITTEN,   /* the file or its log */
        SQLITE_CHANGE_LOG_MOVED, /* or its index; and the file is unchanged */
} SqliteChange;

struct SqliteFile {
        sqlite3 *db; /* owned */
        char *path;  /* owned */
        int lock_fd; /* owned; -1 = none */
        int version; /* version of the tables, before any upgrade; 0 = the file was empty */
        int64_t revision;
        int64_t compacted;
        int64_t saved_revision; /* `revision` before the transaction in progress */
        int64_t saved_compacted;
        bool is_writing; /* the transaction in progress */

        /* Only while the file is open for a store. */
        char *index_path; /* owned; of FILE-shm, the log's index */
        SqliteStamp stamp, log_stamp, index_stamp;
        sqlite3_stmt *statements[_STATEMENT_MAX]; /* owned; prepared when first used */
};

/* Set the message for SQLite's last error, or for a system error, and return the matching negative
 * errno. */
[[nodiscard]] int sqlite_file_error(const SqliteFile *file, Diag *diag);
[[nodiscard]] int sqlite_system_error(int error, const char *what, const char *path, Diag *diag);

/* Get a statement, ready for its parameters. The file owns it; the caller resets it after use, with
 * _cleanup_(sqlite_resetp). Returns 0, or a negative errno with a message. */
[[nodiscard]] int sqlite_statement(SqliteFile *file, Statement statement, sqlite3_stmt **ret_s,
                                   Diag *diag);
void sqlite_resetp(sqlite3_stmt **s);

/* Step a statement. Returns 1 for a row, 0 at the end, or a negative errno with a message. */
[[nodiscard]] int sqlite_step(SqliteFile *file, sqlite3_stmt *s, Diag *diag);

/* Run a statement without parameters or rows. */
[[nodiscard]] int sqlite_run(SqliteFile *file, Statement statement, Diag *diag);

/* Run a statement that returns no rows, with up to two integers as parameters. */
[[nodiscard]] int sqlite_run_with(SqliteFile *file, Statement statement, int64_t first,
                                  int64_t second, Diag *diag);

/* Run a statement with at most one integer as parameter. Returns 1 and the first column in
 * `*ret_value` if there is a row, 0 if there is none, or a negative errno with a message. */
[[nodiscard]] int sqlite_ask(SqliteFile *file, Statement statement, int64_t parameter,
                             int64_t *ret_value, Diag *diag);

/* Bind bytes, which must stay valid until the statement is reset. */
void sqlite_bind_bytes(sqlite3_stmt *s, int parameter, StoreBytes bytes);

/* Bind a number, if the statement has that many parameters. */
void sqlite_bind_number(sqlite3_stmt *s, int parameter, int64_t number);

/* As sqlite_statement(), for a ranged statement or, if the range has no end, its _OPEN variant.
 * Parameters 1 and 2 are bound to the range. Reset it after an error, too. */
[[nodiscard]] int sqlite_ranged(SqliteFile *file, Statement statement, StoreBytes key,
                                StoreBytes end, sqlite3_stmt **ret_s, Diag *diag);

/* The current row of a ranged statement; borrowed until the next step. */
StoreKv sqlite_row(sqlite3_stmt *s);

/* Append the rows of a statement to `rows`, with or without values. Returns 0, or a negative errno
 * with a message (-ENOMEM may have none). */
[[nodiscard]] int sqlite_collect(SqliteFile *file, sqlite3_stmt *s, SqliteRows *rows,
                                 bool keys_only, Diag *diag);

/* sqlite-open.c, sqlite-command.c: the engine's operations. */
[[nodiscard]] int sqlite_file_open(SqliteFile **ret_file, const char *path, Diag *diag);
void sqlite_file_close(SqliteFile *file); /* takes NULL */
[[nodiscard]] int sqlite_file_command(SqliteFile *file, const StoreCommand *command,
                                      StoreAnswer *ret_answer, Diag *diag);
[[nodiscard]] int sqlite_file_lease_keys(SqliteFile *file, int64_t id, SqliteRows *ret_rows,
                                         Diag *diag);
[[nodiscard]] int sqlite_file_lease_end(SqliteFile *file, int64_t id, Diag *diag);
DEFINE_CLEANUP(SqliteFile, sqlite_file_close)

/* sqlite-stamp.c: note the state of the open files after a write, and compare them with that. */
void sqlite_file_stamp(SqliteFile *file);
SqliteChange sqlite_file_change(const SqliteFile *file);

/* As SqliteEngine.has_room(). */
bool sqlite_has_room(const SqliteFile *file);

/* The engine's `verify`. */
[[nodiscard]] int sqlite_file_verify(SqliteFile *file, Diag *diag);

/* sqlite-open.c: read the files again, with the checks of a start. Returns 0 if they are sound and have
 * the same revision. Otherwise returns -EIO with a message, and the file can only be closed. */
[[nodiscard]] int sqlite_file_reopen(SqliteFile *file, Diag *diag);

/* sqlite-check.c: run all checks on the open file. Returns -EUCLEAN with the first finding, if any. */
[[nodiscard]] int sqlite_check_whole(SqliteFile *file, Diag *diag);

/* sqlite-check.c, sqlite-restore.c: for a file that another process may have open. */
[[nodiscard]] int sqlite_file_check(const char *path, SqliteFindingFn fn, void *userdata,
                                    SqliteSummary *ret_summary, Diag *diag);
[[nodiscard]] int sqlite_file_copy(const char *path, const char *to, Diag *diag);
[[nodiscard]] int sqlite_file_restore(const char *path, const char *from, const SqliteKept *kept,
                                      bool waits, SqliteRestored *ret_restored, Diag *diag);

/* sqlite-open.c: does the file with this suffix exist? */
bool sqlite_path_exists(const char *path, const char *suffix);

/* Create an empty file that only its owner can read; SQLite would make it readable by all. */
[[nodiscard]] int sqlite_create(const char *path, Diag *diag);

/* Start using the file at this path: create its directory and lock the file until it is closed.
 * With `waits`, block until the lock is free. */
[[nodiscard]] int sqlite_file_hold(SqliteFile **ret_file, const char *path, bool waits, Diag *diag);

/* Run SQL that returns no rows. */
[[nodiscard]] int sqlite_exec(SqliteFile *file, const char *sql, Diag *diag);

/* Rename a corrupt file and its write-ahead log to the first free FILE.corrupt name. On success returns
 * -EUCLEAN, and prefixes the message with the new name; otherwise returns another error. */
[[nodiscard]] int sqlite_move_aside(const SqliteFile *file, Diag *diag);

/* Open an existing file without locking it, to read it while the daemon may be using it. */
[[nodiscard]] int sqlite_attach(SqliteFile **ret_file, const char *path, Diag *diag);

/* Read the revision and `compacted` from the file again. */
[[nodiscard]] int sqlite_file_read_revisions(SqliteFile *file, Diag *diag);
