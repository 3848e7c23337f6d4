/* SPDX-License-Identifier: Apache-2.0 */

/* Notices that another program has removed, replaced or written the files of an open store.
 *
 * SQLite trusts its descriptors and its cache, so it would go on committing to files from which the
 * next start reads nothing. The files are therefore stamped after each write, and compared before each
 * transaction. A changed stamp is no proof of damage: the checks of a start decide that. */

#include <sys/stat.h>

#include "lib/builtin-store/sqlite-private.h"

static SqliteStamp stamp_take(const char *path) {
        struct stat st;

        if (stat(path, &st) < 0)
                return (SqliteStamp){ 0 };
        return (SqliteStamp){ st.st_dev, st.st_ino, st.st_size, st.st_mtim };
}

static SqliteStamp stamp_take_log(const SqliteFile *file) {
        return stamp_take(sqlite3_filename_wal(sqlite3_db_filename(file->db, "main")));
}

static bool is_same_file(SqliteStamp a, SqliteStamp b) {
        return a.device == b.device && a.inode == b.inode;
}

/* The ctime would not do: a reader that runs as root sets the owner of the log. */
static bool is_same_content(SqliteStamp a, SqliteStamp b) {
        return a.n_bytes == b.n_bytes && a.written.tv_sec == b.written.tv_sec &&
               a.written.tv_nsec == b.written.tv_nsec;
}

void sqlite_file_stamp(SqliteFile *file) {
        const SqliteStamp stamp = stamp_take(file->path), log = stamp_take_log(file);

        /* A file that was replaced during the transaction is still not the one that is open. */
        if (file->stamp.inode == 0 || is_same_file(stamp, file->stamp))
                file->stamp = stamp;
        if (file->log_stamp.inode == 0 || is_same_file(log, file->log_stamp))
                file->log_stamp = log;
}

SqliteChange sqlite_file_change(const SqliteFile *file) {
        const SqliteStamp stamp = stamp_take(file->path), log = stamp_take_log(file);

        if (!is_same_file(stamp, file->stamp))
                return SQLITE_CHANGE_MOVED;
        if (stamp.n_bytes == 0)
                return SQLITE_CHANGE_EMPTIED;
        if (!is_same_content(stamp, file->stamp))
                return SQLITE_CHANGE_WRITTEN;
        if (!is_same_file(log, file->log_stamp))
                return SQLITE_CHANGE_LOG_MOVED;
        return is_same_content(log, file->log_stamp) ? SQLITE_CHANGE_NONE : SQLITE_CHANGE_WRITTEN;
}

/* The log is still open, so its commits can be saved in the file. Until then, reading works. */
static int save_log(SqliteFile *file, bool is_writing, Diag *diag) {
        if (sqlite3_wal_checkpoint_v2(file->db, "main", SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL) ==
            SQLITE_OK)
                return sqlite_file_reopen(file, diag);
        return is_writing ? sqlite_file_error(file, diag) : 0;
}

int sqlite_file_verify(SqliteFile *file, bool is_writing, Diag *diag) {
        switch (sqlite_file_change(file)) {
        case SQLITE_CHANGE_NONE:
                break;
        case SQLITE_CHANGE_MOVED:
                /* It may be the last copy of the records, so it stays open for a backup. */
                if (is_writing)
                        return diag_set(
                                diag, -ESTALE,
                                "the store has lost its records on disk: %s was removed or replaced, so no change is accepted. Before fleetd restarts, run 'fleetctl backup FILE', and then 'fleetd restore FILE'",
                                file->path);
                break;
        case SQLITE_CHANGE_EMPTIED:
                return diag_set(diag, -EUCLEAN, "another program has emptied %s", file->path);
        case SQLITE_CHANGE_WRITTEN:
                return sqlite_file_reopen(file, diag);
        case SQLITE_CHANGE_LOG_MOVED:
                return save_log(file, is_writing, diag);
        }
        return 0;
}
