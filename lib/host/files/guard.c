/* SPDX-License-Identifier: Apache-2.0 */

/* The files of the guard. fleet adds to a unit with a drop-in, so the unit's own file stays byte
 * for byte as its author wrote it. The drop-in also sets a stop timeout if the author set none:
 * every machine must be able to tell how long a stop may take, so it cannot depend on the defaults
 * of this machine's systemd (lib/unit/options/exclusive.h). */

#include "lib/host/files/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/requirements.h"

static const char drop_in_name[] = "50-fleet-exclusive.conf";

/* Overwrites the spare file, and swaps the two. What is left of a longer line does not
 * matter to guard_read(). */
static bool exchange(const char *path, const char *spare, const char *text) {
        _cleanup_(fd_closep) const int fd = open(spare, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);

        return fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text) &&
               renameat2(AT_FDCWD, spare, AT_FDCWD, path, RENAME_EXCHANGE) == 0;
}

int guard_write(const char *path, uint64_t until_us) {
        char text[32], spare[PATH_MAX];
        int r = path_format(spare, "%s.spare", path);

        if (r < 0)
                return r;
        (void)snprintf(text, sizeof(text), "%" PRIu64 "\n", until_us);
        if (exchange(path, spare, text))
                return 0;

        r = file_write(path, text, strlen(text), 0644);
        if (r == 0)
                (void)file_write(spare, text, strlen(text), 0644);
        return r;
}

int guard_read(const char *path, uint64_t *ret_until_us) {
        char text[32] = "", end;
        _cleanup_(fd_closep) const int fd = open(path, O_RDONLY | O_CLOEXEC);

        if (fd < 0 || read(fd, text, sizeof(text) - 1) < 0)
                return -errno;
        return sscanf(text, "%" SCNu64 "%c", ret_until_us, &end) == 2 && end == '\n' ? 0 : -EBADMSG;
}

/* By default a socket or path comes before basic.target, and the guard after it. In a shutdown that
 * is a cycle, and the unit's stop waits for that of fleetd, which waits to release the unit's lock. */
static const char *ordering_of(const char *name) {
        return STREQ_ANY(strrchr(name, '.'), ".socket", ".path")
                       ? "DefaultDependencies=no\nConflicts=shutdown.target\nBefore=shutdown.target\n"
                       : "";
}

static int write_drop_in(const char *link_directory, const char *name, const UnitFile *file) {
        const char *section = exclusive_section_without_timeout(file);
        char text[512];
        int n = snprintf(text, sizeof(text),
                         "# Written by fleet: the unit is Exclusive (fleet.unit(5)).\n"
                         "[Unit]\nBindsTo=fleet-guard.service\nAfter=fleet-guard.service\n%s",
                         ordering_of(name));

        if (section)
                (void)snprintf(text + n, sizeof(text) - (size_t)n, "\n[%s]\n%s=%d\n", section,
                               streq(section, "Service") ? "TimeoutStopSec" : "TimeoutSec",
                               EXCLUSIVE_STOP_DEFAULT_S);
        return drop_in_set(link_directory, name, drop_in_name, text);
}

int guard_bind(const char *link_directory, const char *name, const UnitFile *file) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r = file ? requirements_new(&requirements, file, name) : 0;

        if (r < 0)
                return r;
        if (requirements && requirements->exclusive)
                return write_drop_in(link_directory, name, file);
        return drop_in_set(link_directory, name, drop_in_name, NULL);
}
