/* SPDX-License-Identifier: Apache-2.0 */

/* Copies a file of the built-in store, and restores it from a copy.
 *
 *   FILE.new        the copy until it is put in place
 *   FILE.replaced   the replaced file, complete and without a log
 *
 * FILE exists at every moment: a daemon that found it missing would create an empty one.
 */

#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/builtin-store/sqlite-private.h"

enum {
        /* Added to the revision of a restored file if the old file's revision is unknown. The old store
         * cannot have advanced that far: that would take a year at 30 writes a second. Revisions are
         * wide enough for thousands of such leaps. */
        LEAP_REVISIONS = 1000000000,
        REPLACED_MAX = 1000, /* most replaced files that are kept */
};

int sqlite_file_copy(const char *path, const char *to, Diag *diag) {
        _cleanup_(sqlite_file_closep) SqliteFile *file = NULL;
        sqlite3_stmt *s = NULL;
        int r = sqlite_attach(&file, path, diag);

        if (r < 0)
                return r;

        if (sqlite3_prepare_v2(file->db, "VACUUM INTO ?1", -1, &s, NULL) == SQLITE_OK)
                (void)sqlite3_bind_text(s, 1, to, -1, SQLITE_STATIC);
        if (!s || sqlite3_step(s) != SQLITE_DONE)
                r = sqlite_file_error(file, diag);
        (void)sqlite3_finalize(s);
        return r;
}

/* ---- the old file */

/* Reads the old file's revision, and checkpoints its write-ahead log. Returns 1 if the file can be put
 * aside; 0 if it is missing or empty, or was corrupt and has been moved; or a negative errno. */
static int restore_examine(SqliteFile *held, SqliteRestored *restored, Diag *diag) {
        SqliteFile *old;
        struct stat st;
        int r;

        if (!sqlite_path_exists(held->path, ""))
                return 0;

        r = sqlite_attach(&old, held->path, diag);
        if (r == 0) {
                r = sqlite_file_read_revisions(old, diag);
                if (r == 0) {
                        restored->revision = old->revision;
                        r = sqlite_exec(old, "PRAGMA journal_mode = DELETE", diag);
                }
                sqlite_file_close(old);
        }
        if (r == -EPROTO && stat(held->path, &st) == 0 && st.st_size == 0)
                return 0;
        if (r != -EUCLEAN)
                return r < 0 ? r : 1;

        r = sqlite_move_aside(held, diag);
        return r == -EUCLEAN ? 0 : r;
}

/* Keeps the old file as a hard link FILE.replaced, with a number added if that name is taken. */
static int restore_put_aside(const SqliteFile *held, SqliteRestored *restored, Diag *diag) {
        for (int n = 1; n <= REPLACED_MAX; n++) {
                _cleanup_(freep) char *aside = n > 1 ? text_format("%s.replaced%d", held->path, n)
                                                     : text_format("%s.replaced", held->path);

                if (!aside)
                        return -ENOMEM;
                if (link(held->path, aside) == 0) {
                        restored->aside = TAKE(aside);
                        return 0;
                }
                if (errno != EEXIST)
                        return sqlite_system_error(errno, "keep a copy as", aside, diag);
        }
        return diag_set(diag, -EEXIST, "too many replaced files are beside %s: remove some",
                        held->path);
}

/* ---- the restored file */

/* Raises the copy's revision above that of both files and drops its history: all watches and paged
 * lists have to start over, and no revision is used twice. */
static int restore_raise(SqliteFile *file, int64_t seen, SqliteRestored *restored, Diag *diag) {
        char *sql;
        int r;

        r = sqlite_file_read_revisions(file, diag);
        if (r < 0)
                return r;

        restored->from_revision = file->revision;
        restored->is_guess = restored->revision <= 1 || restored->revision < seen;
        restored->revision = MAX(restored->revision, seen);
        restored->revision = MAX(restored->revision, file->revision);
        restored->revision += restored->is_guess ? LEAP_REVISIONS : 1;
        sql = sqlite3_mprintf("BEGIN IMMEDIATE;"
                              "DELETE FROM change WHERE id NOT IN (SELECT change FROM live);"
                              "REPLACE INTO setting (name, value) VALUES ('compacted', %lld);"
                              "REPLACE INTO setting (name, value) VALUES ('floor', %lld);"
                              "COMMIT",
                              (long long)restored->revision, (long long)restored->revision);
        r = sql ? sqlite_exec(file, sql, diag) : -ENOMEM;
        sqlite3_free(sql);
        return r;
}

/* Copies the keys with their revisions. A copy from another store may have used these too, so the
 * changes get numbers in the upper half of their revision, which no transaction reaches. */
