/* SPDX-License-Identifier: Apache-2.0 */

/* Opens and closes the file of the built-in store.
 *
 *   FILE          the database; FILE-wal and FILE-shm belong to SQLite
 *   FILE.lock     locked by the process that has it open; contains its process ID
 *   FILE.corrupt  a database found to be corrupt, with its -wal; never written to
 *
 * Nothing is changed until the file is known to be ours, of a supported version, and sound. A
 * corrupt file is moved aside with its log. While it is there and nothing has taken its place,
 * the store does not open: an empty store in place of a full one would stop every unit.
 */

#include <assert.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/builtin-store/sqlite-private.h"

enum {
        FILE_APPLICATION = 0x666c6565, /* "flee": application_id (sqlite.org/fileformat.html) */
        FILE_VERSION = 2,              /* version of the tables: user_version */
        ASIDE_MAX = 100,               /* most corrupt files that are kept */
        ROOM_MIN_BYTES = 1024 * 1024,  /* with less free space, the disk counts as full */
};

static const char schema[] =
        "BEGIN IMMEDIATE;"
        "CREATE TABLE change ("
        " id INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB,"
        " created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL,"
        " previous INTEGER);"
        "CREATE TABLE live ("
        " key BLOB PRIMARY KEY, change INTEGER NOT NULL, created INTEGER NOT NULL,"
        " lease INTEGER NOT NULL, version INTEGER NOT NULL) WITHOUT ROWID;"
        "CREATE INDEX live_by_lease ON live (lease, key) WHERE lease <> 0;"
        "CREATE TABLE lease (id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, left_us INTEGER);"
        "CREATE TABLE setting (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;"
        "INSERT INTO setting (name, value) VALUES ('compacted', 0);"
        "PRAGMA application_id = 1718379877;"
        "PRAGMA user_version = 2;"
        "COMMIT";

/* Upgrades the tables from version 1 to 2. */
static const char upgrade[] =
        "BEGIN IMMEDIATE;"
        "ALTER TABLE change ADD COLUMN previous INTEGER;"
        "UPDATE change SET previous = ("
        " SELECT iif(old.created > 0, old.id, NULL) FROM change AS old"
        " WHERE old.key = change.key AND old.id < change.id ORDER BY old.id DESC LIMIT 1);"
        "DROP INDEX change_by_key;"
        "PRAGMA user_version = 2;"
        "COMMIT";

static_assert(FILE_APPLICATION == 1718379877, "the schema writes it");
static_assert(FILE_VERSION == 2, "the schema and the upgrade write it");

/* SQLite's cache is small, because the kernel's page cache serves repeated reads. The write-ahead log
 * is checkpointed in small steps, so that each is quick. */
static const char settings[] = "PRAGMA cache_size = -256;"
                               "PRAGMA mmap_size = 0;"
                               "PRAGMA temp_store = MEMORY;"
                               "PRAGMA trusted_schema = OFF;"
                               "PRAGMA cell_size_check = ON";

static const char durability[] = "PRAGMA journal_mode = WAL;"
                                 "PRAGMA synchronous = FULL;"
                                 "PRAGMA wal_autocheckpoint = 250;"
                                 "PRAGMA journal_size_limit = 4194304";

static const char *const suffixes[] = { "", "-wal" };

bool sqlite_path_exists(const char *path, const char *suffix) {
        _cleanup_(freep) char *name = text_format("%s%s", path, suffix);
        struct stat status;

        return name && lstat(name, &status) == 0;
}

/* ---- the lock */

/* Returns -EBUSY, with a message that names the lock's holder if the lock file has its PID. */
static int sqlite_lock_refused(const SqliteFile *file, Diag *diag) {
        char text[16] = "";
        ssize_t n = pread(file->lock_fd, text, sizeof(text) - 1, 0);

        text[n > 0 ? strspn(text, "0123456789") : 0] = '\0';
        return diag_set(diag, -EBUSY, "%s is in use by another process%s%s", file->path,
                        *text ? ", with PID " : "", text);
}

