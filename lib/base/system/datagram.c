/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/datagram.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

int datagram_open(const char *path) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        size_t n_path = strlen(path);
        int fd, r;

        if (n_path == 0 || n_path >= sizeof(address.sun_path))
                return -EINVAL;
        memcpy(address.sun_path, path, n_path);
        if (path[0] == '@')
                address.sun_path[0] = '\0';

        fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0)
                return -errno;
        if (connect(fd, (const struct sockaddr *)&address,
                    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n_path)) < 0) {
                r = -errno;
                (void)close(fd);
                return r;
        }
        return fd;
}

void datagram_notify(const char *state) {
        const char *path = getenv("NOTIFY_SOCKET");
        const int fd = path ? datagram_open(path) : -1;

        if (fd < 0)
                return;
        (void)fcntl(fd, F_SETFL, 0);
        (void)send(fd, state, strlen(state), 0);
        (void)close(fd);
}
