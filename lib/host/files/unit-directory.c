/* SPDX-License-Identifier: Apache-2.0 */

/* The folder of unit files.
 *
 * systemd may read a file at any time. So a file is written under a name that starts with a dot and
 * then renamed, and systemd never sees half of one. Nothing is synced to disk: after a power loss
 * the folder may be empty or outdated, and the agent writes the files that differ again.
 *
 * The mark ".reload" covers the time between changing the file of a loaded unit and the reload that
 * makes systemd read it. Without it, if the daemon died in between, the next one would take the new
 * file for what systemd has loaded.
 *
 * Names that start with a dot are never units. The folder is never held open, so an operator may
 * remove it, and a later write creates it again.
 */

#include "lib/host/files/unit-directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/quadlet.h"

enum {
        DIRECTORY_MODE = 0755, /* tests/compatibility.md 7.2 */
        FILE_MODE = 0644,
};

static const char stale_mark[] = ".reload";
static const char trial_name[] = ".trial";
static const char temporary_suffix[] = ".new";

static_assert(1 + UNIT_NAME_LOADABLE_MAX_BYTES + sizeof(temporary_suffix) - 1 <= NAME_MAX,
              "the temporary name of a unit's file must be a valid file name");

int unit_directory_init(UnitDirectory *directory, const char *path) {
        if (path[0] != '/')
                return -EINVAL;

        *directory = (UnitDirectory){ text_format("%s%s", path,
                                                  path[strlen(path) - 1] == '/' ? "" : "/") };
        return directory->path ? 0 : -ENOMEM;
}

void unit_directory_done(UnitDirectory *directory) {
        free(TAKE(directory->path));
}

int unit_directory_create(const UnitDirectory *directory) {
        _cleanup_(freep) char *path = strdup(directory->path);
        struct stat st;

        if (!path)
                return -ENOMEM;

        for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
                *slash = '\0';
                if (mkdir(path, DIRECTORY_MODE) < 0 && errno != EEXIST)
                        return -errno;
                *slash = '/';
        }

        if (stat(path, &st) < 0)
                return -errno;
        return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

int unit_directory_locate(const UnitDirectory *directory, const char *name,
                          char ret_path[PATH_MAX]) {
        return path_format(ret_path, "%s%s", directory->path, name);
}

int unit_directory_read(const UnitDirectory *directory, const char *name, char **ret_text,
                        size_t *ret_n_bytes) {
        _cleanup_(fd_closep) int fd = -1;
        char path[PATH_MAX];
        struct stat st;
        int r = unit_directory_locate(directory, name, path);

        if (r < 0)
                return r;

        fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        if (fd < 0 || fstat(fd, &st) < 0)
                return -errno;
        if (!S_ISREG(st.st_mode))
                return -EINVAL;
        if (st.st_size > UNIT_FILE_MAX_BYTES)
                return -EFBIG;
        return file_read_fd(fd, UNIT_FILE_MAX_BYTES, ret_text, ret_n_bytes);
}

int unit_directory_parse(const UnitDirectory *directory, const char *name, UnitFile **ret_file) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes = 0;
        int r = unit_directory_read(directory, name, &text, &n_bytes);

        return r < 0 ? r : unit_file_parse(text, n_bytes, ret_file, NULL);
}

static int write_file(const char *path, const char *text, size_t n_bytes) {
        _cleanup_(fd_closep) const int fd = open(
                path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, FILE_MODE);
        int r = fd < 0 ? -errno : file_write_all(fd, text, n_bytes);

        /* The umask may have removed permissions that systemd and people need. */
        if (r >= 0 && fchmod(fd, FILE_MODE) < 0)
                r = -errno;
        return r;
}

int unit_directory_write(UnitDirectory *directory, const char *name, const char *text,
                         size_t n_bytes) {
        char path[PATH_MAX], temporary[PATH_MAX];
        int r = unit_directory_locate(directory, name, path);

        if (r >= 0)
                r = path_format(temporary, "%s.%s%s", directory->path, name, temporary_suffix);
        if (r < 0)
                return r;

        r = write_file(temporary, text, n_bytes);
        if (r == -ENOENT) {
                r = unit_directory_create(directory);
                if (r >= 0)
                        r = write_file(temporary, text, n_bytes);
        }
        if (r >= 0 && rename(temporary, path) < 0)
                r = -errno;
        if (r < 0) {
                (void)unlink(temporary);
                directory->n_trial_bytes = n_bytes + 1;
        }
        return r;
}

