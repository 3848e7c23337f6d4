/* SPDX-License-Identifier: Apache-2.0 */

/* Both sides of a question, as ask.h describes them. The helper sends the question over the socket
 * and shuts down its writing side. The reply is the answer, or empty if there is none.
 *
 * Standard input is read one byte at a time, because everything after the answer belongs to the
 * remote command. */

#include "fleetctl/ssh/ask.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/ssh/scratch.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/unix-socket.h"

enum { QUESTION_MAX_BYTES = 16 * 1024 };

#define OTHER_ASKPASS "FLEETCTL_OTHER_ASKPASS" /* the user's own SSH_ASKPASS, for the helper */

/* --- wording */

static const char choice[] = "(yes/no/[fingerprint])";

bool ask_is_host_key(const char *question) {
        return strstr(question, "continue connecting (yes/no") != NULL;
}

int ask_append_question(Buf *out, const char *question) {
        const char *mark = strstr(question, choice);

        if (!mark)
                return buf_append_string(out, question);
        return buf_printf(out, "%.*s(yes/no)%s", (int)(mark - question), question,
                          mark + strlen(choice));
}

const char *ask_answer(const char *line) {
        if (strcasecmp(line, "yes") == 0 || strcasecmp(line, "y") == 0)
                return "yes";
        return strncmp(line, "SHA256:", 7) == 0 || strncmp(line, "MD5:", 4) == 0 ? line : "no";
}

/* --- the side that asks the user */

/* The helper is a link to fleetctl in the scratch folder. fleetctl recognizes its role by the
 * name. */
static int link_helper(void) {
        char program[PATH_MAX];

        if (!file_read_link(AT_FDCWD, "/proc/self/exe", program))
                return -errno;
        return symlink(program, scratch_path(SCRATCH_ASKPASS)) < 0 ? -errno : 0;
}

int ask_open(Ask *ask, Diag *diag) {
        int r;

        *ask = ASK_CLOSED;
        ask->text = buf_make(QUESTION_MAX_BYTES);

        ask->listen_fd = unix_socket_listen(scratch_path(SCRATCH_ASK));
        r = ask->listen_fd < 0 ? ask->listen_fd : link_helper();
        if (r < 0)
                return diag_set(diag, r, "unable to set up questions in %s: %s",
                                scratch_path(SCRATCH_ASK), strerror(-r));
        return 0;
}

static void ask_drop_peer(Ask *ask) {
        fd_closep(&ask->peer_fd);
        ask->peer_fd = -1;
        ask->is_put = false;
        buf_clear(&ask->text);
}

void ask_close(Ask *ask) {
        ask_drop_peer(ask);
        fd_closep(&ask->listen_fd);
        buf_done(&ask->text);
        *ask = ASK_CLOSED;
}

/* Handles one question at a time; other helpers wait to be accepted. */
void ask_poll(const Ask *ask, struct pollfd fds[ASK_POLL_FDS]) {
        fds[0] = (struct pollfd){ .fd = ask->peer_fd >= 0 ? ask->peer_fd : ask->listen_fd,
                                  .events = ask->is_put ? 0 : POLLIN };
        fds[1] = (struct pollfd){ .fd = ask->is_put ? STDIN_FILENO : -1, .events = POLLIN };
}

static void ask_put(Ask *ask) {
        _cleanup_(buf_done) Buf question = buf_make(QUESTION_MAX_BYTES);

        if (ask->text.n_bytes == 0 || ask_append_question(&question, ask->text.data) < 0) {
                ask_drop_peer(ask);
                return;
        }
        (void)fputs(question.data, stderr);
        buf_clear(&ask->text);
        ask->is_put = true;
}

static void ask_read_question(Ask *ask) {
        char bytes[1024];
        ssize_t n = read(ask->peer_fd, bytes, sizeof(bytes));

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
                return;
        if (n == 0)
                ask_put(ask);
        else if (n < 0 || buf_append(&ask->text, bytes, (size_t)n) < 0)
                ask_drop_peer(ask);
}

static void ask_read_answer(Ask *ask) {
        char byte;
        ssize_t n = read(STDIN_FILENO, &byte, 1);

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
                return;
        if (n == 1 && (byte == '\r' || (byte != '\n' && buf_append(&ask->text, &byte, 1) == 0)))
                return;

        /* End of input without a line is no answer, which ssh treats as "no". */
        if (n == 1 || ask->text.n_bytes > 0) {
                const char *answer = ask_answer(ask->text.data ? ask->text.data : "");

                (void)send(ask->peer_fd, answer, strlen(answer), MSG_NOSIGNAL);
        } else
                (void)fputc('\n', stderr);
        ask_drop_peer(ask);
}

