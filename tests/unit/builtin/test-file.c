/* SPDX-License-Identifier: Apache-2.0 */

/* The built-in store when something is wrong with its file: a person is told what it is, no data is
 * lost, and the store recovers by itself once the cause is gone.
 */

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sqlite3.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/builtin-store/builtin.h"
#include "tests/unit/builtin/sqlite-file.h"

enum { LIMIT_US = 10 * US_PER_S };

/* A store with one client. */
typedef struct Opened {
        Loop *loop;
        Builtin *builtin;
        Store *store;
        StoreListener listener;
        StoreRequest request;
        char trouble[1024];
        int status;
        size_t n_kvs;
        bool is_done;
} Opened;

static SqliteTestFile file;
static bool can_mount;

static void on_connection(StoreListener *listener, bool is_connected, const char *detail) {
        Opened *opened = container_of(listener, Opened, listener);

        (void)snprintf(opened->trouble, sizeof(opened->trouble), "%s", is_connected ? "" : detail);
}

static void on_trouble(StoreListener *listener, const char *why) {
        Opened *opened = container_of(listener, Opened, listener);

        (void)snprintf(opened->trouble, sizeof(opened->trouble), "%s", why);
}

static void opened_begin_with(Opened *opened, const BuiltinOptions *options) {
        *opened = (Opened){ .listener.on_trouble = on_trouble };
        ck_assert_int_eq(loop_new(&opened->loop, env_system()), 0);
        ck_assert_int_eq(builtin_new(&opened->builtin, opened->loop, options), 0);
        ck_assert_int_eq(builtin_client_new(&opened->store, opened->builtin), 0);
        store_listen(opened->store, &opened->listener, on_connection);
}

static void opened_begin(Opened *opened) {
        const BuiltinOptions options = { .path = file.path, .module = SQLITE_MODULE };

        opened_begin_with(opened, &options);
}

static void on_closed(Store *, void *userdata) {
        *(bool *)userdata = true;
}

static void opened_end(Opened *opened) {
        bool is_closed = false;

        store_unlisten(&opened->listener);
        store_close(opened->store, on_closed, &is_closed);
        while (!is_closed)
                ck_assert_int_eq(loop_turn(opened->loop, US_PER_MS), 0);
        (void)store_free(opened->store);
        (void)builtin_free(opened->builtin);
        (void)loop_free(opened->loop);
}

static void wait_for(Opened *opened, bool (*is_true)(const Opened *opened)) {
        uint64_t limit_us = loop_now_us(opened->loop) + LIMIT_US;

        while (!is_true(opened)) {
                ck_assert_msg(loop_now_us(opened->loop) < limit_us,
                              "what is waited for does not happen; trouble: %s", opened->trouble);
                ck_assert_int_eq(loop_turn(opened->loop, US_PER_MS), 0);
        }
}

static bool is_up(const Opened *opened) {
        return store_is_connected(opened->store);
}

static bool is_in_trouble(const Opened *opened) {
        return opened->trouble[0];
}

static bool is_done(const Opened *opened) {
        return opened->is_done;
}

static void on_done(StoreRequest *request, int status, const StoreReply *reply) {
        Opened *opened = container_of(request, Opened, request);

        opened->status = status;
        opened->n_kvs = reply ? reply->n_kvs : 0;
        opened->is_done = true;
}

static int put(Opened *opened, const char *key, StoreBytes value) {
        const StoreOp op = { .kind = STORE_OP_PUT, .key = store_bytes(key), .value = value };
        const StoreTxn one = { .ops = &op, .n_ops = 1 };

        opened->is_done = false;
        ck_assert_int_eq(store_txn(opened->store, &opened->request, &one, LIMIT_US, on_done), 0);
        wait_for(opened, is_done);
        return opened->status;
}

