/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/data/source.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "programs/data/manager.h"

static const char uuid_directory[] = "/dev/disk/by-uuid";

/* A line of mountinfo. Escapes stay, so a path with a blank names no file. */
typedef struct MountLine {
        uint64_t id;
        char root[1024], point[1024], device[1024];
} MountLine;

static bool read_mount(FILE *table, MountLine *ret_mount) {
        _cleanup_(freep) char *line = NULL;
        size_t n_bytes = 0;

        while (getline(&line, &n_bytes, table) > 0)
                if (sscanf(line, "%" SCNu64 " %*s %*s %1023s %1023s", &ret_mount->id,
                           ret_mount->root, ret_mount->point) == 3 &&
                    sscanf(strstr(line, " - ") ?: "", " - %*s %1023s", ret_mount->device) == 1)
                        return true;
        return false;
}

/* Finds the item's folder below another mount, which is there without the unit. */
static bool find_bound(FILE *table, const MountLine *own, const DataItem *item,
                       char ret_path[PATH_MAX]) {
        _cleanup_(freep) char *real = realpath(item->path, NULL);
        struct stat wanted, found;
        char path[PATH_MAX];
        MountLine other;

        if (!real || !begins_with(real, own->point) || stat(real, &wanted) < 0)
                return false;
        rewind(table);
        while (read_mount(table, &other))
                if (other.id != own->id && streq(other.device, own->device) &&
                    begins_with(own->root, other.root) &&
                    path_format(path, "%s/%s%s", other.point, own->root + strlen(other.root),
                                real + strlen(own->point)) == 0 &&
                    stat(path, &found) == 0 && found.st_dev == wanted.st_dev &&
                    found.st_ino == wanted.st_ino && manager_mounts(path))
                        return realpath(path, ret_path) != NULL;
        return false;
}

static bool find_image(dev_t device, char ret_path[PATH_MAX]) {
        _cleanup_(freep) char *image = NULL;

        (void)path_format(ret_path, "/sys/dev/block/%u:%u/loop/backing_file", major(device),
                          minor(device));
        return file_read(ret_path, PATH_MAX, &image, NULL) == 0 &&
               realpath(text_trim(image), ret_path);
}

static bool find_uuid(dev_t device, char ret_path[PATH_MAX]) {
        _cleanup_(directory_closep) DIR *links = opendir(uuid_directory);
        const struct dirent *link;
        struct stat st;

        while (links && (link = readdir(links)))
                if (fstatat(dirfd(links), link->d_name, &st, 0) == 0 && st.st_rdev == device)
                        return path_format(ret_path, "%s/%s", uuid_directory, link->d_name) == 0;
        return false;
}

static bool find_device(const MountLine *own, uint64_t start_us, char ret_path[PATH_MAX]) {
        struct statx st;
        dev_t device;

        if (statx(AT_FDCWD, own->device, 0, STATX_BASIC_STATS | STATX_BTIME, &st) < 0 ||
            !S_ISBLK(st.stx_mode))
                return false;
        device = makedev(st.stx_rdev_major, st.stx_rdev_minor);
        if (find_image(device, ret_path))
                return manager_mounts(ret_path);
        if (!(st.stx_mask & STATX_BTIME))
                st.stx_btime = st.stx_ctime;
        return (uint64_t)st.stx_btime.tv_sec < start_us / US_PER_S && find_uuid(device, ret_path);
}

void source_find(const DataItem *item, uint64_t start_us, char ret_source[NOTE_SOURCE_BYTES]) {
        FILE *table = fopen("/proc/self/mountinfo", "re");
        bool is_found = false;
        char path[PATH_MAX];
        MountLine own;

        if (!table)
                return;
        while (!is_found && read_mount(table, &own))
                is_found = own.id == item->folder.mount_id;
        if (is_found &&
            (find_bound(table, &own, item, path) || find_device(&own, start_us, path)) &&
            strlen(path) < NOTE_SOURCE_BYTES && !strchr(path, '\n'))
                memcpy(ret_source, path, strlen(path) + 1);
        (void)fclose(table);
}