static int keep_keys(SqliteFile *file, const char *prefix, bool replaces) {
        const int n = (int)strlen(prefix), half = 1 << (CHANGE_BITS - 1);
        char *sql = sqlite3_mprintf(
                "DELETE FROM main.live WHERE %d AND substr(key, 1, %d) = CAST(%Q AS BLOB);"
                "DELETE FROM main.change WHERE id NOT IN (SELECT change FROM main.live);"
                "CREATE TEMP TABLE kept AS SELECT * FROM old.live"
                " WHERE substr(key, 1, %d) = CAST(%Q AS BLOB)"
                " AND key NOT IN (SELECT key FROM main.live);"
                "INSERT INTO main.change (id, key, value, created, lease, version)"
                " SELECT id | %d, key, value, created, lease, version FROM old.change"
                " WHERE id IN (SELECT change FROM kept);"
                "INSERT INTO main.live SELECT key, change | %d, created, lease, version FROM kept;"
                "INSERT OR IGNORE INTO main.lease SELECT * FROM old.lease"
                " WHERE id IN (SELECT lease FROM kept);"
                "DROP TABLE kept",
                replaces, n, prefix, n, prefix, half, half);
        const int r = sql ? sqlite_exec(file, sql, &(Diag){ 0 }) : -ENOMEM;

        sqlite3_free(sql);
        return r;
}

/* Takes all or nothing, and returns which. Nothing is no error: a damaged file must be replaceable. */
static bool restore_keep(SqliteFile *file, const char *old, const SqliteKept *kept) {
        char *sql = sqlite3_mprintf("PRAGMA temp_store = MEMORY; ATTACH %Q AS old; BEGIN", old);
        int r = sql ? sqlite_exec(file, sql, &(Diag){ 0 }) : -ENOMEM;

        r = r ?: keep_keys(file, kept->replacing[0], true);
        r = r ?: keep_keys(file, kept->replacing[1], true);
        r = r ?: keep_keys(file, kept->adding, false);
        r = r ?: sqlite_exec(file, "COMMIT", &(Diag){ 0 });
        if (r < 0)
                (void)sqlite_exec(file, "ROLLBACK", &(Diag){ 0 });
        (void)sqlite_exec(file, "DETACH old", &(Diag){ 0 });
        sqlite3_free(sql);
        return r == 0;
}

static int remove_file(const char *path, const char *suffix, Diag *diag) {
        _cleanup_(freep) char *name = text_format("%s%s", path, suffix);

        if (!name)
                return -ENOMEM;
        if (unlink(name) < 0 && errno != ENOENT)
                return sqlite_system_error(errno, "remove", name, diag);
        return 0;
}

/* Creates the restored file. It is on the disk when this returns. */
static int restore_make(const char *fresh, const char *from, const SqliteKept *kept,
                        SqliteRestored *restored, Diag *diag) {
        _cleanup_(sqlite_file_closep) SqliteFile *file = NULL;
        const int64_t old_revision = restored->revision;
        int r = remove_file(fresh, "", diag);

        if (r == 0)
                r = sqlite_create(fresh, diag);
        if (r == 0)
                r = sqlite_file_copy(from, fresh, diag);
        if (r == 0)
                r = sqlite_attach(&file, fresh, diag);
        if (r == 0)
                r = sqlite_exec(file, "PRAGMA synchronous = FULL", diag);
        if (r != 0)
                return r;

        r = restore_raise(file, kept->seen, restored, diag);
        if (r < 0 || !restored->aside || restored->is_guess ||
            old_revision < restored->from_revision)
                return r;
        restored->has_failed_to_keep = !kept->replacing[0] || !kept->replacing[1] ||
                                       !kept->adding || !restore_keep(file, restored->aside, kept);
        return 0;
}

/* Puts the file in place, after removing any leftover log: SQLite must not apply the log of another
 * file to it. */
static int restore_place(const SqliteFile *held, const char *fresh, Diag *diag) {
        int r = remove_file(held->path, "-wal", diag);

        if (r == 0)
                r = remove_file(held->path, "-shm", diag);
        if (r < 0)
                return r;
        r = durable_rename(fresh, held->path, true);
        return r < 0 ? sqlite_system_error(-r, "put in place", held->path, diag) : 0;
}

int sqlite_file_restore(const char *path, const char *from, const SqliteKept *kept, bool waits,
                        SqliteRestored *ret_restored, Diag *diag) {
        _cleanup_(freep) char *fresh = text_format("%s.new", path);
        _cleanup_(sqlite_file_closep) SqliteFile *held = NULL;
        SqliteRestored restored = { 0 };
        int r = fresh ? sqlite_file_hold(&held, path, waits, diag) : -ENOMEM;

        *ret_restored = restored;
        if (r == 0)
                r = restore_examine(held, &restored, diag);
        if (r == 1)
                r = restore_put_aside(held, &restored, diag);
        if (r < 0)
                return r;

        r = restore_make(fresh, from, kept, &restored, diag);
        if (r == 0)
                r = restore_place(held, fresh, diag);
        if (r < 0) {
                (void)unlink(fresh);
                if (restored.aside)
                        (void)unlink(restored.aside);
                free(restored.aside);
                return r;
        }
        *ret_restored = restored;
        return 0;
}
