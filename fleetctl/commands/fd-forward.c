/* SPDX-License-Identifier: Apache-2.0 */

/* fd-forward: connects stdin and stdout to a unix socket (section 3 of tests/compatibility.md). A
 * fleetctl with --tunnel runs it on the remote host, over SSH.
 *
 * At the end of stdin, it shuts down the writing side of the socket and still forwards what the
 * socket sends. It exits when the socket closes or stdout has no reader. */

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fleetctl/cli.h"
#include "lib/base/system/file.h"
#include "lib/base/system/unix-socket.h"

enum { CHUNK_BYTES = 64 * 1024 };

/* Forwards the available data. Returns the number of bytes, 0 at the end, or a negative errno. */
static ssize_t forward(int from, int to) {
        static char chunk[CHUNK_BYTES];
        const ssize_t n = TEMP_FAILURE_RETRY(read(from, chunk, sizeof(chunk)));
        int r;

        if (n <= 0)
                return n < 0 ? -errno : 0;
        r = file_write_all(to, chunk, (size_t)n);
        return r < 0 ? r : n;
}

static int join(int socket_fd) {
        enum { FROM_STDIN, FROM_SOCKET, TO_STDOUT, _MAX };
        struct pollfd fds[_MAX] = {
                [FROM_STDIN] = { .fd = STDIN_FILENO, .events = POLLIN },
                [FROM_SOCKET] = { .fd = socket_fd, .events = POLLIN },
                [TO_STDOUT] = { .fd = STDOUT_FILENO },
        };
        ssize_t n;

        for (;;) {
                if (poll(fds, _MAX, -1) < 0 && errno != EINTR)
                        return -errno;
                if (fds[FROM_SOCKET].revents) {
                        n = forward(socket_fd, STDOUT_FILENO);
                        if (n <= 0)
                                return (int)n;
                }
                if (fds[TO_STDOUT].revents)
                        return 0;
                if (fds[FROM_STDIN].revents) {
                        n = forward(STDIN_FILENO, socket_fd);
                        if (n < 0)
                                return (int)n;
                        if (n == 0) {
                                (void)shutdown(socket_fd, SHUT_WR);
                                fds[FROM_STDIN].fd = -1;
                        }
                }
        }
}

static int run(Cli *cli) {
        const char *path = cli->args.items[0];
        _cleanup_(fd_closep) int fd = unix_socket_connect(path, 0);
        int r;

        if (fd < 0)
                return cli_fail("Failed dialing remote address: %s: %s", path, strerror(-fd));

        (void)signal(SIGPIPE, SIG_IGN);
        r = join(fd);
        if (r == 0 || r == -EPIPE || r == -ECONNRESET) /* either side may close at any time */
                return EXIT_OK;
        return cli_fail("Error forwarding to %s: %s", path, strerror(-r));
}

const Command cmd_fd_forward = {
        .name = "fd-forward",
        .usage = "SOCKET",
        .summary = "Connect standard input and output to a unix socket",
        .description = "A fleetctl with --tunnel runs this at the far end of its SSH\n"
                       "connection, to reach fleetd there.\n",
        .examples = { { "Connect to the API of this machine", "/run/fleet.sock" } },
        TAKES_ONE(COMMAND_ARGS_NONE, "Provide a single argument", EXIT_FAILED),
        .run = run,
};
