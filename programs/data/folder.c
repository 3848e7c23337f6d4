/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/data/folder.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

enum { DEPTH_MAX = 64, NANOSECONDS_PER_S = 1000000000 };
enum { SAMPLE_NAMES = 4, SAMPLE_BITS = 16 };

/* What a walk looks for: a file from outside the periods, or anything that has changed near a time. */
typedef struct Search {
        const Period *periods;
        size_t n_periods;
        unsigned span_s; /* 0 = the periods count */
        int64_t now_s;
} Search;

static bool is_outside(const Search *search, struct statx_timestamp time) {
        const uint64_t time_us = (uint64_t)time.tv_sec * US_PER_S + time.tv_nsec / 1000;

        for (size_t i = 0; i < search->n_periods; i++)
                if (time_us >= search->periods[i].from_us && time_us <= search->periods[i].until_us)
                        return false;
        return true;
}

static bool matches(const Search *search, const struct statx *st) {
        if (search->span_s == 0)
                return !S_ISDIR(st->stx_mode) &&
                       (is_outside(search, st->stx_ctime) ||
                        ((st->stx_mask & STATX_BTIME) && is_outside(search, st->stx_btime)));
        /* Files from the future, after the clock was set back, must not count for ever. */
        return llabs(search->now_s - st->stx_ctime.tv_sec) <= search->span_s;
}

static DIR *open_folder(int parent, const char *name, int flags) {
        const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | flags);
        DIR *stream = fd < 0 ? NULL : fdopendir(fd);

        if (fd >= 0 && !stream)
                (void)close(fd);
        return stream;
}

/* Returns 1 if anything in the tree matches, 0 if not, or a negative errno if its top is unreadable. */
static int find(const char *path, const Search *search) {
        DIR *streams[DEPTH_MAX] = { open_folder(AT_FDCWD, path, 0) };
        bool is_found = false;
        size_t depth = 1;

        if (!streams[0])
                return -errno;
        while (depth > 0) {
                DIR *stream = streams[depth - 1];
                const struct dirent *item = is_found ? NULL : readdir(stream);
                struct statx st;

                if (!item) {
                        (void)closedir(streams[--depth]);
                        continue;
                }
                if (STREQ_ANY(item->d_name, ".", "..") ||
                    statx(dirfd(stream), item->d_name, AT_SYMLINK_NOFOLLOW,
                          STATX_BASIC_STATS | STATX_BTIME, &st) < 0)
                        continue;
                is_found = matches(search, &st);
                if (S_ISDIR(st.stx_mode) && depth < DEPTH_MAX) {
                        streams[depth] = open_folder(dirfd(stream), item->d_name, O_NOFOLLOW);
                        depth += streams[depth] != NULL;
                }
        }
        return is_found;
}

/* Returns a missing folder on the file system that has the path, or its nearest parent. */
static Folder locate(const char *path) {
        Folder folder = { FOLDER_MISSING };
        char nearest[PATH_MAX];
        struct statfs fs;

        (void)path_format(nearest, "/%s", path);
        while (statfs(nearest, &fs) < 0) {
                char *slash = strrchr(nearest, '/');

                if (!slash)
                        return folder;
                *slash = '\0';
        }
        folder.is_in_memory = fs.f_type == TMPFS_MAGIC;
        if (folder.is_in_memory)
                memcpy(&folder.tmpfs_id, &fs.f_fsid, sizeof(folder.tmpfs_id));
        return folder;
}

static FolderContent content_of(const char *path, const struct statx *st) {
        int r;

        if (S_ISREG(st->stx_mode))
                return st->stx_size > 0 ? FOLDER_FILLED : FOLDER_EMPTY;
        if (!S_ISDIR(st->stx_mode))
                return FOLDER_UNCHECKED;
        r = find(path, &(Search){ 0 });
        if (r == -EACCES) /* as on NFS with root_squash; the unit's own user may be let in */
                return FOLDER_UNCHECKED;
        if (r < 0)
                return FOLDER_MISSING;
        return r > 0 ? FOLDER_FILLED : FOLDER_EMPTY;
}

