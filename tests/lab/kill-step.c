/* SPDX-License-Identifier: Apache-2.0 */

/* Kills a command after one of its durable steps. When preloaded, it appends a line for each step to the
 * file $KILL_STEP_LOG, and sends SIGKILL once that has $KILL_STEP lines. A step is
 *
 *   - a file or folder that the command has renamed, linked, removed or made;
 *   - a program that it has run, unless that only asks;
 *   - a request to the API, a store or the authority, unless that only reads. It counts when the command
 *     turns to something else, so that no protocol has to be understood to see the answer.
 *
 * What is not known to be harmless counts, so a new kind of request or program needs no change here. A
 * program or request that equals the step before it is a retry, and does not count.
 */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <nghttp2/nghttp2.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define NEXT(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

enum { LINE_BYTES = 200, AUTHORITY_PORT = 4444 };

static pid_t command;
static char pending[LINE_BYTES]; /* the command's last request; in a child, its command line */

static void count(const char *what, bool may_be_retry) {
        const int error = errno;
        FILE *log = fopen(getenv("KILL_STEP_LOG"), "a+e");
        char last[LINE_BYTES + 1] = "";
        long n_steps = 1;

        if (!log)
                abort();
        while (fgets(last, sizeof(last), log))
                n_steps++;
        last[strcspn(last, "\n")] = '\0';
        if (may_be_retry && strcmp(last, what) == 0)
                n_steps = 0;
        else
                (void)fprintf(log, "%s\n", what);
        (void)fclose(log);
        if (n_steps == strtol(getenv("KILL_STEP"), NULL, 10))
                (void)kill(command, SIGKILL);
        errno = error;
}

static void count_pending(void) {
        char what[LINE_BYTES];

        memcpy(what, pending, sizeof(what));
        *pending = '\0';
        if (*what)
                count(what, true);
}

static void turn(void) {
        if (getpid() == command)
                count_pending();
}

static bool is_among(const char *word, const char *const *list) {
        while (*list && strcmp(word, *list) != 0)
                list++;
        return *list;
}

/* ---- programs */

__attribute__((constructor)) static void begin(int argc, char **argv) {
        static const char *const questions[] = { "is-active", "is-enabled", "show", "--version",
                                                 NULL };
        char pid[16];

        (void)snprintf(pid, sizeof(pid), "%d", getpid());
        (void)setenv("KILL_STEP_COMMAND", pid, false);
        command = (pid_t)strtol(getenv("KILL_STEP_COMMAND"), NULL, 10);
        for (int i = 0; i < argc; i++)
                if (is_among(argv[i], questions))
                        return;
        for (int i = 0; i < argc && getppid() == command; i++)
                (void)snprintf(pending + strlen(pending), sizeof(pending) - strlen(pending), "%s ",
                               argv[i]);
}

__attribute__((destructor)) static void end(void) {
        count_pending();
}

pid_t fork(void) {
        turn();
        return NEXT(fork)();
}

/* ---- files */

static int changed(int result, const char *verb, const char *path) {
        char what[LINE_BYTES];

        if (result == 0 && getpid() == command) {
                (void)snprintf(what, sizeof(what), "%s %s", verb, path);
                count(what, false);
        }
        return result;
}

#define COUNTED(function, parameters, arguments, path)                     \
        int function parameters {                                          \
                turn();                                                    \
                return changed(NEXT(function) arguments, #function, path); \
        }

COUNTED(rename, (const char *from, const char *to), (from, to), to)
COUNTED(renameat, (int a, const char *from, int b, const char *to), (a, from, b, to), to)
COUNTED(renameat2, (int a, const char *from, int b, const char *to, unsigned flags),
        (a, from, b, to, flags), to)
COUNTED(link, (const char *from, const char *to), (from, to), to)
COUNTED(linkat, (int a, const char *from, int b, const char *to, int flags),
        (a, from, b, to, flags), to)
COUNTED(symlink, (const char *from, const char *to), (from, to), to)
COUNTED(unlink, (const char *path), (path), path)
COUNTED(unlinkat, (int folder, const char *path, int flags), (folder, path, flags), path)
COUNTED(remove, (const char *path), (path), path)
COUNTED(rmdir, (const char *path), (path), path)
COUNTED(mkdir, (const char *path, mode_t mode), (path, mode), path)

/* ---- requests */

static void note_request(const char *text, size_t n_bytes) {
        if (getpid() == command)
                (void)snprintf(pending, sizeof(pending), "%.*s", (int)n_bytes, text);
}

static void note_http(const char *bytes, size_t n_bytes) {
        const char *version = memmem(bytes, n_bytes, " HTTP/1.", 8);

        if (!version)
                return;
        turn();
        if (strncmp(bytes, "GET ", 4) != 0)
                note_request(bytes, (size_t)(version - bytes));
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags) {
        if (message->msg_iovlen > 0 && message->msg_iov[0].iov_len > 0)
                note_http(message->msg_iov[0].iov_base, message->msg_iov[0].iov_len);
        return NEXT(sendmsg)(fd, message, flags);
}

ssize_t send(int fd, const void *bytes, size_t n_bytes, int flags) {
        note_http(bytes, n_bytes);
        return NEXT(send)(fd, bytes, n_bytes, flags);
}

static int print_request(int fd, const char *format, va_list arguments) {
        char *text;
        int r;

        if (vasprintf(&text, format, arguments) < 0)
                return -1;
        note_http(text, strlen(text));
        r = (int)write(fd, text, strlen(text));
        free(text);
        return r;
}

int dprintf(int fd, const char *format, ...) {
        va_list arguments;
        int r;

        va_start(arguments, format);
        r = print_request(fd, format, arguments);
        va_end(arguments);
        return r;
}

/* What dprintf() becomes with _FORTIFY_SOURCE. */
int __dprintf_chk(int fd, int, const char *format, ...) {
        va_list arguments;
        int r;

        va_start(arguments, format);
        r = print_request(fd, format, arguments);
        va_end(arguments);
        return r;
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t n_bytes) {
        const struct sockaddr_in *inet = address.__sockaddr_in__;

        turn();
        if (inet->sin_family == AF_INET && ntohs(inet->sin_port) == AUTHORITY_PORT)
                note_request("ask the authority", LINE_BYTES);
        return NEXT(connect)(fd, address, n_bytes);
}

int32_t nghttp2_submit_request(nghttp2_session *session, const nghttp2_priority_spec *priority,
                               const nghttp2_nv *headers, size_t n_headers,
                               const nghttp2_data_provider *data, void *userdata) {
        static const char *const reads[] = { "/Range", "/Status", "/MemberList", "/Watch", NULL };
        static unsigned n_transactions;

        turn();
        for (size_t i = 0; i < n_headers; i++) {
                char path[LINE_BYTES];

                if (headers[i].namelen != 5 || memcmp(headers[i].name, ":path", 5) != 0)
                        continue;
                (void)snprintf(path, sizeof(path), "%.*s", (int)headers[i].valuelen,
                               headers[i].value);
                if (is_among(strrchr(path, '/'), reads))
                        continue;
                /* Different ones have the same path, and must not be taken for retries. */
                if (strstr(path, "/Txn"))
                        (void)snprintf(path, sizeof(path), "transaction %u", ++n_transactions);
                note_request(path, LINE_BYTES);
        }
        return NEXT(nghttp2_submit_request)(session, priority, headers, n_headers, data, userdata);
}
