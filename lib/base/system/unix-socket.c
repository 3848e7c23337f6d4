/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/unix-socket.h"

#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"

enum { BACKLOG = 64 }; /* pending connections: more than fleetctl opens at a time */

static int open_for(const char *path, int flags, struct sockaddr_un *ret_address) {
        int fd;

        *ret_address = (struct sockaddr_un){ .sun_family = AF_UNIX };
        if (strlen(path) >= sizeof(ret_address->sun_path))
                return -ENAMETOOLONG;
        memcpy(ret_address->sun_path, path, strlen(path) + 1);
        fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
        return fd < 0 ? -errno : fd;
}

static int give_up(int fd) {
        const int r = -errno;

        (void)close(fd);
        return r;
}

int unix_socket_connect(const char *path, uint64_t timeout_us) {
        const struct timeval limit = { .tv_sec = (time_t)(timeout_us / US_PER_S),
                                       .tv_usec = (suseconds_t)(timeout_us % US_PER_S) };
        struct sockaddr_un address;
        const int fd = open_for(path, 0, &address);

        if (fd < 0)
                return fd;
        if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) < 0 ||
            connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
                return give_up(fd);
        return fd;
}

int unix_socket_listen(const char *path) {
        struct sockaddr_un address;
        const int fd = open_for(path, SOCK_NONBLOCK, &address);

        if (fd < 0)
                return fd;
        if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
            listen(fd, BACKLOG) < 0)
                return give_up(fd);
        return fd;
}
