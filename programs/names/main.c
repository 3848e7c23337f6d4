/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-names: maintains the resolv.conf for services that resolve names under fleet.internal. systemd
 * mounts it when such a service starts (lib/host/systemd/names.c).
 *
 *   prepare   write the files
 *   watch     rewrite them when the machine's own files change, and restore mounts that were lost
 *
 * When a file is replaced, as a DHCP client replaces /etc/resolv.conf, the kernel drops what is mounted
 * on it in other mount namespaces. systemd can add a mount only to the main process of an active unit,
 * which leaves out jobs and units that are starting. So this program enters the namespaces itself. */

#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"
#include "lib/unit/options/names.h"

enum {
        TEXT_MAX_BYTES = 64 * 1024,
        LINKS_MAX = 8,   /* the most symbolic links that are followed to a file */
        AGAIN_MS = 1000, /* look again after a change, for namespaces that were being set up */
};

/* The mounts of a service. The order matters: /etc/resolv.conf may be a link into the first. */
enum { MOUNT_RESOLVED, MOUNT_NSCD, MOUNT_CONF, N_MOUNTS };
static const struct {
        char source[32], target[32];
} mounts[N_MOUNTS] = {
        [MOUNT_RESOLVED] = { NAMES_DIRECTORY "/resolve", "/run/systemd/resolve" },
        [MOUNT_NSCD] = { NAMES_DIRECTORY "/nscd", "/run/nscd" },
        [MOUNT_CONF] = { NAMES_DIRECTORY "/resolv.conf", "/etc/resolv.conf" },
};

/* This file has the search domains if the machine resolves names only through systemd-resolved. */
static const char resolved_conf[] = "/run/systemd/resolve/stub-resolv.conf";

static const char link_directory[] = "/run/systemd/system";

static int complain(int error, const char *verb, const char *object) {
        (void)fprintf(stderr, "Cannot %s %s: %s\n", verb, object, strerror(-error));
        return error;
}

/* The files */

/* Lists only fleet's name server, because musl asks all at once, and believes the first NXDOMAIN. */
static int compose(Buf *out) {
        _cleanup_(freep) char *text = NULL;
        int r = buf_append_string(out, "# Written by fleet: see Names= in fleet.unit(5).\n"
                                       "nameserver " NAMES_ADDRESS "\n");
        const char *line;

        if (file_read(mounts[MOUNT_CONF].target, TEXT_MAX_BYTES, &text, NULL) == -ENOMEM)
                return -ENOMEM;
        if (!text || (!begins_with(text, "nameserver") && !strstr(text, "\nnameserver"))) {
                char *other;

                if (file_read(resolved_conf, TEXT_MAX_BYTES, &other, NULL) == 0) {
                        free(text);
                        text = other;
                }
        }
        for (char *rest = text; r == 0 && (line = strsep(&rest, "\n"));)
                if (begins_with(line, "search") || begins_with(line, "domain") ||
                    begins_with(line, "options") || begins_with(line, "sortlist"))
                        r = buf_printf(out, "%s\n", line);
        return r;
}

