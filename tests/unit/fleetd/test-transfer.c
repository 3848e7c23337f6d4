/* SPDX-License-Identifier: Apache-2.0 */

/* What fleet-transfer does to folders, and the options that it reads. */

#include <check.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/retry.h"
#include "lib/base/system/file.h"
#include "lib/unit/data/backup.h"
#include "programs/transfer/counterpart.h"
#include "programs/transfer/location.h"
#include "programs/transfer/run.h"
#include "programs/transfer/stall.h"
#include "programs/transfer/tree.h"
#include "tests/unit/fault.h"

static char top[PATH_MAX];

static void sh(const char *script) {
        Diag diag = { 0 };

        ck_assert_msg(run_words(NULL, &diag, "sh", "-ec", script, NULL) == 0, "%s: %s", script,
                      diag.message);
}

static void enter_scratch(void) {
        ck_assert(path_format(top, "/var/tmp/fleet-transfer-XXXXXX") == 0 && mkdtemp(top) &&
                  chdir(top) == 0);
}

static void leave_scratch(void) {
        ck_assert(chdir("/") == 0 && file_remove_tree(top) == 0);
}

static void await_age(const char *path, uint64_t age_s) {
        const Retry retry = retry_for((age_s + 5) * US_PER_S, 100);
        struct stat st;

        ck_assert_int_eq(stat(path, &st), 0);
        while (env_system_wall_s() < (uint64_t)st.st_ctime + age_s)
                ck_assert(retry_pause(&retry));
}

