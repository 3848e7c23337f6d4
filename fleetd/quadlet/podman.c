/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/quadlet/podman.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

const char *podman_generator(void) {
        /* Where podman installs it, or else by the link that systemd uses. */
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

static int spawn(const char *const *argv, int pipe_fd, int fd, pid_t *ret_pid) {
        posix_spawn_file_actions_t actions;
        int error = posix_spawn_file_actions_init(&actions);

        if (error != 0)
                return -error;
        error = posix_spawn_file_actions_adddup2(&actions, pipe_fd, fd);
        if (error == 0)
                error = posix_spawnp(ret_pid, argv[0], &actions, NULL, (char *const *)argv,
                                     environ);
        (void)posix_spawn_file_actions_destroy(&actions);
        return -error;
}

int podman_run(const char *const *argv, int fd, Buf *out) {
        int fds[2], status = 0, r;
        pid_t pid = 0;

        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;
        r = spawn(argv, fds[1], fd, &pid);
        (void)close(fds[1]);
        if (r == 0)
                r = buf_append_fd(out, fds[0]);
        (void)close(fds[0]);
        if (pid > 0 && TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
                return -errno;
        if (r == 0)
                r = buf_append_string(out, "");
        return r < 0 ? r : status != 0;
}
