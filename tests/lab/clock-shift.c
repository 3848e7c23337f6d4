/* SPDX-License-Identifier: Apache-2.0 */

/* Makes the time of day jump for one program. When preloaded, it adds the number of seconds in the
 * file named by $CLOCK_SHIFT_FILE to the time of day, and nothing if that file does not exist.
 * Other clocks are unaffected, as on a machine whose clock is set.
 *
 * It uses system calls, since it replaces the functions of libc.
 */

#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static long shift_s(void) {
        const char *path = getenv("CLOCK_SHIFT_FILE");
        char text[32];
        ssize_t n = 0;
        int fd;

        fd = path ? (int)syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0) : -1;
        if (fd >= 0) {
                n = read(fd, text, sizeof text - 1);
                close(fd);
        }
        text[n > 0 ? n : 0] = '\0';
        return strtol(text, NULL, 10);
}

int clock_gettime(clockid_t id, struct timespec *ret) {
        if (syscall(SYS_clock_gettime, id, ret) < 0)
                return -1;

        if (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)
                ret->tv_sec += shift_s();
        return 0;
}

int gettimeofday(struct timeval *restrict ret, void *restrict) {
        struct timespec now;

        if (clock_gettime(CLOCK_REALTIME, &now) < 0)
                return -1;

        *ret = (struct timeval){ .tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000 };
        return 0;
}

time_t time(time_t *ret) {
        struct timespec now = { 0 };

        (void)clock_gettime(CLOCK_REALTIME, &now);
        if (ret)
                *ret = now.tv_sec;
        return now.tv_sec;
}
