/* SPDX-License-Identifier: Apache-2.0 */

/* The file of a backup, the folder of generations, and who makes and keeps them. */

#include <ftw.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/backup/file.h"
#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "lib/pki/key.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/backup/plan.h"
#include "tests/unit/fault.h"

#define HEAD "head 2 2\nat\n17\nhead 8 1\nrevision\n9\nhead 6 7\nprefix\n/fleet/\n"
#define NEXT "head 13 4\nnextPageToken\n9-ab\n"
#define UNIT "record 14 2\nunit/a.service\n{}\n"
#define REST "member 9 2\nmachine/m\n{}\nrecord 6 3\nkept/x\n\n\n\n\n"

static char directory[32], path[PATH_MAX];

static void begin(void) {
        (void)snprintf(directory, sizeof(directory), "/tmp/fleet-backup-XXXXXX");
        ck_assert_ptr_nonnull(mkdtemp(directory));
        ck_assert_int_eq(setenv("STATE_DIRECTORY", directory, true), 0);
        (void)snprintf(path, sizeof(path), "%s/file", directory);
}

static int remove_one(const char *name, const struct stat *, int, struct FTW *) {
        return remove(name);
}

static void end(void) {
        ck_assert_int_eq(nftw(directory, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

/* `userdata` points to the next of some pages; "gone" is the status 410. */
static int get_page(const char *query, Buf *page, void *userdata, Diag *) {
        const char *const **next = userdata;
        const char *text = *(*next)++;

        ck_assert(!*query || streq(query, "?nextPageToken=9-ab"));
        buf_clear(page);
        return streq(text, "gone") ? -ESTALE : buf_append_string(page, text);
}

static int make(const char *to, const char *const *pages, bool replaces, BackupHead *ret_head) {
        return backup_from_pages(&(BackupSource){ get_page, .userdata = &pages }, to, replaces,
                                 ret_head, NULL);
}

static void make_plain(const char *to) {
        BackupHead head;

        ck_assert_int_eq(make(to, (const char *[]){ HEAD UNIT NEXT, REST }, true, &head), 0);
}

static int collect(const BackupEntry *entry, void *userdata, Diag *) {
        return backup_entry_encode(entry, userdata);
}

START_TEST(test_pages_make_a_file) {
        _cleanup_(buf_done) Buf entries = buf_make(1024);
        const char *const pages[] = { HEAD REST NEXT, "gone", HEAD UNIT NEXT, REST };
        BackupHead head = { 0 };
        struct stat st;

        begin();
        ck_assert_int_eq(make(path, pages, false, &head), 0);
        ck_assert_int_eq(backup_read(path, &head, collect, &entries, NULL), 0);
        ck_assert_str_eq(entries.data, UNIT REST);
        ck_assert(head.at_s == 17 && head.revision == 9 && streq(head.prefix, "/fleet/"));
        ck_assert(head.n_records == 2 && head.n_units == 1 && head.n_encrypted == 0);
        ck_assert(stat(path, &st) == 0 && (st.st_mode & 0777) == 0600);
        ck_assert_int_eq(make(path, pages, false, &head), -EEXIST);
        end();
}
END_TEST

START_TEST(test_a_failed_backup_leaves_the_former_file) {
        static const char *const bad[][3] = {
                { "" },
                { UNIT },
                { HEAD "record 14 2\nunit/a" },
                { HEAD "encrypted 1 1\na\nb\n" },
                { HEAD "head 13 1\nnextPageToken\n&\n" },
                { HEAD NEXT, NEXT },
                { "gone", "gone", "gone" },
        };
        struct rlimit former;
        BackupHead head;
        int r;

        begin();
        make_plain(path);
        for (size_t i = 0; i < ELEMENTSOF(bad); i++)
                ck_assert_msg(make(path, bad[i], true, &head) < 0, "row %zu", i);

        /* As on a full disk. */
        (void)signal(SIGXFSZ, SIG_IGN);
        ck_assert_int_eq(getrlimit(RLIMIT_FSIZE, &former), 0);
        r = setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 50, former.rlim_max })
                    ?: make(path, (const char *[]){ HEAD }, true, &head);
        (void)setrlimit(RLIMIT_FSIZE, &former);
        ck_assert_int_eq(r, -EFBIG);

        ck_assert_int_eq(backup_read(path, &head, NULL, NULL, NULL), 0);
        ck_assert_uint_eq(head.n_units, 1);
        ck_assert(unlink(path) == 0 && rmdir(directory) == 0); /* nothing else is left */
}
END_TEST

static int read_bytes(char *bytes, size_t n_bytes) {
        _cleanup_(buf_done) Buf entries = buf_make(1024);
        FILE *file = fmemopen(bytes, n_bytes, "r");
        BackupHead head;
        int r;

        ck_assert_ptr_nonnull(file);
        r = backup_read_stream(file, "file", &head, collect, &entries, NULL);
        (void)fclose(file);
        ck_assert(r == 0 || entries.n_bytes == 0);
        return r;
}

START_TEST(test_any_damage_to_a_backup_is_found) {
        _cleanup_(freep) char *bytes = NULL;
        size_t n_bytes = 0;

        begin();
        make_plain(path);
        ck_assert_int_eq(file_read(path, 1024, &bytes, &n_bytes), 0);
        ck_assert_int_eq(read_bytes(bytes, n_bytes), 0);
        ck_assert_int_eq(read_bytes(bytes, n_bytes + 1), -EBADMSG);
        for (size_t i = 1; i < n_bytes; i++) {
                ck_assert_int_lt(read_bytes(bytes, i), 0);
                bytes[i] ^= 1;
                ck_assert_int_lt(read_bytes(bytes, n_bytes), 0);
                bytes[i] ^= 1;
        }
        bytes[strlen("fleet-backup ")] = '2';
        ck_assert_int_eq(read_bytes(bytes, n_bytes), -EPROTONOSUPPORT);
        *bytes = 'S';
        ck_assert_int_eq(read_bytes(bytes, n_bytes), -ENOEXEC);
        end();
}
END_TEST

/* Makes a generation for each letter: d(aily) or i(nterim). Returns those that a prune leaves. */
static const char *prune_letters(const char *kinds, size_t n_kept) {
        static char left[16];
        char name[BACKUP_FILE_NAME_BYTES];
        BackupHead head;

        begin();
        ck_assert_int_eq(mkdir(backup_folder_path("", path), 0700), 0);
        for (size_t i = 0; kinds[i]; i++) {
                const char *const *pages = (const char *[]){ HEAD UNIT };

                backup_name_next(&(StrList){ 0 }, i + 1, name);
                ck_assert_int_eq(backup_from_pages(
                                         &(BackupSource){ get_page, NULL, &pages, kinds[i] == 'i' },
                                         backup_folder_path(name, path), false, &head, NULL),
                                 0);
        }
        ck_assert_int_eq(backup_folder_daily_s() > 0, strchr(kinds, 'd') != NULL);
        ck_assert_int_eq(backup_folder_prune(n_kept, NULL), 0);
        (void)snprintf(left, sizeof(left), "%s", kinds);
        for (size_t i = 0; kinds[i]; i++) {
                backup_name_next(&(StrList){ 0 }, i + 1, name);
                if (access(backup_folder_path(name, path), F_OK) < 0)
                        left[i] = '-';
        }
        end();
        return left;
}

START_TEST(test_interim_backups_displace_no_daily_one) {
        ck_assert_str_eq(prune_letters("ddiiiii", 2), "dd--iii");
        ck_assert_str_eq(prune_letters("dididi", 2), "--didi");
        ck_assert_str_eq(prune_letters("dididii", SIZE_MAX), "d-didii");
        ck_assert_str_eq(prune_letters("ii", 0), "--");
}
END_TEST

START_TEST(test_generations_of_backups) {
        _cleanup_(strlist_done) StrList names = { 0 }, left = { 0 }, none = { 0 };
        char name[BACKUP_FILE_NAME_BYTES], partial[PATH_MAX], foreign[PATH_MAX];
        BackupHead head;
        int fd = -1;

        begin();
        ck_assert_int_eq(backup_folder_newest(path, &head, NULL), -ENOENT);
        ck_assert(backup_folder_lock(&fd, NULL) == 0 && close(fd) == 0);
        for (uint64_t now_s = 86400; names.n_items < 4; now_s -= 1000) { /* the clock goes back */
                backup_name_next(&names, now_s, name);
                make_plain(backup_folder_path(name, path));
                ck_assert_int_eq(strlist_add(&names, name), 0);
        }
        ck_assert_str_eq(name, "19700102T000003Z.backup");
        ck_assert_int_eq(truncate(path, 100), 0);
        ck_assert_int_eq(backup_folder_newest(path, &head, NULL), 0);
        ck_assert_ptr_nonnull(strstr(path, "000002Z"));

        make_plain(backup_folder_path("19700102T000009Z.backup.partial-abcdef", partial));
        make_plain(backup_folder_path("mine.backup", foreign));
        ck_assert(backup_folder_lock(&fd, NULL) == 0 && close(fd) == 0);
        ck_assert(backup_folder_prune(2, NULL) == 0 && backup_folder_list(&left, NULL) == 0);
        ck_assert(strlist_equals(&left, &(StrList){ names.items + 1, 2 }));
        ck_assert(backup_folder_prune(0, NULL) == 0 && backup_folder_list(&none, NULL) == 0);
        ck_assert(none.n_items == 0 && access(partial, F_OK) < 0 && access(foreign, F_OK) == 0);
        ck_assert(!backup_name_is_valid("../secrets.key") &&
                  !backup_name_is_valid("19700102T000003Z.backup/../x"));
        end();
}
END_TEST

static int add_authority(BackupWriter *writer, void *, Diag *diag) {
        return backup_authority_write(writer, diag);
}

static int decrypt(const BackupEntry *entry, void *userdata, Diag *diag) {
        _cleanup_(freep) char *name = NULL, *text = NULL;
        BackupEntry renamed = *entry;
        int r;

        renamed.name = "authority/people2.key";
        renamed.n_name_bytes = strlen(renamed.name);
        ck_assert_int_lt(backup_authority_decrypt(&renamed, NULL, &name, &text, diag), 0);
        r = backup_authority_decrypt(entry, NULL, &name, &text, diag);
        return r ?: buf_printf(userdata, "%s=%s", name, text);
}

START_TEST(test_authorities_are_encrypted) {
        const char *const *pages = (const char *[]){ HEAD, HEAD };
        const BackupSource source = { get_page, add_authority, &pages };
        _cleanup_(buf_done) Buf files = buf_make(1024);
        _cleanup_(freep) char *bytes = NULL;
        char key[PATH_MAX];
        BackupHead head;

        begin();
        ck_assert_int_eq(pki_file_write(directory, "authority/people.key", "hush", 0600, NULL), 0);
        ck_assert_int_eq(backup_from_pages(&source, path, false, &head, NULL), -ENOKEY);
        ck_assert_int_eq(keyring_create(keyring_path(directory, key), NULL), 1);
        ck_assert_int_eq(backup_from_pages(&source, path, false, &head, NULL), 0);
        ck_assert(file_read(path, 4096, &bytes, NULL) == 0 && !strstr(bytes, "hush"));
        ck_assert_int_eq(backup_read(path, &head, decrypt, &files, NULL), 0);
        ck_assert_str_eq(files.data, "authority/people.key=hush");
        ck_assert(unlink(key) == 0 && keyring_create(key, NULL) == 1);
        ck_assert_int_lt(backup_read(path, &head, decrypt, &files, NULL), 0);
        end();
}
END_TEST

/* Each letter is a machine. */
static StrList letters(const char *text) {
        StrList list = { 0 };

        for (; *text; text++)
                ck_assert_int_eq(strlist_add_bytes(&list, text, 1), 0);
        return list;
}

START_TEST(test_who_makes_and_keeps_backups) {
        static const struct {
                const char *members, *former_maker, *former, *admitted, *present, *maker, *copies;
        } rows[] = {
                { "", NULL, "", "a", "a", "a", "" },
                { "", NULL, "", "abcd", "abcd", "a", "bc" },
                { "", "a", "cd", "abcd", "abcd", "a", "cd" },
                { "", "a", "bc", "abcd", "acd", "a", "cd" }, /* lost */
                { "", "a", "bc", "abc", "ac", "a", "bc" },   /* nobody can replace it */
                { "", "a", "bc", "ac", "ac", "a", "c" },     /* removed */
                { "", "d", "ab", "abc", "abc", "a", "bc" },  /* restored on a copy's machine */
                { "cde", NULL, "", "abcde", "abcde", "c", "de" },
                { "cde", "e", "cd", "abcde", "abcde", "e", "cd" },
                { "bcde", "b", "de", "abcde", "acde", "d", "ce" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(backup_machines_done)
                        BackupMachines machines = { letters(rows[i].admitted),
                                                    letters(rows[i].present) };
                _cleanup_(strlist_done) StrList ids = letters(rows[i].members), copies = { 0 };
                _cleanup_(strlist_done) StrList former = letters(rows[i].former);
                _cleanup_(strlist_done) StrList expected = letters(rows[i].copies);
                ClusterMember members[4] = { 0 };
                const ClusterRecord cluster = { .members = members,
                                                .n_members = ids.n_items,
                                                .backup = { 1, rows[i].former_maker, former } };

                for (size_t j = 0; j < ids.n_items; j++)
                        members[j].machine = ids.items[j];
                if (ids.n_items > 0)
                        ck_assert_str_eq(backup_choose_maker(&cluster, &machines), rows[i].maker);
                ck_assert_int_eq(backup_choose_copies(&cluster, rows[i].maker, &machines, &copies),
                                 0);
                ck_assert_msg(strlist_equals(&copies, &expected), "row %zu", i);
        }
}
END_TEST

START_TEST(test_when_backups_are_made_and_deleted) {
        _cleanup_(strlist_done) StrList two = letters("bc"), one = letters("b");
        const uint64_t now_s = 1000000;

        ck_assert(backup_is_relieved(&(ClusterBackup){ 5, "a", two }, "d", 5));
        ck_assert(!backup_is_relieved(&(ClusterBackup){ 5, "a", two }, "d", 6));
        ck_assert(!backup_is_relieved(&(ClusterBackup){ 5, "a", two }, "a", 5));
        ck_assert(!backup_is_relieved(&(ClusterBackup){ 5, "a", two }, "b", 5));
        ck_assert(!backup_is_relieved(&(ClusterBackup){ 5, "a", one }, "d", 5));

        ck_assert_uint_eq(backup_due_in_s(0, BACKUP_INTERVAL_S, now_s), 0);
        ck_assert_uint_eq(backup_due_in_s(now_s - 86399, BACKUP_INTERVAL_S, now_s), 1);
        ck_assert_uint_eq(backup_due_in_s(now_s - 86400, BACKUP_INTERVAL_S, now_s), 0);
        ck_assert_uint_eq(backup_due_in_s(now_s + 60, BACKUP_INTERVAL_S, now_s), 86460);
        ck_assert_uint_eq(backup_due_in_s(now_s + 7200, BACKUP_INTERVAL_S, now_s), 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_pages_make_a_file,
                test_a_failed_backup_leaves_the_former_file,
                test_any_damage_to_a_backup_is_found,
                test_interim_backups_displace_no_daily_one,
                test_generations_of_backups,
                test_authorities_are_encrypted,
                test_who_makes_and_keeps_backups,
                test_when_backups_are_made_and_deleted,
        };

        return tests_run("backup", tests, ELEMENTSOF(tests));
}
