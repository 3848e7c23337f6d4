/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/data/reserve.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"

enum {
        PART_BYTES = 32 * 1024,
        RESERVE_BYTES = 32 * PART_BYTES,
        PLENTY_BYTES = 4 * RESERVE_BYTES,
};

static int open_reserve(const char *directory, int flags) {
        char path[PATH_MAX];

        (void)path_format(path, "%s/reserve", directory);
        return open(path, O_WRONLY | O_CLOEXEC | flags, 0600);
}

void reserve_keep(const char *directory) {
        _cleanup_(fd_closep) const int fd = open_reserve(directory, O_CREAT);
        struct statvfs disk;
        struct stat st;

        if (fd >= 0 && fstat(fd, &st) == 0 && st.st_size < RESERVE_BYTES &&
            fstatvfs(fd, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize >= PLENTY_BYTES)
                (void)posix_fallocate(fd, 0, RESERVE_BYTES);
}

bool reserve_spend(const char *directory) {
        _cleanup_(fd_closep) const int fd = open_reserve(directory, 0);
        struct stat st;

        return fd >= 0 && fstat(fd, &st) == 0 && st.st_size >= PART_BYTES &&
               ftruncate(fd, st.st_size - PART_BYTES) == 0 && fsync(fd) == 0;
}
