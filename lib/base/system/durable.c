/* SPDX-License-Identifier: Apache-2.0 */

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

static int sync_path(const char *path) {
        _cleanup_(fd_closep) const int fd = open(path, O_RDONLY | O_CLOEXEC);

        /* Ignore EINVAL: some file systems cannot sync a directory. */
        return fd < 0 || (fsync(fd) < 0 && errno != EINVAL) ? -errno : 0;
}

int durable_sync_parent(const char *path) {
        _cleanup_(freep) char *copy = strdup(path);
        const int r = copy ? sync_path(dirname(copy)) : -ENOMEM;

        /* Ignore EACCES: a user may be allowed to write to a directory, but not to read it. */
        return r == -EACCES ? 0 : r;
}

int durable_rename(const char *from, const char *to, bool replaces) {
        const int r = sync_path(from);

        if (r < 0)
                return r;
        if (!replaces && renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
                return durable_sync_parent(to);
        /* Some file systems, such as NFS, lack RENAME_NOREPLACE, so check for the file by hand. */
        if (!replaces && access(to, F_OK) == 0)
                return -EEXIST;
        return rename(from, to) < 0 ? -errno : durable_sync_parent(to);
}

int durable_remove(const char *path) {
        if (unlink(path) < 0)
                return errno == ENOENT ? 0 : -errno;
        return durable_sync_parent(path);
}

static int make_parents(char *path) {
        int r = 0;

        for (char *slash = path; r == 0 && (slash = strchr(slash + 1, '/'));) {
                *slash = '\0';
                if (access(path, F_OK) < 0)
                        r = mkdir(path, 0700) < 0 && errno != EEXIST ? -errno
                                                                     : durable_sync_parent(path);
                *slash = '/';
        }
        return r;
}

/* Removes PATH.partial-PID files that dead processes have left. `temporary` is our own such path. */
static void remove_abandoned(const char *temporary) {
        _cleanup_(freep) char *copy = strdup(temporary);
        const char *slash = strrchr(temporary, '/'), *name = slash ? slash + 1 : temporary;
        const size_t n = (size_t)(strrchr(name, '-') - name) + 1;
        _cleanup_(directory_closep) DIR *folder = copy ? opendir(dirname(copy)) : NULL;

        for (const struct dirent *entry; folder && (entry = readdir(folder));) {
                const pid_t pid = strncmp(entry->d_name, name, n) == 0
                                          ? (pid_t)strtol(entry->d_name + n, NULL, 10)
                                          : 0;

                if (pid > 0 && (pid == getpid() || (kill(pid, 0) < 0 && errno == ESRCH)))
                        (void)unlinkat(dirfd(folder), entry->d_name, 0);
        }
}

int durable_write(const char *path, const void *bytes, size_t n_bytes, mode_t mode) {
        _cleanup_(freep) char *temporary = text_format("%s.partial-%d", path, (int)getpid());
        int fd, r = temporary ? make_parents(temporary) : -ENOMEM;

        if (r < 0)
                return r;
        remove_abandoned(temporary);
        fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0)
                return -errno;
        r = fchmod(fd, mode) < 0 ? -errno : file_write_all(fd, bytes, n_bytes);
        if (close(fd) < 0 && r == 0)
                r = -errno;
        r = r ?: durable_rename(temporary, path, true);
        if (r < 0)
                (void)unlink(temporary);
        return r;
}
