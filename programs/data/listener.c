/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/data/listener.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

static bool is_in_service(const char *pid, const char *service) {
        _cleanup_(freep) char *groups = NULL;
        char path[PATH_MAX], *rest;
        const char *name;

        (void)path_format(path, "/proc/%s/cgroup", pid);
        (void)file_read(path, PATH_MAX, &groups, NULL);
        for (rest = groups; (name = strsep(&rest, "/\n"));)
                if (streq(name, service))
                        return true;
        return false;
}

static bool is_listener(const char *pid, const char *protocol, ino_t socket_inode) {
        char path[PATH_MAX], line[256];
        bool is_found = false;
        unsigned long long inode;
        unsigned state;
        FILE *table;

        (void)path_format(path, "/proc/%s/net/%s", pid, protocol);
        table = fopen(path, "re");
        if (!table)
                return false;
        while (!is_found && fgets(line, sizeof(line), table))
                is_found = sscanf(line, "%*s %*s %*s %x %*s %*s %*s %*s %*s %llu", &state,
                                  &inode) == 2 &&
                           state == TCP_LISTEN && inode == socket_inode;
        (void)fclose(table);
        return is_found;
}

static bool process_listens(const char *pid) {
        _cleanup_(directory_closep) DIR *files = NULL;
        const struct dirent *file;
        char path[PATH_MAX];
        struct stat st;

        (void)path_format(path, "/proc/%s/fd", pid);
        files = opendir(path);
        while (files && (file = readdir(files)))
                if (fstatat(dirfd(files), file->d_name, &st, 0) == 0 && S_ISSOCK(st.st_mode) &&
                    (is_listener(pid, "tcp", st.st_ino) || is_listener(pid, "tcp6", st.st_ino)))
                        return true;
        return false;
}

static bool is_forked_manager(const char *pid) {
        _cleanup_(freep) char *name = NULL;
        char path[PATH_MAX];

        (void)path_format(path, "/proc/%s/comm", pid);
        return file_read(path, PATH_MAX, &name, NULL) < 0 || *name == '(' ||
               streq(name, "systemd\n");
}

bool service_listens(const char *service) {
        _cleanup_(directory_closep) DIR *processes = opendir("/proc");
        const struct dirent *item;

        /* Until it runs the command, a child of systemd has the sockets of all units. */
        while (processes && (item = readdir(processes)))
                if (is_in_service(item->d_name, service) && !is_forked_manager(item->d_name) &&
                    process_listens(item->d_name))
                        return true;
        return false;
}
