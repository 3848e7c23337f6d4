/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/files/names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"
#include "lib/unit/options/names.h"

/* Wants=, since a restart of the resolver must not stop the unit. */
#define DROP_IN                                                                  \
        "# Written by fleet: the unit has Names= or WaitFor= (fleet.unit(5)).\n" \
        "[Unit]\n"                                                               \
        "Wants=fleet-dns.service fleet-names.service\n"                          \
        "After=fleet-dns.service fleet-names.service\n"                          \
        "[Service]\n"                                                            \
        "BindReadOnlyPaths=" NAMES_DIRECTORY "/resolv.conf:/etc/resolv.conf\n"

/* glibc prefers the sockets of systemd-resolved and nscd to resolv.conf. The sources exist only on a
 * machine that has these folders. */
#define HIDE_SOCKETS                                                            \
        "BindReadOnlyPaths=-" NAMES_DIRECTORY "/resolve:/run/systemd/resolve\n" \
        "BindReadOnlyPaths=-" NAMES_DIRECTORY "/nscd:/run/nscd\n"

/* Such a root has none of the machine's sockets, and may have no room for mount points. */
static bool has_own_root(const UnitFile *file) {
        return unit_file_get_last(file, "Service", "RootDirectory") ||
               unit_file_get_last(file, "Service", "RootImage");
}

int names_bind(const char *link_directory, const char *name, const UnitFile *file) {
        int r;

        if (file && streq_optional(strrchr(name, '.'), ".service") && names_are_given(file))
                return drop_in_write(link_directory, name, names_drop_in,
                                     has_own_root(file) ? DROP_IN : DROP_IN HIDE_SOCKETS);
        r = drop_in_remove(link_directory, name, names_drop_in);
        return r < 0 ? r : 0;
}

int names_read_address(const char *files_directory, const char *service,
                       char ret_address[INET6_ADDRSTRLEN]) {
        const char *last = files_directory ? strrchr(files_directory, '/') : NULL, *address;
        _cleanup_(freep) char *text = NULL;
        struct in6_addr parsed;
        char path[PATH_MAX];
        int r;

        if (!last || snprintf(path, sizeof(path), "%.*s/addresses/%s",
                              (int)(last - files_directory), files_directory, service) >= PATH_MAX)
                return -ENOENT;
        r = file_read(path, INET6_ADDRSTRLEN, &text, NULL);
        if (r < 0)
                return r;
        address = text_trim(text);
        if (inet_pton(AF_INET, address, &parsed) != 1 && inet_pton(AF_INET6, address, &parsed) != 1)
                return -EBADMSG;
        (void)snprintf(ret_address, INET6_ADDRSTRLEN, "%s", address);
        return 0;
}
