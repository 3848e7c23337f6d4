/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/backup/folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "programs/admin/pki/machine.h"

#define NAME_FORMAT "%Y%m%dT%H%M%SZ.backup"

enum { RESERVE_BYTES = 8 * 1024 * 1024 };

const char *backup_folder_path(const char *name, char room[static PATH_MAX]) {
        (void)snprintf(room, PATH_MAX, "%.4000s%s%s", state_path(STATE_BACKUPS).text,
                       *name ? "/" : "", name);
        return room;
}

static void name_format(time_t at, char ret_name[static BACKUP_FILE_NAME_BYTES]) {
        struct tm parts;

        if (!gmtime_r(&at, &parts) ||
            strftime(ret_name, BACKUP_FILE_NAME_BYTES, NAME_FORMAT, &parts) == 0)
                *ret_name = '\0';
}

/* The time in a name, or -1. */
static time_t name_parse(const char *name) {
        char again[BACKUP_FILE_NAME_BYTES];
        struct tm parts = { 0 };
        time_t at;

        if (!strptime(name, NAME_FORMAT, &parts))
                return -1;
        at = timegm(&parts);
        name_format(at, again);
        return streq(again, name) ? at : -1;
}

bool backup_name_is_valid(const char *name) {
        return name_parse(name) >= 0;
}

void backup_name_next(const StrList *names, uint64_t now_s,
                      char ret_name[static BACKUP_FILE_NAME_BYTES]) {
        const time_t last = names->n_items > 0 ? name_parse(names->items[names->n_items - 1]) : -1;

        name_format((time_t)now_s > last ? (time_t)now_s : last + 1, ret_name);
}

static bool is_partial(const char *name) {
        return strstr(name, ".backup.partial-");
}

static int list(bool (*is_wanted)(const char *name), StrList *names, Diag *diag) {
        char path[PATH_MAX];
        _cleanup_(directory_closep) DIR *folder = opendir(backup_folder_path("", path));
        int r = folder || errno == ENOENT ? 0 : -errno;

        for (const struct dirent *item; folder && r == 0 && (item = readdir(folder));)
                if (is_wanted(item->d_name))
                        r = strlist_add(names, item->d_name);
        if (r < 0)
                return diag_set(diag, r, "cannot read %s: %s", path, strerror(-r));
        strlist_sort(names);
        return 0;
}

int backup_folder_list(StrList *names, Diag *diag) {
        return list(backup_name_is_valid, names, diag);
}

int backup_folder_newest(char ret_path[static PATH_MAX], BackupHead *ret_head, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = backup_folder_list(&names, diag);

        if (r < 0)
                return r;
        for (size_t i = names.n_items; i > 0; i--) {
                r = backup_read(backup_folder_path(names.items[i - 1], ret_path), ret_head, NULL,
                                NULL, diag);
                if (r != -EBADMSG && r != -ENOEXEC && r != -EIO)
                        return r;
        }
        return diag_set(diag, -ENOENT, "%s has no backup%s", backup_folder_path("", ret_path),
                        names.n_items > 0 ? " that is not damaged" : "");
}

uint64_t backup_folder_daily_s(void) {
        _cleanup_(strlist_done) StrList names = { 0 };

        (void)backup_folder_list(&names, NULL);
        for (size_t i = names.n_items; i > 0; i--) {
                char path[PATH_MAX];
                BackupHead head;

                if (backup_read(backup_folder_path(names.items[i - 1], path), &head, NULL, NULL,
                                NULL) == 0 &&
                    !head.is_interim)
                        return head.at_s;
        }
        return 0;
}

static int remove_file(const char *name, Diag *diag) {
        char path[PATH_MAX];

        return unlink(backup_folder_path(name, path)) == 0 || errno == ENOENT
                       ? 0
                       : diag_set(diag, -errno, "cannot remove %s: %s", path, strerror(errno));
}

int backup_folder_lock(int *ret_fd, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        char path[PATH_MAX];
        int fd = -1, r;

        if (mkdir(backup_folder_path("", path), 0700) == 0 || errno == EEXIST)
                fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || flock(fd, LOCK_EX) < 0)
                r = diag_set(diag, -errno, "cannot use %s: %s", path, strerror(errno));
        else
                r = list(is_partial, &names, diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                r = remove_file(names.items[i], diag);
        if (r == 0)
                *ret_fd = fd;
        else
                fd_closep(&fd);
        return r;
}

int backup_folder_check_room(size_t n_bytes, Diag *diag) {
        char path[PATH_MAX];
        struct statvfs disk;

        if (statvfs(backup_folder_path("", path), &disk) < 0 || disk.f_blocks == 0 ||
            (uint64_t)disk.f_bavail * disk.f_frsize >= (uint64_t)n_bytes + RESERVE_BYTES)
                return 0;
        return diag_set(diag, -ENOSPC, "the disk of %s is full, or nearly so: make room there",
                        path);
}

int backup_folder_prune(size_t n_kept, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        size_t n_interims = BACKUP_INTERIMS_KEPT;
        int r = backup_folder_list(&names, diag);

        for (size_t i = names.n_items; r == 0 && i > 0; i--) {
                char path[PATH_MAX];
                BackupHead head = { 0 };
                const char *file = backup_folder_path(names.items[i - 1], path);
                const int state = n_kept > 0 ? backup_read(file, &head, NULL, NULL, NULL)
                                             : -EBADMSG;
                size_t *n_left = head.is_interim ? &n_interims : &n_kept;

                /* A file that cannot be read, but may be sound, stays and is not counted. */
                if (state == 0 && *n_left > 0)
                        --*n_left;
                else if (state == 0 || state == -EBADMSG || state == -ENOEXEC)
                        r = remove_file(names.items[i - 1], diag);
        }
        return r;
}