static size_t count(Opened *opened) {
        const StoreRange all = { .key = store_bytes("a"), .end = store_bytes("z") };

        opened->is_done = false;
        ck_assert_int_eq(store_range(opened->store, &opened->request, &all, LIMIT_US, on_done), 0);
        wait_for(opened, is_done);
        ck_assert_int_eq(opened->status, 0);
        return opened->n_kvs;
}

enum { RECORDS_MAX = 200 };

/* Creates a file with some records and closes it cleanly. */
static void make_records(size_t n) {
        static char keys[RECORDS_MAX][16], value[500];
        StoreOp ops[RECORDS_MAX];
        const StoreTxn all = { .ops = ops, .n_ops = n };
        Opened opened;

        memset(value, 'v', sizeof(value));
        for (size_t i = 0; i < n; i++) {
                (void)snprintf(keys[i], sizeof(keys[i]), "k%04zu", i);
                ops[i] = (StoreOp){ .kind = STORE_OP_PUT,
                                    .key = store_bytes(keys[i]),
                                    .value = { .data = value, .n_bytes = sizeof(value) } };
        }

        opened_begin(&opened);
        ck_assert_int_eq(store_txn(opened.store, &opened.request, &all, LIMIT_US, on_done), 0);
        wait_for(&opened, is_done);
        ck_assert_int_eq(opened.status, 0);
        opened_end(&opened);
}

static void set_up(void) {
        ck_assert_int_eq(sqlite_test_file_make(&file), 0);
}

static void tear_down(void) {
        sqlite_test_file_done(&file);
}

/* ---- contents of a file */

typedef struct Content {
        char bytes[1 << 20];
        ssize_t n_bytes;
} Content;

static void content_read(Content *content, const char *path) {
        int fd = open(path, O_RDONLY | O_CLOEXEC);

        ck_assert_int_ge(fd, 0);
        content->n_bytes = read(fd, content->bytes, sizeof(content->bytes));
        ck_assert_int_gt(content->n_bytes, 0);
        (void)close(fd);
}

static void content_write(const Content *content, const char *path) {
        int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

        ck_assert_int_eq(write(fd, content->bytes, (size_t)content->n_bytes), content->n_bytes);
        (void)close(fd);
}

static bool content_is(const Content *content, const char *path) {
        static Content other;

        content_read(&other, path);
        return other.n_bytes == content->n_bytes &&
               memcmp(other.bytes, content->bytes, (size_t)content->n_bytes) == 0;
}