static int sqlite_lock(SqliteFile *file, bool waits, Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s.lock", file->path);

        if (!path)
                return -ENOMEM;
        file->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (file->lock_fd < 0)
                return sqlite_system_error(errno, "write", path, diag);
        if (flock(file->lock_fd, waits ? LOCK_EX : LOCK_EX | LOCK_NB) < 0)
                return errno == EWOULDBLOCK ? sqlite_lock_refused(file, diag)
                                            : sqlite_system_error(errno, "lock", path, diag);

        /* The PID is only for other processes' error messages; on a full disk it is left out. */
        if (ftruncate(file->lock_fd, 0) == 0)
                (void)dprintf(file->lock_fd, "%d\n", (int)getpid());
        return 0;
}

/* ---- a corrupt file */

int sqlite_move_aside(const SqliteFile *file, Diag *diag) {
        char name[32] = ".corrupt";

        for (int n = 2; sqlite_path_exists(file->path, name); n++) {
                if (n > ASIDE_MAX)
                        return diag_set(
                                diag, -EUCLEAN,
                                "%s is corrupt, and too many corrupt ones are beside it already: it stays where it is",
                                file->path);
                (void)snprintf(name, sizeof(name), ".corrupt%d", n);
        }

        for (size_t i = 0; i < ELEMENTSOF(suffixes); i++) {
                _cleanup_(freep) char *from = text_format("%s%s", file->path, suffixes[i]);
                _cleanup_(freep) char *to = text_format("%s%s%s", file->path, name, suffixes[i]);

                if (!from || !to)
                        return -ENOMEM;
                if (rename(from, to) < 0 && errno != ENOENT)
                        return sqlite_system_error(errno, "move aside the corrupt", from, diag);
        }
        return diag_wrap(
                diag, -EUCLEAN,
                "%s is corrupt and was moved aside as %s%s; run 'fleetd restore', or 'fleetd store restore' with a copy of the file. What is wrong",
                file->path, file->path, name);
}

/* ---- identifying and checking the file */

int sqlite_exec(SqliteFile *file, const char *sql, Diag *diag) {
        return sqlite3_exec(file->db, sql, NULL, NULL, NULL) == SQLITE_OK
                       ? 0
                       : sqlite_file_error(file, diag);
}

static int on_row(void *text, int, char **columns, char **) {
        return diag_set(text, 0, "%s", columns[0] ?: "");
}

/* Runs SQL whose result is one value, which is left in `ret_text`. */
static int sqlite_text(SqliteFile *file, const char *sql, Diag *ret_text, Diag *diag) {
        *ret_text = (Diag){ 0 };
        return sqlite3_exec(file->db, sql, on_row, ret_text, NULL) == SQLITE_OK
                       ? 0
                       : sqlite_file_error(file, diag);
}

static int sqlite_number(SqliteFile *file, const char *sql, int64_t *ret_number, Diag *diag) {
        Diag text;
        int r = sqlite_text(file, sql, &text, diag);

        *ret_number = strtoll(text.message, NULL, 10);
        return r;
}

/* Is the file one of ours? Returns 1 and sets the version of its tables; 0 if it is empty; or
 * -EPROTO with a message. Code that only reads or copies a file may find an older version; opening
 * the file for a daemon upgrades it. */
static int sqlite_recognize(SqliteFile *file, Diag *diag) {
        int64_t application = 0, version = 0, n_tables = 0;
        int r;

        r = sqlite_number(file, "PRAGMA application_id", &application, diag);
        if (r == 0)
                r = sqlite_number(file, "PRAGMA user_version", &version, diag);
        if (r == 0)
                r = sqlite_number(file, "SELECT count(*) FROM sqlite_schema", &n_tables, diag);
        if (r < 0)
                return r;

        if (application == 0 && version == 0 && n_tables == 0)
                return 0;
        if (application != FILE_APPLICATION)
                return diag_set(diag, -EPROTO,
                                "%s is a database of another program; it was left as it is",
                                file->path);
        if (version < 1 || version > FILE_VERSION)
                return diag_set(
                        diag, -EPROTO,
                        "%s has version %lld, and this fleetd knows version %d: install the newer fleet again; the file was left as it is",
                        file->path, (long long)version, FILE_VERSION);
        file->version = (int)version;
        return 1;
}

/* The log, if it has any content. */
static sqlite3_file *sqlite_used_log(SqliteFile *file) {
        sqlite3_file *log = NULL;
        sqlite3_int64 n_bytes = 0;

        (void)sqlite3_file_control(file->db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &log);
        if (log && log->pMethods)
                (void)log->pMethods->xFileSize(log, &n_bytes);
        return n_bytes > 0 ? log : NULL;
}

