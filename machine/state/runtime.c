/* SPDX-License-Identifier: Apache-2.0 */

/* The runtime directory holds the number of the lease to which this machine's records are attached.
 * A daemon that restarts continues with that lease, so other machines notice nothing. A second
 * daemon beside a running one would do the same, and both would act for one machine. So the daemon
 * takes a lock, which the kernel releases when the process ends.
 */

#include "machine/state/runtime.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

static const struct {
        char name[12];
        uint8_t offset; /* offset in Runtime of the member with the file's path */
} files[] = {
        { RUNTIME_LEASE_NAME, offsetof(Runtime, lease_path) },
        { "jobs", offsetof(Runtime, job_path) },
        { "requests", offsetof(Runtime, requests_path) },
        { "reboot", offsetof(Runtime, reboot_path) },
        { "api.sock", offsetof(Runtime, socket_path) },
        { "guard", offsetof(Runtime, guard_path) },
        { "checks", offsetof(Runtime, checks_directory) },
        { "data", offsetof(Runtime, data_directory) },
        { "quadlet", offsetof(Runtime, quadlet_directory) },
        { "names", offsetof(Runtime, names_directory) },
        { "files", offsetof(Runtime, files_directory) },
};

static int lock(Runtime *runtime, const char *directory, Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/lock", directory);

        if (!path)
                return -ENOMEM;

        runtime->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (runtime->lock_fd < 0)
                return diag_set(diag, -errno, "cannot write %s: %s", path, strerror(errno));
        if (flock(runtime->lock_fd, LOCK_EX | LOCK_NB) == 0)
                return 0;
        if (errno == EWOULDBLOCK)
                return diag_set(diag, -errno, "another fleetd runs on this machine: it holds %s",
                                path);
        return diag_set(diag, -errno, "cannot lock %s: %s", path, strerror(errno));
}

static char **path_of(Runtime *runtime, size_t i) {
        return (char **)((char *)runtime + files[i].offset);
}

int runtime_open(Runtime *ret_runtime, const char *path, Diag *diag) {
        _cleanup_(runtime_done) Runtime runtime = { .lock_fd = -1 };
        _cleanup_(freep) char *directory = NULL;
        int r;

        path = path && *path ? path : RUNTIME_DEFAULT_PATH;
        directory = strndup(path, strcspn(path, ":"));
        if (!directory)
                return -ENOMEM;
        if (mkdir(directory, 0755) < 0 && errno != EEXIST)
                return diag_set(diag, -errno, "cannot make the runtime directory %s: %s", directory,
                                strerror(errno));

        for (size_t i = 0; i < ELEMENTSOF(files); i++) {
                *path_of(&runtime, i) = text_format("%s/%s", directory, files[i].name);
                if (!*path_of(&runtime, i))
                        return -ENOMEM;
        }
        r = lock(&runtime, directory, diag);
        if (r < 0)
                return r;

        *ret_runtime = runtime;
        runtime = (Runtime){ .lock_fd = -1 };
        return 0;
}

void runtime_done(Runtime *runtime) {
        fd_closep(&runtime->lock_fd);
        for (size_t i = 0; i < ELEMENTSOF(files); i++)
                free(*path_of(runtime, i));
        *runtime = (Runtime){ .lock_fd = -1 };
}
