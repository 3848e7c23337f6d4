/* SPDX-License-Identifier: Apache-2.0 */

/* Each content is stored as the file ".<hash>", and each File= name is a hard link to such a file. So a
 * name switches to new content atomically, and content that is still needed is never written twice.
 *
 * A container may have written to a directory that it mounts. So no symbolic link is followed, and
 * directories keep their inodes for as long as possible. */

#include "lib/host/files/attached-files.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"

static const char temporary_name[] = ".new~"; /* not a valid name for File= */

/* Opens the unit's folder. Returns its descriptor or a negative errno. */
static int folder_open(const char *directory, const char *unit, bool creates) {
        char path[PATH_MAX];
        int fd;

        if (!directory)
                return -ENOTDIR;
        if (path_format(path, "%s/%s", directory, unit) < 0)
                return -ENAMETOOLONG;
        if (creates && mkdir(directory, 0700) < 0 && errno != EEXIST)
                return -errno;
        if (creates && mkdir(path, 0700) < 0 && errno != EEXIST)
                return -errno;
        fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        return fd < 0 ? -errno : fd;
}

static void content_name(const char *hash, char ret_name[UNIT_HASH_BYTES + 1]) {
        (void)snprintf(ret_name, UNIT_HASH_BYTES + 1, ".%s", hash);
}

int attached_files_put(const char *directory, const char *unit, const char *hash, const void *data,
                       size_t n_bytes) {
        _cleanup_(fd_closep) const int folder = folder_open(directory, unit, true);
        char name[UNIT_HASH_BYTES + 1];
        int fd, r;

        if (folder < 0)
                return folder;
        /* A container may have put a FIFO there, whose opening would block. */
        (void)unlinkat(folder, temporary_name, 0);
        fd = openat(folder, temporary_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0)
                return -errno;
        r = file_write_all(fd, data, n_bytes);
        (void)close(fd);
        content_name(hash, name);
        if (r == 0 && renameat(folder, temporary_name, folder, name) < 0)
                r = -errno;
        if (r < 0)
                (void)unlinkat(folder, temporary_name, 0);
        return r;
}

/* Renames an entry to an invalid name, for clean() to remove. */
static int move_aside(int folder, const char *name) {
        struct stat status;
        char aside[32];

        if (fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
                return -errno;
        (void)snprintf(aside, sizeof(aside), "%ju~", (uintmax_t)status.st_ino);
        return renameat(folder, name, folder, aside) < 0 ? -errno : 0;
}

/* Opens or creates a directory; returns its descriptor or a negative errno. Replaces one that a
 * container, or podman's option U, has given to another user, since fleetd cannot write to it. */
static int subfolder_open(int folder, const char *name) {
        struct stat status;
        int fd;

        if (fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
            (!S_ISDIR(status.st_mode) || status.st_uid != geteuid()))
                (void)move_aside(folder, name);
        if (mkdirat(folder, name, 0755) < 0 && errno != EEXIST)
                return -errno;
        fd = openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0)
                return -errno;
        (void)fchmod(fd, 0755);
        return fd;
}

/* Renames the temporary file in `top` to `path` in `folder`, creating subfolders. Modifies `path`. */
static int rename_to(int top, int folder, char *path) {
        const char *name = strsep(&path, "/");
        _cleanup_(fd_closep) int inner = -1;
        int r;

        if (!path) {
                r = renameat(top, temporary_name, folder, name);
                if (r < 0 && errno == EISDIR && move_aside(folder, name) == 0)
                        r = renameat(top, temporary_name, folder, name);
                return r < 0 ? -errno : 0;
        }
        inner = subfolder_open(folder, name);
        return inner < 0 ? inner : rename_to(top, inner, path);
}

/* Makes the attached file's name a hard link to its stored content. */
static int name_content(int folder, const AttachedFile *file) {
        char content[UNIT_HASH_BYTES + 1], name[ATTACHED_NAME_MAX_BYTES + 1];
        int r;

        content_name(file->hash, content);
        (void)snprintf(name, sizeof(name), "%.*s", (int)file->n_name_bytes, file->name);
        (void)unlinkat(folder, temporary_name, 0);
        if (linkat(folder, content, folder, temporary_name, 0) < 0)
                return -errno;
        r = rename_to(folder, folder, name);
        /* If both are the same file already, rename(2) does nothing and leaves the temporary one. */
        (void)unlinkat(folder, temporary_name, 0);
        return r;
}