/* SQLite applies a log to any file. With an older copy, the pages may be sound and the revision the
 * latest, while records have gone back. Only the slower checks between the tables find that. */
static int sqlite_check(SqliteFile *file, Diag *diag) {
        Diag found;
        int r;

        if (sqlite_used_log(file))
                return sqlite_check_whole(file, diag);

        r = sqlite_text(file, "PRAGMA quick_check(1)", &found, diag);
        if (r == 0 && found.message[0] && !streq(found.message, "ok"))
                return diag_set(diag, -EUCLEAN, "%s", found.message);
        return r;
}

int sqlite_file_read_revisions(SqliteFile *file, Diag *diag) {
        int64_t last = 0, floor = 1, compacted = 0;
        int r;

        r = sqlite_ask(file, STATEMENT_LAST_CHANGE, 0, &last, diag);
        if (r >= 0)
                r = sqlite_ask(file, STATEMENT_FLOOR, 0, &floor, diag);
        if (r >= 0)
                r = sqlite_ask(file, STATEMENT_COMPACTED, 0, &compacted, diag);
        if (r < 0)
                return r;
        if (r == 0)
                return diag_set(diag, -EUCLEAN, "it does not say to what it was compacted");

        file->revision = last >> CHANGE_BITS > floor ? last >> CHANGE_BITS : floor;
        file->compacted = compacted;
        return 0;
}

/* ---- opening */