/* Overwrites the file in place, because it is mounted. The nameserver line keeps its position. */
static int write_conf(void) {
        _cleanup_(buf_done) Buf text = buf_make((size_t)2 * TEXT_MAX_BYTES);
        _cleanup_(fd_closep) int fd = -1;
        int r = compose(&text);

        if (r < 0)
                return r;
        fd = open(mounts[MOUNT_CONF].source, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        if (fd < 0)
                return -errno;
        errno = ENOSPC;
        if (write(fd, text.data, text.n_bytes) != (ssize_t)text.n_bytes ||
            ftruncate(fd, (off_t)text.n_bytes) < 0)
                return -errno;
        return 0;
}

/* Creates a mount's source only if it is needed, or systemd would create the target on the machine. */
static int write_files(void) {
        const char *conf = mounts[MOUNT_CONF].source;
        char target[PATH_MAX] = "";
        int r = write_conf();

        if (r < 0)
                return complain(r, "write", conf);
        if (access(mounts[MOUNT_NSCD].target, F_OK) == 0)
                (void)mkdir(mounts[MOUNT_NSCD].source, 0755);
        if (access(mounts[MOUNT_RESOLVED].target, F_OK) < 0 &&
            (readlink(mounts[MOUNT_CONF].target, target, sizeof(target) - 1) < 0 ||
             !strstr(target, "run/systemd/resolve/")))
                return 0;

        (void)mkdir(mounts[MOUNT_RESOLVED].source, 0755);
        if ((link(conf, NAMES_DIRECTORY "/resolve/resolv.conf") < 0 && errno != EEXIST) ||
            (link(conf, NAMES_DIRECTORY "/resolve/stub-resolv.conf") < 0 && errno != EEXIST))
                return complain(-errno, "write", mounts[MOUNT_RESOLVED].source);
        return 0;
}

/* The mounts */

static bool is_same(const struct stat *a, const struct stat *b) {
        return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* Is the process in a service that has the drop-in, or whose template has it? */
static bool has_names(const char *pid) {
        _cleanup_(freep) char *groups = NULL;
        char path[PATH_MAX], *end, *name, *instance;

        (void)snprintf(path, sizeof(path), "/proc/%s/cgroup", pid);
        if (file_read(path, TEXT_MAX_BYTES, &groups, NULL) < 0)
                return false;
        /* On a machine that is a container, the path may begin with a service of its host. */
        for (char *rest = groups; (name = strsep(&rest, "/\n"));) {
                end = strrchr(name, '.');
                if (!streq_optional(end, ".service"))
                        continue;
                name += *name == '_'; /* systemd's escape for names that the kernel uses */
                if (drop_in_exists(link_directory, name, names_drop_in))
                        return true;
                instance = strchr(name, '@');
                if (!instance)
                        continue;
                memmove(instance + 1, end, sizeof(".service"));
                if (drop_in_exists(link_directory, name, names_drop_in))
                        return true;
        }
        return false;
}

/* Runs in a service's namespace, and mounts our file wherever the service sees the machine's own.
 * Closes the `sources` that it has used. */
static void mount_lost(const struct stat *machines, int *sources) {
        for (size_t i = 0; i < N_MOUNTS; i++) {
                struct stat seen;

                if (stat(mounts[i].target, &seen) < 0 || !is_same(&seen, &machines[i]))
                        continue;
                if (move_mount(sources[i], "", AT_FDCWD, mounts[i].target,
                               MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS) < 0 ||
                    mount(NULL, mounts[i].target, NULL,
                          MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC,
                          NULL) < 0)
                        (void)complain(-errno, "mount a service's", mounts[i].target);
                (void)close(sources[i]);
                sources[i] = -1;
        }
}

/* Restores the mounts in the namespace of `pid`. Skips a process in the machine's namespace, which is
 * still starting or predates its drop-in. Fails only if it cannot return to `home_fd`. */
static int visit(const char *pid, int home_fd, const struct stat *machines, int *sources) {
        _cleanup_(fd_closep) int fd = -1;
        struct stat home, init, its;
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "/proc/%s/ns/mnt", pid);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 || fstat(fd, &its) < 0 || fstat(home_fd, &home) < 0 || is_same(&its, &home) ||
            stat("/proc/1/ns/mnt", &init) < 0 || is_same(&its, &init))
                return 0;
        /* The service's user may control the paths in that namespace, so the sources are opened in
         * ours. */
        for (size_t i = 0; i < N_MOUNTS; i++)
                if (sources[i] < 0)
                        sources[i] = open_tree(AT_FDCWD, mounts[i].source,
                                               OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
        if (setns(fd, CLONE_NEWNS) < 0) {
                (void)complain(-errno, "enter", path);
                return 0;
        }
        mount_lost(machines, sources);
        return setns(home_fd, CLONE_NEWNS) < 0 ? complain(-errno, "leave", path) : 0;
}

static int visit_all(int home_fd) {
        struct stat machines[N_MOUNTS] = { 0 };
        _cleanup_(directory_closep) DIR *processes = opendir("/proc");
        const struct dirent *item;
        int sources[N_MOUNTS] = { -1, -1, -1 }, r = 0;

        if (!processes)
                return complain(-errno, "read", "/proc");
        for (size_t i = 0; i < N_MOUNTS; i++)
                (void)stat(mounts[i].target, &machines[i]);
        while (r == 0 && (item = readdir(processes)))
                if (*item->d_name >= '1' && *item->d_name <= '9' && has_names(item->d_name))
                        r = visit(item->d_name, home_fd, machines, sources);
        for (size_t i = 0; i < N_MOUNTS; i++)
                fd_closep(&sources[i]);
        return r;
}

/* Watching */

/* Watches each existing folder on the way to `path`, and adds the path's components to `names`. The
 * targets of symbolic links are added to `paths`. */
static int watch_path(int fd, const char *path, StrList *names, StrList *paths) {
        const uint32_t mask = IN_CREATE | IN_DELETE | IN_MOVED_TO | IN_MOVED_FROM | IN_CLOSE_WRITE;
        int r = 0;

        for (const char *slash = path; r == 0 && *slash; slash = strchrnul(slash + 1, '/')) {
                const int n_folder = (int)(slash - path) + 1;
                char part[2 * PATH_MAX], target[PATH_MAX] = "";

                (void)snprintf(part, sizeof(part), "%.*s", n_folder, path);
                if (inotify_add_watch(fd, part, mask) < 0)
                        return errno == ENOSPC || errno == ENOMEM ? -errno : 0;
                (void)snprintf(part, sizeof(part), "%.*s", (int)(strchrnul(slash + 1, '/') - path),
                               path);
                r = strlist_add(names, part + n_folder);
                if (r < 0 || paths->n_items > N_MOUNTS + LINKS_MAX ||
                    readlink(part, target, sizeof(target) - 1) < 0)
                        continue;
                (void)snprintf(part, sizeof(part), "%.*s%s", *target == '/' ? 0 : n_folder, path,
                               target);
                r = strlist_add(paths, part);
        }
        return r;
}

static int watch_all(int fd, StrList *names) {
        _cleanup_(strlist_done) StrList paths = { 0 };
        int r = strlist_add(&paths, resolved_conf);

        strlist_done(names);
        for (size_t i = 0; r == 0 && i < N_MOUNTS; i++)
                r = strlist_add(&paths, mounts[i].target);
        for (size_t i = 0; r == 0 && i < paths.n_items; i++)
                r = watch_path(fd, paths.items[i], names, &paths);
        return r < 0 ? complain(r, "watch", mounts[MOUNT_CONF].target) : 0;
}

/* Returns true when one of `names` changes, or false after `timeout_ms` without events (-1 = never). */
static bool await_change(int fd, const StrList *names, int timeout_ms) {
        alignas(struct inotify_event) char events[4096];

        while (poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, timeout_ms) != 0) {
                const ssize_t n_bytes = read(fd, events, sizeof(events));

                for (ssize_t at = 0; at < n_bytes;) {
                        const struct inotify_event *event = (const void *)(events + at);

                        if (event->len == 0 || strlist_has(names, event->name))
                                return true;
                        at += (ssize_t)(sizeof(*event) + event->len);
                }
        }
        return false;
}

/* Returns only after an error. The descriptors are closed when the process exits. */
static int watch(void) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
        const int home_fd = fd < 0 ? fd : open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
        int r = home_fd < 0 ? complain(-errno, "watch", mounts[MOUNT_CONF].target) : 0;

        for (bool has_changed = true; r == 0;) {
                r = watch_all(fd, &names);
                if (r == 0)
                        r = write_files();
                if (r == 0)
                        r = visit_all(home_fd);
                (void)malloc_trim(0);
                if (r == 0)
                        has_changed = await_change(fd, &names, has_changed ? AGAIN_MS : -1);
        }
        return r;
}

int main(int argc, char **argv) {
        if (argc == 2 && streq(argv[1], "prepare"))
                return write_files() < 0;
        if (argc == 2 && streq(argv[1], "watch"))
                return watch() < 0;
        (void)fputs("Usage, by fleet-names.service: fleet-names prepare|watch\n", stderr);
        return 2;
}
