/* SPDX-License-Identifier: Apache-2.0 */

/* O_NONBLOCK belongs to the open file, so setting it would affect every process that shares the
 * descriptor, such as the shell. Instead, sockets get a flag with each send(2); pipes and terminals
 * are reopened through /proc; files do not block, unless their disk does.
 */

#include "fleetd/log/nonblock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/env.h"

int nonblock_open(Nonblock *ret_nonblock, int fd) {
        char path[64];
        struct stat st;

        if (fstat(fd, &st) < 0)
                return -errno;

        *ret_nonblock = (Nonblock){ .fd = fd, .is_socket = S_ISSOCK(st.st_mode) };
        if (!S_ISFIFO(st.st_mode) && !S_ISCHR(st.st_mode))
                return 0;

        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
        if (fd < 0)
                return -errno;

        *ret_nonblock = (Nonblock){ .fd = fd, .is_ours = true };
        return 0;
}

ssize_t nonblock_write(const Nonblock *nonblock, const void *data, size_t n_bytes) {
        return nonblock->is_socket ? send(nonblock->fd, data, n_bytes, MSG_DONTWAIT | MSG_NOSIGNAL)
                                   : write(nonblock->fd, data, n_bytes);
}

bool nonblock_wait(int fd, uint64_t until_us) {
        struct pollfd room = { .fd = fd, .events = POLLOUT };
        int r;

        do {
                uint64_t now_us = env_now_us(env_system());

                r = poll(&room, 1, now_us < until_us ? (int)((until_us - now_us) / 1000) + 1 : 0);
        } while (r < 0 && errno == EINTR);
        return r > 0;
}

void nonblock_close(Nonblock *nonblock) {
        if (nonblock->is_ours)
                (void)close(nonblock->fd);
        *nonblock = (Nonblock){ .fd = -1 };
}