static void sqlite_configure_once(void) {
        static bool is_configured;

        if (is_configured)
                return;

        /* One thread, no statistics, no preallocated memory. These calls fail if other code in the
         * process has already used SQLite, which is harmless and only costs memory. */
        (void)sqlite3_config(SQLITE_CONFIG_SINGLETHREAD);
        (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
        (void)sqlite3_config(SQLITE_CONFIG_LOOKASIDE, 0, 0);
        is_configured = true;
}

int sqlite_create(const char *path, Diag *diag) {
        int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        if (fd < 0)
                return sqlite_system_error(errno, "make", path, diag);
        (void)close(fd);
        return 0;
}

static int sqlite_make_file(const char *path, Diag *diag) {
        if (sqlite_path_exists(path, ""))
                return 0;
        if (sqlite_path_exists(path, ".corrupt"))
                return diag_set(
                        diag, -EUCLEAN,
                        "%s was found corrupt and is kept as %s.corrupt. Nothing takes its place by itself: run 'fleetd restore', or 'fleetd store restore' with a copy of the file",
                        path, path);
        return sqlite_create(path, diag);
}

/* Until the file is known to be sound, and stamped, closing it must not checkpoint the log into it. */
static int sqlite_connect(SqliteFile *file, Diag *diag) {
        sqlite_configure_once();
        if (sqlite3_open_v2(file->path, &file->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_EXRESCODE,
                            NULL) != SQLITE_OK)
                return file->db ? sqlite_file_error(file, diag) : -ENOMEM;
        (void)sqlite3_db_config(file->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
        return sqlite_exec(file, settings, diag);
}

static int sqlite_examine(SqliteFile *file, Diag *diag) {
        int r = sqlite_recognize(file, diag);

        if (r == 1)
                r = sqlite_check(file, diag);
        else if (r == 0)
                r = sqlite_exec(file, schema, diag);
        if (r == 0 && file->version == 1)
                r = sqlite_exec(file, upgrade, diag);
        if (r == 0)
                r = sqlite_exec(file, durability, diag);
        return r == 0 ? sqlite_file_read_revisions(file, diag) : r;
}

/* A process that was killed during a commit may have written the log without syncing it. SQLite shows
 * that transaction, although a power cut could still undo it. A failure is left to the next commit:
 * the store must open even on a full disk. */
static void sqlite_sync_log(SqliteFile *file) {
        sqlite3_file *log = sqlite_used_log(file);

        if (log)
                (void)log->pMethods->xSync(log, SQLITE_SYNC_NORMAL);
}

bool sqlite_has_room(const SqliteFile *file) {
        struct statvfs disk;

        return statvfs(file->path, &disk) < 0 ||
               (uint64_t)disk.f_bfree * disk.f_frsize >= ROOM_MIN_BYTES;
}

static void sqlite_disconnect(SqliteFile *file) {
        /* After a foreign change, a checkpoint could mix two stores, or hide the damage of a log. It
         * also deletes FILE-shm, and a full disk might have no room for that at the next start. */
        if (file->stamp.inode != 0 && sqlite_file_change(file) == SQLITE_CHANGE_NONE &&
            sqlite_has_room(file))
                (void)sqlite3_db_config(file->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 0, NULL);
        file->stamp = file->log_stamp = file->index_stamp = (SqliteStamp){ 0 };
        free(TAKE(file->index_path));
        for (size_t i = 0; i < _STATEMENT_MAX; i++)
                (void)sqlite3_finalize(TAKE(file->statements[i]));
        (void)sqlite3_close(TAKE(file->db));
}

void sqlite_file_close(SqliteFile *file) {
        if (!file)
                return;

        sqlite_disconnect(file);
        if (file->lock_fd >= 0)
                (void)close(file->lock_fd);
        free(file->path);
        free(file);
}

static SqliteFile *sqlite_file_new(const char *path) {
        _cleanup_(freep) SqliteFile *file = malloc(sizeof(*file));

        if (!file)
                return NULL;
        *file = (SqliteFile){ .path = strdup(path), .lock_fd = -1 };
        return file->path ? TAKE(file) : NULL;
}

int sqlite_attach(SqliteFile **ret_file, const char *path, Diag *diag) {
        _cleanup_(sqlite_file_closep) SqliteFile *file = sqlite_file_new(path);
        int r;

        if (!file)
                return -ENOMEM;
        if (access(path, R_OK) < 0)
                return sqlite_system_error(errno, "read", path, diag);

        r = sqlite_connect(file, diag);
        if (r == 0)
                r = sqlite_recognize(file, diag);
        if (r <= 0)
                return r < 0 ? r : diag_set(diag, -EPROTO, "%s is empty: it is not a store", path);
        *ret_file = TAKE(file);
        return 0;
}

int sqlite_file_hold(SqliteFile **ret_file, const char *path, bool waits, Diag *diag) {
        _cleanup_(sqlite_file_closep) SqliteFile *file = sqlite_file_new(path);
        _cleanup_(freep) char *copy = strdup(path);
        const char *directory;
        int r;

        if (!file || !copy)
                return -ENOMEM;
        directory = dirname(copy);
        if (mkdir(directory, 0700) < 0 && errno != EEXIST)
                return sqlite_system_error(errno, "make", directory, diag);

        r = sqlite_lock(file, waits, diag);
        if (r == 0)
                *ret_file = TAKE(file);
        return r;
}

static int sqlite_start(SqliteFile *file, Diag *diag) {
        int r = sqlite_connect(file, diag);

        if (r == 0)
                r = sqlite_examine(file, diag);
        if (r == -EUCLEAN) {
                sqlite_disconnect(file);
                return sqlite_move_aside(file, diag);
        }
        if (r < 0)
                return r;

        file->index_path = text_format("%s-shm", sqlite3_db_filename(file->db, "main"));
        if (!file->index_path)
                return -ENOMEM;
        sqlite_sync_log(file);
        sqlite_file_stamp(file);
        return 0;
}

int sqlite_file_open(SqliteFile **ret_file, const char *path, Diag *diag) {
        _cleanup_(sqlite_file_closep) SqliteFile *file = NULL;
        int r = sqlite_file_hold(&file, path, false, diag);

        if (r == 0)
                r = sqlite_make_file(path, diag);
        if (r == 0)
                r = sqlite_start(file, diag);
        if (r == 0)
                *ret_file = TAKE(file);
        return r;
}

int sqlite_file_reopen(SqliteFile *file, Diag *diag) {
        const int64_t revision = file->revision;
        Diag why = { 0 };
        int r;

        sqlite_disconnect(file);
        r = sqlite_start(file, &why);
        if (r == 0 && file->revision == revision)
                return 0;

        if (r == 0)
                diag_set(&why, 0, "another program has changed %s from revision %lld to %lld",
                         file->path, (long long)revision, (long long)file->revision);
        /* The watches must not go back. */
        file->revision = revision;
        sqlite_disconnect(file);
        return diag_set(diag, -EIO, "%s", diag_cause(&why, r));
}
