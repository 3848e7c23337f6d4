/* SPDX-License-Identifier: Apache-2.0 */

/* restic's cache. Without one, a prune makes a request for each folder of each snapshot of all units.
 * restic sets it no limit. Listings and restores do without it, so that they show what the repository
 * really has. */

#include <fcntl.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "programs/transfer/repository/restic.h"

#define CACHE_DIRECTORY "/var/cache/fleet-restic"

enum { KEPT_MAX_BYTES = 1000 * 1000 * 1000 };

const char cache_flag[] = "--cache-dir=" CACHE_DIRECTORY;

bool cache_has_room(void) {
        return disk_spare_bytes(CACHE_DIRECTORY) > 0;
}

int cache_open(void) {
        int fd;

        (void)mkdir(CACHE_DIRECTORY, 0700);
        fd = open(CACHE_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0 && flock(fd, LOCK_SH) == 0 && cache_has_room())
                return fd;
        cache_close(fd, true);
        return -1;
}

static bool may_stay(void) {
        _cleanup_(tree_done) Tree tree = { 0 };

        return tree_scan(CACHE_DIRECTORY, NULL, &tree, NULL) == 0 &&
               tree.bytes <= MIN(KEPT_MAX_BYTES, disk_spare_bytes(CACHE_DIRECTORY));
}

void cache_close(int fd, bool is_suspect) {
        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && (is_suspect || !may_stay()))
                (void)run_words(NULL, NULL, "find", CACHE_DIRECTORY "/", "-mindepth", "1",
                                "-delete", NULL);
        fd_closep(&fd);
}
