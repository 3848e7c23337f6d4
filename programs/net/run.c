/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/run.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"
#include "lib/base/text.h"
#include "programs/net/setup.h"

enum { SILENCE_MAX_MS = 30000 };

bool net_has_program(const char *name) {
        for (const char *rest = getenv("PATH") ?: ""; *rest; rest += *rest == ':') {
                const int n = (int)strcspn(rest, ":");
                char path[PATH_MAX];

                if (path_format(path, "%.*s/%s", n, rest, name) == 0 && access(path, X_OK) == 0)
                        return true;
                rest += n;
        }
        return false;
}

/* Feeds `to`, which it closes, and reads `from` to its end. */
static int converse(int to, const char *input, int from, Buf *out) {
        struct pollfd fds[] = { { to, POLLOUT }, { from, POLLIN } };
        size_t n_left = strlen(input);
        int r = fcntl(to, F_SETFL, O_NONBLOCK) < 0 ? -errno : buf_append_string(out, "");

        for (ssize_t n_read = 1; r == 0 && n_read > 0;) {
                char bytes[4096];

                if (poll(fds, ELEMENTSOF(fds), SILENCE_MAX_MS) <= 0) {
                        r = -ETIMEDOUT;
                } else if (fds[1].revents) {
                        n_read = read(from, bytes, sizeof(bytes));
                        r = n_read < 0 ? -errno : buf_append(out, bytes, (size_t)n_read);
                } else {
                        const ssize_t n = write(to, input, n_left);

                        if (n > 0 && (size_t)n < n_left) {
                                input += n;
                                n_left -= (size_t)n;
                        } else {
                                (void)close(to);
                                fds[0].fd = -1;
                        }
                }
        }
        fd_closep(&fds[0].fd);
        return r;
}

static int execute(const char *const *argv, const char *input, Buf *out) {
        int to[2], from[2], status = 0, r;
        pid_t pid;

        if (pipe2(to, O_CLOEXEC) < 0)
                return -errno;
        if (pipe2(from, O_CLOEXEC) < 0) {
                r = -errno;
                (void)close(to[0]);
                (void)close(to[1]);
                return r;
        }
        pid = spawn_program(&(Spawn){ { to[0], from[1], from[1] } }, (char *const *)argv, NULL);
        (void)close(to[0]);
        (void)close(from[1]);
        r = converse(to[1], input, from[0], out);
        (void)close(from[0]);
        if (pid < 0)
                return pid;
        if (r < 0)
                (void)kill(pid, SIGKILL);
        (void)waitpid(pid, &status, 0);
        return r == 0 && status != 0 ? -ECHILD : r;
}

int net_run(const char *const *argv, const char *input, Buf *out, Diag *diag) {
        _cleanup_(buf_done) Buf ignored = buf_make(NET_TEXT_MAX_BYTES);
        Buf *said = out ?: &ignored;
        const int r = execute(argv, input ?: "", said);

        if (r != -ECHILD)
                return r < 0 ? diag_set(diag, r, "cannot run %s: %s", argv[0], strerror(-r)) : 0;
        diag_set(diag, r, "%s has failed: %.*s", argv[0], (int)strcspn(said->data, "\n"),
                 said->data);
        if (diag)
                text_mask(diag->message);
        return r;
}
