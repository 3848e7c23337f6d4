/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/files/drop-in.h"

#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"

/* Used like a unit's name. Its drop-in folder has a hard link to the latest file of each name that
 * drop_in_set() has written, for the next unit to share. systemd ignores hidden files. */
static const char last_written[] = ".fleet-shared";

int drop_in_locate(const char *link_directory, const char *name, const char *file,
                   char ret_path[PATH_MAX]) {
        *ret_path = '\0';
        return link_directory ? path_format(ret_path, "%s/%s.d/%s", link_directory, name, file)
                              : -ENOTDIR;
}

static int make_folders(const char *link_directory, const char *name, const char *file,
                        char ret_path[PATH_MAX]) {
        int r = drop_in_locate(link_directory, name, "", ret_path);

        if (r < 0)
                return r;
        /* A user's manager creates this folder only with its first link. */
        (void)mkdir(link_directory, 0755);
        if (mkdir(ret_path, 0755) < 0 && errno != EEXIST)
                return -errno;
        return drop_in_locate(link_directory, name, file, ret_path);
}

bool drop_in_exists(const char *link_directory, const char *name, const char *file) {
        char path[PATH_MAX];
        struct stat st;

        return drop_in_locate(link_directory, name, file, path) == 0 && lstat(path, &st) == 0;
}

int drop_in_write(const char *link_directory, const char *name, const char *file,
                  const char *text) {
        char path[PATH_MAX];
        int r = make_folders(link_directory, name, file, path);

        return r < 0 ? r : file_write(path, text, strlen(text), 0644);
}

int drop_in_link(const char *link_directory, const char *name, const char *file,
                 const char *target) {
        char path[PATH_MAX];
        int r = make_folders(link_directory, name, file, path);

        if (r < 0)
                return r;
        if (symlink(target, path) < 0)
                return errno == EEXIST ? 0 : -errno;
        return 1;
}

static int remove_with_folder(char *path) {
        if (unlink(path) < 0)
                return -errno;
        /* Fails if the folder contains other drop-ins, which is fine. */
        *strrchr(path, '/') = '\0';
        (void)rmdir(path);
        return 0;
}

int drop_in_remove(const char *link_directory, const char *name, const char *file) {
        char path[PATH_MAX];
        struct stat st;
        int r;

        if (drop_in_locate(link_directory, name, file, path) < 0 || lstat(path, &st) < 0)
                return 0;
        r = remove_with_folder(path);
        if (drop_in_locate(link_directory, last_written, file, path) == 0 &&
            lstat(path, &st) == 0 && st.st_nlink == 1)
                (void)remove_with_folder(path);
        return r ?: 1;
}

/* An existing drop-in is replaced by a new file, never a link: systemd detects changes by mtime. */
static int write_shared(const char *link_directory, const char *name, const char *file,
                        const char *text) {
        char path[PATH_MAX], last[PATH_MAX];
        int r = make_folders(link_directory, name, file, path);

        if (r < 0 || file_has_text(path, text))
                return r;
        (void)drop_in_locate(link_directory, last_written, file, last);
        if (file_has_text(last, text) && link(last, path) == 0)
                return 0;

        r = file_write(path, text, strlen(text), 0644);
        if (r == 0 && make_folders(link_directory, last_written, file, last) == 0) {
                (void)unlink(last);
                (void)link(path, last);
        }
        return r;
}

int drop_in_set(const char *link_directory, const char *name, const char *file, const char *text) {
        const int r = text ? write_shared(link_directory, name, file, text)
                           : drop_in_remove(link_directory, name, file);

        return r < 0 ? r : 0;
}