/* Some file systems number their folders again at each mount. */
static bool keeps_inodes(const char *path) {
        static const uint32_t renumbering[] = { OVERLAYFS_SUPER_MAGIC, FUSE_SUPER_MAGIC,
                                                MSDOS_SUPER_MAGIC,     EXFAT_SUPER_MAGIC,
                                                CIFS_SUPER_MAGIC,      SMB2_SUPER_MAGIC };
        struct statfs fs;

        if (statfs(path, &fs) < 0)
                return true;
        for (size_t i = 0; i < ELEMENTSOF(renumbering); i++)
                if ((uint32_t)fs.f_type == renumbering[i])
                        return false;
        return true;
}

static FolderIdentity identity_of(const char *path, const struct statx *st) {
        FolderIdentity identity = { st->stx_ino };

        /* Birth times are too coarse to tell a mount point from a folder made along with it. */
        if (!keeps_inodes(path))
                identity.inode = st->stx_attributes & STATX_ATTR_MOUNT_ROOT ? UINT64_MAX
                                                                            : UINT64_MAX - 1;
        if (st->stx_mask & STATX_BTIME)
                identity.born_ns = (uint64_t)st->stx_btime.tv_sec * NANOSECONDS_PER_S +
                                   st->stx_btime.tv_nsec;
        return identity;
}

static void cut_last_name(char *path) {
        *(strrchr(path, '/') ?: path) = '\0';
}

Mount folder_find_mount(const char *path) {
        char nearest[PATH_MAX];
        Mount mount = { "" };
        struct statx st;

        (void)path_format(nearest, "%s", path);
        while (*nearest && !realpath(nearest, mount.point))
                cut_last_name(nearest);
        for (; *nearest && strlen(mount.point) > 1; cut_last_name(mount.point))
                if (statx(AT_FDCWD, mount.point, 0, STATX_MNT_ID, &st) == 0 &&
                    (st.stx_attributes & STATX_ATTR_MOUNT_ROOT)) {
                        mount.id = st.stx_mnt_id;
                        return mount;
                }
        return (Mount){ "" };
}

static Folder examine(const char *path) {
        Folder folder = locate(path);
        struct statx st;

        if (statx(AT_FDCWD, path, 0, STATX_BASIC_STATS | STATX_BTIME, &st) < 0)
                return folder;
        folder.content = content_of(path, &st);
        folder.identity = identity_of(path, &st);
        return folder;
}

/* A unit may mount or unmount its disk meanwhile; the result must not mix the two folders. */
Folder folder_examine(const char *path) {
        for (;;) {
                const Mount mount = folder_find_mount(path);
                Folder folder = examine(path);

                folder.seen_us = env_wall_us(env_system());
                folder.mount_id = mount.id;
                folder.n_mount_bytes = strlen(mount.point);
                if (folder_find_mount(path).id == mount.id)
                        return folder;
        }
}

static bool has_match(const char *path, const Search *search) {
        struct statx st;

        return statx(AT_FDCWD, path, 0, STATX_BASIC_STATS | STATX_BTIME, &st) == 0 &&
               (matches(search, &st) || find(path, search) > 0);
}

bool folder_has_changed(const char *path, unsigned span_s) {
        const int64_t now_s = (int64_t)(env_wall_us(env_system()) / US_PER_S);

        return has_match(path, &(Search){ .span_s = span_s, .now_s = now_s });
}

bool folder_has_file_outside(const char *path, const Period *periods, size_t n_periods) {
        return has_match(path, &(Search){ periods, n_periods });
}

static const char *next_name(DIR *stream) {
        const struct dirent *item;

        while (stream && (item = readdir(stream)))
                if (!STREQ_ANY(item->d_name, ".", "..", "lost+found"))
                        return item->d_name;
        return NULL;
}

