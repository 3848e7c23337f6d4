/* SPDX-License-Identifier: Apache-2.0 */

/* `podman exec` moves its process into the container's control group, where the end of the command's
 * service misses it, and podman has no command to end it. But it gets a session of its own.
 * That session is found by its parent, conmon, which stays in the service. Those of processes that have
 * outlived conmon or left the session are found by the variable that they inherit. */

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "programs/exec/private.h"

enum {
        SESSIONS_MAX = 256,
        FILE_MAX_BYTES = 4 * 1024 * 1024,
        PAUSE_MS = 100,
        GRACE_PAUSES = COMMAND_STOP_S * 1000 / PAUSE_MS,
        KILL_PAUSES = 10,
};

typedef struct Search {
        char variable[PATH_MAX]; /* NAME=ID */
        const char *service;
        pid_t sessions[SESSIONS_MAX];
        size_t n_sessions;
} Search;

static bool file_mentions(pid_t pid, const char *name, const char *text) {
        _cleanup_(freep) char *content = NULL;
        char path[PATH_MAX];
        size_t n_bytes;

        (void)path_format(path, "/proc/%d/%s", (int)pid, name);
        return file_read(path, FILE_MAX_BYTES, &content, &n_bytes) == 0 &&
               memmem(content, n_bytes, text, strlen(text));
}

/* Returns the session of a process that lives in a container, or 0. */
static pid_t read_session(pid_t pid, pid_t *ret_parent) {
        _cleanup_(freep) char *stat = NULL;
        char path[PATH_MAX], *rest;

        (void)path_format(path, "/proc/%d/stat", (int)pid);
        if (!file_mentions(pid, "cgroup", "/libpod-") ||
            file_read(path, PATH_MAX, &stat, NULL) < 0 || !(rest = strrchr(stat, ')')) ||
            begins_with(rest, ") Z"))
                return 0;
        *ret_parent = (pid_t)strtol(rest + strlen(") S"), NULL, 10);
        return getsid(pid);
}

static bool is_commands(Search *search, pid_t pid) {
        pid_t parent = 0;
        const pid_t session = read_session(pid, &parent);

        if (session <= 0)
                return false;
        for (size_t i = 0; i < search->n_sessions; i++)
                if (search->sessions[i] == session)
                        return true;
        if (!file_mentions(parent, "cgroup", search->service) &&
            !file_mentions(pid, "environ", search->variable))
                return false;
        if (search->n_sessions < SESSIONS_MAX)
                search->sessions[search->n_sessions++] = session;
        return true;
}

/* Returns whether there was any process. */
static bool signal_all(Search *search, int signal_number) {
        _cleanup_(directory_closep) DIR *processes = opendir("/proc");
        const struct dirent *entry;
        bool has_found = false;

        while (processes && (entry = readdir(processes))) {
                const pid_t pid = (pid_t)number_parse(entry->d_name);

                if (pid > 0 && is_commands(search, pid))
                        has_found |= kill(pid, signal_number) == 0;
        }
        return has_found;
}

void strays_end(const char *id, const char *service, bool has_terminal) {
        Search search = { .service = service };

        (void)path_format(search.variable, COMMAND_VARIABLE "=%s", id);
        if (!signal_all(&search, 0))
                return;
        (void)signal_all(&search, SIGTERM);
        if (has_terminal)
                (void)signal_all(&search, SIGHUP);
        for (int i = 0;
             i < GRACE_PAUSES + KILL_PAUSES && signal_all(&search, i < GRACE_PAUSES ? 0 : SIGKILL);
             i++)
                (void)poll(NULL, 0, PAUSE_MS);
}
