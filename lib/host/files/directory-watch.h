/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Watches the files of a folder for changes (inotify(7)). Our own changes are reported too. */

#include "lib/loop/loop.h"

typedef struct DirectoryWatch DirectoryWatch;

/* Called from the loop: the file `name` (borrowed) was created, removed or changed. NULL = check
 * everything: the folder itself is gone, or events were lost. */
typedef void (*DirectoryWatchFn)(DirectoryWatch *watch, const char *name);

/* A watch; embed it, and zero it before the first use. */
struct DirectoryWatch {
        LoopIo io;
        DirectoryWatchFn fn;
        int fd; /* owned while is_on */
        bool is_on;
        /* Set by the owner: report each write, and not only when the file is closed. Only that shows
         * truncate(2), but the callback may then find a file that is half written. */
        bool reports_writes;
};

/* Start watching the folder at `path`, which must exist; an active watch is restarted. Returns 0,
 * or a negative errno, after which nothing is watched. */
[[nodiscard]] int directory_watch_start(DirectoryWatch *watch, Loop *loop, const char *path,
                                        DirectoryWatchFn fn);

/* Stop watching. Does nothing if the watch is off. */
void directory_watch_stop(DirectoryWatch *watch);