static uint16_t digest_of(const char *name) {
        return (uint16_t)(text_digest(0, name, strlen(name)) % UINT16_MAX + 1);
}

/* Is the entry a file that matches, or a folder with one? */
static bool entry_matches(const char *path, const char *name, const Search *search) {
        char entry[PATH_MAX];
        struct statx st;

        if (path_format(entry, "%s/%s", path, name) < 0 ||
            statx(AT_FDCWD, entry, AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &st) < 0)
                return false;
        return S_ISDIR(st.stx_mode) ? find(entry, search) > 0 : matches(search, &st);
}

uint64_t folder_sample(const char *path) {
        _cleanup_(directory_closep) DIR *stream = opendir(path);
        uint64_t sample = 0;
        const char *name;

        for (size_t n = 0; n < SAMPLE_NAMES && (name = next_name(stream));)
                if (entry_matches(path, name, &(Search){ 0 })) {
                        sample = sample << SAMPLE_BITS | digest_of(name);
                        n++;
                }
        return sample;
}

bool folder_has_sampled_file_outside(const char *path, uint64_t sample, const Period *periods,
                                     size_t n_periods) {
        _cleanup_(directory_closep) DIR *stream = opendir(path);
        const char *name;

        while ((name = next_name(stream)))
                for (uint64_t rest = sample; rest != 0; rest >>= SAMPLE_BITS)
                        if ((uint16_t)rest == digest_of(name) &&
                            entry_matches(path, name, &(Search){ periods, n_periods }))
                                return true;
        return false;
}

static bool writes_below(const char *pid, const char *folder) {
        _cleanup_(directory_closep) DIR *files = NULL;
        const struct dirent *item;
        char path[PATH_MAX];

        (void)path_format(path, "/proc/%s/fd", pid);
        files = opendir(path);
        while (files && (item = readdir(files))) {
                const ssize_t n_bytes = readlinkat(dirfd(files), item->d_name, path,
                                                   sizeof(path) - 1);
                struct stat st;

                if (n_bytes < 0)
                        continue;
                path[n_bytes] = '\0';
                /* The mode of the link tells how the file was opened. */
                if (begins_with(path, folder) && strchr("/", path[strlen(folder)]) &&
                    fstatat(dirfd(files), item->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                    (st.st_mode & S_IWUSR))
                        return true;
        }
        return false;
}

int folder_find_writer(const char *path) {
        _cleanup_(directory_closep) DIR *processes = opendir("/proc");
        _cleanup_(freep) char *folder = realpath(path, NULL);
        const struct dirent *item;

        while (processes && folder && (item = readdir(processes))) {
                const int pid = (int)strtol(item->d_name, NULL, 10);

                if (pid > 0 && writes_below(item->d_name, folder))
                        return pid;
        }
        return 0;
}

/* Shortens the path to its nearest parent that exists. Returns false at the root. */
static bool go_up(char *path, FolderIdentity *ret_identity) {
        struct statx st;
        char *slash;

        while ((slash = strrchr(path, '/'))) {
                *slash = '\0';
                if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &st) == 0) {
                        *ret_identity = identity_of(path, &st);
                        return true;
                }
        }
        return false;
}

Folder folder_above(const char *path) {
        Folder folder = locate(path);
        char parent[PATH_MAX];

        if (path_format(parent, "%s", path) == 0 && go_up(parent, &folder.identity))
                folder.content = FOLDER_EMPTY;
        return folder;
}

bool folder_is_below(const char *path, const Folder *above) {
        FolderIdentity identity;
        char parent[PATH_MAX];

        (void)path_format(parent, "%s", path);
        while (go_up(parent, &identity))
                if (identity.inode == above->identity.inode &&
                    identity.born_ns == above->identity.born_ns)
                        return true;
        return false;
}
