/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-net: gives the kernel the network between machines, as fleetd's plan has it
 * (docs/reference/network.md). It undoes nothing when it stops.
 *
 *   fleet-net        makes a pass, and another whenever the plan or the kernel's state has changed;
 *                    ends when the network is off
 *   fleet-net down   takes the network off this machine
 *
 * This process only waits. Each pass runs in a child, so its memory is not kept. */

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/system/datagram.h"
#include "lib/base/system/file.h"
#include "machine/span.h"
#include "machine/state/runtime.h"
#include "programs/net/kernel.h"
#include "programs/net/pass.h"
#include "programs/net/run.h"

enum {
        SETTLE_MS = 10, /* for events that come together */
        RETRY_MS = 3000,
};

enum {
        WATCH_FILES,
        WATCH_TABLES,
        WATCH_ROUTES,
        _WATCH_MAX,
};

typedef struct Watcher {
        struct pollfd fds[_WATCH_MAX];
        unsigned flags; /* for the next pass */
} Watcher;

static int watcher_open(Watcher *watcher) {
        const int fds[_WATCH_MAX] = { [WATCH_FILES] = inotify_init1(IN_NONBLOCK | IN_CLOEXEC),
                                      [WATCH_TABLES] = kernel_watch_tables(),
                                      [WATCH_ROUTES] = kernel_watch_routes() };

        for (size_t i = 0; i < _WATCH_MAX; i++)
                watcher->fds[i] = (struct pollfd){ fds[i], POLLIN };
        /* A kernel without nftables is reported by the pass. */
        return fds[WATCH_FILES] < 0 ? -EMFILE : MIN(fds[WATCH_ROUTES], 0);
}

/* Returns whether a file has changed that a pass reads, and does not write. */
static bool read_files(int fd) {
        alignas(struct inotify_event) char bytes[1024];
        bool has_news = false;
        unsigned network;

        for (ssize_t n; (n = read(fd, bytes, sizeof(bytes))) > 0;)
                for (ssize_t at = 0; at < n;) {
                        const struct inotify_event *event = (struct inotify_event *)(bytes + at);

                        has_news |= event->len == 0 ||
                                    STREQ_ANY(event->name, NETWORK_PLAN_NAME, PASS_SURVEY_NAME) ||
                                    span_parse_key(event->name, &network);
                        at += (ssize_t)(sizeof(*event) + event->len);
                }
        return has_news;
}

/* A pass looks at the kernel's state, so the events need not be understood. */
static bool read_routes(int fd) {
        bool has_news = false;

        for (char byte; read(fd, &byte, 1) > 0 || errno == ENOBUFS;)
                has_news = true;
        return has_news;
}

static bool read_tables(Watcher *watcher) {
        const bool has_news = kernel_read_deletions(watcher->fds[WATCH_TABLES].fd);

        watcher->flags |= has_news ? PASS_TABLES_DAMAGED : 0;
        return has_news;
}

static bool read_all(Watcher *watcher) {
        const bool has_files = read_files(watcher->fds[WATCH_FILES].fd);
        const bool has_routes = read_routes(watcher->fds[WATCH_ROUTES].fd);

        return read_tables(watcher) || has_files || has_routes;
}

/* fleet-quadlet makes the folder of the answers before it asks for a network, which causes a pass. */
static int watch_files(int fd) {
        (void)mkdir(RUNTIME_DEFAULT_PATH, 0755);
        (void)mkdir(NETWORK_DIRECTORY, 0755);
        (void)mkdir(SPAN_DIRECTORY, 0755);
        if (inotify_add_watch(fd, NETWORK_DIRECTORY, IN_MOVED_TO | IN_DELETE) < 0 ||
            inotify_add_watch(fd, SPAN_DIRECTORY, IN_MOVED_TO | IN_DELETE) < 0 ||
            (inotify_add_watch(fd, SPAN_ANSWERS, IN_MOVED_TO) < 0 && errno != ENOENT))
                return -errno;
        return 0;
}

static PassOutcome make_pass(Watcher *watcher) {
        const int r = watch_files(watcher->fds[WATCH_FILES].fd);
        int status = 0;
        pid_t pid;

        if (r < 0) {
                log_line(LOG_ERR, "Cannot watch the files in " RUNTIME_DEFAULT_PATH ": %s",
                         strerror(-r));
                return PASS_FAILED;
        }
        pid = fork();
        if (pid == 0)
                _exit((int)net_pass(watcher->flags));
        if (pid < 0 || waitpid(pid, &status, 0) < 0 || !WIFEXITED(status)) {
                watcher->flags |= PASS_FIRST;
                return PASS_FAILED;
        }
        watcher->flags = 0;
        return (PassOutcome)WEXITSTATUS(status);
}

/* A pass that has failed may cause events by itself, so then only the files can shorten the pause. */
static void await_news(Watcher *watcher, PassOutcome outcome) {
        /* These deletions are the pass's own, unless the next one finds a table missing. */
        bool has_news = kernel_read_deletions(watcher->fds[WATCH_TABLES].fd);

        if (outcome == PASS_FAILED)
                while (!read_files(watcher->fds[WATCH_FILES].fd) &&
                       poll(&watcher->fds[WATCH_FILES], 1, RETRY_MS) > 0)
                        ;
        else
                while (!has_news && poll(watcher->fds, _WATCH_MAX, -1) > 0)
                        has_news = read_all(watcher);
        (void)poll(NULL, 0, SETTLE_MS);
        (void)read_all(watcher);
}

static int serve(void) {
        Watcher watcher = { .flags = PASS_FIRST };
        const int r = watcher_open(&watcher);
        PassOutcome outcome;

        if (r < 0) {
                log_line(LOG_ERR, "Cannot watch the plan and the routes: %s", strerror(-r));
                return EXIT_FAILURE;
        }
        outcome = make_pass(&watcher);
        datagram_notify("READY=1");
        while (outcome != PASS_OFF) {
                await_news(&watcher, outcome);
                outcome = make_pass(&watcher);
        }
        /* It stays if it has a report: fleetd removes it then. */
        (void)rmdir(NETWORK_DIRECTORY);
        return EXIT_SUCCESS;
}

/* The service would put back what is taken down. Where systemd does not answer, it does not run. */
static int take_down(void) {
        Diag diag = { 0 };
        int r;

        (void)net_run((const char *[]){ "systemctl", "stop", "fleet-net.service", NULL }, NULL,
                      NULL, NULL);
        r = net_take_down(&diag) ?: file_remove_tree(NETWORK_DIRECTORY);
        if (r < 0)
                log_line(LOG_ERR, "Cannot take the network down: %s", diag_cause(&diag, r));
        return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

int main(int argc, char **argv) {
        (void)signal(SIGPIPE, SIG_IGN);
        if (argc == 1)
                return serve();
        if (argc == 2 && streq(argv[1], "down"))
                return take_down();
        (void)fputs("Usage: fleet-net [down]\n", stderr);
        return 2;
}
