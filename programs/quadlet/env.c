/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-env: runs a command in a container with the variables of its Secret=. podman writes a
 * container's environment to the disk, so they are mounted as files instead, and podman starts this
 * program as the container's init (secrets.c). It is linked statically, to run in any image. */

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "programs/quadlet/env.h"

enum {
        VALUE_MAX_BYTES = 128 * 1024, /* the kernel's limit for one variable */
        EXIT_OWN_FAULT = 125,         /* these three exit codes are those of podman-run(1) */
        EXIT_NOT_RUN = 126,
        EXIT_NOT_FOUND = 127,
};

/* Returns 0, or -1 with errno set. */
static int set_variable(int folder, const char *name) {
        static char value[VALUE_MAX_BYTES + 1];
        int fd = openat(folder, name, O_RDONLY | O_CLOEXEC);
        size_t n_bytes = 0;
        ssize_t n;

        if (fd < 0)
                return -1;
        while ((n = read(fd, value + n_bytes, VALUE_MAX_BYTES - n_bytes)) > 0)
                n_bytes += (size_t)n;
        (void)close(fd);
        value[n_bytes] = '\0';
        return n < 0 ? -1 : setenv(name, value, 1);
}

static int set_variables(void) {
        DIR *entries = opendir(ENV_FOLDER);
        const struct dirent *entry;
        int r = entries ? 0 : -1;

        while (r == 0 && (entry = readdir(entries)))
                if (*entry->d_name != '.')
                        r = set_variable(dirfd(entries), entry->d_name);
        if (r < 0)
                (void)fprintf(stderr, "fleet-env: cannot read %s: %s\n", ENV_FOLDER,
                              strerror(errno));
        if (entries)
                (void)closedir(entries);
        return r;
}

int main(int argc, char **argv) {
        int error;

        if (argc < 3 || strcmp(argv[1], "--") != 0) {
                (void)fputs("Usage, in a container: " ENV_PROGRAM " -- COMMAND...\n", stderr);
                return EXIT_OWN_FAULT;
        }
        if (set_variables() < 0)
                return EXIT_OWN_FAULT;

        /* Run the usual init if it is mounted, which it is only with RunInit=true. */
        if (getpid() == 1)
                (void)execv(ENV_INIT, argv);
        (void)execvp(argv[2], argv + 2);
        error = errno;
        (void)fprintf(stderr, "fleet-env: cannot run %s: %s\n", argv[2], strerror(error));
        return error == ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_RUN;
}