START_TEST(test_the_last_pass_copies_what_rsync_would_miss) {
        static const char rsync[] = "rsync -aH --inplace --modify-window=-1 data/ copy/";
        _cleanup_(tree_done) Tree first = { 0 }, last = { 0 };
        _cleanup_(fd_closep) int fd = -1;
        char *page;

        enter_scratch();
        sh("mkdir data; cd data; for f in still backdated a mapped; do echo old >$f; done; ln a b");
        fd = open("data/mapped", O_RDWR);
        page = mmap(NULL, 4, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        ck_assert(page != MAP_FAILED);
        page[0] = '1';
        await_age("data/mapped", 3);

        ck_assert_int_eq(tree_scan_first("data", &first, NULL), 0);
        sh(rsync);
        page[0] = '2';
        sh("cd data; echo new >backdated; touch -r ../copy/backdated backdated; rm b; echo other >b");
        ck_assert_int_eq(tree_scan("data", &first, &last, NULL), 0);
        ck_assert_uint_eq(last.changed.n_items, first.settled.n_items > 0 ? 4 : 5);
        ck_assert_int_eq(tree_invalidate("copy", &last.changed, NULL), 0);
        sh(rsync);
        sh("diff -r data copy");
        leave_scratch();
}
END_TEST

START_TEST(test_a_list_of_paths_completes_the_copy) {
        _cleanup_(tree_done) Tree first = { 0 }, last = { 0 };
        _cleanup_(freep) char *paths = NULL;

        enter_scratch();
        sh("mkdir -p outside data/still data/away data/gone; touch outside/f; ln outside/f outside/g; cd data;"
           "for f in still/1 still/2 away/f gone/f backdated; do echo old >$f; done; ln -s ../outside link");
        await_age("data", 3);
        ck_assert_int_eq(tree_scan_first("data", &first, NULL), 0);
        if (first.settled.n_items > 0) { /* else the file system rules out a list */
                sh("rsync -a --exclude=/away/f data/ copy/");
                ck_assert_int_eq(tree_scan_copy("copy", &first, NULL), 0);
                sh("cd data; echo new >backdated; touch -r ../copy/backdated backdated;"
                   "rm -r gone link; mkdir link; echo new >link/f");
                ck_assert_int_eq(tree_scan("data", &first, &last, NULL), 0);
                paths = strlist_join(&last.paths, "\n");
                ck_assert(paths && !strstr(paths, "still/") &&
                          file_write("list", paths, strlen(paths), 0600) == 0);
                ck_assert_int_eq(tree_invalidate_paths("copy", &last, NULL), 0);
                sh("rsync -a --modify-window=-1 --inplace --force --files-from=list data/ copy/");
                ck_assert_int_eq(tree_trim("copy", &last, NULL), 0);
                sh("diff -r data copy; test -e outside/f; test ! data -nt copy -a ! data -ot copy; rm copy/still/1");
                ck_assert_int_eq(tree_trim("copy", &last, NULL), -EIO);
        }
        leave_scratch();
}
END_TEST

START_TEST(test_an_interrupted_installation_is_completed) {
        /* Each state that a power cut can leave. */
        static const struct {
                bool is_mount_point;
                const char *done;
        } rows[] = {
                { false, ":" },
                { false, "mv db db.replaced-1" },
                { false, "mv db db.replaced-1; mkdir db" },
                { false, "mv db db.replaced-1; mv .fleet-1/new db" },
                { true, ":" },
                { true, "cd db; mkdir -m 700 .fleet-replaced-1; mv a .fleet-replaced-1" },
                { true,
                  "cd db; mkdir -m 700 .fleet-replaced-1; mv a b .fleet-replaced-1; mv .fleet-1/new .fleet-1/cleared; mv .fleet-1/cleared/a ." },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(location_close) Location location = { 0 };
                char path[PATH_MAX], aside[PATH_MAX];

                enter_scratch();
                sh("mkdir -m 700 db .fleet-1 .fleet-1/new; echo old | tee db/a >db/b; cd .fleet-1/new; echo new | tee a >c");
                sh(rows[i].is_mount_point ? "mv .fleet-1 db" : ":");
                sh(rows[i].done);
                ck_assert(path_format(path, "%s/db", top) == 0 &&
                          location_open(&location, path, false, NULL) == 0);
                location.is_mount_point = rows[i].is_mount_point;
                for (int repetition = 0; repetition < 2; repetition++)
                        ck_assert_int_eq(location_install(&location, "1", aside, NULL), 0);
                ck_assert_int_eq(location_remove_stage(&location, "1", NULL), 0);

                sh("test \"$(echo db/* $(cat db/*))\" = 'db/a db/c new new'; test -z \"$(find -name .fleet-1)\"");
                ck_assert_int_eq(chdir(aside), 0);
                ck_assert(file_has_text("a", "old\n") && file_has_text("b", "old\n"));
                leave_scratch();
        }
}
END_TEST

START_TEST(test_the_options_of_backups_are_checked) {
        static const struct {
                const char *lines, *fault;
        } rows[] = {
                { "DataPath=/srv/db\nBackup=daily\nBackupKeep=daily=7  yearly=1", NULL },
                { "DataPath=/srv/db\nBackup=daily\nBackupKeep=all", NULL },
                { "Backup=daily\nBackup=", NULL },
                { "Backup=daily", "finds no data" },
                { "DataPath=/srv/db\nBackup=yes", "calendar" },
                { "DataPath=/srv/db\nBackup=daily\nData=shared", "local data" },
                { "DataPath=/srv/db\nBackup=daily\nGlobal=true", "local data" },
                { "BackupKeep=days=0 last=1", NULL },
                { "BackupKeep=days=7d", "BackupKeep=" },
                { "BackupKeep=7", "BackupKeep=" },
                { "BackupKeep=daily=0", "BackupKeep=" },
                { "BackupKeep=tag=1", "BackupKeep=" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                char text[PATH_MAX];
                Diag diag = { 0 };

                ck_assert(path_format(text, "[X-Fleet]\n%s\n", rows[i].lines) == 0 &&
                          unit_file_parse(text, strlen(text), &file, NULL) == 0);
                ck_assert_msg(backup_check(file, &diag) == (rows[i].fault ? -EINVAL : 0), "%s",
                              text);
                ck_assert_msg(strstr(diag.message, rows[i].fault ?: ""), "%s", diag.message);
        }
}
END_TEST

/* Looks every 10 s, and returns the seconds until the stall is final. */
static unsigned outlast(Stall *stall) {
        unsigned s = 0;

        for (; !stall_is_final(stall); s += 10)
                stall_look(stall, stall->news, stall->looked_us + (uint64_t)10 * US_PER_S);
        return s;
}

START_TEST(test_a_copy_hangs_only_if_no_program_works) {
        const Retry retry = retry_for((uint64_t)30 * US_PER_S, 20);
        _cleanup_(run_done) Run run = { 0 };
        Stall stall = { 0 };
        int status;

        (void)setpgid(0, 0);
        ck_assert_uint_eq(outlast(&stall), 80);
        stall_look(&stall, 1, stall.looked_us + (uint64_t)10 * US_PER_S);
        ck_assert_uint_eq(outlast(&stall), 150);

        words_add(&run.words, "sh", "-c", "while :; do :; done", NULL);
        ck_assert_int_eq(run_start(&run, NULL), 0);
        while (stall_is_final(&stall) && retry_pause(&retry))
                stall_look(&stall, 1, stall.looked_us + (uint64_t)2 * US_PER_S);
        ck_assert(!stall_is_final(&stall));
        ck_assert(kill(run.pid, SIGSTOP) == 0 && waitpid(run.pid, &status, WUNTRACED) == run.pid);
        ck_assert_uint_gt(outlast(&stall), STALL_LIMIT_S);
}
END_TEST

START_TEST(test_the_folders_of_two_units_pair_by_their_last_words) {
        static const struct {
                const char *theirs[2], *own[2];
                const char *counterpart; /* of the first of `theirs` */
        } rows[] = {
                { { "/var/lib/shop" }, { "volume:staging" }, "volume:staging" },
                { { "volume:shop-db", "volume:shop-log" },
                  { "volume:log", "volume:db" },
                  "volume:db" },
                { { "/a/db/data", "/a/log/data" }, { "/b/log/data", "/b/db/data" }, "/b/db/data" },
                { { "/a/data", "/b/data" }, { "/b/data", "/a/data" }, "/a/data" },
                { { "/a/data", "/b/data" }, { "/c/data" }, NULL },
                { { "/a/data" }, { "/b/data", "/c/data" }, NULL },
                { { "/a/data", "/a/log" }, { "/b/metadata", "/b/log" }, NULL },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const StrList theirs = { (char **)rows[i].theirs, 1 + !!rows[i].theirs[1] };
                const StrList own = { (char **)rows[i].own, 1 + !!rows[i].own[1] };

                ck_assert_pstr_eq(counterpart_find(theirs.items[0], &theirs, &own),
                                  rows[i].counterpart);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_the_last_pass_copies_what_rsync_would_miss,
                test_a_list_of_paths_completes_the_copy,
                test_an_interrupted_installation_is_completed,
                test_the_options_of_backups_are_checked,
                test_a_copy_hangs_only_if_no_program_works,
                test_the_folders_of_two_units_pair_by_their_last_words,
        };

        return tests_run("transfer", tests, ELEMENTSOF(tests));
}
