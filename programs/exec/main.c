/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-exec: runs one command of `fleetctl exec` or `fleetctl run` (lib/model/entity/exec.h). systemd
 * starts it for each connection of fleetd, which is its standard input, and then `fleet-exec tidy`. */

#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/model/entity/entity.h"
#include "programs/exec/files.h"
#include "programs/exec/private.h"

static int read_order(ExecOrder *ret_order, Diag *diag) {
        static char text[EXEC_ORDER_MAX_BYTES];
        const ssize_t n = recv(STDIN_FILENO, text, sizeof(text), 0);

        return n < 0 ? -errno : exec_order_decode(text, (size_t)n, ret_order, diag);
}

static int status_of(int result) {
        if (result == 0)
                return EXEC_STATUS_ACCEPTED;
        if (result == -EPERM)
                return 403;
        return result == -EBUSY ? 409 : 500;
}

static void send_verdict(int result, const Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(EXEC_ORDER_MAX_BYTES);

        if (error_encode(status_of(result), result < 0 ? diag_cause(diag, result) : "", &text) == 0)
                (void)send(STDIN_FILENO, text.data, text.n_bytes, MSG_NOSIGNAL);
}

/* Returns the client's connection, or -1 if the client has gone. */
static int receive_client(void) {
        alignas(struct cmsghdr) char room[CMSG_SPACE(sizeof(int))];
        struct msghdr message = { .msg_iov = &(struct iovec){ (char[]){ 0 }, 1 },
                                  .msg_iovlen = 1,
                                  .msg_control = room,
                                  .msg_controllen = sizeof(room) };
        const struct cmsghdr *header;
        int fd = -1;

        if (recvmsg(STDIN_FILENO, &message, MSG_CMSG_CLOEXEC) > 0 &&
            (header = CMSG_FIRSTHDR(&message)) && header->cmsg_type == SCM_RIGHTS)
                memcpy(&fd, CMSG_DATA(header), sizeof(fd));
        return fd;
}

/* The command's streams stay open until this process exits. */
static void serve(const char *id) {
        _cleanup_(target_done) Target target = { 0 };
        Command command = { 0 };
        Diag diag = { 0 };
        int r = read_order(&target.order, &diag) ?: target_read(&target, &diag), client_fd;

        r = r ?: target_admit(&target, &diag) ?: command_prepare(&command, &target, id, &diag);
        send_verdict(r, &diag);
        client_fd = r == 0 ? receive_client() : -1;
        if (client_fd >= 0)
                session_run(&command, client_fd, STDIN_FILENO);
}

int main(int argc, char **argv) {
        const char *invocation = getenv("INVOCATION_ID");
        const bool tidies = argc == 2 && streq(argv[1], "tidy");
        char id[COMMAND_ID_DIGITS + 1];

        if (!invocation || (argc > 1 && !tidies)) {
                (void)fputs("fleet-exec is run by fleet-exec@.service; see: fleetctl help exec\n",
                            stderr);
                return EXIT_FAILURE;
        }
        (void)snprintf(id, sizeof(id), "%.*s", COMMAND_ID_DIGITS, invocation);
        if (!tidies)
                serve(id);
        command_tidy(id, false);
        return EXIT_SUCCESS;
}
