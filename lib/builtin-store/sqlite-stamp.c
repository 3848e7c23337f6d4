/* SPDX-License-Identifier: Apache-2.0 */

/* Notices that another program has removed, replaced or written the files of an open store.
 *
 * SQLite trusts its descriptors and its cache, so it would go on committing to files from which the
 * next start reads nothing. The files are therefore stamped after each write, and compared before each
 * batch. A changed stamp is no proof of damage: the checks of a start decide that. */

#include <sys/stat.h>
#include <unistd.h>

#include "lib/builtin-store/sqlite-private.h"

static SqliteStamp stamp_take(const char *path) {
        struct stat st;

        if (stat(path, &st) < 0)
                return (SqliteStamp){ 0 };
        return (SqliteStamp){ st.st_dev, st.st_ino, st.st_size, st.st_mtim };
}

static bool is_same_file(SqliteStamp a, SqliteStamp b) {
        return a.device == b.device && a.inode == b.inode;
}

/* The ctime would not do: a reader that runs as root sets the owner of the log. */
static bool is_same_content(SqliteStamp a, SqliteStamp b) {
        return a.n_bytes == b.n_bytes && a.written.tv_sec == b.written.tv_sec &&
               a.written.tv_nsec == b.written.tv_nsec;
}

static const char *log_path(const SqliteFile *file) {
        return sqlite3_filename_wal(sqlite3_db_filename(file->db, "main"));
}

/* A file that was replaced in the meantime is still not the one that is open. */
static void stamp_renew(SqliteStamp *stamp, const char *path) {
        const SqliteStamp now = stamp_take(path);

        if (stamp->inode == 0 || is_same_file(now, *stamp))
                *stamp = now;
}

void sqlite_file_stamp(SqliteFile *file) {
        stamp_renew(&file->stamp, file->path);
        stamp_renew(&file->log_stamp, log_path(file));
        if (file->index_stamp.inode == 0)
                file->index_stamp = stamp_take(file->index_path);
}

SqliteChange sqlite_file_change(const SqliteFile *file) {
        const SqliteStamp stamp = stamp_take(file->path), log = stamp_take(log_path(file));

        if (!is_same_file(stamp, file->stamp))
                return SQLITE_CHANGE_MOVED;
        if (stamp.n_bytes == 0)
                return SQLITE_CHANGE_EMPTIED;
        if (!is_same_content(stamp, file->stamp))
                return SQLITE_CHANGE_WRITTEN;
        if (!is_same_file(log, file->log_stamp))
                return SQLITE_CHANGE_LOG_MOVED;
        if (!is_same_content(log, file->log_stamp))
                return SQLITE_CHANGE_WRITTEN;
        /* Other readers would build an index of their own, and miss all later commits. */
        return is_same_file(stamp_take(file->index_path), file->index_stamp)
                       ? SQLITE_CHANGE_NONE
                       : SQLITE_CHANGE_LOG_MOVED;
}

/* Gives the file the size that it has with its log. A checkpoint that runs out of space leaves a file
 * that is corrupt without the log. */
static int reserve_space(SqliteFile *file, Diag *diag) {
        int chunk_bytes = 512, code; /* SQLite ignores the hint unless it has a chunk size */
        int64_t n_bytes = 0;
        const int r = sqlite_ask(file, STATEMENT_PAGES, 0, &n_bytes, diag);

        if (r < 0)
                return r;
        (void)sqlite3_file_control(file->db, "main", SQLITE_FCNTL_CHUNK_SIZE, &chunk_bytes);
        code = sqlite3_file_control(file->db, "main", SQLITE_FCNTL_SIZE_HINT,
                                    &(sqlite3_int64){ n_bytes });
        (void)sqlite3_file_control(file->db, "main", SQLITE_FCNTL_CHUNK_SIZE, &(int){ 0 });
        return code == SQLITE_OK ? 0 : diag_set(diag, -ENOSPC, "the disk is full");
}

/* Fails while another process has the file open. A reader would stop the checkpoint halfway; and if it
 * closed last, it would delete the next log. */
static int lock_out_others(SqliteFile *file, Diag *diag) {
        const int r = sqlite_exec(file, "PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE; COMMIT",
                                  diag);

        return r == -EAGAIN ? diag_set(diag, r, "another process has the file open") : r;
}

/* The log is still open, so its commits can be saved in the file. If that fails, reading works. */
static int save_log(SqliteFile *file, Diag *diag) {
        Diag why = { 0 };
        int r = lock_out_others(file, &why) ?: reserve_space(file, &why);

        if (r == 0 && sqlite3_wal_checkpoint_v2(file->db, "main", SQLITE_CHECKPOINT_TRUNCATE, NULL,
                                                NULL) != SQLITE_OK)
                r = sqlite_file_error(file, &why);
        /* An attempt that has failed may have written, too. */
        sqlite_file_stamp(file);
        if (r < 0) {
                (void)sqlite_exec(file, "PRAGMA locking_mode = NORMAL", NULL);
                return diag_set(
                        diag, r,
                        "the log of %s, or its index, was removed, and its changes cannot be saved yet: %s. They may be lost if fleetd restarts before then; 'fleetctl backup FILE' still has them",
                        file->path, diag_cause(&why, r));
        }

        /* What has taken their place does not belong to the file as it is now. */
        (void)unlink(log_path(file));
        (void)unlink(file->index_path);
        return sqlite_file_reopen(file, diag);
}

int sqlite_file_verify(SqliteFile *file, Diag *diag) {
        switch (sqlite_file_change(file)) {
        case SQLITE_CHANGE_NONE:
                break;
        case SQLITE_CHANGE_MOVED:
                /* It may be the last copy of the records, so it stays open for a backup. */
                return diag_set(
                        diag, -ESTALE,
                        "the store has lost its records on disk: %s was removed or replaced, so no change is accepted. Before fleetd restarts, run 'fleetctl backup FILE', and then 'fleetd restore --force FILE'",
                        file->path);
        case SQLITE_CHANGE_EMPTIED:
                return diag_set(diag, -EUCLEAN, "another program has emptied %s", file->path);
        case SQLITE_CHANGE_WRITTEN:
                return sqlite_file_reopen(file, diag);
        case SQLITE_CHANGE_LOG_MOVED:
                return save_log(file, diag);
        }
        return 0;
}
