/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/export/disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

static int cannot_write(const char *name, int error, Diag *diag) {
        return diag_set(diag, error, "cannot write %.300s: %s", name, strerror(-error));
}

/* Errors are ignored: opening the file will report a directory that is missing. */
static void make_parents(char *path) {
        for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
                *slash = '\0';
                (void)mkdir(path, 0777);
                *slash = '/';
        }
}

int disk_create(const char *folder, const char *name, const Buf *content, DiskMode mode,
                Diag *diag) {
        const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
        char path[PATH_MAX];
        int fd, r = path_format(path, "%s/%s", folder, name);

        if (r < 0)
                return cannot_write(name, r, diag);
        fd = open(path, flags, (mode_t)mode);
        if (fd < 0 && errno == ENOENT) {
                make_parents(path);
                fd = open(path, flags, (mode_t)mode);
        }
        if (fd < 0)
                return cannot_write(name, -errno, diag);
        r = file_write_all(fd, content->data, content->n_bytes);
        if (close(fd) < 0 && r == 0)
                r = -errno;
        return r < 0 ? cannot_write(name, r, diag) : 0;
}

int disk_link(const char *folder, const char *name, const char *target, Diag *diag) {
        char path[PATH_MAX];
        int r = path_format(path, "%s/%s", folder, name);

        if (r == 0 && symlink(target, path) < 0)
                r = -errno;
        return r < 0 ? cannot_write(name, r, diag) : 0;
}

static int move(const char *from, const char *to, const char *name) {
        char old_path[PATH_MAX], new_path[PATH_MAX];
        struct stat status;

        if (path_format(old_path, "%s/%s", from, name) < 0 ||
            path_format(new_path, "%s/%s", to, name) < 0)
                return -ENAMETOOLONG;
        if (renameat2(AT_FDCWD, old_path, AT_FDCWD, new_path, RENAME_NOREPLACE) == 0)
                return 0;
        if (errno != EINVAL && errno != ENOSYS)
                return -errno;

        /* Some file systems, such as NFS, do not support RENAME_NOREPLACE. */
        if (lstat(new_path, &status) == 0)
                return -EEXIST;
        return rename(old_path, new_path) < 0 ? -errno : 0;
}

int disk_move_all(const char *from, const char *to, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        struct dirent **entries;
        const int n_entries = scandir(from, &entries, NULL, alphasort);

        if (n_entries < 0)
                return cannot_write(to, -errno, diag);
        for (int i = 0; i < n_entries; i++) {
                if (!STREQ_ANY(entries[i]->d_name, ".", ".."))
                        xstrlist_add(&names, entries[i]->d_name);
                free(entries[i]);
        }
        free(entries);

        for (size_t i = 0; i < names.n_items; i++) {
                const int r = move(from, to, names.items[i]);

                if (r == 0)
                        continue;
                for (size_t k = 0; k < i; k++)
                        (void)move(to, from, names.items[k]);
                return r == -EEXIST ? diag_set(diag, r, "it has %s already: name a new folder",
                                               names.items[i])
                                    : cannot_write(names.items[i], r, diag);
        }
        return 0;
}
