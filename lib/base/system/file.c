/* SPDX-License-Identifier: Apache-2.0 */

/* Reads small files whole: the configuration, the machine's identity, files in /proc. A plain read(2)
 * cannot stall the loop here: it runs before the loop starts, or after a child process has read the
 * file (child.h), or on files in memory, such as the kernel's and those in the runtime directory. Files
 * in /proc report no size, so files are read until EOF.
 *
 * The files that the running daemon writes with these functions are in the runtime directory, too. */

#include "lib/base/system/file.h"

#include <ctype.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/env.h"

enum { REMOVE_DESCRIPTORS = 4 };

static int remove_one(const char *path, const struct stat *, int, struct FTW *) {
        return remove(path);
}

int file_remove_tree(const char *path) {
        if (nftw(path, remove_one, REMOVE_DESCRIPTORS, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) < 0)
                return errno == ENOENT ? 0 : -errno;
        return 0;
}

void fd_closep(const int *fd) {
        if (*fd >= 0)
                (void)close(*fd);
}

void directory_closep(DIR **stream) {
        if (*stream)
                (void)closedir(*stream);
}

int path_format(char ret_path[PATH_MAX], const char *format, ...) {
        va_list args;
        int n;

        va_start(args, format);
        n = vsnprintf(ret_path, PATH_MAX, format, args);
        va_end(args);
        if (n >= 0 && n < PATH_MAX)
                return 0;
        *ret_path = '\0';
        return -ENAMETOOLONG;
}

bool file_read_link(int folder, const char *path, char ret_target[PATH_MAX]) {
        const ssize_t n_bytes = readlinkat(folder, path, ret_target, PATH_MAX - 1);

        ret_target[n_bytes < 0 ? 0 : n_bytes] = '\0';
        return n_bytes > 0;
}

int file_read_fd(int fd, size_t max_bytes, char **ret_text, size_t *ret_n_bytes) {
        _cleanup_(buf_done) Buf buf = buf_make(max_bytes);
        size_t n_bytes;
        char *text;
        int r = buf_append_fd(&buf, fd);

        if (r < 0)
                return r == -ENOBUFS ? -EFBIG : r;

        n_bytes = buf.n_bytes;
        text = buf_take_string(&buf);
        if (!text)
                return -ENOMEM;

        *ret_text = text;
        if (ret_n_bytes)
                *ret_n_bytes = n_bytes;
        return 0;
}

int file_read(const char *path, size_t max_bytes, char **ret_text, size_t *ret_n_bytes) {
        _cleanup_(fd_closep) const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);

        return fd < 0 ? -errno : file_read_fd(fd, max_bytes, ret_text, ret_n_bytes);
}

bool file_has_text(const char *path, const char *text) {
        char *former = NULL;
        size_t n_bytes = 0;
        bool has;

        if (file_read(path, strlen(text), &former, &n_bytes) < 0 || !former)
                return false;
        has = n_bytes == strlen(text) && streq(former, text);
        explicit_bzero(former, n_bytes); /* the file may contain a secret key */
        free(former);
        return has;
}

int file_write_all(int fd, const void *bytes, size_t n_bytes) {
        for (size_t i = 0; i < n_bytes;) {
                const ssize_t n = TEMP_FAILURE_RETRY(
                        write(fd, (const char *)bytes + i, n_bytes - i));

                if (n <= 0)
                        return n < 0 ? -errno : -ENOSPC;
                i += (size_t)n;
        }
        return 0;
}

int file_write(const char *path, const char *text, size_t n_bytes, mode_t mode) {
        char fresh[PATH_MAX];
        int fd, r = path_format(fresh, "%s.new", path);

        if (r < 0)
                return r;
        fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, mode);
        if (fd < 0)
                return -errno;

        r = file_write_all(fd, text, n_bytes);
        (void)close(fd);
        if (r == 0 && rename(fresh, path) < 0)
                r = -errno;
        if (r < 0)
                (void)unlink(fresh);
        return r;
}

char *text_trim(char *text) {
        size_t n;

        while (isspace((unsigned char)*text))
                text++;
        for (n = strlen(text); n > 0 && isspace((unsigned char)text[n - 1]); n--)
                text[n - 1] = '\0';
        return text;
}

constexpr uint64_t NS_PER_US = 1000;

uint64_t file_time_to_us(struct timespec at) {
        return at.tv_sec < 0 ? 0
                             : (uint64_t)at.tv_sec * US_PER_S + (uint64_t)at.tv_nsec / NS_PER_US;
}

struct timespec file_time_from_us(uint64_t wall_us) {
        return (struct timespec){ .tv_sec = (time_t)(wall_us / US_PER_S),
                                  .tv_nsec = (long)(wall_us % US_PER_S) * NS_PER_US };
}
