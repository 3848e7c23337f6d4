/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/tree.h"

#include <fcntl.h>
#include <fts.h>
#include <grp.h>
#include <linux/magic.h>
#include <pwd.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "lib/base/collections/array.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "programs/transfer/run.h"

enum {
        CLOCK_TICK_S = 2, /* a second write within this time may leave a file's times as they are */
        DUG_MIN_BYTES = 256 * 1024,
        /* From here on are the IDs of DynamicUser=, whose files systemd repairs, up to "nobody". */
        DYNAMIC_ID_MIN = 61184,
        DYNAMIC_ID_MAX = 65535,
};

/* An entry of a walk. */
typedef struct Entry {
        const char *path;
        const struct stat *st;
        uint64_t name_digest; /* of `name` */
        const char *name;     /* its path below the top: "", or with a slash in front */
} Entry;

typedef int (*Visit)(const Entry *entry, void *userdata, Diag *diag);

bool tree_is_foreign(const char *name) {
        return begins_with(name, TREE_OWN_PREFIX) || streq(name, "lost+found");
}

static uint64_t digest_name(const char *name) {
        return text_digest(1, name, strlen(name));
}

static int walk(const char *top, Visit visit, void *userdata, Diag *diag) {
        FTS *stream = fts_open((char *[]){ (char *)top, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        int r = 0;

        if (!stream)
                return fail_errno(diag, "read", top);
        while (r == 0) {
                FTSENT *item = fts_read(stream);
                const char *name;

                if (!item) {
                        r = errno == 0 ? 0 : fail_errno(diag, "read", top);
                        break;
                }
                name = item->fts_path + strlen(top);
                if (item->fts_level == 1 && tree_is_foreign(item->fts_name))
                        (void)fts_set(stream, item, FTS_SKIP);
                else if (item->fts_errno != 0 && item->fts_errno != ENOENT)
                        r = diag_set(diag, -item->fts_errno, "cannot read .%.200s: %s", name,
                                     strerror(item->fts_errno));
                else if (item->fts_errno == 0 && item->fts_info != FTS_DP)
                        r = visit(&(Entry){ item->fts_path, item->fts_statp, digest_name(name),
                                            name },
                                  userdata, diag);
        }
        (void)fts_close(stream);
        return r;
}

/* Sets of numbers */

static int compare_numbers(const void *a, const void *b) {
        const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

        return (x > y) - (x < y);
}

static bool numbers_have(const Numbers *numbers, uint64_t number) {
        return array_search(&number, numbers->items, numbers->n_items, sizeof(number),
                            compare_numbers);
}

static void numbers_append(Numbers *numbers, uint64_t number) {
        need(ARRAY_RESERVE(numbers->items, numbers->n_items + 1));
        numbers->items[numbers->n_items++] = number;
}

static void numbers_sort(Numbers *numbers) {
        array_sort(numbers->items, numbers->n_items, sizeof(uint64_t), compare_numbers);
}

static void numbers_add(Numbers *numbers, uint64_t number) {
        if (numbers_have(numbers, number))
                return;
        numbers_append(numbers, number);
        numbers_sort(numbers);
}

/* Scans
 *
 * rsync goes by size and mtime, which miss writes through mmap() and can be set back. Copying every
 * file again would make the pause grow with the size. But the ctime cannot be set, and the first write
 * to a clean mapped page changes it. So after a sync, a file with the same inode and ctime is
 * unchanged. */

typedef struct Scan {
        Tree *tree;
        const Tree *first;
        dev_t synced;      /* the file system that was synced */
        int64_t settled_s; /* its files that have not changed since are settled; 0 = none */
        bool lists_links;
} Scan;

void tree_done(Tree *tree) {
        free(tree->users.items);
        free(tree->groups.items);
        free(tree->settled.items);
        free(tree->changed.items);
        free(tree->copied.items);
        strlist_done(&tree->links);
        strlist_done(&tree->paths);
        free(tree->names.items);
        *tree = (Tree){ 0 };
}

/* What rsync compares. The size of a folder depends on its past. */
static uint64_t digest_looks(const Entry *entry) {
        const struct stat *st = entry->st;
        const uint64_t facts[] = { st->st_mode, S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0,
                                   (uint64_t)st->st_mtim.tv_sec, (uint64_t)st->st_mtim.tv_nsec };

        return text_digest(entry->name_digest, facts, sizeof(facts));
}

/* Even a settled entry may have missed the first copy, if its folder had another name for a moment. */
static bool has_changed(const Tree *first, const Entry *entry, uint64_t digest) {
        return !numbers_have(&first->settled, digest) ||
               (first->copied.n_items > 0 && !numbers_have(&first->copied, digest_looks(entry)));
}

/* rsync links only the names that it sees. It copies the attributes of the folders above each path, so
 * any path serves for the top, for which "." would make it look at all entries there. */
static void list_entry(Tree *tree, const Entry *entry, bool is_changed) {
        const bool is_linked = !S_ISDIR(entry->st->st_mode) && entry->st->st_nlink > 1;

        numbers_append(&tree->names, entry->name_digest);
        if (*entry->name && (is_changed || is_linked || tree->paths.n_items == 0))
                need(strlist_addf(&tree->paths, ".%s", entry->name));
}

static uint64_t ns_of(struct timespec time) {
        return time.tv_sec < 0 ? 0
                               : (uint64_t)time.tv_sec * US_PER_S * 1000 + (uint64_t)time.tv_nsec;
}

static void note_times(Tree *tree, const struct stat *st) {
        const uint64_t changed_ns = ns_of(st->st_ctim), modified_ns = ns_of(st->st_mtim);
        const uint64_t written_ns = MIN(changed_ns, modified_ns);

        tree->changed_ns = MAX(tree->changed_ns, changed_ns);
        tree->written_ns = MAX(tree->written_ns, written_ns);
}

static int note_link(const Entry *entry, void *links, Diag *) {
        if (S_ISLNK(entry->st->st_mode))
                need(strlist_add(links, entry->name));
        return 0;
}

int tree_list_links(const char *path, StrList *links, Diag *diag) {
        return walk(path, note_link, links, diag);
}

static int scan_entry(const Entry *entry, void *userdata, Diag *diag) {
        const struct stat *st = entry->st;
        const uint64_t facts[] = { st->st_ino, (uint64_t)st->st_size, (uint64_t)st->st_ctim.tv_sec,
                                   (uint64_t)st->st_ctim.tv_nsec };
        const uint64_t digest = text_digest(entry->name_digest, facts, sizeof(facts));
        const uint64_t bytes = (uint64_t)st->st_blocks * S_BLKSIZE;
        const Scan *scan = userdata;
        const bool is_changed = scan->first && has_changed(scan->first, entry, digest);
        Tree *tree = scan->tree;

        if (scan->lists_links)
                (void)note_link(entry, &tree->links, diag);
        tree->digest += digest;
        note_times(tree, st);
        numbers_add(&tree->users, st->st_uid);
        numbers_add(&tree->groups, st->st_gid);
        if (st->st_dev == scan->synced && st->st_ctime < scan->settled_s)
                numbers_append(&tree->settled, digest);
        if (scan->first && scan->first->copied.n_items > 0)
                list_entry(tree, entry, is_changed);
        if (!S_ISREG(st->st_mode)) {
                tree->bytes += bytes;
                return 0;
        }
        tree->bytes += bytes / MAX(st->st_nlink, 1);
        if ((uint64_t)st->st_size > bytes)
                tree->hole_bytes += (uint64_t)st->st_size - bytes;
        if (is_changed) {
                numbers_append(&tree->changed, entry->name_digest);
                tree->has_changed_holes |= (uint64_t)st->st_size > bytes;
        }
        return 0;
}

static int scan_tree(const char *path, Scan *scan, Diag *diag) {
        const int r = walk(path, scan_entry, scan, diag);

        numbers_sort(&scan->tree->settled);
        numbers_sort(&scan->tree->changed);
        return r;
}

/* Others may not change a file's times at a write through mmap(), as tmpfs, or only later. */
static bool times_mapped_writes(const struct statfs *fs) {
        const uint32_t type = (uint32_t)fs->f_type;

        return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC;
}

int tree_scan_first(const char *path, Tree *ret_tree, Diag *diag) {
        _cleanup_(fd_closep) const int fd = open(path, O_RDONLY | O_CLOEXEC);
        Scan scan = { ret_tree, .settled_s = (int64_t)env_system_wall_s() - CLOCK_TICK_S,
                      .lists_links = true };
        struct statfs fs;
        struct stat st;

        if (fd < 0 || fstat(fd, &st) < 0 || fstatfs(fd, &fs) < 0)
                return fail_errno(diag, "read", path);
        scan.synced = st.st_dev;
        if (!times_mapped_writes(&fs) || syncfs(fd) < 0)
                scan.settled_s = 0;
        return scan_tree(path, &scan, diag);
}

static int note_copied(const Entry *entry, void *copied, Diag *) {
        numbers_append(copied, digest_looks(entry));
        return 0;
}

int tree_scan_copy(const char *copy, Tree *first, Diag *diag) {
        const int r = first->settled.n_items > 0 ? walk(copy, note_copied, &first->copied, diag)
                                                 : 0;

        numbers_sort(&first->copied);
        return r;
}

int tree_scan(const char *path, const Tree *first, Tree *ret_tree, Diag *diag) {
        return scan_tree(path, &(Scan){ ret_tree, first }, diag);
}

/* Changes to a copy, which only root can reach */

/* A write in place would also change the file's other names, which may be other files by now. */
static int invalidate_entry(const Entry *entry, void *changed, Diag *diag) {
        static const struct timespec unlikely[2] = { { .tv_nsec = UTIME_OMIT }, { 4711, 4711 } };
        int r;

        if (!S_ISREG(entry->st->st_mode) || !numbers_have(changed, entry->name_digest))
                return 0;
        r = entry->st->st_nlink > 1 ? unlink(entry->path)
                                    : utimensat(AT_FDCWD, entry->path, unlikely, 0);
        return r < 0 ? fail_errno(diag, "change", entry->path) : 0;
}

int tree_invalidate(const char *copy, const Numbers *changed, Diag *diag) {
        return walk(copy, invalidate_entry, (void *)changed, diag);
}

int tree_invalidate_paths(const char *copy, const Tree *last, Diag *diag) {
        char top[PATH_MAX], real[PATH_MAX];
        int r = realpath(copy, top) ? 0 : fail_errno(diag, "read", copy);

        for (size_t i = 0; r == 0 && i < last->paths.n_items; i++) {
                const char *name = last->paths.items[i] + 1;
                _cleanup_(freep) char *path = need_pointer(text_format("%s%s", top, name));
                struct stat st;

                /* The copy may still have a link where the data now has a folder. */
                if (!realpath(path, real)) {
                        if (errno != ENOENT && errno != ENOTDIR && errno != ELOOP)
                                r = fail_errno(diag, "read", path);
                } else if (streq(path, real))
                        r = lstat(path, &st) < 0
                                    ? fail_errno(diag, "read", path)
                                    : invalidate_entry(
                                              &(Entry){ path, &st, digest_name(name), name },
                                              (void *)&last->changed, diag);
        }
        return r;
}

typedef struct Trim {
        const Numbers *names;
        size_t n_found;
} Trim;

static int trim_entry(const Entry *entry, void *userdata, Diag *diag) {
        _cleanup_(freep) char *folder = NULL;
        Trim *trim = userdata;
        struct stat st;
        int r;

        if (numbers_have(trim->names, entry->name_digest)) {
                trim->n_found++;
                return 0;
        }
        folder = need_pointer(
                strndup(entry->path, (size_t)(strrchr(entry->path, '/') - entry->path)));
        if (stat(folder, &st) < 0)
                return fail_errno(diag, "read", folder);
        r = file_remove_tree(entry->path);
        if (r < 0)
                return diag_set(diag, r, "cannot remove %s: %s", entry->path, strerror(-r));
        if (utimensat(AT_FDCWD, folder, (struct timespec[]){ st.st_atim, st.st_mtim }, 0) < 0)
                return fail_errno(diag, "change", folder);
        return 0;
}

int tree_trim(const char *copy, Tree *last, Diag *diag) {
        Trim trim = { &last->names };
        int r;

        numbers_sort(&last->names);
        r = walk(copy, trim_entry, &trim, diag);
        if (r == 0 && trim.n_found != last->names.n_items)
                return diag_set(diag, -EIO, "the copy has %zu of %zu files; try again",
                                trim.n_found, last->names.n_items);
        return r;
}

/* chown() and writes remove a file's capabilities. */
typedef struct Capabilities {
        char bytes[64];
        ssize_t n_bytes;
} Capabilities;

static const char capabilities_name[] = "security.capability";

static Capabilities capabilities_of(const Entry *entry) {
        Capabilities saved;

        saved.n_bytes = lgetxattr(entry->path, capabilities_name, saved.bytes, sizeof(saved.bytes));
        return saved;
}

static int put_back_attributes(const Entry *entry, const Capabilities *saved, Diag *diag) {
        const struct stat *st = entry->st;

        if (!S_ISREG(st->st_mode))
                return 0;
        if (chmod(entry->path, st->st_mode & ALLPERMS) < 0 ||
            (saved->n_bytes > 0 && lsetxattr(entry->path, capabilities_name, saved->bytes,
                                             (size_t)saved->n_bytes, 0) < 0) ||
            utimensat(AT_FDCWD, entry->path, (struct timespec[]){ st->st_atim, st->st_mtim }, 0) <
                    0)
                return fail_errno(diag, "change", entry->path);
        return 0;
}

/* A file system without holes is no reason to fail. */
static int dig_entry(const Entry *entry, void *, Diag *diag) {
        Capabilities saved;

        if (!S_ISREG(entry->st->st_mode) || entry->st->st_size < DUG_MIN_BYTES)
                return 0;
        saved = capabilities_of(entry);
        (void)run_words(NULL, NULL, "fallocate", "--dig-holes", entry->path, NULL);
        return put_back_attributes(entry, &saved, diag);
}

int tree_dig_holes(const char *copy, Diag *diag) {
        return walk(copy, dig_entry, NULL, diag);
}

/* Owners */

typedef struct IdText {
        char text[24];
} IdText;

static IdText id_text(uint64_t id) {
        IdText result;

        (void)snprintf(result.text, sizeof(result.text), "%llu", (unsigned long long)id);
        return result;
}

static json_t *name_ids(const Numbers *ids, bool are_users) {
        json_t *names = need_pointer(json_object());

        for (size_t i = 0; i < ids->n_items; i++) {
                const uint64_t id = ids->items[i];
                const struct passwd *user = are_users ? getpwuid((uid_t)id) : NULL;
                const struct group *group = are_users ? NULL : getgrgid((gid_t)id);

                if ((user || group) && (id < DYNAMIC_ID_MIN || id > DYNAMIC_ID_MAX))
                        need(json_object_set_new(
                                names, id_text(id).text,
                                json_string(user ? user->pw_name : group->gr_name)));
        }
        return names;
}

json_t *tree_name_owners(const Tree *tree) {
        return need_pointer(json_pack("{s:o,s:o}", "users", name_ids(&tree->users, true), "groups",
                                      name_ids(&tree->groups, false)));
}

/* Adds to `map` the IDs whose names have other IDs here. */
static int map_ids(json_t *names, bool are_users, json_t *map, Diag *diag) {
        const char *former;
        json_t *value;

        json_object_foreach (names, former, value) {
                const char *name = json_string_value(value) ?: "";
                const struct passwd *user = are_users ? getpwnam(name) : NULL;
                const struct group *group = are_users ? NULL : getgrnam(name);
                uint32_t id;

                if (!user && !group)
                        return diag_set(
                                diag, -ESRCH,
                                "the %s %s owns some of the files, and does not exist here; create it, as by installing the service's package",
                                are_users ? "user" : "group", name);
                id = user ? user->pw_uid : group->gr_gid;
                if (!streq(id_text(id).text, former))
                        need(json_object_set_new(map, former, json_integer(id)));
        }
        return 0;
}

typedef struct OwnerMap {
        json_t *users, *groups;
        json_t *done; /* the inodes with several names that have their new owner */
} OwnerMap;

static uint32_t mapped_id(const json_t *map, uint32_t id) {
        const json_t *other = json_object_get(map, id_text(id).text);

        return other ? (uint32_t)json_integer_value(other) : id;
}

static int map_entry(const Entry *entry, void *userdata, Diag *diag) {
        const OwnerMap *map = userdata;
        const struct stat *st = entry->st;
        const Capabilities saved = capabilities_of(entry);

        if (!S_ISDIR(st->st_mode) && st->st_nlink > 1) {
                if (json_object_get(map->done, id_text(st->st_ino).text))
                        return 0;
                need(json_object_set_new(map->done, id_text(st->st_ino).text, json_true()));
        }
        if (lchown(entry->path, mapped_id(map->users, st->st_uid),
                   mapped_id(map->groups, st->st_gid)) < 0)
                return fail_errno(diag, "change the owner of", entry->path);
        return put_back_attributes(entry, &saved, diag);
}

int tree_map_owners(const char *copy, const json_t *owners, Diag *diag) {
        json_auto_t *users = json_object(), *groups = json_object(), *done = json_object();
        int r = map_ids(json_object_get(owners, "users"), true, users, diag);

        r = r ?: map_ids(json_object_get(owners, "groups"), false, groups, diag);
        if (r < 0 || !copy || json_object_size(users) + json_object_size(groups) == 0)
                return r;
        return walk(copy, map_entry, &(OwnerMap){ users, groups, done }, diag);
}
