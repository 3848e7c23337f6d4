/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-entry-watch [--proxy] COMMAND...: runs a script of units/entry whenever it may have work, so
 * that no interpreter stays in memory. It decides nothing itself.
 *
 * The command writes "DIGEST SECONDS" to $RUNTIME_DIRECTORY/next, and exits with 0. It runs again after
 * that time, when GET domains has another digest, or when the keys for secrets change. With --proxy,
 * it also runs when HAProxy starts, reloads or stops answering, or a server's check fails or recovers;
 * and HAProxy's counters are copied to a file for fleetd.
 *
 * A cluster keeps its scripts when the package is upgraded, so this interface must stay as it is. */

#include <poll.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/metrics.h"
#include "lib/base/system/file.h"
#include "lib/base/system/local-http.h"
#include "lib/base/system/spawn.h"
#include "lib/base/system/state.h"
#include "lib/base/system/unix-socket.h"
#include "lib/base/text.h"

enum {
        LOOK_MS = 2000, /* between looks at files and the proxy, and after an error of fleetd */
        LINE_MAX_BYTES = 256,
        METRICS_MAX_BYTES = 512 * 1024,
};
constexpr uint64_t SOCKET_US = 5 * US_PER_S;

static const char proxy_socket[] = "/run/fleet-entry-proxy/stats";
static const char metrics_path[] = "/run/fleet-entry/metrics";
static const char proxy_configuration[] = "/run/fleet-entry-proxy/haproxy.cfg";

/* What the command has asked to wait for. */
typedef struct Next {
        char path[2 * LINE_MAX_BYTES]; /* of the request that waits for other domains */
        uint64_t due_us;
} Next;

typedef enum Answer {
        ANSWER_CHANGED,
        ANSWER_UNCHANGED,
        ANSWER_ERROR,
} Answer;

/* Returns a connection on which the request has been sent, or -1. */
static int ask_proxy(const char *request) {
        const int fd = unix_socket_connect(proxy_socket, SOCKET_US);

        if (fd < 0)
                return -1;
        if (send(fd, request, strlen(request), MSG_NOSIGNAL) != (ssize_t)strlen(request)) {
                close(fd);
                return -1;
        }
        return fd;
}

/* --- a checksum of what the command looks at on this machine --- */

static uint64_t add_number(uint64_t sum, uint64_t number) {
        return sum * 1000003 + number + 1;
}

static uint64_t add_file(uint64_t sum, const char *path) {
        struct stat status;

        if (stat(path, &status) < 0)
                return sum;
        sum = add_number(sum, (uint64_t)status.st_mtim.tv_sec);
        return add_number(sum, (uint64_t)status.st_mtim.tv_nsec);
}

/* Is this row of "show servers state" a server that has an address, and is down? */
static bool is_failing(const char *row) {
        char address[64], state[8];

        return sscanf(row, "%*s %*s %*s %*s %63s %7s", address, state) == 2 &&
               !streq(address, "-") && streq(state, "0");
}

static uint64_t add_servers(uint64_t sum) {
        _cleanup_(freep) char *row = NULL;
        const int fd = ask_proxy("show servers state\n");
        size_t n_allocated = 0;
        FILE *rows;

        if (fd < 0)
                return sum;
        rows = fdopen(fd, "r");
        if (!rows) {
                close(fd);
                return sum;
        }
        while (getline(&row, &n_allocated, rows) > 0)
                sum = add_number(sum, is_failing(row));
        (void)fclose(rows);
        return sum;
}

/* --- the proxy's counters, as metrics that fleetd serves --- */

/* Appends a sample if the row of "show table" has this counter. The keys are valid domains. */
static int append_counter(Buf *out, MetricsFamily *family, const char *row, const char *counter) {
        const char *value = strstr(row, counter);
        char domain[256];

        if (!value || sscanf(row, "%*s key=%255s", domain) != 1)
                return 0;
        return metrics_append_labelled(out, family, domain, strtod(value + strlen(counter), NULL));
}

