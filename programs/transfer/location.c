/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/location.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "programs/transfer/run.h"
#include "programs/transfer/tree.h"

enum { LINKS_MAX = 40 };

/* The copy in the staging folder of a mount point, once the former entries are out of its way. */
static const char cleared_name[] = "cleared";

static int open_folder(int parent, const char *name) {
        return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static bool is_missing(int parent, const char *name) {
        return fstatat(parent, name, &(struct stat){ 0 }, AT_SYMLINK_NOFOLLOW) < 0 &&
               errno == ENOENT;
}

/* Finding */

void location_close(Location *location) {
        if (location->parent > 0)
                (void)close(location->parent);
        location->parent = 0;
}

static int enter(Location *location, const char *name, bool creates) {
        int fd;

        /* systemd's folder for DynamicUser= must be closed to others. */
        if (creates && mkdirat(location->parent, name, streq(name, "private") ? 0700 : 0755) == 0)
                (void)fsync(location->parent);
        fd = open_folder(location->parent, name);
        if (fd < 0)
                return -errno;
        location_close(location);
        location->parent = fd;
        return 0;
}

static bool is_roots_link(int parent, const char *name) {
        struct stat folder, link;

        return fstat(parent, &folder) == 0 &&
               fstatat(parent, name, &link, AT_SYMLINK_NOFOLLOW) == 0 && folder.st_uid == 0 &&
               link.st_uid == 0 && !(folder.st_mode & S_IWOTH);
}

/* Returns 0 at the last component; 1 after replacing `path` by the target of a link and what follows
 * it; or a negative errno. */
static int descend(Location *location, char path[static PATH_MAX], bool creates) {
        int r = *path == '/' ? enter(location, "/", false) : 0;

        for (char *rest = path + strspn(path, "/"); r == 0;) {
                const char *name = strsep(&rest, "/");
                char target[PATH_MAX], joined[PATH_MAX];

                rest = rest ? rest + strspn(rest, "/") : NULL;
                if (strlen(name) > NAME_MAX)
                        return -ENAMETOOLONG;
                memcpy(location->name, name, strlen(name) + 1);
                if (file_read_link(location->parent, name, target)) {
                        if (!is_roots_link(location->parent, name))
                                return -ELOOP;
                        r = path_format(joined, "%s/%s", target, rest ?: "");
                        return r ?: path_format(path, "%s", joined) ?: 1;
                }
                if (!rest || !*rest)
                        return 0;
                r = enter(location, name, creates);
        }
        return r;
}

/* Containers often mount such paths without ":ro". A copy from another machine must not replace
 * them. */
static bool belongs_to_system(const Location *location) {
        return STREQ_ANY(location->name, "", ".", "..") ||
               begins_with(location->path, "/usr/share/zoneinfo/") ||
               text_has_word(
                       "/boot /etc /etc/group /etc/hostname /etc/hosts /etc/localtime /etc/machine-id "
                       "/etc/passwd /etc/resolv.conf /etc/ssl /etc/ssl/certs /etc/timezone /home /root "
                       "/usr /usr/bin /usr/lib /usr/lib/modules /usr/sbin /var /var/lib "
                       "/var/lib/containers /var/lib/fleet /var/log",
                       location->path);
}

int location_open(Location *location, const char *path, bool creates, Diag *diag) {
        char rest[PATH_MAX], parent[PATH_MAX];
        struct statx st;
        int r = path_format(rest, "/%s", path) ?: 1;

        for (unsigned n_links = 0; r > 0; n_links++)
                r = n_links < LINKS_MAX ? descend(location, rest, creates) : -EMLINK;
        if (r == -ELOOP)
                return diag_set(
                        diag, r,
                        "%s leads through the link %s, which users other than root can change; name the real folder in the unit",
                        path, location->name);
        if (r < 0)
                return diag_set(diag, r, "cannot open %s: %s", path, strerror(-r));

        (void)path_format(rest, "/proc/self/fd/%d", location->parent);
        if (!file_read_link(AT_FDCWD, rest, parent))
                return fail_errno(diag, "open", path);
        (void)path_format(location->path, "%s/%s", streq(parent, "/") ? "" : parent,
                          location->name);
        if (belongs_to_system(location))
                return diag_set(
                        diag, -EPERM,
                        "%s belongs to the machine, and is not copied; mount it with :ro, so that it does not count as data",
                        path);
        location->is_mount_point = statx(location->parent, location->name, AT_SYMLINK_NOFOLLOW, 0,
                                         &st) == 0 &&
                                   (st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
        return 0;
}

/* Staging */

Location location_beside(const Location *location) {
        Location beside = *location;

        beside.is_mount_point = false;
        return beside;
}

/* It has to be on the location's file system. */
int location_open_holder(const Location *location) {
        return open_folder(location->parent, location->is_mount_point ? location->name : ".");
}

/* Returns a descriptor, or -1 with errno. The owner of `holder` could have put a folder there. */
static int open_private(int holder, const char *name, bool creates) {
        struct stat st;
        int fd;

        if (holder < 0 || (creates && mkdirat(holder, name, 0700) < 0 && errno != EEXIST))
                return -1;
        fd = open_folder(holder, name);
        if (fd < 0 || (fstat(fd, &st) == 0 && st.st_uid == geteuid() && (st.st_mode & 077) == 0))
                return fd;
        (void)close(fd);
        errno = EPERM;
        return -1;
}

int location_open_stage(const Location *location, const char *tag, bool creates, Diag *diag) {
        _cleanup_(fd_closep) const int holder = location_open_holder(location);
        char name[PATH_MAX];
        int fd;

        (void)path_format(name, TREE_OWN_PREFIX "%s", tag);
        fd = open_private(holder, name, creates);
        return fd < 0 ? fail_errno(diag, "open a folder for the copy of", location->path) : fd;
}

int location_remove_stage(const Location *location, const char *tag, Diag *diag) {
        _cleanup_(fd_closep) const int holder = location_open_holder(location);
        _cleanup_(fd_closep) const int stage = location_open_stage(location, tag, false, diag);
        _cleanup_(run_done) Run run = { 0 };
        char name[PATH_MAX];
        int r;

        if (stage < 0)
                return stage == -ENOENT ? 0 : stage;
        (void)path_format(name, "/proc/%d/fd/%d/", (int)getpid(), stage);
        words_add(&run.words, "find", name, "-mindepth", "1", "-delete", NULL);
        r = run_program(&run, diag);
        (void)path_format(name, TREE_OWN_PREFIX "%s", tag);
        if (r == 0 && unlinkat(holder, name, AT_REMOVEDIR) < 0)
                return fail_errno(diag, "remove the copy of", location->path);
        return r;
}

static bool can_rename(int parent, const char *name) {
        struct statx st;

        return statx(parent, name, AT_SYMLINK_NOFOLLOW, 0, &st) < 0 ||
               !(st.stx_attributes &
                 (STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND | STATX_ATTR_MOUNT_ROOT));
}

static bool can_rename_entries(const Location *location) {
        _cleanup_(directory_closep) DIR *stream = opendir(location->path);
        const struct dirent *item;

        while (stream && (item = readdir(stream)))
                if (!STREQ_ANY(item->d_name, ".", "..") && !tree_is_foreign(item->d_name) &&
                    !can_rename(dirfd(stream), item->d_name))
                        return false;
        return true;
}

int location_check_installable(const Location *location, const char *tag, Diag *diag) {
        _cleanup_(fd_closep) const int stage = location_open_stage(location, tag, false, diag);

        if (stage < 0)
                return diag_set(
                        diag, stage,
                        "the copy of %s was unmounted or changed meanwhile; its disk must stay mounted while the unit is stopped",
                        location->path);
        if (location->is_mount_point ? can_rename_entries(location)
                                     : can_rename(location->parent, location->name))
                return 0;
        return diag_set(
                diag, -EPERM,
                "%s cannot be replaced, since it or an entry is immutable, append-only or newly mounted; see lsattr and findmnt",
                location->path);
}

/* Installing. These functions return 0, or -1 with errno. */

static int rename_new(int from, const char *name, int to, const char *new_name) {
        if (is_missing(to, new_name))
                return renameat(from, name, to, new_name);
        errno = EEXIST;
        return -1;
}

static int move_entries(int from, int to) {
        _cleanup_(directory_closep)
                DIR *stream = from < 0 || to < 0 ? NULL : fdopendir(open_folder(from, "."));
        const struct dirent *item;

        if (!stream)
                return -1;
        while ((errno = 0, item = readdir(stream)))
                if (!STREQ_ANY(item->d_name, ".", "..") && !tree_is_foreign(item->d_name) &&
                    rename_new(from, item->d_name, to, item->d_name) < 0)
                        return -1;
        return errno != 0 || fsync(to) < 0 ? -1 : fsync(from);
}

static int copy_attributes(int from, int to) {
        static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
        const ssize_t n_bytes = flistxattr(from, names, sizeof(names));
        struct stat st;

        if (fstat(from, &st) < 0 || fchown(to, st.st_uid, st.st_gid) < 0)
                return -1;
        /* These must not give the users of the former data access to the new. */
        (void)fremovexattr(to, "system.posix_acl_access");
        (void)fremovexattr(to, "system.posix_acl_default");
        for (ssize_t at = 0; at < n_bytes; at += (ssize_t)strlen(names + at) + 1) {
                const ssize_t n = fgetxattr(from, names + at, value, sizeof(value));

                if (n < 0 || fsetxattr(to, names + at, value, (size_t)n, 0) < 0)
                        return -1;
        }
        return fchmod(to, st.st_mode & ALLPERMS);
}

/* A mount point cannot be renamed, so its entries are. */
static int replace_entries(int top, int stage, const char *aside_name) {
        _cleanup_(fd_closep) int aside = -1, copy = -1;

        if (!is_missing(stage, STAGED_NAME)) {
                aside = open_private(top, aside_name, true);
                if (move_entries(top, aside) < 0 ||
                    renameat(stage, STAGED_NAME, stage, cleared_name) < 0 || fsync(stage) < 0)
                        return -1;
        }
        copy = open_folder(stage, cleared_name);
        if (copy < 0 || copy_attributes(copy, top) < 0)
                return -1;
        return move_entries(copy, top);
}

static int replace_whole(int parent, const char *name, int stage, const char *aside_name) {
        if (is_missing(stage, STAGED_NAME))
                return fsync(parent);
        /* podman or tmpfiles may have made an empty folder since an interrupted attempt. */
        (void)unlinkat(parent, name, AT_REMOVEDIR);
        if (!is_missing(parent, name) && rename_new(parent, name, parent, aside_name) < 0)
                return -1;
        return rename_new(stage, STAGED_NAME, parent, name) ?: fsync(parent);
}

const char *location_aside(const Location *location, const char *tag,
                           char ret_path[static PATH_MAX]) {
        const int n_parent = (int)(strlen(location->path) - strlen(location->name));

        if (location->is_mount_point)
                need(path_format(ret_path, "%s/" TREE_OWN_PREFIX "replaced-%s", location->path,
                                 tag));
        else
                need(path_format(ret_path, "%.*s%.200s.replaced-%s", n_parent, location->path,
                                 location->name, tag));
        return strrchr(ret_path, '/') + 1;
}

int location_withdraw(const Location *location, const char *tag, Diag *diag) {
        _cleanup_(fd_closep) const int holder = location_open_holder(location);
        _cleanup_(fd_closep) const int stage = location_open_stage(location, tag, false, diag);
        _cleanup_(fd_closep) int copy = -1;
        int r;

        if (stage < 0)
                return stage;
        if (location->is_mount_point) {
                copy = open_private(stage, STAGED_NAME, true);
                r = move_entries(holder, copy);
        } else
                r = rename_new(holder, location->name, stage, STAGED_NAME) ?: fsync(holder);
        return r < 0 ? fail_errno(diag, "move the stale copy of", location->path) : 0;
}

int location_install(const Location *location, const char *tag, char ret_aside[static PATH_MAX],
                     Diag *diag) {
        _cleanup_(fd_closep) const int holder = location_open_holder(location);
        _cleanup_(fd_closep) const int stage = location_open_stage(location, tag, false, diag);
        const char *aside = location_aside(location, tag, ret_aside);
        int r;

        if (stage < 0)
                return stage;
        r = location->is_mount_point ? replace_entries(holder, stage, aside)
                                     : replace_whole(holder, location->name, stage, aside);
        if (r < 0)
                return fail_errno(diag, "put the new copy at", location->path);
        if (unlinkat(holder, aside, AT_REMOVEDIR) == 0 || errno == ENOENT)
                *ret_aside = '\0';
        return 0;
}