/* Only a real write reveals a quota or a failing disk, and it must be as large as the failed one. */
static int try_writing(UnitDirectory *directory) {
        const size_t n_bytes = directory->n_trial_bytes;
        _cleanup_(freep) char *zeros = calloc(1, n_bytes);
        int r = zeros ? unit_directory_write(directory, trial_name, zeros, n_bytes) : -ENOMEM;
        const bool is_lasting = r == -ENOSPC || r == -EDQUOT || r == -EROFS || r == -EIO;

        (void)unit_directory_remove(directory, trial_name);
        directory->n_trial_bytes = is_lasting ? n_bytes : 0;
        return is_lasting ? r : 0;
}

int unit_directory_check(UnitDirectory *directory) {
        enum { UNIT_FILES = 3 }; /* a unit's file and drop-ins take a block and an inode each */
        struct statvfs fs;
        int r = directory->n_trial_bytes > 0 ? try_writing(directory) : 0;

        if (r < 0)
                return r;
        if (access(directory->path, W_OK) < 0 &&
            (errno == EROFS || errno == EACCES || errno == EPERM))
                return -EROFS;
        if (statvfs(directory->path, &fs) < 0)
                return 0;
        /* A file system without a limit reports a total of 0. Root may use reserved blocks; geteuid()
         * is called last, so that an idle daemon need not keep its page of libc in memory. */
        if (fs.f_blocks > 0 && fs.f_bavail < UNIT_FILES &&
            (fs.f_bfree < UNIT_FILES || geteuid() != 0))
                return -ENOSPC;
        return fs.f_files > 0 && fs.f_ffree < UNIT_FILES ? -ENOSPC : 0;
}

int unit_directory_remove(const UnitDirectory *directory, const char *name) {
        char path[PATH_MAX];
        int r = unit_directory_locate(directory, name, path);

        if (r < 0)
                return r;
        return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}

int unit_directory_set_stale(UnitDirectory *directory, bool is_stale) {
        char path[PATH_MAX];
        int r;

        if (!is_stale)
                return unit_directory_remove(directory, stale_mark);

        r = unit_directory_locate(directory, stale_mark, path);
        if (r < 0)
                return r;
        r = write_file(path, "", 0);
        if (r < 0)
                directory->n_trial_bytes = 1;
        return r;
}

bool unit_directory_is_stale(const UnitDirectory *directory) {
        char path[PATH_MAX];

        return unit_directory_locate(directory, stale_mark, path) >= 0 && access(path, F_OK) >= 0;
}

void unit_directory_remove_link(const UnitDirectory *directory, const char *link_directory,
                                const char *name) {
        char link[PATH_MAX], target[PATH_MAX], path[PATH_MAX];

        if (link_directory && path_format(link, "%s/%s", link_directory, name) == 0 &&
            unit_directory_locate(directory, name, path) == 0 &&
            file_read_link(AT_FDCWD, link, target) && streq(target, path))
                (void)unlink(link);
}

bool unit_directory_is_unit(const char *name) {
        return name[0] != '.' && unit_name_check(name, NULL) == 0 &&
               quadlet_kind(name) == QUADLET_NONE;
}

static bool is_temporary(const char *name) {
        size_t n = strlen(name), n_suffix = strlen(temporary_suffix);

        return name[0] == '.' && n > n_suffix && streq(name + n - n_suffix, temporary_suffix);
}

int unit_directory_scan(const UnitDirectory *directory, int (*fn)(const char *name, void *userdata),
                        void *userdata) {
        _cleanup_(directory_closep) DIR *stream = opendir(directory->path);
        struct dirent *item;
        int r;

        if (!stream)
                return -errno;

        while ((errno = 0, item = readdir(stream))) {
                if (item->d_type == DT_DIR)
                        continue;
                if (is_temporary(item->d_name))
                        (void)unit_directory_remove(directory, item->d_name);
                r = unit_directory_is_unit(item->d_name) ? fn(item->d_name, userdata) : 0;
                if (r != 0)
                        return r;
        }
        return -errno;
}
