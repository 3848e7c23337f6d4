/* SPDX-License-Identifier: Apache-2.0 */

/* Each watch has its own inotify descriptor, so all its events are about one folder. */

#include "lib/host/files/directory-watch.h"

#include <sys/inotify.h>
#include <unistd.h>

/* Changes of a file's content or existence, and the end of the folder. */
static const uint32_t events_mask = IN_CREATE | IN_CLOSE_WRITE | IN_MOVED_TO | IN_MOVED_FROM |
                                    IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF | IN_ONLYDIR;

enum { READ_BYTES = 4096 };

static void on_readable(LoopIo *io) {
        DirectoryWatch *watch = container_of(io, DirectoryWatch, io);
        alignas(struct inotify_event) char bytes[READ_BYTES];
        int fd = watch->fd;
        ssize_t n;

        n = read(fd, bytes, sizeof(bytes));
        for (ssize_t at = 0; n > 0 && at < n;) {
                const struct inotify_event *event = (const struct inotify_event *)(bytes + at);

                watch->fn(watch, event->len > 0 ? event->name : NULL);
                /* If the callback stopped or restarted the watch, these events are obsolete. */
                if (!watch->is_on || watch->fd != fd)
                        return;
                at += (ssize_t)(sizeof(*event) + event->len);
        }
}

int directory_watch_start(DirectoryWatch *watch, Loop *loop, const char *path,
                          DirectoryWatchFn fn) {
        /* Opened before the old descriptor is closed, so that the two numbers differ. */
        int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC), r = fd < 0 ? -errno : 0;

        directory_watch_stop(watch);
        if (r < 0)
                return r;

        watch->fd = fd;
        watch->fn = fn;
        watch->io.fn = on_readable;
        watch->is_on = true;
        if (inotify_add_watch(watch->fd, path,
                              events_mask | (watch->reports_writes ? IN_MODIFY : 0)) < 0)
                r = -errno;
        if (r == 0)
                r = loop_io_watch(loop, &watch->io, watch->fd, LOOP_READ);
        if (r < 0)
                directory_watch_stop(watch);
        return r;
}

void directory_watch_stop(DirectoryWatch *watch) {
        if (!watch->is_on)
                return;

        loop_io_stop(&watch->io);
        (void)close(watch->fd);
        watch->is_on = false;
}
