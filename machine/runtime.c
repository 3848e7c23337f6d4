/* SPDX-License-Identifier: Apache-2.0 */

/* The runtime directory holds the number of the lease to which this machine's records are attached.
 * A daemon that restarts continues with that lease, so other machines notice nothing. A second
 * daemon beside a running one would do the same, and both would act for one machine. So the daemon
 * takes a lock, which the kernel releases when the process ends.
 */

#include "machine/runtime.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"

static int path_join(const char *directory, const char *name, char **ret_path) {
        return asprintf(ret_path, "%s/%s", directory, name) < 0 ? -ENOMEM : 0;
}

static int lock(const char *directory, Diag *diag) {
        _cleanup_(freep) char *path = NULL;
        int fd, r;

        r = path_join(directory, "lock", &path);
        if (r < 0)
                return r;

        fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (fd < 0)
                return diag_set(diag, -errno, "cannot write %s: %s", path, strerror(errno));
        if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
                r = -errno;
                (void)close(fd);
                if (r == -EWOULDBLOCK)
                        return diag_set(diag, r, "another fleetd runs on this machine: it holds %s",
                                        path);
                return diag_set(diag, r, "cannot lock %s: %s", path, strerror(-r));
        }
        return fd;
}

static int name_files(Runtime *runtime, const char *directory) {
        int r = path_join(directory, "lease", &runtime->lease_path);

        if (r == 0)
                r = path_join(directory, "jobs", &runtime->job_path);
        if (r == 0)
                r = path_join(directory, "requests", &runtime->requests_path);
        if (r == 0)
                r = path_join(directory, "reboot", &runtime->reboot_path);
        if (r == 0)
                r = path_join(directory, "api.sock", &runtime->socket_path);
        if (r == 0)
                r = path_join(directory, "guard", &runtime->guard_path);
        if (r == 0)
                r = path_join(directory, "checks", &runtime->checks_directory);
        if (r == 0)
                r = path_join(directory, "quadlet", &runtime->quadlet_directory);
        if (r == 0)
                r = path_join(directory, "names", &runtime->names_directory);
        return r < 0 ? r : path_join(directory, "files", &runtime->files_directory);
}

int runtime_open(Runtime *ret_runtime, const char *path, Diag *diag) {
        _cleanup_(runtime_done) Runtime runtime = { .lock_fd = -1 };
        _cleanup_(freep) char *directory = NULL;
        int r;

        path = path && *path ? path : "/run/fleet";
        directory = strndup(path, strcspn(path, ":"));
        if (!directory)
                return -ENOMEM;
        if (mkdir(directory, 0755) < 0 && errno != EEXIST)
                return diag_set(diag, -errno, "cannot make the runtime directory %s: %s", directory,
                                strerror(errno));

        r = name_files(&runtime, directory);
        if (r == 0)
                r = lock(directory, diag);
        if (r < 0)
                return r;

        runtime.lock_fd = r;
        *ret_runtime = runtime;
        runtime = (Runtime){ .lock_fd = -1 };
        return 0;
}

void runtime_done(Runtime *runtime) {
        if (runtime->lock_fd >= 0)
                (void)close(runtime->lock_fd);
        free(runtime->lease_path);
        free(runtime->job_path);
        free(runtime->requests_path);
        free(runtime->reboot_path);
        free(runtime->guard_path);
        free(runtime->socket_path);
        free(runtime->checks_directory);
        free(runtime->quadlet_directory);
        free(runtime->names_directory);
        free(runtime->files_directory);
        *runtime = (Runtime){ .lock_fd = -1 };
}
