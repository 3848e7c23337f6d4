/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/podman.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"

const char *podman_generator(void) {
        /* First the places where podman installs it, then its links among systemd's generators. */
        static const char paths[][64] = {
                "/usr/local/libexec/podman/quadlet",
                "/usr/libexec/podman/quadlet",
                "/etc/systemd/system-generators/podman-system-generator",
                "/usr/lib/systemd/system-generators/podman-system-generator",
        };

        for (size_t i = 0; i < ELEMENTSOF(paths); i++)
                if (access(paths[i], X_OK) == 0)
                        return paths[i];
        return NULL;
}

static int run(const char *const *argv, Spawn spawn, int fd, Buf *out) {
        int fds[2], status = 0, r;
        pid_t pid;

        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;
        spawn.fds[fd] = fds[1];
        pid = spawn_program(&spawn, (char *const *)argv, NULL);
        (void)close(fds[1]);
        r = pid < 0 ? pid : buf_append_fd(out, fds[0]);
        (void)close(fds[0]);
        if (pid > 0 && TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
                return -errno;
        r = r ?: buf_append_string(out, "");
        return r < 0 ? r : status != 0;
}

int podman_run(const char *const *argv, int fd, Buf *out) {
        return run(argv, (Spawn){ .fds = { -1, -1, -1 } }, fd, out);
}

int podman_ask(const char *const *argv, Buf *out) {
        _cleanup_(fd_closep) const int null_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);

        return run(argv, (Spawn){ .fds = { -1, -1, null_fd } }, STDOUT_FILENO, out);
}
