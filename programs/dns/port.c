/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/dns/port.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <ctype.h>
#include <glob.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/names.h"

enum { LINK_BYTES = 40 /* "socket:[INODE]" */ };

/* Is the address the wildcard, or one of the resolver's? It is in hexadecimal, as in /proc/net. */
static bool is_in_the_way(const char *address) {
        const in_addr_t number = (in_addr_t)strtoul(address, NULL, 16);

        return address[strspn(address, "0")] == '\0' || number == inet_addr(NAMES_ADDRESS) ||
               number == inet_addr(NAMES_CONTAINER_ADDRESS);
}

/* Finds a socket that blocks our port 53 in a table of /proc/net. `ret_link` gets "socket:[INODE]". */
static bool find_socket(const char *path, char ret_link[static LINK_BYTES]) {
        FILE *table = fopen(path, "re");
        char line[256], address[33], port[5], state[3], inode[21];
        bool is_found = false;

        if (!table)
                return false;
        while (!is_found && fgets(line, sizeof(line), table))
                is_found = sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s %*s %*s %*s %*s %*s %20s",
                                  address, port, state, inode) == 4 &&
                           strtoul(port, NULL, 16) == NS_DEFAULTPORT && is_in_the_way(address) &&
                           (strtoul(state, NULL, 16) == TCP_LISTEN ||
                            strtoul(state, NULL, 16) == TCP_CLOSE /* UDP */);
        (void)fclose(table);
        if (is_found)
                (void)snprintf(ret_link, LINK_BYTES, "socket:[%s]", inode);
        return is_found;
}

/* Returns a process that has this socket, or 0. Returns systemd (PID 1) only if no service has it. */
static long find_process(const char *link) {
        glob_t found = { 0 };
        long pid = 0;

        (void)glob("/proc/[1-9]*/fd/*", GLOB_NOSORT, NULL, &found);
        for (size_t i = 0; pid <= 1 && i < found.gl_pathc; i++) {
                char target[LINK_BYTES] = "";

                if (readlink(found.gl_pathv[i], target, sizeof(target) - 1) > 0 &&
                    streq(target, link))
                        pid = strtol(found.gl_pathv[i] + strlen("/proc/"), NULL, 10);
        }
        globfree(&found);
        return pid;
}

int port_record_owner(const char *path) {
        /* TCP first, as the likelier conflict: servers can share a UDP port if all of them allow it. */
        static const char *const tables[] = { "/proc/net/tcp", "/proc/net/tcp6", "/proc/net/udp",
                                              "/proc/net/udp6" };
        _cleanup_(freep) char *name = NULL;
        char link[LINK_BYTES], text[128];
        long pid = 0;
        int r;

        (void)unlink(path);
        for (size_t i = 0; pid == 0 && i < ELEMENTSOF(tables); i++)
                if (find_socket(tables[i], link))
                        pid = find_process(link);
        if (pid == 0)
                return 0;

        (void)snprintf(text, sizeof(text), "/proc/%ld/comm", pid);
        r = file_read(text, sizeof(text), &name, NULL);
        if (r < 0)
                return r;
        for (char *c = text_trim(name); *c; c++)
                *c = isprint((unsigned char)*c) ? *c : '?';
        (void)snprintf(text, sizeof(text), "%.64s (PID %ld)", text_trim(name), pid);
        return file_write(path, text, strlen(text), 0644);
}