/* Is this stored content unused, that is, without a hard link under a File= name? */
static bool is_nameless(int folder, const char *name) {
        struct stat status;

        return fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) == 0 && status.st_nlink == 1;
}

static bool is_named(const UnitFile *file, const char *path) {
        const char *found = path;

        return file && attached_find(file, &found) && found == path;
}

/* Removes the names that `file` lacks, or everything if `file` is NULL. With `tidies`, removes only
 * unused contents. `prefix` is the path of `folder` in the unit's folder, with a final slash. */
static void clean(int folder, const char *prefix, const UnitFile *file, bool tidies) {
        _cleanup_(directory_closep) DIR *entries = fdopendir(dup(folder));
        const struct dirent *entry;

        if (!entries)
                return;
        rewinddir(entries);
        while ((entry = readdir(entries))) {
                const char *name = entry->d_name;
                bool is_content = !*prefix && *name == '.' && unit_hash_is_valid(name + 1);
                char path[ATTACHED_NAME_MAX_BYTES + NAME_MAX + 2];
                _cleanup_(fd_closep) int inner = -1;
                bool stays;

                if (streq(name, ".") || streq(name, "..") || (tidies && !is_content))
                        continue;
                (void)snprintf(path, sizeof(path) - 1, "%s%s", prefix, name);
                stays = tidies ? !is_nameless(folder, name)
                               : (file && is_content) || is_named(file, path);
                inner = openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
                if (inner >= 0 && strlen(path) < ATTACHED_NAME_MAX_BYTES) {
                        memcpy(path + strlen(path), "/", 2);
                        clean(inner, path, file, false);
                }
                if (!stays)
                        (void)unlinkat(folder, name, inner >= 0 ? AT_REMOVEDIR : 0);
        }
}

/* Sets the modes for what a container mounts. This fails for files that now belong to another user. */
static void set_modes(int folder, const UnitFile *file) {
        mode_t own = 0700;

        FOREACH_OPTION (option, file, attached_modes_section, NULL) {
                char content[UNIT_HASH_BYTES + 1];
                _cleanup_(fd_closep) int fd = -1;

                if (!unit_hash_is_valid(option->value)) {
                        own = 0755;
                        continue;
                }
                content_name(option->value, content);
                fd = openat(folder, content, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
                if (fd >= 0)
                        (void)fchmod(fd, streq(option->name, "Executable") ? 0755 : 0644);
        }
        (void)fchmod(folder, own);
}

static int name_all(int folder, const UnitFile *file) {
        int r = 0;

        set_modes(folder, file);
        FOREACH_OPTION (option, file, "X-Fleet", "File") {
                AttachedFile attached;

                if (r == 0 && attached_read(option, &attached, NULL) == 0)
                        r = name_content(folder, &attached);
        }
        return r;
}

int attached_files_set(const char *directory, const char *unit, const UnitFile *file) {
        _cleanup_(fd_closep) const int folder = folder_open(directory, unit, false);
        int r = 0;

        if (!directory || folder == -ENOENT)
                return file && unit_file_get(file, "X-Fleet", "File") ? folder : 0;
        if (folder < 0)
                return folder;

        if (file)
                r = name_all(folder, file);
        if (r == 0)
                clean(folder, "", file, false);
        if (!file) {
                char path[PATH_MAX];

                (void)snprintf(path, sizeof(path), "%s/%s", directory, unit);
                (void)rmdir(path);
        }
        return r;
}

static bool lacks_name(int folder, const AttachedFile *file) {
        char name[ATTACHED_NAME_MAX_BYTES + 1];
        struct stat status;

        (void)snprintf(name, sizeof(name), "%.*s", (int)file->n_name_bytes, file->name);
        return fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) < 0 && errno == ENOENT;
}

int attached_files_add(const char *directory, const char *unit, const UnitFile *file) {
        _cleanup_(fd_closep) const int folder = folder_open(directory, unit, false);
        int r = 0;

        FOREACH_OPTION (option, file, "X-Fleet", "File") {
                AttachedFile attached;

                if (folder < 0)
                        return folder;
                if (r == 0 && attached_read(option, &attached, NULL) == 0 &&
                    lacks_name(folder, &attached))
                        r = name_content(folder, &attached);
        }
        return r;
}

void attached_files_tidy(const char *directory, const char *unit) {
        _cleanup_(fd_closep) const int folder = folder_open(directory, unit, false);

        if (folder >= 0)
                clean(folder, "", NULL, true);
}