void ask_on_poll(Ask *ask, const struct pollfd fds[ASK_POLL_FDS]) {
        if (ask->peer_fd < 0 && (fds[0].revents & POLLIN))
                ask->peer_fd = accept4(ask->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        else if (ask->peer_fd >= 0 && !ask->is_put && fds[0].revents)
                ask_read_question(ask);
        else if (ask->is_put && (fds[0].revents & (POLLERR | POLLHUP)))
                ask_drop_peer(ask);
        else if (ask->is_put && fds[1].revents)
                ask_read_answer(ask);
}

char *const *ask_environment(void) {
        static char askpass[256], other[1024];
        static char require[] = "SSH_ASKPASS_REQUIRE=force";
        static char *variables[4] = { askpass, require };
        const char *users = getenv("SSH_ASKPASS");

        (void)snprintf(askpass, sizeof(askpass), "SSH_ASKPASS=%s", scratch_path(SCRATCH_ASKPASS));
        if (users && strlen(users) < sizeof(other) - sizeof(OTHER_ASKPASS)) {
                (void)snprintf(other, sizeof(other), OTHER_ASKPASS "=%s", users);
                variables[2] = other;
        }
        return variables;
}

/* --- the helper */

bool ask_is_helper(const char *argv0) {
        const char *slash = strrchr(argv0, '/');

        return slash && streq(slash + 1, "fleetctl-askpass");
}

/* Copies the answer to stdout until the end. Returns whether there was one. */
static bool helper_copy_answer(int fd) {
        char bytes[1024];
        bool has_any = false;
        ssize_t n;

        while ((n = read(fd, bytes, sizeof(bytes))) > 0)
                has_any = fwrite(bytes, 1, (size_t)n, stdout) == (size_t)n;
        return has_any && puts("") >= 0 && fflush(stdout) == 0;
}

static int ask_over_socket(const char *folder, const char *question) {
        _cleanup_(freep) char *path = xformat("%s/ask", folder);
        _cleanup_(fd_closep) int fd = unix_socket_connect(path, 0);

        if (fd < 0 || send(fd, question, strlen(question), MSG_NOSIGNAL) < 0 ||
            shutdown(fd, SHUT_WR) < 0)
                return EXIT_FAILURE;
        return helper_copy_answer(fd) ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Reads a secret from the terminal without echoing it. */
static int ask_on_terminal(FILE *terminal, const char *question) {
        _cleanup_(freep) char *line = NULL;
        struct termios shown, hidden;
        bool is_shown = tcgetattr(fileno(terminal), &shown) < 0;
        size_t n_allocated = 0;
        ssize_t n;

        if (!is_shown) {
                hidden = shown;
                hidden.c_lflag &= ~(tcflag_t)ECHO;
                (void)tcsetattr(fileno(terminal), TCSAFLUSH, &hidden);
        }
        (void)fputs(question, terminal);
        (void)fflush(terminal);
        n = getline(&line, &n_allocated, terminal);
        if (!is_shown)
                (void)tcsetattr(fileno(terminal), TCSAFLUSH, &shown);
        (void)fputc('\n', terminal);

        if (n < 0 || fputs(line, stdout) < 0 || fflush(stdout) != 0)
                return EXIT_FAILURE;
        explicit_bzero(line, n_allocated);
        return EXIT_SUCCESS;
}

/* Several ssh processes may ask at once, but there is one terminal. The lock on the scratch folder
 * lasts until the helper ends. */
static void await_turn(const char *folder) {
        int fd = open(folder, O_RDONLY | O_CLOEXEC);

        if (fd >= 0)
                (void)flock(fd, LOCK_EX);
}

/* Without a terminal ssh would run the user's own SSH_ASKPASS, and so does the helper (ssh(1)). */
static int ask_secret(const char *folder, char *const *argv, const char *question) {
        const char *other = getenv(OTHER_ASKPASS), *hint = getenv("SSH_ASKPASS_PROMPT");
        FILE *terminal = fopen("/dev/tty", "r+e");
        int r;

        if (!terminal) {
                if (other)
                        (void)execlp(other, other, argv[1], (char *)NULL);
                return EXIT_FAILURE;
        }

        await_turn(folder);
        if (streq_optional(hint, "none")) /* only a notice, such as "touch your security key" */
                r = fprintf(terminal, "%s\n", question) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
        else
                r = ask_on_terminal(terminal, question);
        (void)fclose(terminal);
        return r;
}

int ask_help(char *const *argv) {
        _cleanup_(freep) char *folder = xstrndup(argv[0],
                                                 (size_t)(strrchr(argv[0], '/') - argv[0]));
        const char *question = argv[1] ?: "";

        return ask_is_host_key(question) ? ask_over_socket(folder, question)
                                         : ask_secret(folder, argv, question);
}
