/* SPDX-License-Identifier: Apache-2.0 */

/* Sockets on which the API speaks plain HTTP come only from systemd (section 8 of
 * tests/compatibility.md). fleet.socket decides who may reach them: that is where an admin looks, and
 * it applies before the daemon runs. */

#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "machine/address.h"

/* Links `link` to the socket if it is a unix socket. An existing link is kept. */
static void link_socket(int fd, const char *link) {
        struct sockaddr_un address = { 0 };
        socklen_t size = sizeof(address) - 1;

        if (getsockname(fd, (struct sockaddr *)&address, &size) == 0 &&
            address.sun_family == AF_UNIX && *address.sun_path &&
            symlink(address.sun_path, link) < 0 && errno != EEXIST)
                log_line(LOG_WARNING, "Cannot create %s: %s", link, strerror(errno));
}

int listen_inherited(HttpServer *server, const char *link) {
        int n_passed = sd_listen_fds(true), n_served = 0;

        if (n_passed < 0)
                return n_passed;

        (void)unlink(link);
        for (int fd = SD_LISTEN_FDS_START; fd < SD_LISTEN_FDS_START + n_passed; fd++) {
                int r;

                if (sd_is_socket(fd, AF_UNSPEC, SOCK_STREAM, true) <= 0) {
                        log_line(
                                LOG_WARNING,
                                "Descriptor %d that was passed is not a listening stream socket; it is not used",
                                fd);
                        (void)close(fd);
                        continue;
                }

                r = http_server_listen(server, fd);
                if (r < 0) {
                        log_line(LOG_ERR, "Cannot serve the API on the passed socket %d: %s", fd,
                                 strerror(-r));
                        return r;
                }
                link_socket(fd, link);
                n_served++;
        }
        return n_served;
}

int listen_at(HttpServer *server, const char *address) {
        const int fd = address_listen_at(address);

        return fd < 0 ? fd : http_server_listen(server, fd);
}