static void execute(const char *sql) {
        sqlite3 *db;

        ck_assert_int_eq(sqlite3_open(file.path, &db), SQLITE_OK);
        ck_assert_int_eq(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
        (void)sqlite3_close(db);
}

static char *corrupt_path(void) {
        static char path[128];

        (void)snprintf(path, sizeof(path), "%s.corrupt", file.path);
        return path;
}

/* Ways to damage the file. */
static const struct {
        off_t from;
        size_t n_bytes;
        off_t truncate_to; /* 0 = do not truncate */
} damages[] = {
        { 0, 100, 0 },      /* the header */
        { 8192, 16384, 0 }, /* pages in the middle */
        { 0, 0, 20000 },    /* the end is missing */
        { 0, 0, 50 },       /* nearly everything is missing */
};

/* A corrupt file is reported by name, moved aside unchanged and not replaced, however often the
 * store retries. A copy put in its place is used. */
START_TEST(test_corrupt) {
        static Content sound, spoilt;
        Opened opened;

        make_records(RECORDS_MAX);
        content_read(&sound, file.path);
        spoilt = sound;
        memset(spoilt.bytes + damages[_i].from, 0x5a, damages[_i].n_bytes);
        if (damages[_i].truncate_to > 0)
                spoilt.n_bytes = damages[_i].truncate_to;
        content_write(&spoilt, file.path);

        opened_begin(&opened);
        wait_for(&opened, is_in_trouble);
        ck_assert_ptr_nonnull(strstr(opened.trouble, file.path));
        ck_assert_ptr_nonnull(strstr(opened.trouble, "corrupt"));
        ck_assert(content_is(&spoilt, corrupt_path()));
        ck_assert_int_ne(access(file.path, F_OK), 0);
        opened_end(&opened);

        opened_begin(&opened);
        wait_for(&opened, is_in_trouble);
        ck_assert_ptr_nonnull(strstr(opened.trouble, corrupt_path()));
        ck_assert_int_ne(access(file.path, F_OK), 0);

        content_write(&sound, file.path);
        wait_for(&opened, is_up);
        ck_assert_uint_eq(count(&opened), RECORDS_MAX);
        ck_assert(content_is(&spoilt, corrupt_path()));
        opened_end(&opened);
}
END_TEST

/* After the corrupt file has been moved away, the store starts empty. */
START_TEST(test_begin_anew) {
        static const Content nonsense = { .bytes = "this is no database, but long enough for one",
                                          .n_bytes = 4096 };
        Opened opened;

        content_write(&nonsense, file.path);
        opened_begin(&opened);
        wait_for(&opened, is_in_trouble);
        ck_assert(!is_up(&opened));
        ck_assert_int_eq(unlink(corrupt_path()), 0);
        wait_for(&opened, is_up);
        ck_assert_uint_eq(count(&opened), 0);
        opened_end(&opened);
}
END_TEST

/* Files of another program or version are left unchanged, and the store waits until
 * they are replaced. */
static const struct {
        const char *spoil;
        const char *repair;
        const char *word;
} foreign[] = {
        { "PRAGMA user_version = 3", "PRAGMA user_version = 2", "version 3" },
        { "PRAGMA application_id = 1", "PRAGMA application_id = 1718379877", "another program" },
};

START_TEST(test_foreign_file) {
        static Content before;
        Opened opened;

        make_records(3);
        execute(foreign[_i].spoil);
        content_read(&before, file.path);
        opened_begin(&opened);
        wait_for(&opened, is_in_trouble);
        ck_assert_ptr_nonnull(strstr(opened.trouble, foreign[_i].word));
        ck_assert(content_is(&before, file.path));

        execute(foreign[_i].repair);
        wait_for(&opened, is_up);
        ck_assert_uint_eq(count(&opened), 3);
        opened_end(&opened);
}
END_TEST

/* Two daemons cannot use the same file: the second reports which process has it, and takes over
 * when that has ended.
 */
START_TEST(test_second_daemon) {
        Opened first, second;
        char number[32];

        opened_begin(&first);
        ck_assert_int_eq(put(&first, "k", store_bytes("v")), 0);
        opened_begin(&second);
        wait_for(&second, is_in_trouble);
        (void)snprintf(number, sizeof(number), "with PID %d", (int)getpid());
        ck_assert_ptr_nonnull(strstr(second.trouble, number));
        opened_end(&first);
        wait_for(&second, is_up);
        ck_assert_uint_eq(count(&second), 1);
        opened_end(&second);
}
END_TEST

/* Another program that writes to the file for a while delays a write, but does not make it fail. */
START_TEST(test_other_writer) {
        Opened opened;
        sqlite3 *db;

        opened_begin(&opened);
        ck_assert_int_eq(put(&opened, "k", store_bytes("v")), 0);
        ck_assert_int_eq(sqlite3_open(file.path, &db), SQLITE_OK);
        ck_assert_int_eq(sqlite3_exec(db, "BEGIN IMMEDIATE", NULL, NULL, NULL), SQLITE_OK);
        ck_assert_uint_eq(count(&opened), 1);
        opened.is_done = false;
        {
                const StoreOp op = { .kind = STORE_OP_PUT,
                                     .key = store_bytes("k2"),
                                     .value = store_bytes("v") };
                const StoreTxn one = { .ops = &op, .n_ops = 1 };

                ck_assert_int_eq(store_txn(opened.store, &opened.request, &one, LIMIT_US, on_done),
                                 0);
        }
        for (int i = 0; i < 10; i++)
                ck_assert_int_eq(loop_turn(opened.loop, 20 * US_PER_MS), 0);
        ck_assert(!opened.is_done);
        (void)sqlite3_close(db);
        wait_for(&opened, is_done);
        ck_assert_int_eq(opened.status, 0);
        opened_end(&opened);
}
END_TEST

/* Only the owner can read the file. A missing module is reported by name. */
START_TEST(test_mode_and_module) {
        const BuiltinOptions options = { .path = file.path, .module = "/nowhere/module.so" };
        struct stat status;
        Opened opened;

        opened_begin_with(&opened, &options);
        wait_for(&opened, is_in_trouble);
        ck_assert_ptr_nonnull(strstr(opened.trouble, "/nowhere/module.so"));
        opened_end(&opened);

        make_records(1);
        ck_assert_int_eq(stat(file.path, &status), 0);
        ck_assert_uint_eq(status.st_mode & 0777, 0600);
}
END_TEST

/* ---- changes to the files of an open store */

static char *path_with(const char *suffix) {
        static char path[128];

        (void)snprintf(path, sizeof(path), "%s%s", file.path, suffix);
        return path;
}

static bool has_clock_passed_log(const Opened *) {
        struct timespec now;
        struct stat st;

        ck_assert_int_eq(stat(path_with("-wal"), &st), 0);
        ck_assert_int_eq(clock_gettime(CLOCK_REALTIME_COARSE, &now), 0);
        return now.tv_sec > st.st_mtim.tv_sec ||
               (now.tv_sec == st.st_mtim.tv_sec && now.tv_nsec > st.st_mtim.tv_nsec);
}

/* Opens a store with RECORDS_MAX records in the file, and one more in its log. */
static void opened_begin_used(Opened *opened) {
        make_records(RECORDS_MAX);
        opened_begin(opened);
        ck_assert_int_eq(put(opened, "logged", store_bytes("v")), 0);
        wait_for(opened, has_clock_passed_log);
}

/* Counts the records that a start after a power cut would find: in a copy, without a clean close. */
static int count_on_disk(void) {
        static Content content;
        sqlite3_stmt *s;
        sqlite3 *db;
        int n;

        content_read(&content, file.path);
        content_write(&content, path_with(".copy"));
        content_read(&content, path_with("-wal"));
        content_write(&content, path_with(".copy-wal"));
        ck_assert_int_eq(sqlite3_open(path_with(".copy"), &db), SQLITE_OK);
        ck_assert_int_eq(sqlite3_prepare_v2(db, "SELECT count(*) FROM live", -1, &s, NULL),
                         SQLITE_OK);
        ck_assert_int_eq(sqlite3_step(s), SQLITE_ROW);
        n = sqlite3_column_int(s, 0);
        (void)sqlite3_finalize(s);
        (void)sqlite3_close(db);
        return n;
}

static const struct {
        const char *suffix;
        off_t from; /* -1 = empty the file */
        const char *trouble;
} overwritten[] = {
        { "", 0, "is corrupt" },
        { "", 40960, "is corrupt" }, /* a page that the write does not need */
        { "", -1, "has emptied" },
        { "-wal", 0, "from revision 3 to 2" },
        { "-wal", 100, "from revision 3 to 2" },
        { "-wal", -1, "from revision 3 to 2" },
};

/* A write is not acknowledged if the next start could not read it. */
START_TEST(test_overwritten_while_open) {
        const off_t from = overwritten[_i].from;
        char junk[4096];
        Opened opened;
        int fd;

        opened_begin_used(&opened);
        memset(junk, 0x5a, sizeof(junk));
        fd = open(path_with(overwritten[_i].suffix),
                  O_WRONLY | O_CLOEXEC | (from < 0 ? O_TRUNC : 0));
        ck_assert_int_ge(fd, 0);
        ck_assert(from < 0 || pwrite(fd, junk, sizeof(junk), from) == sizeof(junk));
        (void)close(fd);

        ck_assert_int_eq(put(&opened, "next", store_bytes("v")), STORE_E_UNREACHABLE);
        wait_for(&opened, is_in_trouble);
        ck_assert_msg(strstr(opened.trouble, overwritten[_i].trouble), "%s", opened.trouble);
        ck_assert(!is_up(&opened));
        opened_end(&opened);
}
END_TEST

/* A file that was removed (0) or replaced (1) can still be read. Writes resume when it is back. */
START_TEST(test_moved_while_open) {
        static Content content;
        Opened opened;

        opened_begin_used(&opened);
        content_read(&content, file.path);
        ck_assert_int_eq(rename(file.path, path_with(".away")), 0);
        if (_i == 1)
                content_write(&content, file.path);

        ck_assert(builtin_is_gone(opened.builtin));
        ck_assert_int_eq(put(&opened, "refused", store_bytes("v")), STORE_E_UNREACHABLE);
        ck_assert_ptr_nonnull(strstr(opened.trouble, "removed or replaced"));
        ck_assert_uint_eq(count(&opened), RECORDS_MAX + 1);

        ck_assert_int_eq(rename(path_with(".away"), file.path), 0);
        ck_assert(!builtin_is_gone(opened.builtin));
        ck_assert_int_eq(put(&opened, "next", store_bytes("v")), 0);
        ck_assert_int_eq(count_on_disk(), RECORDS_MAX + 2);
        opened_end(&opened);
}
END_TEST

static void remove_log(void) {
        ck_assert_int_eq(unlink(path_with("-wal")), 0);
}

static void remove_log_and_index(void) {
        remove_log();
        ck_assert_int_eq(unlink(path_with("-shm")), 0);
}

static void remove_index(void) {
        ck_assert_int_eq(unlink(path_with("-shm")), 0);
}

static void touch_file(void) {
        ck_assert_int_eq(utimensat(AT_FDCWD, file.path, NULL, 0), 0);
}

static void checkpoint(void) {
        execute("SELECT * FROM setting; PRAGMA wal_checkpoint(TRUNCATE)");
}

static void (*const harmless[])(void) = { remove_log, remove_log_and_index, remove_index,
                                          touch_file, checkpoint };

/* If the records are still whole, none is lost and no client notices. */
START_TEST(test_whole_after_change) {
        Opened opened;

        opened_begin_used(&opened);
        harmless[_i]();
        ck_assert_int_eq(put(&opened, "next", store_bytes("v")), 0);
        ck_assert_str_eq(opened.trouble, "");
        ck_assert_int_eq(access(path_with("-shm"), F_OK), 0);
        ck_assert_int_eq(count_on_disk(), RECORDS_MAX + 2);
        opened_end(&opened);
}
END_TEST

/* The log is not replaced under another connection, be that idle (0) or in a transaction (1). */
START_TEST(test_log_removed_under_a_reader) {
        static Content before;
        Opened opened;
        sqlite3 *db;

        opened_begin_used(&opened);
        ck_assert_int_eq(sqlite3_open(file.path, &db), SQLITE_OK);
        ck_assert_int_eq(
                sqlite3_exec(db, _i == 0 ? "SELECT * FROM setting" : "BEGIN; SELECT * FROM setting",
                             NULL, NULL, NULL),
                SQLITE_OK);
        ck_assert_int_eq(put(&opened, "later", store_bytes("v")), 0);
        content_read(&before, file.path);
        remove_log_and_index();

        ck_assert_uint_eq(count(&opened), RECORDS_MAX + 2);
        ck_assert_ptr_nonnull(strstr(opened.trouble, "another process has the file open"));
        ck_assert(content_is(&before, file.path));
        ck_assert_int_ne(access(path_with("-wal"), F_OK), 0);

        (void)sqlite3_close(db);
        ck_assert_int_eq(put(&opened, "next", store_bytes("v")), 0);
        ck_assert_int_eq(count_on_disk(), RECORDS_MAX + 3);
        opened_end(&opened);
}
END_TEST

/* The log has the latest revision, but not the page that was changed between the copy and the log. */
START_TEST(test_older_file_beside_the_log) {
        static Content older, log;
        Opened opened;

        opened_begin_used(&opened);
        /* These keys put the two that are changed on different pages. */
        for (int i = 0; i < 20; i++) {
                char key[512];

                (void)snprintf(key, sizeof(key), "l%0500d", i);
                ck_assert_int_eq(put(&opened, key, store_bytes("v")), 0);
        }
        opened_end(&opened);
        content_read(&older, file.path);
        opened_begin(&opened);
        ck_assert_int_eq(put(&opened, "k0000", store_bytes("new")), 0);
        opened_end(&opened);
        opened_begin(&opened);
        ck_assert_int_eq(put(&opened, "logged", store_bytes("new")), 0);
        wait_for(&opened, has_clock_passed_log);

        if (_i == 1) { /* as after a crash */
                content_read(&log, path_with("-wal"));
                opened_end(&opened);
                content_write(&log, path_with("-wal"));
                content_write(&older, file.path);
                opened_begin(&opened);
        } else {
                content_write(&older, file.path);
                ck_assert_int_eq(put(&opened, "next", store_bytes("v")), STORE_E_UNREACHABLE);
        }
        wait_for(&opened, is_in_trouble);
        ck_assert_msg(strstr(opened.trouble, "k0000 is not as its last change"), "%s",
                      opened.trouble);
        opened_end(&opened);
}
END_TEST

/* As `rsync` from an earlier copy does, when only the log differs. */
START_TEST(test_log_replaced_by_an_earlier_one) {
        static Content log;
        Opened opened;

        opened_begin_used(&opened);
        content_read(&log, path_with("-wal"));
        ck_assert_int_eq(put(&opened, "later", store_bytes("v")), 0);
        remove_log();
        content_write(&log, path_with("-wal"));
        ck_assert_int_eq(put(&opened, "next", store_bytes("v")), 0);
        ck_assert_int_eq(count_on_disk(), RECORDS_MAX + 3);
        opened_end(&opened);
}
END_TEST

/* ---- disks */

static bool mount_small(const char *options) {
        if (!can_mount)
                return false;
        ck_assert_int_eq(mount("fleet", file.directory, "tmpfs", 0, options), 0);
        return true;
}

static void unmount_small(void) {
        ck_assert_int_eq(umount2(file.directory, MNT_DETACH), 0);
}

/* A full disk makes only writes fail. They work again once there is space. */
START_TEST(test_disk_full) {
        static Content filler = { .n_bytes = 600 * 1024 };
        char filler_path[128];
        StoreBytes value = { .data = filler.bytes, .n_bytes = 20000 };
        Opened opened;
        size_t n = 0;
        int status = 0;

        if (!mount_small("size=1m"))
                return;
        (void)snprintf(filler_path, sizeof(filler_path), "%s/filler", file.directory);
        content_write(&filler, filler_path);

        opened_begin(&opened);
        for (; status == 0 && n < 100; n++) {
                char key[16];

                (void)snprintf(key, sizeof(key), "k%04zu", n);
                status = put(&opened, key, value);
        }
        ck_assert_int_eq(status, STORE_E_NO_SPACE);
        ck_assert_ptr_nonnull(strstr(opened.trouble, "full"));
        ck_assert(is_up(&opened));
        ck_assert_uint_eq(count(&opened), n - 1);

        ck_assert_int_eq(unlink(filler_path), 0);
        ck_assert_int_eq(put(&opened, "last", value), 0);
        ck_assert_uint_eq(count(&opened), n);
        opened_end(&opened);
        unmount_small();
}
END_TEST

/* Somebody removes the log to make room, which it does not while it is open. */
START_TEST(test_log_removed_on_a_full_disk) {
        static Content filler = { .n_bytes = 600 * 1024 };
        const StoreBytes value = { .data = filler.bytes, .n_bytes = 20000 };
        char key[16] = "k";
        Opened opened;
        size_t n = 0;

        if (!mount_small("size=1m"))
                return;
        content_write(&filler, path_with(".filler"));
        opened_begin(&opened);
        while (put(&opened, key, value) == 0)
                (void)snprintf(key, sizeof(key), "k%zu", ++n);
        wait_for(&opened, has_clock_passed_log);
        remove_log();

        ck_assert_uint_eq(count(&opened), n);
        ck_assert_int_eq(put(&opened, "refused", value), STORE_E_NO_SPACE);
        ck_assert_uint_eq(count(&opened), n);
        ck_assert_ptr_nonnull(strstr(opened.trouble, "lost if fleetd restarts"));

        /* A restart loses the log, but leaves a sound file. */
        if (_i == 1)
                opened_end(&opened);
        ck_assert_int_eq(unlink(path_with(".filler")), 0);
        if (_i == 1) {
                opened_begin(&opened);
                n = 0;
        }
        ck_assert_int_eq(put(&opened, "last", store_bytes("v")), 0);
        ck_assert_int_eq(count_on_disk(), (int)n + 1);
        opened_end(&opened);
        unmount_small();
}
END_TEST

/* A read-only disk is reported, and used once it becomes writable. */
START_TEST(test_disk_read_only) {
        Opened opened;

        if (!mount_small("size=1m"))
                return;
        make_records(3);
        ck_assert_int_eq(mount(NULL, file.directory, NULL, MS_REMOUNT | MS_RDONLY, NULL), 0);
        opened_begin(&opened);
        wait_for(&opened, is_in_trouble);
        ck_assert_ptr_nonnull(strstr(opened.trouble, "Read-only file system"));

        ck_assert_int_eq(mount(NULL, file.directory, NULL, MS_REMOUNT, NULL), 0);
        wait_for(&opened, is_up);
        ck_assert_uint_eq(count(&opened), 3);
        opened_end(&opened);
        unmount_small();
}
END_TEST

int main(void) {
        Suite *suite = suite_create("sqlite-file");
        TCase *cases = tcase_create("file");
        SRunner *runner;
        int n_failed;

        can_mount = unshare(CLONE_NEWNS) == 0 &&
                    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
        if (!can_mount)
                (void)fprintf(stderr, "The disks are left out: mounting takes root\n");

        tcase_add_checked_fixture(cases, set_up, tear_down);
        tcase_set_timeout(cases, 60);
        /* This test is first, because a module stays loaded. */
        tcase_add_test(cases, test_mode_and_module);
        tcase_add_loop_test(cases, test_corrupt, 0, ELEMENTSOF(damages));
        tcase_add_test(cases, test_begin_anew);
        tcase_add_loop_test(cases, test_foreign_file, 0, ELEMENTSOF(foreign));
        tcase_add_test(cases, test_second_daemon);
        tcase_add_test(cases, test_other_writer);
        tcase_add_loop_test(cases, test_overwritten_while_open, 0, ELEMENTSOF(overwritten));
        tcase_add_loop_test(cases, test_moved_while_open, 0, 2);
        tcase_add_loop_test(cases, test_whole_after_change, 0, ELEMENTSOF(harmless));
        tcase_add_loop_test(cases, test_older_file_beside_the_log, 0, 2);
        tcase_add_loop_test(cases, test_log_removed_under_a_reader, 0, 2);
        tcase_add_test(cases, test_log_replaced_by_an_earlier_one);
        tcase_add_test(cases, test_disk_full);
        tcase_add_loop_test(cases, test_log_removed_on_a_full_disk, 0, 2);
        tcase_add_test(cases, test_disk_read_only);
        suite_add_tcase(suite, cases);
        runner = srunner_create(suite);
        srunner_set_fork_status(runner, CK_NOFORK);
        srunner_run_all(runner, CK_NORMAL);
        n_failed = srunner_ntests_failed(runner);
        srunner_free(runner);
        return n_failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
