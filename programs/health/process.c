/* SPDX-License-Identifier: Apache-2.0 */

/* What /proc says about processes (proc(5)). */

#include <signal.h>
#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/system/file.h"
#include "programs/health/private.h"

enum { PROC_FILE_MAX_BYTES = 8192, DEPTH_MAX = 64 };

static int read_proc(pid_t pid, const char *name, char **ret_text) {
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
        return file_read(path, PROC_FILE_MAX_BYTES, ret_text, NULL);
}

typedef struct Stat {
        char state;
        pid_t parent;
} Stat;

/* "PID (NAME) STATE PARENT ...", where the name may have any character. */
static Stat read_stat(pid_t pid) {
        _cleanup_(freep) char *text = NULL;
        const char *end = read_proc(pid, "stat", &text) == 0 ? strrchr(text, ')') : NULL;

        if (!end || strlen(end) < sizeof(") S "))
                return (Stat){ 0 };
        return (Stat){ end[2], (pid_t)strtol(end + 3, NULL, 10) };
}

char process_state(pid_t pid) {
        return read_stat(pid).state;
}

/* Returns the next PID in /proc, or 0 after the last. */
static pid_t next_process(DIR *stream) {
        for (const struct dirent *item; stream && (item = readdir(stream));)
                if (item->d_name[0] >= '1' && item->d_name[0] <= '9')
                        return (pid_t)strtol(item->d_name, NULL, 10);
        return 0;
}

pid_t process_find_child(pid_t parent) {
        _cleanup_(directory_closep) DIR *stream = opendir("/proc");
        pid_t pid;

        while ((pid = next_process(stream)) > 0 && read_stat(pid).parent != parent)
                ;
        return pid;
}

static bool is_in_service(pid_t pid, const char *service) {
        _cleanup_(freep) char *text = NULL;
        const char *found = read_proc(pid, "cgroup", &text) == 0 ? strstr(text, service) : NULL;

        return found && found > text && found[-1] == '/' && found[strlen(service)] == '\n';
}

static bool has_escaped(pid_t pid, const char *service) {
        if (is_in_service(pid, service))
                return false;
        for (size_t i = 0; i < DEPTH_MAX && (pid = read_stat(pid).parent) > 1; i++)
                if (is_in_service(pid, service))
                        return true;
        return false;
}

/* Finds all processes before it kills any: a child loses its link to the service with its parent. */
bool process_kill_escaped(const char *service) {
        _cleanup_(freep) pid_t *found = NULL;
        _cleanup_(directory_closep) DIR *stream = opendir("/proc");
        size_t n_found = 0;

        for (pid_t pid; (pid = next_process(stream)) > 0;)
                if (has_escaped(pid, service) && ARRAY_RESERVE(found, n_found + 1) == 0)
                        found[n_found++] = pid;
        for (size_t i = 0; i < n_found; i++)
                (void)kill(found[i], SIGKILL);
        return n_found > 0;
}
