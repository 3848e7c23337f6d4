/* SPDX-License-Identifier: Apache-2.0 */

/* Sockets in the file system (unix(7)). A path that is too long is an error; it is never
 * truncated. */

#include "fleetctl/ssh/unix-socket.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { BACKLOG = 64 }; /* pending connections: more than fleetctl opens at a time */

static int open_at(const char *path, bool listens) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        int fd, r;

        if (strlen(path) >= sizeof(address.sun_path))
                return -ENAMETOOLONG;
        memcpy(address.sun_path, path, strlen(path) + 1);

        fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | (listens ? SOCK_NONBLOCK : 0), 0);
        if (fd < 0)
                return -errno;
        if (listens)
                r = bind(fd, (struct sockaddr *)&address, sizeof(address)) ?: listen(fd, BACKLOG);
        else
                r = connect(fd, (struct sockaddr *)&address, sizeof(address));
        if (r == 0)
                return fd;
        r = -errno;
        (void)close(fd);
        return r;
}

int unix_socket_connect(const char *path) {
        return open_at(path, false);
}

int unix_socket_listen(const char *path) {
        return open_at(path, true);
}