static void copy_counters(void) {
        MetricsFamily families[] = {
                { "fleet_entry_requests_total", "domain", "counter",
                  "Requests to the entry on this machine." },
                { "fleet_entry_errors_total", "domain", "counter",
                  "Of them, those that the server failed." },
        };
        _cleanup_(buf_done) Buf requests = buf_make(METRICS_MAX_BYTES),
                                errors = buf_make(METRICS_MAX_BYTES);
        _cleanup_(freep) char *row = NULL;
        const int fd = ask_proxy("show table entry-domains\n");
        FILE *rows = fd < 0 ? NULL : fdopen(fd, "r");
        size_t n_allocated = 0;
        int r = 0;

        if (!rows) {
                fd_closep(&fd);
                return;
        }
        while (r == 0 && getline(&row, &n_allocated, rows) > 0)
                r = append_counter(&requests, &families[0], row, " http_req_cnt=")
                            ?: append_counter(&errors, &families[1], row, " http_fail_cnt=");
        (void)fclose(rows);
        if (r == 0 && buf_append_string(&requests, errors.data ?: "") == 0 &&
            !file_has_text(metrics_path, requests.data ?: ""))
                (void)file_write(metrics_path, requests.data ?: "", requests.n_bytes, 0644);
}

static uint64_t look(bool with_proxy) {
        const uint64_t sum = add_file(0, state_path(STATE_SECRETS_KEY).text);

        if (with_proxy)
                copy_counters();
        return with_proxy ? add_servers(add_file(sum, proxy_configuration)) : sum;
}

/* --- waiting --- */

static Answer read_answer(int fd) {
        const int status = local_http_receive(fd, NULL);

        if (status == 200)
                return ANSWER_CHANGED;
        return status == 204 ? ANSWER_UNCHANGED : ANSWER_ERROR;
}

static void wait_for_work(const Next *next, bool with_proxy, uint64_t seen) {
        _cleanup_(fd_closep) int fd = -1;
        Answer answer = ANSWER_UNCHANGED;

        for (uint64_t now_us; (now_us = env_system_us()) < next->due_us;) {
                const uint64_t left_ms = (next->due_us - now_us) / US_PER_MS + 1;

                /* After an error, one turn passes without a request: poll() ignores a negative fd. */
                if (fd < 0 && answer != ANSWER_ERROR)
                        fd = local_http_send(&(LocalRequest){ "GET", next->path, SOCKET_US });
                answer = ANSWER_UNCHANGED;
                if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1,
                         (int)MIN(left_ms, (uint64_t)LOOK_MS)) > 0) {
                        answer = read_answer(fd);
                        close(fd);
                        fd = -1;
                }
                if (answer == ANSWER_CHANGED || look(with_proxy) != seen)
                        return;
        }
}

/* --- the command --- */

static int read_next(const char *path, Next *ret_next) {
        _cleanup_(freep) char *line = NULL;
        const int r = file_read(path, LINE_MAX_BYTES, &line, NULL);
        const char *blank;

        if (r < 0)
                return r;
        blank = strchr(line, ' ');
        if (!blank)
                return -EBADMSG;
        (void)snprintf(ret_next->path, sizeof(ret_next->path), "domains?after=%.*s",
                       (int)(blank - line), line);
        ret_next->due_us = env_system_us() + strtoull(blank + 1, NULL, 10) * US_PER_S;
        return 0;
}

static bool run(char *const *command) {
        const pid_t pid = spawn_program(&(Spawn){ { -1, -1, -1 }, SIGKILL }, command, NULL);
        int status;

        if (pid < 0) {
                (void)fprintf(stderr, "Cannot run %s: %s\n", command[0], strerror(-pid));
                return false;
        }
        return waitpid(pid, &status, 0) == pid && status == 0;
}

int main(int argc, char *argv[]) {
        const bool with_proxy = argc > 1 && streq(argv[1], "--proxy");
        const char *folder = getenv("RUNTIME_DIRECTORY");
        char path[PATH_MAX];

        if (argc < 2 + with_proxy || !folder || path_format(path, "%s/next", folder) < 0) {
                (void)fprintf(stderr, "usage: RUNTIME_DIRECTORY=FOLDER %s [--proxy] COMMAND...\n",
                              argv[0]);
                return EXIT_FAILURE;
        }
        for (;;) {
                /* Before the run, so that a change during it is not missed. */
                const uint64_t seen = look(with_proxy);
                Next next;
                int r;

                if (!run(argv + 1 + with_proxy))
                        return EXIT_FAILURE;
                r = read_next(path, &next);
                if (r < 0) {
                        (void)fprintf(stderr, "Cannot read %s: %s\n", path, strerror(-r));
                        return EXIT_FAILURE;
                }
                wait_for_work(&next, with_proxy, seen);
        }
}
